/* SPDX-License-Identifier: Apache-2.0 */
/* Encodings, and the rules for names and paths. Every path from a client is decoded here, and
 * only once, so that no two layers can read the same bytes differently. */
#include "pantera/base/text.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistr.h>

#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"

void hex_encode(const void *data, size_t size, char *ret)
{
    static const char digits[] = "0123456789abcdef";
    const unsigned char *in = data;
    for (size_t i = 0; i < size; i++) {
        *ret++ = digits[in[i] >> 4];
        *ret++ = digits[in[i] & 15];
    }
    *ret = 0;
}

/* A table, because the processor cannot predict whether the next digit of a digest is a letter. */
static int hex_value(char c)
{
    static const unsigned char plus_one[256] = {
        ['0'] = 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, ['A'] = 11, 12, 13, 14, 15, 16, ['a'] = 11, 12, 13, 14, 15, 16,
    };

    return plus_one[(unsigned char)c] - 1;
}

bool hex_decode(const char *text, size_t length, void *ret)
{
    unsigned char *out = ret;
    if (length % 2)
        return false;
    for (size_t i = 0; i < length; i += 2) {
        int high = hex_value(text[i]), low = hex_value(text[i + 1]);
        if (high < 0 || low < 0)
            return false;
        *out++ = (unsigned char)(high << 4 | low);
    }
    return true;
}

static char *encode64(struct arena *a, const void *data, size_t size, const char *alphabet, bool pad)
{
    const unsigned char *in = data;
    char *text = arena_alloc(a, (size + 2) / 3 * 4 + 1), *out = text;
    for (size_t i = 0; i < size; i += 3) {
        unsigned v = (unsigned)in[i] << 16 | (i + 1 < size ? (unsigned)in[i + 1] << 8 : 0) |
                     (i + 2 < size ? in[i + 2] : 0);
        *out++ = alphabet[v >> 18];
        *out++ = alphabet[v >> 12 & 63];
        if (i + 1 < size)
            *out++ = alphabet[v >> 6 & 63];
        else if (pad)
            *out++ = '=';
        if (i + 2 < size)
            *out++ = alphabet[v & 63];
        else if (pad)
            *out++ = '=';
    }
    *out = 0;
    return text;
}

