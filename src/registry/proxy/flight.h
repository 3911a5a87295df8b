/* SPDX-License-Identifier: Apache-2.0 */
/* A flight fetches one path from upstream, once for all requests.
 * What:      a process has at most one flight for a (repository, path). Later requests follow it.
 *            A claim (meta/artifacts/upstream.h) makes other nodes read the file from this one.
 * Not here:  what happens to the bytes afterwards (serve.c, document.c).
 * Threads:   the worker that begins a flight runs it on its loop. Followers may be on any loop;
 *            flight_look copies the state for them under a lock.
 *
 *     flight_join(w, repo, &order, &f->follower)   → wake(follower), again and again, on the follower's loop
 *     flight_look(&f->follower, &view)             → the current state
 *     flight_leave(&f->follower)                   → no wake after that; frees the follower */
#ifndef REGISTRY_FLIGHT_H
#define REGISTRY_FLIGHT_H

#include "pantera/http/record.h"
#include "pantera/registry/document.h"
#include "src/registry/proxy/path_record.h"

/* A smaller file arrives so soon that HEAD, ranges and conditions can wait for its stored copy. */
enum { LARGE_FILE_BYTES = 1 << 20 };

/* Where each remote of a proxy has a document. */
struct remote_urls {
    const char *list[UPSTREAM_REMOTES]; /* in the order of the remotes; NULL: it is not asked */
    unsigned count;
    struct outcome missing; /* why some have no URL. Unless they lack the document, they may have it */
};

/* What to fetch. flight_join copies it. */
struct flight_order {
    struct file_want file; /* For a document or a date, only its path, URL, type and digests are set. */
    const struct document *document; /* if the path is an index, which is asked for conditionally; or NULL */
    const struct remote_urls *urls;  /* instead of file.url_path; or NULL */
    uint64_t caller;                 /* as in upstream_request */
    bool refresh;                    /* ask conditionally for a file that changes */
    bool date;                       /* fetch only Last-Modified; the path names the row that keeps it */
    bool peek; /* only find out whether upstream has the file and the policy allows it; store nothing */
    bool trusts_index; /* The peek ends at the index, if that says all that the policy needs. */
    bool sizes;        /* The peek answers a client's HEAD, so it counts like a download for the policy. */
    bool background;   /* no client waits for it, so it is not a miss of the cache */
    bool unreachable;  /* the path has a copy, but its store fails: fetch an unstored one (unstored.h) */
    bool has_rivals;   /* another member may answer if this fetch fails */
    bool unnamed;      /* no index names the file, so its package and version are a guess */
};

struct flight_view {
    bool over;                 /* the flight has ended */
    bool answered;             /* a remote has begun to send the file */
    bool good;                 /* all bytes are here and verified; the row may follow later */
    bool has_early_copy;       /* This node serves an unstored copy, so nobody needs to wait for the row. */
    struct outcome outcome;    /* when over; followers pass it to flight_settle */
    struct path_record record; /* when over: what else the flight knows about the path */
    uint64_t caller;           /* the caller that has started the flight */
    uint64_t judged;           /* stamp of the policy that judged it; 0: not judged yet */
    enum wait_place place;     /* where the flight waits */
    const char *asked_url;     /* of the remote that was asked last; or NULL */
    /* the scratch file; fd -1: there is none (yet) */
    int fd;
    const char *memory;       /* instead of the scratch file, when good; or NULL */
    int64_t length, visible;  /* length -1: not known before the end */
    unsigned char sha256[32]; /* Before the bytes are good, this is the digest that they must have. */
    bool has_sha256;
    char sha1[41];            /* in hex, if the bytes must have this digest and no SHA-256 was given; or "" */
    bool has_digest;          /* The bytes will be compared with a digest of some kind. */
    bool slow;                /* takes long: begin the reply with the first bytes */
    const char *content_type; /* NULL: none was given */
    const char *remote_url, *final_url; /* when answered; or NULL */
    const char *link, *accept;          /* as in upstream_row */
    int64_t modified_ms;                /* upstream's Last-Modified, or 0 */
};

static inline bool view_has_bytes(const struct flight_view *v)
{
    return v->fd >= 0 || v->memory;
}

