#include <stddef.h>
#include <stdlib.h>
#include <zlib.h>

// Swift does not use z_stream itself: swift-nio-extras declares it too, and the compiler may attribute its fields to either.

/// The most bytes that `count` bytes take in the gzip format.
static inline size_t quorate_gzip_bound(size_t count) { return compressBound(count) + 18; }

/// Compresses `input` into the gzip format. Returns the length of the output, or 0 on failure.
static inline size_t quorate_gzip(const unsigned char *input, unsigned count, unsigned char *output, unsigned capacity) {
    z_stream stream = {.next_in = (Bytef *)input, .avail_in = count, .next_out = output, .avail_out = capacity};
    // 16 is added to the window bits for a gzip header and trailer.
    if (deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY) != Z_OK) return 0;
    size_t length = deflate(&stream, Z_FINISH) == Z_STREAM_END ? stream.total_out : 0;
    deflateEnd(&stream);
    return length;
}

/// The outcome of one call of `inflate`. `status` is 1 at the end of a stream, 0 before it, and -1 for invalid data.
typedef struct {
    size_t read, written;
    int status;
} quorate_inflate_step;

/// Starts to inflate gzip data, or deflate data without a header. Returns NULL if there is no memory.
static inline void *quorate_inflate_new(int is_gzip) {
    z_stream *stream = calloc(1, sizeof(z_stream));
    if (stream && inflateInit2(stream, is_gzip ? 15 + 16 : -15) == Z_OK) return stream;
    free(stream);
    return NULL;
}

/// After the end of a stream, the next call starts another one, as `gzip -d` does.
static inline quorate_inflate_step quorate_inflate(
    void *state, const void *input, unsigned count, void *output, unsigned capacity) {
    z_stream *stream = state;
    stream->next_in = (Bytef *)input;
    stream->avail_in = count;
    stream->next_out = output;
    stream->avail_out = capacity;
    int status = inflate(stream, Z_NO_FLUSH);
    quorate_inflate_step step = {count - stream->avail_in, capacity - stream->avail_out, -1};
    if (status == Z_OK || status == Z_BUF_ERROR) step.status = 0;
    if (status == Z_STREAM_END && inflateReset(stream) == Z_OK) step.status = 1;
    return step;
}

static inline void quorate_inflate_free(void *state) {
    inflateEnd(state);
    free(state);
}

static inline unsigned quorate_crc32(unsigned crc, const void *bytes, size_t count) {
    return count == 0 ? crc : (unsigned)crc32_z(crc, bytes, count);
}
