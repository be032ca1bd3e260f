#define _GNU_SOURCE
#include "password.h"

#include <crypt.h>
#include <errno.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

// libcrypt takes a password for a string, which ends with its first zero. Go, and so etcd, hashes zeros as any byte. Passwords
// that have one are hashed here, all others by libcrypt.
//
// Source: Provos and Mazières, "A Future-Adaptable Password Scheme", 1999.

/// Blowfish's keys: 18 words that are mixed in, then four tables of 256.
struct blowfish {
    uint32_t words[18 + 4 * 256];
};

enum { word_count = 18 + 4 * 256, fraction = word_count + 4 };

/// A fresh key is the fraction of pi.
static struct blowfish pi;
static pthread_once_t pi_once = PTHREAD_ONCE_INIT;

/// Divides a number of 32-bit digits, the first one whole, from digit `from` on.
static void divide(uint32_t *number, size_t from, uint32_t divisor, uint32_t *quotient) {
    uint64_t rest = 0;
    for (size_t place = from; place <= fraction; place += 1) {
        rest = rest << 32 | number[place];
        quotient[place] = (uint32_t)(rest / divisor);
        rest %= divisor;
    }
}

/// Adds `factor` times the arc tangent of 1 / `inverse`, or takes it away.
static void add_arctangent(uint32_t *sum, uint32_t factor, uint32_t inverse, int is_negative) {
    uint32_t power[fraction + 1] = {factor}, term[fraction + 1] = {0};
    divide(power, 0, inverse, power);
    size_t from = 0;
    for (uint32_t odd = 1; from <= fraction; odd += 2, is_negative = !is_negative) {
        divide(power, from, odd, term);
        int64_t carry = 0;
        for (size_t place = fraction + 1; place-- > 0 && (place >= from || carry != 0);) {
            int64_t digit = place >= from ? term[place] : 0;
            carry += (int64_t)sum[place] + (is_negative ? -digit : digit);
            sum[place] = (uint32_t)carry;
            carry >>= 32;
        }
        divide(power, from, inverse * inverse, power);
        while (from <= fraction && power[from] == 0) from += 1;
    }
}

/// Machin's formula.
static void compute_pi(void) {
    uint32_t sum[fraction + 1] = {0};
    add_arctangent(sum, 16, 5, 0);
    add_arctangent(sum, 4, 239, 1);
    memcpy(pi.words, sum + 1, sizeof pi.words);
}

static void encrypt(const struct blowfish *key, uint32_t *left, uint32_t *right) {
    const uint32_t *table = key->words + 18;
    uint32_t one = *left, other = *right;
    for (size_t round = 0; round < 16; round += 1) {
        one ^= key->words[round];
        uint32_t mixed = ((table[one >> 24] + table[256 + (one >> 16 & 255)]) ^ table[512 + (one >> 8 & 255)])
                         + table[768 + (one & 255)];
        uint32_t next = other ^ mixed;
        other = one;
        one = next;
    }
    *left = other ^ key->words[17];
    *right = one ^ key->words[16];
}

/// - Parameter salt: Four words, or NULL.
static void expand(struct blowfish *key, const unsigned char *bytes, size_t count, const uint32_t *salt) {
    for (size_t word = 0, next = 0; word < 18; word += 1) {
        uint32_t value = 0;
        for (int byte = 0; byte < 4; byte += 1, next = (next + 1) % count) value = value << 8 | bytes[next];
        key->words[word] ^= value;
    }
    uint32_t left = 0, right = 0;
    for (size_t word = 0; word < word_count; word += 2) {
        if (salt != NULL) {
            left ^= salt[word % 4];
            right ^= salt[word % 4 + 1];
        }
        encrypt(key, &left, &right);
        key->words[word] = left;
        key->words[word + 1] = right;
    }
}

static const char alphabet[] = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

static int hash_any(const char *password, size_t count, const char *setting, char hash[61]) {
    unsigned char salt[17] = {0}, bytes[73] = {0};
    uint32_t salt_words[4] = {0}, text[6] = {0x4F727068, 0x65616E42, 0x65686F6C, 0x64657253, 0x63727944, 0x6F756274};
    if (strlen(setting) != 29 || strncmp(setting, "$2b$", 4) != 0) return EINVAL;
    int cost = (setting[4] - '0') * 10 + setting[5] - '0';
    if (cost < 4 || cost > 31) return EINVAL;
    for (unsigned place = 0, bits = 0; place < 22; place += 1) {
        const char *found = strchr(alphabet, setting[7 + place]);
        if (found == NULL) return EINVAL;
        bits = bits << 6 | (unsigned)(found - alphabet);
        if (place % 4 != 0) salt[place / 4 * 3 + place % 4 - 1] = (unsigned char)(bits >> (6 - place % 4 * 2));
    }
    for (size_t place = 0; place < 16; place += 1) salt_words[place / 4] = salt_words[place / 4] << 8 | salt[place];
    // The zero that ends a string in C counts.
    memcpy(bytes, password, count);
    count += 1;

    pthread_once(&pi_once, compute_pi);
    struct blowfish key = pi;
    expand(&key, bytes, count, salt_words);
    for (uint32_t round = 0; round < (uint32_t)1 << cost; round += 1) {
        expand(&key, bytes, count, NULL);
        expand(&key, salt, 16, NULL);
    }
    for (size_t place = 0; place < 6; place += 2) {
        for (int round = 0; round < 64; round += 1) encrypt(&key, &text[place], &text[place + 1]);
    }
    memcpy(hash, setting, 29);
    for (unsigned place = 0; place < 31; place += 1) {
        // Of the last of the 24 bytes nothing is told.
        unsigned bit = place * 6, value = 0;
        for (unsigned end = bit + 6; bit < end; bit += 1) {
            value = value << 1 | (bit < 184 ? text[bit / 32] >> (31 - bit % 32) & 1 : 0);
        }
        hash[29 + place] = alphabet[value];
    }
    hash[60] = 0;
    explicit_bzero(&key, sizeof key);
    explicit_bzero(bytes, sizeof bytes);
    return 0;
}

int quorate_bcrypt(const char *password, size_t count, const char *setting, char hash[61]) {
    if (count > 72) count = 72;
    if (memchr(password, 0, count) != NULL) return hash_any(password, count, setting, hash);
    // 32 KiB: too much for the stacks of some threads.
    struct crypt_data *data = calloc(1, sizeof *data);
    if (data == NULL) return ENOMEM;
    char string[73] = {0};
    memcpy(string, password, count);
    errno = 0;
    const char *made = crypt_r(string, setting, data);
    int error = 0;
    // What cannot be hashed has "*0" or "*1" for a hash, or none.
    if (made == NULL || strlen(made) != 60) {
        error = errno != 0 ? errno : EINVAL;
    } else {
        memcpy(hash, made, 61);
    }
    explicit_bzero(string, sizeof string);
    explicit_bzero(data, sizeof *data);
    free(data);
    return error;
}
