/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/http.h: HTTP/1.1 server (RFC 9110, 9112) on one loop. Knows nothing about artifacts.
 * What:      listeners, connections, requests, responses, a router, ranges and conditions.
 * Not here:  permissions (auth.h), the meaning of requests (src/formats, api).
 * Threads:   each worker has its own server, and everything runs on that worker's loop. All workers
 *            listen on the same port with SO_REUSEPORT.
 * Ownership: a request and its arena live until the exchange is over or the client goes away. Then
 *            the hooks of http_on_end run once, and the memory is freed. Until then a handler may
 *            reply at any time.
 * Flow:      a connection has one exchange at a time; pipelined requests wait. Bodies are streamed:
 *            at most one chunk (64 KiB) is buffered, and nothing is read while the handler has
 *            paused.
 * Errors:    malformed requests never reach a handler. `on_refused` answers them, and the connection
 *            closes.
 *
 *     static void get_health(struct http_request *req) {
 *         http_reply(req, 200, "application/json", "{\"status\":\"ok\"}", 15);
 *     } */
#ifndef PANTERA_HTTP_H
#define PANTERA_HTTP_H

#include <stdint.h>
#include <stddef.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"
#include "pantera/base/loop.h"

enum http_method {
    HTTP_M_GET = 1,
    HTTP_M_HEAD = 2,
    HTTP_M_PUT = 4,
    HTTP_M_POST = 8,
    HTTP_M_DELETE = 16,
    HTTP_M_PATCH = 32,
    HTTP_M_OPTIONS = 64,
    HTTP_M_OTHER = 128
};
const char *http_method_name(enum http_method m);

struct http_header {
    const char *name, *value; /* name lower case; value trimmed; NUL-terminated */
};

struct http_server;
struct http_conn;
struct http_listener_options;
struct http_request;
struct reply_error;
struct explanation;
struct reach;
struct gate_pass;
/* Writes the body of an error in the form that a protocol's clients expect: reply.h. */
typedef void http_error_form(struct http_request *req, struct reply_error *e);

enum { HTTP_ID_MOST = 128 };

/* What the access log says about a request besides its status. Write it with http/record.h. */
struct http_record {
    enum err error;
    const char *reason, *member, *upstream, *cache, *token_id; /* valid in on_finished; or NULL */
    const char *token_owner;   /* the owner of a revoked or expired token, who is not signed in; or NULL */
    const char *token_problem; /* why that token was rejected, for the 401 response; or NULL */
    bool is_cut_short, client_gave_up; /* valid in on_finished */
    bool is_charged;                   /* against a rate limit */
    bool is_reserve_attempt;           /* of a sign-in: auth_attempt */
    struct http_waits *waits;          /* NULL: the request has no client */
};

