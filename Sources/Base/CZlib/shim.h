#include <stddef.h>
#include <zlib.h>

// Swift does not use z_stream itself: grpc-swift's module declares it too, and the compiler may attribute its fields to either.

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
