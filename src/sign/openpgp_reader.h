/* SPDX-License-Identifier: Apache-2.0 */
/* Reads OpenPGP's armor, packets and numbers, for keys and for signatures. Section numbers are those of
 * RFC 4880. */
#ifndef SIGN_OPENPGP_READER_H
#define SIGN_OPENPGP_READER_H

#include <openssl/bn.h>
#include <openssl/evp.h>
#include <string.h>

#include "pantera/base/arena.h"
#include "pantera/base/text.h"

struct reader {
    const unsigned char *at, *end;
    bool bad; /* something was read beyond the end */
};

static inline const unsigned char *take(struct reader *r, size_t size)
{
    const unsigned char *at = r->at;

    if ((size_t)(r->end - r->at) < size) {
        r->bad = true;
        return NULL;
    }
    r->at += size;
    return at;
}

static inline size_t take_number(struct reader *r, unsigned bytes)
{
    const unsigned char *at = take(r, bytes);
    size_t n = 0;

    while (at && bytes--)
        n = n << 8 | *at++;
    return n;
}

static inline BIGNUM *take_bignum(struct reader *r)
{
    size_t size = (take_number(r, 2) + 7) / 8;
    const unsigned char *at = take(r, size);

    return at ? BN_bin2bn(at, (int)size, NULL) : NULL;
}

struct packet {
    unsigned tag;
    struct reader body;
};

/* §4.2. False: the end, or not a packet (r->bad). */
static inline bool take_packet(struct reader *r, struct packet *ret)
{
    if (r->at == r->end)
        return false;
    size_t first = take_number(r, 1), size;
    ret->tag = first & 0x40 ? first & 0x3f : first >> 2 & 0xf;
    if (first & 0x40) {
        size = take_number(r, 1);
        if (size == 255)
            size = take_number(r, 4);
        else if (size >= 224)
            r->bad = true; /* a partial length, which keys and signatures never have */
        else if (size >= 192)
            size = ((size - 192) << 8) + take_number(r, 1) + 192;
    } else {
        r->bad |= (first & 3) == 3;
        size = take_number(r, 1u << (first & 3));
    }
    const unsigned char *at = r->bad || !(first & 0x80) ? NULL : take(r, size);
    if (!at) {
        r->bad = true;
        return false;
    }
    ret->body = (struct reader){ at, at + size, false };
    return true;
}

static inline const EVP_MD *hash_of(size_t id)
{
    return id == 2    ? EVP_sha1()
           : id == 8  ? EVP_sha256()
           : id == 9  ? EVP_sha384()
           : id == 10 ? EVP_sha512()
                      : NULL;
}

/* §6.2. Gives the bytes between the empty line and the checksum or the end. */
static inline unsigned char *dearmour(struct arena *a, const char *text, size_t *ret_size)
{
    const char *body = strstr(text, "\n\n"), *crlf = strstr(text, "\r\n\r\n");
    size_t n = 0;

    if (crlf && (!body || crlf < body))
        body = crlf + 2;
    if (!body)
        return NULL;
    char *plain = arena_alloc(a, strlen(body) + 1);
    for (const char *at = body; *at && *at != '-'; at++) {
        if (*at == '=' && at[-1] == '\n')
            break;
        if (*at != '\r' && *at != '\n' && *at != ' ')
            plain[n++] = *at;
    }
    return base64_decode(a, plain, n, ret_size);
}

#endif
