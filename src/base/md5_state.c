/* SPDX-License-Identifier: Apache-2.0 */
/* An MD5 that any node can continue later (pantera/base/digest.h). Its stored form is the number of bytes so
 * far, the four words of the chain, and the bytes of the unfinished block: "SIZE:A:B:C:D:REST", in hex. */
#include "pantera/base/digest.h"

/* Only the old interface of libcrypto shows the state of a digest. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/md5.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"

static bool state_load(MD5_CTX *c, const char *saved)
{
    uint64_t numbers[5];
    unsigned char rest[MD5_CBLOCK];

    for (unsigned i = 0; i < 5; i++) {
        char *end;
        numbers[i] = strtoull(saved, &end, 16);
        if (*end != ':')
            return false;
        saved = end + 1;
    }
    size_t rest_size = numbers[0] % MD5_CBLOCK;
    uint64_t hashed_bits = 8 * (numbers[0] - rest_size);
    *c = (MD5_CTX){ .A = (MD5_LONG)numbers[1],
                    .B = (MD5_LONG)numbers[2],
                    .C = (MD5_LONG)numbers[3],
                    .D = (MD5_LONG)numbers[4],
                    .Nl = (MD5_LONG)hashed_bits,
                    .Nh = (MD5_LONG)(hashed_bits >> 32) };
    return strlen(saved) == 2 * rest_size && hex_decode(saved, 2 * rest_size, rest) &&
           MD5_Update(c, rest, rest_size) == 1;
}

static const char *state_save(const MD5_CTX *c, struct arena *a)
{
    unsigned long long size = ((uint64_t)c->Nh << 32 | c->Nl) / 8;
    char rest[2 * MD5_CBLOCK + 1];

    hex_encode(c->data, c->num, rest);
    return arena_printf(a, "%llx:%x:%x:%x:%x:%s", size, c->A, c->B, c->C, c->D, rest);
}

const char *md5_continue(struct arena *a, const char *saved, const void *data, size_t size,
                         unsigned char ret[16])
{
    MD5_CTX c;

    check(MD5_Init(&c) == 1);
    if (saved && !state_load(&c, saved))
        return NULL;
    check(MD5_Update(&c, data, size) == 1);
    const char *state = state_save(&c, a);
    check(MD5_Final(ret, &c) == 1);
    return state;
}