struct http_request {
    struct arena arena;
    enum http_method method;
    const char *method_text;
    const char *target;        /* the path as sent, without query, scheme and host */
    const char *untidy_target; /* the same with its empty and "." segments, which `target` lacks */
    const char *query;         /* after '?', or "" */
    /* What the client had before `target`: the listener's base_path, or X-Forwarded-Prefix. Or NULL. */
    const char *prefix;
    /* Behind a trusted proxy (http_trust_proxies), host, tls and peer describe the client, not
     * the proxy. */
    const char *host; /* from the Host header or the absolute-form; "" if none */
    const struct http_header *headers;
    unsigned header_count;
    int64_t content_length; /* -1: chunked, 0: none */
    bool has_body;
    const char *body_refusal; /* why http_body_collect has failed with UNAVAILABLE; or NULL */
    bool tls;
    bool is_forwarded;         /* a trusted proxy has described the client in its headers */
    char id[HTTP_ID_MOST + 1]; /* request id: a valid X-Request-Id, else a random one */
    const char *peer;          /* IP address as text */
    const struct http_listener_options *listener;
    struct http_server *server;
    uint64_t started_us; /* clock_mono_us */
    /* For the layers above. Of these, the server itself reads only `principal` and `is_public`. */
    const void *route;     /* the matching row of the router */
    const char *params[4]; /* its :parameters, decoded */
    const char *rest;      /* its *rest, decoded and normalised, or NULL */
    const char *base;      /* the part of `target` up to the repository's name, or NULL */
    void *principal;       /* NULL: not signed in; its whole body has header_timeout_ms */
    const char *user;      /* for the access log */
    bool began_stale;      /* the node was not current when it began to read for it (request_current) */
    bool is_public;        /* it needed no credentials, so shared caches may keep a successful answer */
    /* Credentials that were in the URL, or NULL (auth_hide_keys). */
    const char *path_key, *signature;
    http_error_form *error_form; /* of the protocol that handles the request; NULL: the listener's */
    unsigned upstream_pause_s;   /* of an error: an upstream's rate limit lasts so long; or 0 */
    bool dates_can_go_back; /* An older file may replace the one at this URL, so 304 needs the exact date. */
    bool has_retry_after;   /* retry_after_set has set that header */
    struct explanation *explanation; /* collects why the request is answered as it is (explain.h), or NULL */
    const struct reach *reach;       /* the caller may use only these packages (reach.h); NULL: no limit */
    struct api_call *call;           /* the checked input of a route of the management API, or NULL */
    struct json_t *warnings;         /* texts for the next successful answer (reply_warn), or NULL */
    struct gate_pass *gate_pass;     /* worker.h; NULL: the request does not need a lease */
    void *context;
    /* The result, for the access log and metrics; valid in on_finished. */
    int status;
    uint64_t bytes_in, bytes_out; /* of the bodies; bytes_out includes chunk frames */
    struct http_record record;
};

struct http_listener_options {
    const char *host;        /* "::" (IPv4 too), "0.0.0.0", a name */
    int port;                /* 0: any free port; http_listen returns it */
    struct tls_context *tls; /* NULL: plain */
    /* If set, each connection must come from a trusted proxy and begin with a PROXY protocol
     * header. The value is the name of the setting that demands it, for messages. */
    const char *proxy_protocol;
    const char *base_path;       /* "/sub/path": removed from the targets that begin with it; or NULL */
    unsigned max_connections;    /* of this listener; 0: only the server's limit applies */
    http_error_form *error_form; /* for requests without one; not used by the server itself */
    /* Called when the headers are complete. Must lead to exactly one reply, now or later. */
    void (*on_request)(struct http_request *req);
    /* The request is malformed, too large, too slow, has an unknown method, ...: answer with
     * http_reply. */
    void (*on_refused)(struct http_request *req, enum err e, const char *text);
    /* The exchange is over. For the access log and metrics. May be NULL. */
    void (*on_finished)(struct http_request *req);
    void *context;
    /* For the layers above, like `context`. */
    const void *about;
    bool is_for_management; /* its requests are for the management API or the console */
    /* On a port that serves both: the options that replace these for such requests. Otherwise NULL. */
    const struct http_listener_options *management;
};

struct http_limits {
    unsigned header_timeout_ms; /* first byte to end of headers, then 408; default 15,000 */
    unsigned idle_timeout_ms;   /* of a connection without a request; default 60,000 */
    unsigned body_timeout_ms;   /* in it a body must move 500 bytes/s; default 60,000 */
    /* Of this server; one address may have half of them. At the limit, the connection that has
     * been idle longest is closed. If none is idle, new connections wait. */
    unsigned max_connections;
};

/* Sets the networks of trusted proxies (meta.http_server.trusted_proxies). The server uses their
 * Forwarded and X-Forwarded-* headers, and their PROXY protocol headers on listeners that demand
 * these. Call it once, before any server starts. BAD_REQUEST names the entry that is not a
 * network. */
enum err http_trust_proxies(const char *const *networks, struct why *why);

struct http_server *http_server_new(struct loop *loop, const struct http_limits *limits);
/* Also applies to connections that are waiting already; 0: the default. On the server's loop. */
void http_server_set_timeouts(struct http_server *s, unsigned idle_ms, unsigned body_ms);
/* Borrows `options` and everything in it until the server is freed. Binds at once. */
enum err http_listen(struct http_server *s, const struct http_listener_options *options, int *ret_port,
                     struct why *why);
/* Stops accepting, closes idle connections at once, and lets running exchanges end ("Connection:
 * close"). Closes the rest after `grace_ms`. Then calls on_drained once. */
