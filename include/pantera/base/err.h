/* SPDX-License-Identifier: Apache-2.0 */
/* The error codes of the whole program.
 * What:   `enum err`, made from err.def. OK is 0 and our errors start at 1 << 20, so that err_valid
 *         finds codes of libuv, SQLite, raft or curl that were returned by mistake.
 * Not:    codes of libraries. The folder that uses a library has one function that converts its
 *         codes.
 * Detail: `struct why`, the optional last parameter of functions that can fail. They fill it only
 *         on failure, with a text for people and without secrets. The API layer logs it once and
 *         sends it to the client.
 * Thread: any. */
#ifndef PANTERA_ERR_H
#define PANTERA_ERR_H

#include <stdbool.h>

#define MUST_USE __attribute__((warn_unused_result))
#define PRINTF_LIKE(fmt, args) __attribute__((format(printf, fmt, args)))

enum err {
    OK = 0,
    ERR_FIRST_MINUS_ONE = (1 << 20) - 1,
#define ERR(name, code, status, text) ERR_##name,
#include "pantera/base/err.def"
#undef ERR
    ERR_END
};

struct why {
    char text[256]; /* no newline, no full stop; "" if err_text says enough */
};

bool err_valid(int e);
const char *err_name(enum err e); /* "NOT_FOUND" */
const char *err_code(enum err e); /* the code in answers of the management API */
int err_status(enum err e);       /* HTTP status; 200 for OK */
const char *err_text(enum err e);

/* Sets the text and returns `e`: `return fail(why, ERR_NOT_FOUND, "user '%s' not found", name);`
 * `why` may be NULL. */
enum err fail(struct why *why, enum err e, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* `why`'s text, or the error's own. */
const char *why_text(const struct why *why, enum err e);
/* errno → err: ENOSPC, EDQUOT → NO_SPACE; ENOENT → NOT_FOUND; ... ; else IO. */
enum err err_from_errno(int errno_value);
/* libuv's negative codes are negated errnos. */
enum err err_from_uv(int uv_status);

/* Asserts something that only a bug of ours can break, never a request. Also checks in release
 * builds; prints and aborts. */
#define check(cond)                                                                                          \
    do {                                                                                                     \
        if (!(cond))                                                                                         \
            check_failed(#cond, __FILE__, __LINE__);                                                         \
    } while (0)
void check_failed(const char *cond, const char *file, int line) __attribute__((noreturn));

#endif