char *base64_encode(struct arena *a, const void *data, size_t size)
{
    return encode64(a, data, size, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/", true);
}

char *base64url_encode(struct arena *a, const void *data, size_t size)
{
    return encode64(a, data, size, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_", false);
}

/* Each request with Basic credentials decodes a whole token, and a table is several times faster than
 * comparisons that the processor cannot predict. */
int base64_digit(char c)
{
    /* clang-format off */
    static const int16_t values[128] = {
        -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1,
        -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1,
        -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, 62, -1, 62, -1, 63,
        52, 53, 54, 55, 56, 57, 58, 59, 60, 61, -1, -1, -1, -1, -1, -1,
        -1,  0,  1,  2,  3,  4,  5,  6,  7,  8,  9, 10, 11, 12, 13, 14,
        15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, -1, -1, -1, -1, 63,
        -1, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40,
        41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, -1, -1, -1, -1, -1,
    };
    /* clang-format on */
    return (unsigned char)c < 128 ? values[(unsigned char)c] : -1;
}

void *base64_decode(struct arena *a, const char *text, size_t length, size_t *ret_size)
{
    if (length % 4 == 0) /* padding is only valid if it completes the last four characters */
        for (int i = 0; i < 2 && length && text[length - 1] == '='; i++)
            length--;
    if (length % 4 == 1)
        return NULL;
    unsigned char *bytes = arena_alloc(a, length / 4 * 3 + 4), *out = bytes;
    unsigned v = 0;
    size_t i = 0;
    for (; length - i >= 4; i += 4) {
        /* The -1 of a wrong character sets the highest bits. */
        v = (unsigned)base64_digit(text[i]) << 18 | (unsigned)base64_digit(text[i + 1]) << 12 |
            (unsigned)base64_digit(text[i + 2]) << 6 | (unsigned)base64_digit(text[i + 3]);
        if (v >> 24)
            return NULL;
        *out++ = (unsigned char)(v >> 16);
        *out++ = (unsigned char)(v >> 8);
        *out++ = (unsigned char)v;
    }
    for (; i < length; i++) {
        int digit = base64_digit(text[i]);
        if (digit < 0)
            return NULL;
        v = v << 6 | (unsigned)digit;
        if (i % 4 == 1)
            *out++ = (unsigned char)(v >> 4);
        else if (i % 4 == 2)
            *out++ = (unsigned char)(v >> 2);
    }
    /* RFC 4648 §3.5: unused bits must be zero. Otherwise a signed text would have several valid
     * spellings. */
    if ((length % 4 == 2 && v & 15) || (length % 4 == 3 && v & 3))
        return NULL;
    *out = 0;
    *ret_size = (size_t)(out - bytes);
    return bytes;
}

bool equal_constant_time(const void *a, const void *b, size_t size)
{
    enum { BLOCK = 16 }; /* OpenSSL compares this size in one step, and any other byte by byte */
    int differs = 0;

    for (size_t at = 0; at < size; at += BLOCK)
        differs |=
            CRYPTO_memcmp((const char *)a + at, (const char *)b + at, size - at < BLOCK ? size - at : BLOCK);
    return differs == 0;
}

size_t utf8_sequence(const char *text, size_t left)
{
    ucs4_t character;

    if ((unsigned char)*text < 0x80) /* saves a call in the loops that read indexes */
        return 1;
    int length = u8_mbtoucr(&character, (const uint8_t *)text, left);
    return length < 0 ? 0 : (size_t)length;
}

bool utf8_valid(const char *text, size_t length)
{
    return length == 0 || !u8_check((const uint8_t *)text, length);
}

size_t utf8_put(char *to, uint32_t character)
{
    int length = u8_uctomb((uint8_t *)to, character, 4);

    return length < 0 ? 0 : (size_t)length;
}

bool percent_decode(const char *s, size_t length, char *ret, size_t *ret_length)
{
    size_t out = 0;
    for (size_t i = 0; i < length; i++) {
        if (s[i] != '%') {
            ret[out++] = s[i];
            continue;
        }
        if (i + 2 >= length)
            return false;
        int high = hex_value(s[i + 1]), low = hex_value(s[i + 2]);
        if (high < 0 || low < 0)
            return false;
        ret[out++] = (char)(high << 4 | low);
        i += 2;
    }
    ret[out] = 0;
    *ret_length = out;
    return true;
}

static bool unreserved(unsigned char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.' || c == '_' || c == '~';
}

char *percent_encode(struct arena *a, const char *s, bool keep_slash)
{
    static const char digits[] = "0123456789ABCDEF";
    char *text = arena_alloc(a, strlen(s) * 3 + 1), *out = text;
    for (; *s; s++) {
        unsigned char c = (unsigned char)*s;
        if (unreserved(c) || (keep_slash && c == '/')) {
            *out++ = (char)c;
        } else {
            *out++ = '%';
            *out++ = digits[c >> 4];
            *out++ = digits[c & 15];
        }
    }
    *out = 0;
    return text;
}

bool path_has_encoded_slash(const char *raw, size_t length)
{
    for (size_t i = 0; i + 2 < length; i++)
        if (raw[i] == '%' && ((raw[i + 1] == '2' && (raw[i + 2] | 32) == 'f') ||
                              (raw[i + 1] == '5' && (raw[i + 2] | 32) == 'c')))
            return true;
    return false;
}

static enum err check_segments(const char *path, size_t length, struct why *why)
{
    for (size_t start = 1; start <= length;) {
        const char *slash = memchr(path + start, '/', length - start);
        size_t end = slash ? (size_t)(slash - path) : length, n = end - start;
        if (n == 0 && end != length)
            return fail(why, ERR_BAD_REQUEST, "path contains an empty segment");
        if ((n == 1 && path[start] == '.') || (n == 2 && memcmp(path + start, "..", 2) == 0))
            return fail(why, ERR_BAD_REQUEST, "path contains a '.' or '..' segment");
        if (n > LIMIT_PATH_SEGMENT)
            return fail(why, ERR_BAD_REQUEST, "a path segment exceeds %d bytes", LIMIT_PATH_SEGMENT);
        start = end + 1;
    }
    return OK;
}

enum err path_normalise(struct arena *a, const char *raw, size_t length, char **ret_path, struct why *why)
{
    if (length && raw[0] == '/' && path_has_encoded_slash(raw, length))
        return fail(why, ERR_BAD_REQUEST, PATH_ENCODED_SLASH);
    return path_decode(a, raw, length, ret_path, why);
}

enum err path_decode(struct arena *a, const char *raw, size_t length, char **ret_path, struct why *why)
{
    if (length == 0 || raw[0] != '/')
        return fail(why, ERR_BAD_REQUEST, "path does not begin with '/'");
    char *path = arena_alloc(a, length + 1);
    size_t n;
    if (!percent_decode(raw, length, path, &n))
        return fail(why, ERR_BAD_REQUEST, "path contains an invalid percent escape");
    for (size_t i = 0; i < n; i++)
        if ((unsigned char)path[i] < 0x20 || path[i] == 0x7f || path[i] == '\\')
            return fail(why, ERR_BAD_REQUEST, "path contains a control character or a backslash");
    if (!utf8_valid(path, n))
        return fail(why, ERR_BAD_REQUEST, "path is not valid UTF-8");
    if (n > LIMIT_PATH + LIMIT_NAME * 2)
        return fail(why, ERR_URI_TOO_LONG, "path exceeds %d bytes", LIMIT_PATH + LIMIT_NAME * 2);
    enum err e = check_segments(path, n, why);
    if (!e)
        *ret_path = path;
    return e;
}

enum err query_check(struct arena *a, const char *query, struct why *why)
{
    size_t n = strlen(query);
    char *text = arena_strndup(a, query, n);
    if (!percent_decode(text, n, text, &n))
        return fail(why, ERR_BAD_REQUEST, "query contains an invalid percent escape");
    if (memchr(text, 0, n) || !utf8_valid(text, n))
        return fail(why, ERR_BAD_REQUEST, "query is not valid UTF-8");
    return OK;
}

char *query_get(struct arena *a, const char *query, const char *name)
{
    size_t name_length = strlen(name);
    for (const char *at = query; *at;) {
        const char *end = strchrnul(at, '&');
        if ((size_t)(end - at) >= name_length && memcmp(at, name, name_length) == 0 &&
            (at[name_length] == '=' || at + name_length == end)) {
            const char *value = at + name_length + (at[name_length] == '=');
            char *text = arena_strndup(a, value, (size_t)(end - value));
            size_t n;
            for (char *c = text; *c; c++)
                if (*c == '+')
                    *c = ' ';
            if (!percent_decode(text, strlen(text), text, &n) || memchr(text, 0, n) || !utf8_valid(text, n))
                return NULL;
            return text;
        }
        at = *end ? end + 1 : end;
    }
    return NULL;
}

unsigned query_number(struct arena *a, const char *query, const char *name, unsigned otherwise, unsigned most)
{
    const char *text = query_get(a, query, name);
    long n = text && *text ? strtol(text, NULL, 10) : (long)otherwise;

    return n < 0 ? 0 : n > (long)most ? most : (unsigned)n;
}

bool text_has_suffix(const char *s, const char *suffix)
{
    size_t n = strlen(s), m = strlen(suffix);

    return n > m && strcmp(s + n - m, suffix) == 0;
}

char *text_without_suffix(struct arena *a, const char *s, const char *suffix)
{
    return text_has_suffix(s, suffix) ? arena_strndup(a, s, strlen(s) - strlen(suffix)) : NULL;
}

const char *path_file_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? slash + 1 : path;
}

char *text_lower(struct arena *a, const char *s)
{
    char *lower = arena_strdup(a, s);

    for (char *c = lower; *c; c++)
        if (*c >= 'A' && *c <= 'Z')
            *c += 'a' - 'A';
    return lower;
}

const char *text_replace(struct arena *a, const char *s, const char *from, const char *to)
{
    const char *at = strstr(s, from);

    if (!at)
        return s;
    struct strbuf done = strbuf_in(a);
    for (; at; at = strstr(s, from)) {
        strbuf_add(&done, s, (size_t)(at - s));
        strbuf_puts(&done, to);
        s = at + strlen(from);
    }
    strbuf_puts(&done, s);
    return done.text;
}

bool name_valid(const char *name)
{
    size_t n = strlen(name);
    if (n == 0 || n > LIMIT_NAME || !utf8_valid(name, n) || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        return false;
    for (const char *c = name; *c; c++)
        if ((unsigned char)*c < 0x20 || *c == 0x7f || strchr("/\\%?#:", *c))
            return false;
    return true;
}

bool repo_name_reserved(const char *name)
{
    static const char *const reserved[] = { "rpm", "deb", "oci",  "gpg", "v1",
                                            "v2",  "api", "auth", "ui",  "metrics" };
    if (name[0] == '.')
        return true;
    for (size_t i = 0; i < sizeof reserved / sizeof reserved[0]; i++)
        if (strcmp(name, reserved[i]) == 0)
            return true;
    return false;
}

bool sub_path_valid(const char *path)
{
    size_t length = strspn(path, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./");

    return *path == '/' && !path[length] && path[length - 1] != '/' && !strstr(path, "//") &&
           !strstr(path, "/.");
}

uint64_t hash_bytes(const void *data, size_t size)
{
    const unsigned char *s = data;
    uint64_t h = 0xcbf29ce484222325u;
    for (size_t i = 0; i < size; i++)
        h = (h ^ s[i]) * 0x100000001b3u;
    return h ^ h >> 32;
}

uint64_t hash_text(const char *s)
{
    return hash_bytes(s, strlen(s));
}

static bool is_same_letter(char a, char b)
{
    return a == b || (strchr("-_", a) && strchr("-_", b));
}

unsigned text_distance(const char *a, const char *b)
{
    enum { WORD_MOST = 100 };
    unsigned char errors[WORD_MOST + 1][WORD_MOST + 1]; /* between the first i bytes of a and j bytes of b */
    size_t a_length = strlen(a), b_length = strlen(b);

    if (a_length > WORD_MOST || b_length > WORD_MOST)
        return UINT_MAX;
    for (size_t i = 0; i <= WORD_MOST; i++)
        errors[i][0] = errors[0][i] = (unsigned char)i;
    for (size_t i = 1; i <= a_length; i++)
        for (size_t j = 1; j <= b_length; j++) {
            int fewest = errors[i - 1][j - 1] + !is_same_letter(a[i - 1], b[j - 1]);
            fewest = MIN(fewest, MIN(errors[i - 1][j], errors[i][j - 1]) + 1);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                fewest = MIN(fewest, errors[i - 2][j - 2] + 1);
            errors[i][j] = (unsigned char)fewest;
        }
    return errors[a_length][b_length];
}

const char *shell_quote(struct arena *a, const char *word)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@%+=:,./_-";

    if (word[strspn(word, plain)] == '\0')
        return word;
    return arena_printf(a, "'%s'", text_replace(a, word, "'", "'\\''"));
}
