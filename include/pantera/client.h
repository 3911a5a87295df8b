/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/client.h: HTTP client: libcurl's multi interface on a loop.
 * Threads:   one client for each loop; use it only on that loop.
 * Ownership: embed `struct client_request`, zero it and fill the input fields. Strings are borrowed
 *            until on_done begins. Then the memory is yours again.
 * Flow:      client_submit either returns an error and calls nothing, or calls on_done exactly
 *            once, later. */
#ifndef PANTERA_CLIENT_H
#define PANTERA_CLIENT_H

#include <stdint.h>

#include "pantera/base/address.h"
#include "pantera/base/arena.h"
#include "pantera/base/err.h"
#include "pantera/base/loop.h"

struct client;
struct client_private;

/* The guard protects internal networks (SSRF) when a URL does not come from the operator. It
 * checks the address of each connection, also of one that is used again, and not the host name. */
enum client_near {
    NEAR_NONE,     /* only public addresses */
    NEAR_PRIVATE,  /* private ones too; never link-local or cloud metadata */
    NEAR_LOOPBACK, /* this machine too */
};
struct client_guard {
    enum client_near near;
    bool uses_list; /* what client_allow lists is allowed too */
    bool both;      /* a non-public address needs `near` and the list */
};
/* Replaces the destinations that every client_guard_of allows (pantera/base/destination.h); any thread. The
 * next request uses the new list, also on an open connection. After an error, the old list stays. */
enum err client_allow(const char *const *destinations, struct why *why);
const char **client_allowed(struct arena *a); /* a copy of that list, which ends with NULL */
const struct client_guard *client_guard_of(enum client_near near);
/* For URLs that an upstream's answer contains (redirects, links). Allows public addresses, and
 * addresses of allow_upstreams that are no nearer than the upstream itself. So a public upstream
 * cannot lead us to an internal server that the operator allowed as another upstream. */
const struct client_guard *client_guard_led(enum client_near upstream);
/* Certificate authorities that are trusted besides the system's: meta.http_client.ca_file;
 * borrowed. Call it once, at the start. */
void client_trust(const char *ca_file);

struct client_request {
    /* in */
    const char *method, *url;
    const char *const *headers; /* "Name: value", NULL-terminated; NULL: none */
    const void *body;           /* whole body, or NULL */
    size_t body_size;
    /* Alternative to `body`: writes up to `size` bytes to `ret` and returns their number. 0 is
     * the end, or a pause until client_resume if *ret_later is set. body_length < 0: the body is
     * sent chunked. */
    size_t (*read_body)(struct client_request *r, void *ret, size_t size, bool *ret_later);
    int64_t body_length;
    unsigned connect_timeout_ms; /* default 10,000 */
    unsigned stall_timeout_ms;   /* longest time without a byte; default 30,000 */
    unsigned total_timeout_ms;   /* 0: none */
    unsigned head_timeout_ms;    /* until the response's headers are complete; 0: none */
    /* NULL: any address is allowed. A refused request fails with ERR_FORBIDDEN before anything
     * is sent. If the environment names a proxy, only an address in the URL itself is checked,
     * because the proxy resolves names. Not allowed together with follow_redirects. */
    const struct client_guard *guard;
    bool upstream; /* use the timeouts of client_set_timeouts where these are 0 */
    bool follow_redirects;
    bool direct;             /* ignores the proxies of the environment; not allowed together with `guard` */
    bool connect_only;       /* only connects, with TLS, and sends nothing */
    bool skips_verification; /* of the certificate; only where plain HTTP would be trusted as well */
    const char *ca_file;     /* the only authorities; NULL: the system's and client_trust's */
    const char *unix_socket; /* or NULL */
    void (*on_head)(struct client_request *r); /* status and headers are complete; may be NULL */
    /* Response bytes, borrowed. False: pause; the same bytes come again after client_resume. */
    bool (*on_data)(struct client_request *r, const void *data, size_t size);
    void (*on_done)(struct client_request *r);
    void *arg;
    /* out */
    int status;            /* 0 before the head */
    int64_t length;        /* Content-Length, or -1 */
    enum client_near near; /* of the connected address; with a proxy: of the URL's */
    bool untrusted;        /* the server's certificate is not trusted; why.text says more */
    char refused[46];      /* with FORBIDDEN: the address that the guard refused */
    /* OK for every complete answer, also a 404. Otherwise UPSTREAM, UPSTREAM_TIMEOUT, FORBIDDEN,
     * CANCELED */
    enum err err;
    struct why why;
    struct client_private *priv;
};

struct client *client_new(struct loop *loop);
void client_free(struct client *c); /* cancels what runs */
/* Timeouts of future requests that set `upstream`; 0: the defaults above. */
void client_set_timeouts(struct client *c, unsigned connect_ms, unsigned stall_ms, unsigned total_ms);
MUST_USE enum err client_submit(struct client *c, struct client_request *r, struct why *why);
void client_resume(struct client_request *r); /* continues both directions */
void client_cancel(struct client_request *r); /* calls on_done later, with ERR_CANCELED */
/* For a request that the guard has refused: tells the operator what to allow, and how. Returns ret->text. */
const char *client_refusal(const struct client_request *r, struct why *ret);
/* A response header's value by lower-case name, or NULL; valid until on_done returns. */
const char *client_header(const struct client_request *r, const char *name);
/* Repeated headers: gives the next value of that name at each call, then NULL. Set *at to 0
 * first. */
const char *client_header_next(const struct client_request *r, const char *name, size_t *at);
/* The pause that a value of Retry-After asks for (RFC 9110 §10.2.3), from a second to `most_ms`.
 * 0: the value is NULL or malformed. */
int64_t client_pause_parse(const char *value, int64_t wall_ms, int64_t most_ms);
int64_t client_pause_ms(const struct client_request *r, int64_t most_ms); /* the same, of this response */

/* --- mail (RFC 5321) --- */
struct client_mail {
    const char *url; /* smtp:// or smtps:// */
    bool plain; /* no STARTTLS and no sign-in; otherwise only a server on this machine may do without TLS */
    const char *user, *password; /* NULL: the server needs none */
    const char *from, *to;
    const char *message; /* RFC 5322: headers, an empty line and the text; lines end in CRLF */
};
/* Blocks for at most ten seconds, so call it on a pool thread. UPSTREAM. */
MUST_USE enum err client_mail_send(const struct client_mail *m, struct why *why);

/* Percent-encodes the credentials in https_proxy and similar variables, and hides invalid values. Call it
 * before any thread starts. Returns the name of an invalid variable, or NULL. */
const char *client_proxies_prepare(void);

/* --- URLs: curl's own parser, so that a check and the connection see the same host --- */
struct client_url {
    const char *text;   /* normalised; no user info, no fragment */
    const char *host;   /* lower case, without brackets; IP addresses normalised */
    const char *origin; /* "https://host:port", always with the port */
    bool secure;        /* https */
    unsigned port;
};
/* Resolves `reference`, a link in a document at `base` (NULL: the link must be absolute).
 * BAD_REQUEST: not a URL, not http or https, with user info, or too long. All strings are the
 * arena's. */
enum err client_url(struct arena *a, const char *base, const char *reference, struct client_url *ret,
                    struct why *why);
/* Resolves a link without scheme and host, and checks nothing. Returns `link` if either is not a URL. */
const char *client_url_join(struct arena *a, const char *base, const char *link);

#endif
