// Definitions that keep a release binary from needing a glibc newer than 2.34, that of RHEL 9. scripts/release links them in, and
// scripts/packaging/package checks the result.
#include <complex.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#define HIDDEN __attribute__((visibility("hidden")))

// swift-numerics calls these, which got a new symbol version in glibc 2.35. The absolute value of a complex number is the same
// function, and kept its version.
HIDDEN double hypot(double x, double y) { return cabs(__builtin_complex(x, y)); }
HIDDEN float hypotf(float x, float y) { return cabsf(__builtin_complex(x, y)); }

// Debian's static libcrypt calls this, which is new in glibc 2.36. It cannot report a failure.
HIDDEN void arc4random_buf(void *buffer, size_t count) {
    for (char *next = buffer; count > 0;) {
        ssize_t filled = getrandom(next, count, 0);
        if (filled < 0 && errno == EINTR) continue;
        if (filled < 0) abort();
        next += filled;
        count -= (size_t)filled;
    }
}
