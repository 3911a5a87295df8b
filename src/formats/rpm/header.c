/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/header.c: reads the headers of an rpm package (header.h). */
#include "src/formats/rpm/header.h"

#include <string.h>

#include "pantera/base/limits.h"

enum { LEAD = 96, INTRO = 16, ROW = 16, TAGS_MOST = 65535 };
#define STORE_MOST MIB(64)

/* Types of values. The sizes of numbers; texts end with a NUL. */
enum { CHAR = 1, INT8, INT16, INT32, INT64, TEXT, BINARY, TEXTS, TRANSLATED };
static const unsigned char sizes[] = { [CHAR] = 1, [INT8] = 1, [INT16] = 2, [INT32] = 4, [INT64] = 8 };

static uint64_t number(const unsigned char *at, unsigned size)
{
    uint64_t n = 0;

    for (unsigned i = 0; i < size; i++)
        n = n << 8 | at[i];
    return n;
}

/* --- headers --- */

/* Reads the header at `at`, and moves `at` behind it. */
static enum err header_read(const unsigned char *data, size_t size, size_t *at, struct rpm_header *ret,
                            size_t *ret_need, struct why *why)
{
    const unsigned char *intro = data + *at;

    *ret_need = *at + INTRO;
    if (size < *ret_need)
        return ERR_AGAIN;
    ret->tags = number(intro + 8, 4);
    ret->size = number(intro + 12, 4);
    if (memcmp(intro, "\x8e\xad\xe8\x01", 4) != 0 || ret->tags > TAGS_MOST || ret->size > STORE_MOST)
        return fail(why, ERR_BAD_REQUEST, "invalid rpm package: a header is damaged");
    *ret_need += ret->tags * ROW + ret->size;
    if (size < *ret_need)
        return ERR_AGAIN;
    ret->index = intro + INTRO;
    ret->store = ret->index + ret->tags * ROW;
    *at = *ret_need;
    return OK;
}

enum err rpm_headers_read(const void *data, size_t size, struct rpm_headers *ret, size_t *ret_need,
                          struct why *why)
{
    size_t at = LEAD;

    *ret_need = LEAD + INTRO;
    if (size < *ret_need)
        return ERR_AGAIN;
    if (memcmp(data, "\xed\xab\xee\xdb", 4) != 0)
        return fail(why, ERR_BAD_REQUEST, "this is not an rpm package");
    enum err e = header_read(data, size, &at, &ret->signature, ret_need, why);
    if (e)
        return e;
    at = (at + 7) / 8 * 8;
    ret->begin = at;
    e = header_read(data, size, &at, &ret->main, ret_need, why);
    ret->end = at;
    return e;
}

/* --- values --- */

struct rpm_values rpm_find(const struct rpm_header *h, unsigned tag)
{
    for (size_t i = 0; i < h->tags; i++) {
        const unsigned char *row = h->index + i * ROW;
        if (number(row, 4) != tag)
            continue;
        uint64_t offset = number(row + 8, 4);
        struct rpm_values v = { .type = (unsigned)number(row + 4, 4),
                                .count = (unsigned)number(row + 12, 4) };
        if (offset >= h->size || v.count > h->size)
            break;
        v.at = h->store + offset;
        v.end = h->store + h->size;
        if (v.type < TEXT && v.count > (size_t)(v.end - v.at) / (v.type ? sizes[v.type] : 1))
            break;
        return v;
    }
    return (struct rpm_values){ 0 };
}

const char *rpm_next(struct rpm_values *v)
{
    bool is_text = v->type == TEXT || v->type == TEXTS || v->type == TRANSLATED;
    const char *text = (const char *)v->at;
    const unsigned char *end = v->count && is_text ? memchr(v->at, 0, (size_t)(v->end - v->at)) : NULL;

    if (!end)
        return NULL;
    v->at = end + 1;
    v->count--;
    return text;
}

uint64_t rpm_number(const struct rpm_values *v, unsigned i)
{
    if (i >= v->count || !v->type || v->type > INT64)
        return 0;
    return number(v->at + (size_t)i * sizes[v->type], sizes[v->type]);
}
