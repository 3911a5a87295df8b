/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a request into credentials: Basic (RFC 7617), Bearer (RFC 6750 §2.1), and the other ways in
 * which package clients send an API token. Only reads what the client sent; guard.c checks it. */
#include <string.h>
#include <strings.h>

#include "pantera/auth/token_mask.h"
#include "pantera/parse/charset.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/auth/internal.h"

/* The value after a scheme (RFC 9110 §11.6.2), or NULL. */
static const char *scheme(const char *value, const char *name)
{
    size_t n = strlen(name);
    if (strncasecmp(value, name, n) != 0 || value[n] != ' ')
        return NULL;
    return value + n + strspn(value + n, " ");
}

static enum err basic_parse(struct arena *a, const char *text, struct credentials *ret, struct why *why)
{
    size_t size;
    char *pair = base64_decode(a, text, strlen(text), &size);
    if (pair && !utf8_valid(pair, size) &&
        !memchr(pair, '\0', size)) { /* pip sends ISO-8859-1 (RFC 7617 §B.2) */
        pair = charset_decode(a, CHARSET_LATIN1, pair, size).text;
        size = strlen(pair);
    }
    char *colon = pair ? memchr(pair, ':', size) : NULL;
    if (!colon || memchr(pair, '\0', size))
        return fail(why, ERR_UNAUTHORIZED, "malformed Basic credentials");
    *colon = '\0';
    ret->user = pair;
    ret->remembered = true;
    size_t length = size - (size_t)(colon + 1 - pair);
    if (token_shaped(colon + 1, length))
        ret->token = colon + 1;
    else
        ret->password = colon + 1;
    if (!*ret->user && ret->password && !*ret->password) /* some clients send this instead of no header */
        return fail(why, ERR_UNAUTHORIZED, "Authentication required");
    if (!*ret->user || (ret->password && length > LIMIT_PASSWORD))
        return fail(why, ERR_UNAUTHORIZED, "Invalid credentials");
    return OK;
}

/* --- an API token alone --- */

static bool key_take(const char *value, enum key_form form, struct credentials *ret)
{
    if (!value || !token_shaped(value, strlen(value)))
        return false;
    *ret = (struct credentials){ .token = value, .form = form };
    return true;
}

/* "x-api-key", or the same with a product's name inside. */
static bool is_key_header(const char *name)
{
    size_t n = strlen(name);
    return n > 7 && strncmp(name, "x-", 2) == 0 &&
           (strcmp(name + n - 6, "apikey") == 0 || strcmp(name + n - 7, "api-key") == 0);
}

static bool key_find(const struct http_request *req, struct credentials *ret)
{
    const char *value = http_header(req, "authorization");
    if (key_take(value, KEY_ALONE, ret) || (value && key_take(scheme(value, "Token"), KEY_TOKEN, ret)))
        return true;
    for (unsigned i = 0; i < req->header_count; i++)
        if (is_key_header(req->headers[i].name) && key_take(req->headers[i].value, KEY_IN_HEADER, ret))
            return true;
    if (req->path_key)
        *ret = (struct credentials){ .token = req->path_key, .form = KEY_IN_PATH };
    return req->path_key != NULL;
}

enum err credentials_of(struct http_request *req, bool keys, struct credentials *ret, struct why *why)
{
    const char *value = http_header(req, "authorization");
    const char *bearer = value ? scheme(value, "Bearer") : NULL,
               *basic = value ? scheme(value, "Basic") : NULL;
    *ret = (struct credentials){ 0 };
    if (keys && req->signature) {
        *ret = (struct credentials){ .token = req->signature, .form = KEY_SIGNED };
        return OK;
    }
    if (value && strlen(value) > LIMIT_HEADERS)
        return fail(why, ERR_UNAUTHORIZED, "the credentials are too long");
    if (basic)
        return basic_parse(&req->arena, basic, ret, why);
    if (bearer)
        ret->token = bearer;
    else if (!(keys && key_find(req, ret)) && value)
        return fail(
            why, ERR_UNAUTHORIZED,
            "the Authorization header must contain Basic credentials, a Bearer token or a valid API token");
    return OK;
}

/* --- credentials in the URL --- */

/* The first bytes of all our tokens, {"alg": in base64url, and the same in hexadecimal. */
#define TOKEN_START "eyJhbGciOi"
#define HEX_START "65794a6862476369"

/* The token in a segment of a path; "" if it is damaged; NULL if the segment is something else. */
static const char *key_of_segment(struct arena *a, const char *text, size_t length)
{
    /* Without a prefix it may as well be the name of a folder. */
    if ((length >= strlen(TOKEN_START) && memcmp(text, TOKEN_START, strlen(TOKEN_START)) == 0) ||
        (length > SECRET_DIGITS && is_secret(text, length)))
        return arena_strndup(a, text, length);
    if (length < strlen(HEX_START) || strncasecmp(text, HEX_START, strlen(HEX_START)) != 0)
        return NULL;
    char *token = arena_alloc(a, length / 2 + 1);
    token[length / 2] = '\0';
    return length % 2 == 0 && hex_decode(text, length, token) ? token : "";
}

/* The length of the token that begins at `at`, or 0. Digits without a prefix are more often a digest. */
static size_t token_length(const char *at, bool follows_prefix)
{
    /* This runs for each byte of the access log's paths, so it compares the first one without a call. */
    if ((*at == *TOKEN_START && strncmp(at, TOKEN_START, strlen(TOKEN_START)) == 0) ||
        (*at == *HEX_START && strncasecmp(at, HEX_START, strlen(HEX_START)) == 0))
        return strcspn(at, "/ '\"");
    if (follows_prefix && strspn(at, "0123456789abcdef") == SECRET_DIGITS)
        return SECRET_DIGITS;
    return 0;
}

const char *tokens_mask(struct arena *a, const char *text)
{
    struct strbuf masked = strbuf_in(a);
    const char *uncopied = text;

    for (const char *at = text; *at;) {
        size_t length = token_length(at, at > text && at[-1] == '_');
        if (!length) {
            at++;
            continue;
        }
        strbuf_printf(&masked, "%.*s***", (int)(at - uncopied), uncopied);
        uncopied = at += length;
    }
    strbuf_puts(&masked, uncopied);
    return masked.text;
}

static void path_key_hide(struct http_request *req)
{
    char *copy = NULL; /* of the target, from the first key on */

    for (const char *at = req->target; (at = strstr(at, "/t/"));) {
        size_t n = strcspn(at + 3, "/");
        const char *key = key_of_segment(&req->arena, at + 3, n), *rest = at + 3 + n;
        if (key) {
            size_t before = (size_t)(at - req->target);
            req->path_key = key;
            if (!copy)
                req->target = copy = arena_strdup(&req->arena, req->target);
            rest = *rest ? rest : "/";
            memmove(copy + before, rest, strlen(rest) + 1);
            at = req->target + before;
        } else {
            at++;
        }
    }
}

void auth_hide_keys(struct http_request *req)
{
    path_key_hide(req);
    if (strstr(req->query, SIGNATURE_PARAMETER "=")) {
        const char *signature = query_get(&req->arena, req->query, SIGNATURE_PARAMETER);
        req->signature = signature ? signature : "";
        req->query = "";
    }
}
