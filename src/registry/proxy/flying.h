/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a flight, for flight.c, fetch.c, resume.c, land.c, pending.c and locate.c. */
#ifndef REGISTRY_FLYING_H
#define REGISTRY_FLYING_H

#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/unstored.h"
#include "src/registry/write/staging.h"

/* A flight is three state machines: its own progress, its current request to upstream, and its claim. Only
 * flight_enter, ask_enter and claim_enter change them, each by a table of the allowed moves (state.h). */
enum flight_state {
    FLIGHT_CLAIM,    /* waits on fetch.claim */
    FLIGHT_WAIT,     /* another node fetches */
    FLIGHT_LOCATE,   /* waits on the index */
    FLIGHT_FETCH,    /* upstream answers, bytes go into a stage and a scratch file */
    FLIGHT_RECEIVED, /* upstream has sent everything; waits on both */
    FLIGHT_SEAL,     /* waits on the stage */
    FLIGHT_STAGED,   /* waits on the scratch file */
    FLIGHT_COMMIT,   /* waits on artifact.cache */
    FLIGHT_OVER,
};

enum ask_state {
    ASK_IDLE,     /* no request runs */
    ASK_HEAD,     /* waits for a good answer's headers */
    ASK_ACCEPTED, /* waits for the first byte of its body */
    ASK_BODY,     /* takes bytes */
    ASK_PAUSED,   /* the stage or the scratch file has no room */
    ASK_REFUSED,  /* ends, because policy or a limit forbids it; `worst` has the reason */
    ASK_WEB_PAGE, /* ends, because upstream sends a web page instead of the file */
    ASK_CANCELED, /* ends, because the stage has failed or the flight is over */
};

enum claim_state { CLAIM_NONE, CLAIM_ASKED, CLAIM_HELD, CLAIM_RENEWING };

/* A write to the scratch file on the pool. It may outlive the flight. */
struct scratch_job {
    struct work work;
    struct flight *flight; /* NULL: it has ended */
    struct scratch *file;
    char *data;
    size_t size;
    int64_t offset;
    enum err err;
    struct why why;
};
/* What followers read: an unlinked file, or memory if the file was small and came fast. The last reference
 * frees it. */
struct scratch {
    _Atomic unsigned refs;
    _Atomic int fd;
    char *folder;
    char *memory; /* all bytes; or NULL */
};

/* An entry of the list in pending.c. */
struct pending {
    struct pending *next, **at;
    int64_t size_bytes;
    uint64_t since_us;
};

struct flight {
    /* --- shared by all threads: guarded by the lock in flight.c --- */
    struct flight *next; /* in its bucket */
    unsigned refs;
    struct follower *followers;
    bool begun; /* a client has got bytes */
    struct flight_view view;

    /* --- only for the worker that runs the flight --- */
    struct flight *mine_next, **mine_prev; /* registry->flights */
    enum flight_state state;
    struct worker *worker;
    struct arena arena;
    struct repo_ref repo;
    int64_t ttl_ms; /* how long a 404 is remembered */
    struct flight_order order;
    struct document index;       /* order.index, copied */
    uint64_t begun_ms, tried_ms; /* tried_ms: the last fetch.claim */
    /* the claim */
    enum claim_state claim_state;
    char token[33];
    uint64_t artifact_stamp, claim_stamp, missing_stamp;
    struct task begin;
    struct proposal claim, end;
    /* the request to upstream */
    struct file_facts facts;
    unsigned remote;       /* index of the current one */
    unsigned page;         /* number of the current page, if the document is paged */
    const char *next_page; /* absolute URL; NULL: this is the last page */
    bool some_failed;
    enum concealment concealed; /* of all failures so far */
    enum err worst;
    struct why worst_why;
    struct upstream_request request;
    enum ask_state ask;
    bool known;            /* the document is cached: ask conditionally */
    bool bodily;           /* ask the current remote with GET, because HEAD was not enough */
    bool comparing;        /* the request is a HEAD for the digest of a cached document */
    const char *asked_url; /* if it has redirected to final_url; else NULL */
    const char *remote_url, *final_url, *etag, *last_modified, *content_type;
    struct digest_values announced;
    int64_t released_ms;
    char *before; /* the cached copy of a document that grows: ask only for the rest; or NULL */
    size_t before_size;
    /* the bytes */
    struct stage *stage;
    bool room;        /* in the stage */
    bool skips_store; /* the store has failed already, so the bytes only go into the scratch file */
    struct scratch *scratch;
    struct scratch_job *job;
    char *fill;
    size_t fill_size, fill_capacity;
    int64_t scratched;
    struct pending pending; /* from view.good until the end */
};

