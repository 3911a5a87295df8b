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

#include <stdarg.h>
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

enum cause {
    CAUSE_NONE,
#define CAUSE(name) CAUSE_##name,
#include "pantera/base/cause.def"
#undef CAUSE
    CAUSE_END
};

enum { CULPRIT_BYTES = 124 };

/* The text is for people alone. Code decides by the other members, which count only if there is a text. */
struct why {
    char text[256]; /* no newline, no full stop; "" if err_text says enough */
    enum cause cause;
    char culprit[CULPRIT_BYTES]; /* the wrong part of the input: a key, the end of its path, or its value */
};

bool err_valid(int e);
const char *err_name(enum err e); /* "NOT_FOUND" */
const char *err_code(enum err e); /* the code in answers of the management API */
int err_status(enum err e);       /* HTTP status; 200 for OK */
const char *err_text(enum err e);

/* Sets the text and returns `e`: `return fail(why, ERR_NOT_FOUND, "user '%s' not found", name);`
 * `why` may be NULL. */
enum err fail(struct why *why, enum err e, const char *fmt, ...) PRINTF_LIKE(3, 4);
enum err fail_because(struct why *why, enum err e, enum cause cause, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* These return BAD_REQUEST. The management API finds the `field` of its answer from their second argument. */
enum err fail_input(struct why *why, const char *culprit, const char *fmt, ...) PRINTF_LIKE(3, 4);
enum err fail_missing(struct why *why, const char *key, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Prints a culprit that lives until the end of the block: CULPRIT("remotes[%zu]", i). */
#define CULPRIT(...) culprit_print((char[CULPRIT_BYTES]){ "" }, __VA_ARGS__)
const char *culprit_print(char ret[CULPRIT_BYTES], const char *fmt, ...) PRINTF_LIKE(2, 3);
/* What all of the above do, for functions with their own variable arguments. */
void why_fill(struct why *why, enum cause cause, const char *culprit, const char *fmt, va_list args)
    PRINTF_LIKE(4, 0);

enum cause why_cause(const struct why *why); /* `why` may be NULL */
const char *cause_name(enum cause cause);    /* "" for CAUSE_NONE */
enum cause cause_by_name(const char *name);  /* CAUSE_NONE for NULL, and for an unknown name */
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
