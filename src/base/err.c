/* SPDX-License-Identifier: Apache-2.0 */
/* Names, API codes, HTTP statuses and texts of errors, and conversions from errno and libuv. */
#include "pantera/base/err.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"

struct row {
    const char *name, *code, *text;
    int status;
};

static const struct row rows[] = {
#define ERR(name, code, status, text) { #name, code, text, status },
#include "pantera/base/err.def"
#undef ERR
};

static const struct row *row_of(enum err e)
{
    check(err_valid((int)e) && e != OK);
    return &rows[(int)e - (int)ERR_FIRST_MINUS_ONE - 1];
}

bool err_valid(int e)
{
    return e == OK || (e > (int)ERR_FIRST_MINUS_ONE && e < (int)ERR_END);
}

const char *err_name(enum err e)
{
    return e == OK ? "OK" : row_of(e)->name;
}

const char *err_code(enum err e)
{
    return e == OK ? "OK" : row_of(e)->code;
}

int err_status(enum err e)
{
    return e == OK ? 200 : row_of(e)->status;
}

const char *err_text(enum err e)
{
    return e == OK ? "ok" : row_of(e)->text;
}

/* Replaces control bytes and invalid UTF-8, because error texts go into JSON bodies and headers.
 * They can contain a client's bytes, or can be cut in the middle of a character. */
static void make_text(char *s)
{
    size_t left = strlen(s);
    while (left) {
        size_t n = utf8_sequence(s, left);
        if (n == 0 || (unsigned char)*s < 0x20 || *s == 0x7f) {
            *s = '?';
            n = 1;
        }
        s += n;
        left -= n;
    }
}

void why_fill(struct why *why, enum cause cause, const char *culprit, const char *fmt, va_list args)
{
    if (!why)
        return;
    vsnprintf(why->text, sizeof why->text, fmt, args);
    make_text(why->text);
    url_credentials_mask(why->text);
    why->cause = cause;
    snprintf(why->culprit, sizeof why->culprit, "%s", culprit);
}

enum err fail(struct why *why, enum err e, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    why_fill(why, CAUSE_NONE, "", fmt, args);
    va_end(args);
    return e;
}

enum err fail_because(struct why *why, enum err e, enum cause cause, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    why_fill(why, cause, "", fmt, args);
    va_end(args);
    return e;
}

enum err fail_input(struct why *why, const char *culprit, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    why_fill(why, CAUSE_NONE, culprit, fmt, args);
    va_end(args);
    return ERR_BAD_REQUEST;
}

enum err fail_missing(struct why *why, const char *key, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    why_fill(why, CAUSE_KEY_MISSING, key, fmt, args);
    va_end(args);
    return ERR_BAD_REQUEST;
}

const char *culprit_print(char ret[CULPRIT_BYTES], const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(ret, CULPRIT_BYTES, fmt, args);
    va_end(args);
    return ret;
}

enum cause why_cause(const struct why *why)
{
    return why && why->text[0] ? why->cause : CAUSE_NONE;
}

const char *why_text(const struct why *why, enum err e)
{
    return why && why->text[0] ? why->text : err_text(e);
}

enum err err_from_errno(int errno_value)
{
    switch (errno_value) {
    case 0: return OK;
    case ENOSPC:
    case EDQUOT: return ERR_NO_SPACE;
    case ENOENT: return ERR_NOT_FOUND;
    case EEXIST: return ERR_CONFLICT;
    case EACCES:
    case EPERM: return ERR_FORBIDDEN;
    case EAGAIN: return ERR_AGAIN;
    case ETIMEDOUT: return ERR_TIMEOUT;
    case ECANCELED: return ERR_CANCELED;
    case EPIPE:
    case ECONNRESET:
    case ENOTCONN: return ERR_CLOSED;
    case ENAMETOOLONG: return ERR_BAD_REQUEST;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case ENOBUFS: return ERR_UNAVAILABLE;
    default: return ERR_IO;
    }
}

enum err err_from_uv(int uv_status)
{
    return uv_status >= 0 ? OK : uv_status == -4095 ? ERR_CLOSED : err_from_errno(-uv_status);
}

#ifdef __SANITIZE_ADDRESS__
/* AddressSanitizer reads its defaults from this function. It is in this file because panterad and the unit
 * tests link it, so they get the option however they are started. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "detect_stack_use_after_return=1";
}
#endif

void check_failed(const char *cond, const char *file, int line)
{
    fprintf(stderr, "%s:%d: check failed: %s\n", file, line, cond);
    log_flush(1000);
    abort();
}