/* A copy whose strings, index and facts are the arena's (locate.c). */
struct file_want file_want_copy(struct arena *a, const struct file_want *want);

/* The first member of a malloc'ed struct, which flight_leave frees. */
struct follower {
    struct follower *next;
    struct flight *flight;
    struct loop *home;
    struct task task;
    uint64_t caller; /* of its order */
    bool late;       /* it came after the policy had judged the digests, so it waits for the stored file */
    bool is_patient; /* It waits for a silent upstream although the path has a copy. */
    bool posted, gone;
    void (*wake)(struct follower *f);
};
void flight_join(struct worker *w, const struct repo *repo, const struct flight_order *o, struct follower *f);
void flight_look(struct follower *f, struct flight_view *ret);
/* True if the flight was rejected because another caller has too many requests. The follower then fetches the
 * path again, in its own turn. */
static inline bool flight_failed_for_other(const struct follower *f, const struct flight_view *v)
{
    return v->over && v->outcome.err == ERR_TOO_MANY && v->caller != f->caller;
}
/* True if upstream gave its answer to an earlier request, here or on another node. It may have expired. */
static inline bool flight_was_for_other(const struct follower *f, const struct flight_view *v)
{
    return v->over && (f->late || (v->outcome.err == OK && !v->asked_url));
}
/* path_settle for a flight that is over. `has_copy`: the follower could serve a copy now. */
enum answer flight_settle(struct flight_view *v, const struct repo *proxy, const char *path, bool has_copy,
                          const struct path_rules *rules);
/* Call it before a client gets the first byte: from then on the flight can't restart with another
 * remote. *ret is the state at that moment. False: there are no bytes to send. */
bool flight_commits(struct follower *f, struct flight_view *ret);
void flight_leave(struct follower *f);

void flights_start(struct registry *r);
void flights_stop(struct registry *r);
void refreshes_stop(struct registry *r); /* index/source_refresh.c; before flights_stop */
unsigned flights_count(void);
bool flight_is_running(int64_t repo_id, const char *path); /* It counts this process, without peeks. */

/* A copy can be evicted between its fetch and its use. A request then fetches it again, but not forever. */
enum { FETCHES_MOST = 3 };
static inline enum err evicted_too_often(const char *path, struct why *why)
{
    return fail(why, ERR_UNAVAILABLE, "'%.150s' was evicted from the cache before it was sent; try again",
                path);
}

/* Has the remote refused a HEAD in a way that says nothing about a GET? */
static inline bool head_is_refused(const struct upstream_request *r)
{
    return r->status == 400 || r->status == 403 || r->status == 405 || r->status == 501;
}

/* --- outage.c --- */
/* Before the error `e` is sent: tells the client how long to wait, if it has too many queued requests, or if
 * the upstream of `repo` or of a member limits the rate. `repo` may be NULL. */
void rate_limit_pass_on(struct http_request *req, const struct repo *repo, enum err e);
/* Says in a header and a metric that the proxy's upstream could not confirm the answer. NULL is fine. */
void stale_answer_mark(struct http_request *req, const struct repo *proxy);

/* --- figures: figures.c; shared by the process --- */
enum figure {
    FIGURE_HIT,
    FIGURE_MISS,
    FIGURE_STALE,
    FIGURE_NEGATIVE,
    FIGURE_EXPIRED,
    FIGURE_BYTES,
    FIGURE_SAVED_BYTES,
    FIGURE_EVICTED,
    FIGURE_EVICTED_BYTES,
    FIGURE_KEPT,
    FIGURE_STALE_ANSWERS,
    FIGURE_INVALID,
    FIGURE_REQUESTS,
    FIGURE_RECEIVED,
    FIGURE_SENT,
    FIGURE_BLOCKED,
    FIGURE_OUTCOMES
};
enum { FIGURES = FIGURE_OUTCOMES + UPSTREAM_BLOCKED + 1 };
void figure_add(const struct repo *repo, unsigned figure, uint64_t by);
/* Counts the bytes of the response as saved by the proxy's cache. Call it before the reply. */
struct visit *saving_begin(struct http_request *req, const struct repo *repo);
void saving_cancel(struct visit *v); /* the cache does not answer after all; NULL is fine */

#endif
