/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by client.c (libcurl's multi handle), request.c (one easy handle) and guard.c. Only
 * this header includes curl.h. */
#ifndef CLIENT_PRIVATE_H
#define CLIENT_PRIVATE_H

#include <curl/curl.h>

#include "pantera/base/buf.h"
#include "pantera/client.h"

enum {
    CLIENT_HEADER_BYTES = 64 << 10, /* all headers of a response together */
    CLIENT_BUFFER_BYTES = 128 << 10,
    CLIENT_SWEEP_MS = 250, /* how often requests are checked for stalls */
    CLIENT_IDLE_CONNECTIONS = 64,
    CLIENT_URL_BYTES = 100 << 10, /* the longest header that libcurl reads */
    CLIENT_HOST_BYTES = 256,
    CLIENT_CONNECT_MS = 10000,
};

struct client {
    struct loop *loop;
    CURLM *multi;
    uv_timer_t timer, sweep;
    struct client_private *all; /* submitted and not finished */
    struct client_private *todo, **todo_tail;
    uv_idle_t kick;      /* runs `todo` when curl has returned */
    uv_async_t resolved; /* a lookup has ended */
    bool in_curl, closing;
    unsigned connect_ms, stall_ms, total_ms; /* for upstreams */
    int open_handles;                        /* the client is freed when the last one closes */
};

/* The name to which a request connects. */
struct client_name {
    enum { NAME_UNASKED, NAME_WANTED, NAME_WAITING, NAME_DONE } state;
    char host[CLIENT_HOST_BYTES];
    long port;
    bool of_proxy;
    struct lookup *lookup;       /* until it has ended */
    struct client_private *next; /* waits for the same lookup */
    struct curl_slist *addresses;
};

struct client_private {
    struct client *client;
    struct client_request *request;
    struct client_private *next, **prev, *todo_next;
    CURL *easy;
    struct curl_slist *headers;
    struct buf head; /* "name\0value\0" pairs of the current response */
    char error_text[CURL_ERROR_SIZE];
    uint64_t started_ms;
    uint64_t moved_ms; /* when bytes last moved */
    int64_t moved_bytes;
    bool queued, added, head_done, paused_read, paused_write, resume, canceled, stalled, head_late,
        head_too_big;
    struct client_name name;
    char guarded_host[CLIENT_HOST_BYTES]; /* of the URL, for the allow-list; "" if it is too long */
    unsigned guarded_port;
    bool body_begun;
    bool wants_stream;              /* client_stream_submit */
    struct client_stream *stream;   /* once it has connected */
    bool is_libs3;                  /* this is a part of a struct libs3_call */
    bool guarded, refused, reached; /* refused, reached: the guard refused, allowed an address */
};

/* request.c */
enum err request_prepare(struct client_private *p, struct why *why);
void request_header_add(struct client_private *p, const char *name, size_t name_size, const char *value,
                        size_t value_size);
void request_free(struct client_private *p);
enum err request_result(struct client_private *p, CURLcode code);
/* Gives libcurl the time that remains. False: none remains for connecting. */
bool request_set_timeouts(struct client_private *p, uint64_t spent_ms);

/* resolve.c */
void resolve_prepare(struct client_private *p);
void resolve_start(struct client_private *p, CURLcode code); /* the attempt has ended with NAME_WANTED */
CURLcode resolve_continue(struct client_private *p); /* OK: start the request. AGAIN: it still waits */
void resolve_end(struct client_private *p);

/* stream.c. CURLE_AGAIN: the stream continues. Any other code is the request's result. */
CURLcode stream_start(struct client_private *p);
CURLcode stream_run(struct client_private *p);
void stream_end(struct client_private *p);

/* authorities.c: `only_file` NULL: the system's authorities and those of client_trust. */
void authorities_set(CURL *easy, const char *only_file);

/* allow_list.c */
bool allow_list_has(const char *host, unsigned port, const struct address *address);

/* guard.c: installs the guard and the proxy for the request's URL. FORBIDDEN, BAD_REQUEST. */
enum err guard_prepare(struct client_private *p, struct why *why);
/* The proxy for a URL from the environment, by curl's rules, or NULL. */
const char *guard_proxy(const struct client_url *url, const char *(*env)(const char *name));
const char *guard_environment(const char *name);
bool guard_is_localhost(const char *host);

#endif
