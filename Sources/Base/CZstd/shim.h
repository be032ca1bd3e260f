#include <stddef.h>
#include <zstd.h>
#include <zstd_errors.h>

/// The outcome of one call of a streaming function. `status` is libzstd's return value.
typedef struct {
    size_t read, written, status;
} quorate_zstd_step;

static inline quorate_zstd_step quorate_zstd_compress(
    ZSTD_CCtx *context, const void *input, size_t count, void *output, size_t capacity, int is_last) {
    ZSTD_inBuffer in = {input, count, 0};
    ZSTD_outBuffer out = {output, capacity, 0};
    size_t status = ZSTD_compressStream2(context, &out, &in, is_last ? ZSTD_e_end : ZSTD_e_continue);
    return (quorate_zstd_step){in.pos, out.pos, status};
}

static inline quorate_zstd_step quorate_zstd_decompress(
    ZSTD_DCtx *context, const void *input, size_t count, void *output, size_t capacity) {
    ZSTD_inBuffer in = {input, count, 0};
    ZSTD_outBuffer out = {output, capacity, 0};
    size_t status = ZSTD_decompressStream(context, &out, &in);
    return (quorate_zstd_step){in.pos, out.pos, status};
}

static inline int quorate_zstd_is_out_of_memory(size_t status) {
    return ZSTD_getErrorCode(status) == ZSTD_error_memory_allocation;
}