void http_server_drain(struct http_server *s, unsigned grace_ms, void (*on_drained)(void *arg), void *arg);
void http_server_free(struct http_server *s); /* after drain */
unsigned http_server_connections(const struct http_server *s);
unsigned http_server_requests(const struct http_server *s); /* that have begun and not ended */

/* --- request --- */
const char *http_header(const struct http_request *req, const char *lower_case_name); /* or NULL */
bool http_accepts_gzip(const struct http_request *req);
/* The value of a cookie, or NULL. */
const char *http_cookie(struct http_request *req, const char *name);
/* `fn` runs when the exchange is over, however it ends. The newest hook runs first. */
void http_on_end(struct http_request *req, void (*fn)(void *arg), void *arg);
/* True if the client is gone. Calls that reply are still allowed, but do nothing; no more chunks
 * come. */
bool http_aborted(const struct http_request *req);
/* True if the client has closed its side of the connection. It has probably gone, but may still read. */
bool http_client_closed(const struct http_request *req);

/* Streams the request's body: calls `on_chunk` for each piece, which is borrowed until it
 * returns, then once with size 0 and OK. On failure the last call has size 0 and the error:
 * CLOSED, TIMEOUT, BAD_REQUEST, or TOO_BIG beyond `limit` (-1: none). You can still reply then.
 * Sends 100-continue if the client expects it. If a handler never calls this, the server
 * discards a small body and closes the connection for a larger one. */
typedef void http_chunk_cb(struct http_request *req, const void *data, size_t size, enum err e, void *arg);
void http_body_read(struct http_request *req, int64_t limit, http_chunk_cb *on_chunk, void *arg);
/* Returns the limit for which http_body_read has failed with TOO_BIG, or -1. */
int64_t http_body_limit_exceeded(struct http_request *req);
/* Stops further chunks until resume. Allowed inside on_chunk or later. Pauses are counted: after
 * two, resume twice. */
void http_body_pause(struct http_request *req);
void http_body_resume(struct http_request *req);
/* Reads a small body into memory and calls `done` once. The bytes are the arena's and
 * NUL-terminated. UNAVAILABLE: the node has no memory for them. */
typedef void http_body_cb(struct http_request *req, char *data, size_t size, enum err e, void *arg);
void http_body_collect(struct http_request *req, size_t limit, http_body_cb *done, void *arg);

/* --- requests without a client --- */
/* For work of the server itself that uses functions which need a request: it has memory, hooks and an
 * `id` for the audit log. Replies do nothing. Borrows `options`, whose context is the worker, until
 * http_own_end. Call that on the loop, but not within a callback of the work: the callback's caller may
 * still use the request. */
struct http_request *http_own_request(struct http_server *s, const struct http_listener_options *options,
                                      const char *id);
void http_own_end(struct http_request *req);

/* --- response --- */
/* Every reply tells browsers not to guess its type and not to run it as a page of this server
 * ("Content-Security-Policy: sandbox; default-src 'none'"). For HTML that the server itself
 * makes, with all foreign text escaped, set this policy instead: it allows links and downloads,
 * but no scripts. */
#define HTTP_POLICY_LINKS "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

/* Adds a header to the next reply (copies both strings). The server itself sets Date,
 * Content-Length, Connection, X-Request-Id, Transfer-Encoding and X-Content-Type-Options. A
 * header whose value contains CR, LF or NUL is left out and logged.
 * Cache-Control gives only the lifetime of a successful answer; the default is no-cache. The server adds
 * "public" or "private" by req->is_public. */
void http_set_header(struct http_request *req, const char *name, const char *value);
/* Sends a complete reply; copies `body`. A HEAD request gets only the headers; 204 and 304 have
 * no body. */
void http_reply(struct http_request *req, int status, const char *content_type, const void *body,
                size_t size);
/* Redirects to the request's URL with a slash after its path. */
void http_redirect_to_folder(struct http_request *req);
/* Begins a streamed reply. `length` -1: chunked, or until the connection closes for HTTP/1.0. */
void http_reply_begin(struct http_request *req, int status, const char *content_type, int64_t length);
/* Borrows `data` until `on_sent`, which never runs inside the call. One write at a time. If the
 * exchange ends first, `on_sent` is not called, but the hooks of http_on_end are. */
