/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/upstream.h: sends one request to a remote of a proxy.
 * What:      checks the remote's circuit breaker, waits in the destination's queue, authenticates
 *            (Basic, Bearer, or the token service of a registry), follows redirects, checks each
 *            address, and reports one of the outcomes below.
 * Not here:  the choice of the remote, caching, joining of equal requests, retries, digests
 *            (src/registry).
 * Threads:   each worker has its own `struct upstream`; all calls on its loop. The process shares
 *            breakers, queues, tokens and figures, behind mutexes.
 * Ownership: embed `struct upstream_request`, zero it and fill the input fields. upstream_submit
 *            copies them, except `body`. The request is yours again when on_done begins.
 * Flow:      upstream_submit either returns an error and calls nothing, or calls on_done exactly
 *            once, later. For a good answer it first calls on_head once and on_data for each
 *            piece. */
#ifndef PANTERA_UPSTREAM_H
#define PANTERA_UPSTREAM_H

#include <jansson.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/base/digest.h"
#include "pantera/base/release.h"
#include "pantera/client.h"

struct scrape;

/* --- remotes --- */

struct upstream_remote {
    const char *url;                 /* http(s); no slash at the end, no user info, query or fragment */
    const char *username, *password; /* NULL: none */
    const char *token;               /* sent as Bearer; NULL: none */
    const char *token_prefix;        /* replaces "Bearer " if the remote refuses that; NULL: no retry */
    /* host of a token service that may also get username and password; NULL: only the remote's own host */
    const char *auth_host;
    const char *public_key; /* armored OpenPGP keys that sign its indexes; or NULL */
    bool refuses_unknown;   /* it answers 401 or 403 for unknown names, also to good credentials */
    bool aws;               /* ECR or CodeArtifact: signs in with the node's AWS credentials */
    bool is_offline;        /* upstream_submit fails with UNAVAILABLE */
    int priority;           /* the highest is asked first; equal ones in configured order */
};
enum { UPSTREAM_REMOTES = 16 }; /* largest number in a repository */
/* Adds what the repository's format and the preset of the remote's host know about signing in. */
void upstream_remote_complete(struct upstream_remote *remote, const char *type);

/* Checks "remotes" in a proxy's configuration: each is {url, username?, password?, token?, auth_host?,
 * refuses_unknown?, aws?, public_key?, priority?}. BAD_REQUEST names unknown keys.
 * `cache` {"enabled": true} is accepted,
 * because caching is always on. api/repositories/repositories.c calls this for every proxy, so formats need
 * not. */
enum err upstream_check(const json_t *repo, struct why *why);
/* Reads the remotes from a stored configuration (repository_row.config: {"repo": {...}},
 * sealed), in the order in which to ask them. All strings are the arena's. `aad`:
 * repository_aad. */
enum err upstream_remotes(struct arena *a, const json_t *config, const struct seal_key *key, const char *aad,
                          struct upstream_remote **ret, unsigned *ret_count, struct why *why);

/* Tests the remotes of `repo`: connects to all at the same time, for at most two seconds, and
 * sends nothing. Calls `done` once, possibly inside the call, with a sentence about each remote
 * that will not work; borrowed. */
void upstream_probe(struct client *client, const json_t *repo, void (*done)(json_t *warnings, void *arg),
                    void *arg);

/* --- requests --- */

struct upstream;
struct upstream_private;

enum upstream_outcome {
    UPSTREAM_OK,           /* 200, 203, 206, and on_head and on_data have got the complete answer */
    UPSTREAM_NOT_MODIFIED, /* 304 */
    UPSTREAM_NOT_FOUND,    /* 404, 410: the remote does not have the file */
    UPSTREAM_REFUSED,      /* 401, 403, 407, 451: the remote may or may not have the file */
    UPSTREAM_TOO_MANY,     /* 429, or the remote's Retry-After is not over: retry_after_ms */
    /* 5xx, other 2xx and 4xx, no connection, TLS, timeout, too many redirects, incomplete answer, open
     * breaker, full queue, or canceled */
    UPSTREAM_FAILED,
    UPSTREAM_BLOCKED, /* an address that needs meta.http_client.allow_upstreams */
};

enum { LIFETIME_UNKNOWN = -1 };

