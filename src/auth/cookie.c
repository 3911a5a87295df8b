/* SPDX-License-Identifier: Apache-2.0 */
/* The session of the web console: the access and the refresh token, as cookies that scripts cannot read. So a
 * script that gets into a page cannot steal them. The browser adds them to each request by itself, like
 * remembered Basic credentials, so origin.c protects both. Only the management API accepts them. */
#include "pantera/worker/address.h"
#include "src/auth/internal.h"

/* Below a sub-path, the other applications on this host must not get the session. */
static const char *cookie_path(struct http_request *req)
{
    return public_address(req, PUBLIC_THIS_PORT).path;
}

/* "__Host-": the browser accepts the cookie only from this host over TLS (RFC 6265bis §4.1.3.2). It requires
 * the path "/", so a cookie for a sub-path has the weaker "__Secure-". */
static const char *cookie_name(struct http_request *req, enum token_type type)
{
    const char *protection = *cookie_path(req) ? "__Secure-" : "__Host-";

    return arena_printf(&req->arena, "%spantera-%s", req->tls ? protection : "",
                        type == TOKEN_REFRESH ? "refresh" : "session");
}

const char *auth_cookie(struct http_request *req, enum token_type type)
{
    return http_cookie(req, cookie_name(req, type));
}

void auth_cookie_set(struct http_request *req, enum token_type type, const char *token, int64_t seconds)
{
    http_set_header(req, "Set-Cookie",
                    arena_printf(&req->arena, "%s=%s; Path=%s/; Max-Age=%lld; HttpOnly; SameSite=Strict%s",
                                 cookie_name(req, type), token, cookie_path(req), (long long)seconds,
                                 req->tls ? "; Secure" : ""));
}
