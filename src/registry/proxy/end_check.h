/* SPDX-License-Identifier: Apache-2.0 */
/* A cache before upstream can keep half a file, and send it with a fitting length. Without a digest, only the
 * file's syntax shows the cut. This check follows the bytes as they arrive, in constant memory. It validates
 * nothing else, and in doubt a file counts as whole. */
#ifndef REGISTRY_END_CHECK_H
#define REGISTRY_END_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A zeroed struct accepts any bytes. */
struct end_check {
    enum { END_CHECK_ANY, END_CHECK_JSON, END_CHECK_MARK } kind;
    /* JSON */
    int64_t depth;
    bool in_string, is_escaped, after_newline;
    /* a mark near the end */
    const char *mark; /* It is static, and its first byte occurs only once in it. */
    size_t matched;
    int64_t slack_bytes; /* So many more bytes may follow the last mark. Negative: a mark is missing. */
};

/* Chooses the check by the first bytes, after any prolog of XML. Pass them to end_check_add too. */
void end_check_init(struct end_check *e, const char *data, size_t size);
void end_check_add(struct end_check *e, const char *data, size_t size);
bool end_check_fails(const struct end_check *e);

#endif