struct upstream_request {
    /* in */
    const struct upstream_remote *remote; /* copied */
    /* Relative to the remote's url, encoded, perhaps with a query; "" is the url itself. Or an
     * absolute URL, which gets the credentials only if scheme, host and port are the remote's. */
    const char *path;
    const char *method;         /* NULL: GET */
    const char *const *headers; /* "Name: value", NULL-terminated: Accept, If-None-Match; no Authorization */
    const void *body;           /* or NULL; borrowed until on_done */
    size_t body_size;
    const char *scope; /* of a registry's token, if you know it: saves a 401; else NULL */
    uint64_t caller;   /* The queue serves callers in turn (auth_caller_id). 0 is the node's own work. */
    /* on_head and on_data get every final answer, not only 2xx; challenges and redirects are still
     * followed */
    bool any_status;
    bool is_download;      /* of a file. An upstream with several rate limits has a separate one for those. */
    bool continues;        /* It follows a broken answer, which the breaker has counted already. */
    bool takes_no_content; /* 204 is OK too */
    /* Judges the request's URL and each redirect before it is asked; may be NULL. An error ends the request
     * as REFUSED, with that error. */
    enum err (*may_ask)(struct upstream_request *r, const char *url, struct why *why);
    void (*on_head)(struct upstream_request *r); /* status, length, url, upstream_header; may be NULL */
    /* Borrowed bytes. An answer with a Content-Encoding is decompressed, but not with
     * any_status, and not if the file itself is compressed and the header only repeats that.
     * False: pause; the same bytes come again after upstream_resume. */
    bool (*on_data)(struct upstream_request *r, const void *data, size_t size);
    void (*on_done)(struct upstream_request *r);
    void *arg;
    /* out; in on_head only status, length and url are set, in on_done all */
    enum upstream_outcome outcome;
    int status;      /* of the last answer; 0: there was none */
    int64_t length;  /* Content-Length; -1: unknown, or the answer is compressed */
    const char *url; /* of the answer, after redirects; valid until on_done returns */
    /* Set in on_head too: the shortest lifetime that the answer or a redirect states, or LIFETIME_UNKNOWN.
     * may_move: a temporary redirect has stated none. */
    int64_t lifetime_ms;
    bool may_move;
    bool is_exposed;       /* Set in on_head too: a hop has crossed a public network without TLS. */
    bool varies_by_accept; /* Set in on_head too: Vary says so, in the answer or in a redirect. */
    /* REFUSED with 401 or 403, and wrong credentials are not the reason: none were sent, the token service
     * has accepted them, or the remote has refuses_unknown. Many registries answer so for names that they
     * lack. */
    bool concealed;
    /* The status with which the remote or its token service has refused the configured credentials; or 0. */
    int credentials_status;
    int64_t retry_after_ms; /* TOO_MANY, FAILED: wait so long before a retry; 0: unknown */
    /* OK for OK and NOT_MODIFIED, else the error for the client: NOT_FOUND, UPSTREAM, UPSTREAM_TIMEOUT,
     * UNAVAILABLE (breaker, queue, 429, 503), TOO_MANY (the caller has the most requests in a full queue),
     * UPSTREAM_REFUSED (REFUSED, BLOCKED: no retry), CANCELED */
    enum err err;
    struct why why; /* no secrets; an address only if the operator must allow it */
    struct upstream_private *priv;
};

struct upstream *upstream_new(struct loop *loop, struct client *client);
/* Call it after client_free. Ends waiting requests with CANCELED. */
void upstream_free(struct upstream *u);
MUST_USE enum err upstream_submit(struct upstream *u, struct upstream_request *r, struct why *why);
void upstream_resume(struct upstream_request *r);
/* `caller` needs this request too. While it is queued, it counts for the caller with the fewest requests. */
void upstream_share(struct upstream_request *r, uint64_t caller);
void upstream_cancel(struct upstream_request *r); /* calls on_done later, and nothing else */
/* False: the URL names a gzip file, so "Content-Encoding: gzip" would be taken to describe that file. */
bool upstream_decodes(const char *url);
/* A header of the answer by lower-case name, or NULL; valid from on_head until on_done returns. */
const char *upstream_header(const struct upstream_request *r, const char *name);
/* The same for a list, which can have several header lines. They are joined with commas. */
const char *upstream_header_list(const struct upstream_request *r, const char *name);
const char *upstream_outcome_name(enum upstream_outcome o); /* "ok", "not_modified", ... */

/* --- for the whole process --- */

/* The limits in the settings' section http_client. They also apply to requests that wait in a
 * queue. Any thread. */
struct upstream_limits {
    unsigned connect_ms;  /* connection_timeout */
    unsigned head_ms;     /* proxy_timeout: until the answer's headers, for each redirect */
    unsigned stall_ms;    /* idle_timeout: longest time without a byte */
    unsigned acquire_ms;  /* connection_acquire_timeout: longest time in the queue */
    unsigned connections; /* max_connections_per_destination, for this node */
    unsigned queue;       /* max_requests_queued_per_destination */
    bool follow_redirects;
};
void upstream_limits_set(const struct upstream_limits *limits);
/* Replaces the non-public hosts and networks that requests may reach; any thread. */
enum err upstream_allow(const char *const *networks, struct why *why);
/* Sets the only registries that get tokens for the node's AWS credentials: meta.http_client.aws_upstreams,
 * borrowed, or NULL. Call it once, at the start. */
enum err upstream_allow_aws(const char *const *urls, struct why *why);

/* Figures about each remote. Any thread. */
void upstream_metrics(struct scrape *scrape);
uint64_t upstream_failures(void); /* of all remotes together, for scrapers that may not see names */

#endif