/* flight.c */
void flight_enter(struct flight *f, enum flight_state next);
void flight_claim_ended(struct flight *f); /* an operation has ended the claim, or will */
void flight_ref(struct flight *f);         /* one for each pending callback */
void flight_unref(struct flight *f);
void flight_changed(struct flight *f, void (*change)(struct flight *f, void *arg), void *arg);
/* Ends the flight. Followers see `e`; OK: the result is stored, or is an unstored copy. */
void flight_end(struct flight *f, enum err e, const struct why *why);
const struct repo *flight_repo(struct flight *f); /* NULL: deleted meanwhile */

/* fetch.c */
void scratch_unref(struct scratch *s); /* NULL is fine */
void flight_pump(struct flight *f);    /* moves the bytes on as far as possible now */
void flight_fetch(struct flight *f);   /* begins with the first remote */
/* The remote failed with `e`, or does not have the file (OK). Tries the next one, but ends the
 * flight if a client has already got bytes. */
void flight_again(struct flight *f, enum err e, const struct why *why);
void flight_stop(struct flight *f);    /* for flight_end: cancels the request, drops the bytes */
void flight_next(struct flight *f);    /* asks the current remote */
void flight_restart(struct flight *f); /* the same, after the bytes of an answer were dropped */
/* resume.c */
void flight_resume(struct flight *f); /* loads the cached copy, then calls flight_next */
enum err resume_head(struct flight *f, int64_t *ret_length, struct why *why); /* for a 206 */
bool resume_write(struct flight *f, void (*on_room)(struct stage *s, void *arg));
/* After an error: asks the same remote for the whole document. False: it was asked for that. */
bool resume_not(struct flight *f);
/* land.c */
void flight_land(struct flight *f); /* the stage and the scratch file are complete */
/* The scratch file is complete, but the stage is not durable yet. Lets the clients finish if the digests are
 * known and right: a copy that is lost can be fetched again. */
void flight_release_early(struct flight *f);
void flight_unchanged(struct flight *f); /* upstream answered 304 */
void flight_dated(struct flight *f);     /* upstream answered a question for a date */
/* pending.c */
/* False: `if_room` is set, and too many files or bytes are pending already. */
bool pending_add(struct pending *p, int64_t size_bytes, bool if_room);
void pending_remove(struct pending *p); /* also if it was never added */
/* locate.c */
void flight_locate(struct flight *f);
/* Looks a file up in a proxy's indexes. `done` runs once, maybe inside the call, and borrows the
 * facts. Their url is absolute or NULL. */
struct located {
    enum err err;
    const struct why *why;
    bool concealed;   /* of an error: as in struct source */
    bool stale_lacks; /* of an error: an index that cannot be refreshed does not name the file */
    const struct file_facts *facts;
    const struct index_trail *trail;
};
typedef void located_cb(const struct located *found, void *arg);
void index_locate(struct worker *w, const struct repo *repo, const struct file_want *want, located_cb *done,
                  void *arg);
struct file_facts file_facts_copy(struct arena *a, const struct file_facts *facts);
/* FORBIDDEN: the policy blocks the flight's version. */
enum err flight_judge(struct flight *f, int64_t released_ms, struct why *why);

static inline bool flight_has_claim(const struct flight *f)
{
    return f->claim_state == CLAIM_HELD || f->claim_state == CLAIM_RENEWING;
}

/* The store has failed, and the flight goes on with the scratch file alone. */
static inline bool flight_is_unstored(const struct flight *f)
{
    return f->scratch && stage_err(f->stage) == ERR_STORE_DOWN;
}

/* Asks upstream with HEAD, because nobody needs the bytes. */
static inline bool flight_bodiless(const struct flight *f)
{
    return f->order.date || f->order.peek || f->comparing;
}

/* web_page.c */
bool web_page_is_suspected(const struct flight *f); /* by the head of upstream's answer */
bool web_page_begins(const char *path, const char *data, size_t size);

#endif