void http_reply_write(struct http_request *req, const void *data, size_t size,
                      void (*on_sent)(struct http_request *req, void *arg), void *arg);
/* Sends a part of a file, with sendfile(2) if possible. Borrows `fd` until `on_sent` or the end
 * of the exchange. */
void http_reply_file(struct http_request *req, int fd, int64_t offset, int64_t size,
                     void (*on_sent)(struct http_request *req, void *arg), void *arg);
void http_reply_end(struct http_request *req);
/* Gives up a reply that has begun: closes the connection, so that the client sees the failure. */
void http_reply_abort(struct http_request *req);
bool http_reply_started(const struct http_request *req);
/* Rehearses a request: its next reply is not sent. Instead `instead` gets the reply's status and, if it is
 * complete, its body. It sends a reply of its own with http_reply, and before it returns if the handler
 * streams. Headers that were set after this call, and whatever the handler still sends, are dropped. */
typedef void http_instead_cb(struct http_request *req, int status, const void *body, size_t size, void *arg);
void http_rehearse(struct http_request *req, http_instead_cb *instead, void *arg);
/* A fast reply from a cache. `head` is the prepared status line ("HTTP/1.1 200 OK\r\n") and the
 * headers that are the same for all requests. It ends in CRLF, without the empty line, has at
 * most 16 KiB and is copied. The server adds Content-Length (`size`), Date, X-Request-Id,
 * Connection, the policy above and the headers of http_set_header. The body is a part of a file,
 * or bytes; `fd` and `data` are borrowed until the exchange is over. */
void http_reply_prepared(struct http_request *req, int status, const char *head, size_t head_size, int fd,
                         int64_t offset, int64_t size);
void http_reply_prepared_bytes(struct http_request *req, int status, const char *head, size_t head_size,
                               const void *data, size_t size);

/* --- conditions and ranges: pure functions --- */
struct http_range {
    int64_t first, last; /* inclusive */
};
/* The date for Last-Modified. HTTP dates have seconds only. If something could change again in the
 * second of its last change, the result is an earlier date: a client that asks with it later gets
 * the new version, not a 304. */
int64_t http_modified(int64_t modified_ms);
/* RFC 9110 §14. Returns the number of satisfiable ranges, at most LIMIT_RANGES, in the order of
 * the header. 0: send the whole body, because there are no ranges, too many, or invalid ones.
 * -1: none is satisfiable, answer 416. */
int http_ranges(const char *range_header, int64_t size, struct http_range ret[16]);
/* For replies without multipart: chooses one range, or everything, and sets Content-Range. Returns the
 * status: 200, 206, or 416, for which the caller answers with ERR_RANGE. */
int http_range_choose(struct http_request *req, const char *range_header, int64_t size,
                      struct http_range *ret);
/* Evaluates the conditional headers in the order of RFC 9110 §13.2.2. Returns 304, 412, or 0:
 * answer normally. Sets *range_header to NULL if If-Range does not match. `etag` has its quotes,
 * or is NULL; `modified_ms` 0: unknown. */
int http_conditions(const struct http_request *req, const char *etag, int64_t modified_ms,
                    const char **range_header);

/* --- router --- */
/* Patterns consist of literal segments, ":name" (one segment, decoded, never empty), and "*rest"
 * at the end. The most specific row wins, segment by segment: literal, then :name, then *rest. */
struct http_router;
struct http_router *http_router_new(void);
void http_router_free(struct http_router *r);
/* A match sets req->route to `row`. `methods`: one or more of enum http_method, combined with |. */
void http_router_add(struct http_router *r, unsigned methods, const char *pattern, const void *row);
/* OK: sets req->route, params and rest. NOT_FOUND; METHOD: *ret_allow is the value for the Allow
 * header; BAD_REQUEST: path_normalise refuses the path. HEAD uses GET's row if it has none of
 * its own. */
enum err http_route(const struct http_router *r, struct http_request *req, const char **ret_allow,
                    struct why *why);

#endif
