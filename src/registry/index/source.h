/* SPDX-License-Identifier: Apache-2.0 */
/* One repository's part of a document. source_open makes it current,
 * source_read loads its bytes. Threads: the worker's loop; a pool thread may use the bytes while
 * the source lives. */
#ifndef REGISTRY_SOURCE_H
#define REGISTRY_SOURCE_H

#include "pantera/http/record.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/flight.h"

struct source;
typedef void source_cb(struct source *s, void *arg);

struct source_chase {
    struct follower follower;
    struct source *source;
};

struct source {
    struct document_source pub; /* data: after source_read */
    struct policy_view *policy; /* or NULL */
    unsigned char sha256[32];
    bool read;
    bool stale;             /* upstream does not answer and may have a newer one */
    int64_t until_ms;       /* when to ask upstream again for missing dates or parts; 0: never */
    struct outcome outcome; /* NOT_FOUND: the repository has no such document */
    const char *remote;     /* the URL of the remote that gave the bytes, or NULL */
    enum wait_place place;  /* where its fetch waits */
    bool has_fetched;
    const char *asked_url; /* of the remote that was asked last; or NULL */
    source_cb *on_place;   /* may be set after source_open; runs when `place` changes */
    /* private */
    struct arena arena;
    struct worker *worker;
    struct repo_ref repo;
    uint64_t caller;                 /* as in upstream_request */
    const struct document *document; /* outlives the source */
    char *data;
    struct derived *derived;    /* derived.h; or NULL */
    unsigned char memo_key[32]; /* of document_kind.generation */
    struct source_chase *chase;
    struct parts *parts; /* parts.h; or NULL */
    const char *path;    /* of a proxy's copy */
    const char *earlier; /* the path of the copy that stands in for it in an outage (earlier.h); or NULL */
    const char *opened;  /* `path` or `earlier` */
    bool is_bare;        /* source_read_bare */
    const char *only_remote;         /* the URL of the one remote to ask; NULL: all */
    struct remote_urls *urls;        /* NULL: each remote has the document at its url_path */
    bool is_unjudged;                /* no client gets it, so it needs no view of the policy */
    bool takes_expired;              /* a copy within its grace period will do */
    bool is_patient;                 /* as in struct follower */
    bool background;                 /* it only refreshes the copy */
    bool has_planned_again;          /* after following the flight of an earlier request */
    bool reading;                    /* source_read_stored has been called */
    const struct why *store_failure; /* The store does not give the copy; or NULL. */
    unsigned evictions;              /* how often the copy was gone before it was read */
    struct source *next, **prev;     /* in registry->refreshes */
    source_cb *done;
    void *arg;
    ARENA_ROOM(room, 256);
};

/* `repo` is local or a proxy, not a group. `done` runs once, maybe inside the call; then err and
 * sha256 are set. A proxy's copy that has just expired is opened at once, and refreshed in the background. */
struct source *source_open(struct worker *w, const struct repo *repo, const struct document *d,
                           uint64_t caller, source_cb *done, void *arg);
/* The same for a document that describes one remote of a proxy: asks only the remote with that URL (NULL:
 * all), and keeps a copy for each. It never opens an expired copy while upstream answers, because a file that
 * an old index lacks may exist. `is_patient`: it also waits for a silent upstream. */
struct source *source_open_at(struct worker *w, const struct repo *repo, const struct document *d,
                              const char *remote, bool is_patient, uint64_t caller, source_cb *done,
                              void *arg);
/* Loads the bytes of an open source, or opens their file. For a document that is `composed`, these are the
 * result of its `compose`. `done` runs once, maybe inside the call. */
void source_read(struct source *s, source_cb *done, void *arg);
/* Loads a proxy's copy at d->path, without upstream, policy or parts. `done` runs once, maybe inside the
 * call, and owns the source. */
void source_read_bare(struct worker *w, const struct repo *proxy, const struct document *d, source_cb *done,
                      void *arg);
void source_free(struct source *s); /* not while a `done` is still to run */
/* For derived.c: the same for the bytes as they are stored, and frees them. */
void source_read_stored(struct source *s, source_cb *done, void *arg);
void source_drop_stored(struct source *s);

/* source_refresh.c, and what it needs of source.c */
void refresh_begin(struct worker *w, const struct repo *proxy, const struct document *d, uint64_t caller);
struct source *source_new(struct worker *w, const struct repo *repo, const struct document *d,
                          uint64_t caller, source_cb *done, void *arg);
void open_proxy(struct source *s, const struct repo *repo);

/* source_link.c: fills s->urls from the remotes' root documents, and then calls source_ask_linked, which asks
 * those that have named a URL. */
void source_links_find(struct source *s);
void source_ask_linked(struct source *s);
bool source_is_read_for_link(const struct source *s); /* it is such a root document */

/* The next page's URL from a Link header (or NULL) of the response from `base`; NULL: there is
 * none. */
const char *url_next(struct arena *a, const char *base, const char *link);

/* A copy whose strings are the arena's (locate.c). */
struct document document_copy(struct arena *a, const struct document *d);

/* For a part or another form of `from`: if upstream must not be asked for that, the same applies to `d`. */
static inline void document_inherit_stored_only(struct document *d, const struct document *from)
{
    if (from->stored_only)
        d->stored_only = d->forever = true;
}

size_t source_size(const struct document_source *s); /* with its parts */
/* Adds the bytes of a source and its parts to the budget of a format's function that reads them. */
void source_add_to_budget(const struct document_source *s);
/* The error for the client if a format cannot read the source: bad bytes of an upstream are not its fault. */
static inline enum err source_blame(const struct document_source *s, enum err e)
{
    return s->proxied && (e == ERR_BAD_REQUEST || e == ERR_TOO_BIG) ? ERR_UPSTREAM : e;
}

#endif
