/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a flight, for the files of this folder. */
#ifndef REGISTRY_FLYING_H
#define REGISTRY_FLYING_H

#include "pantera/registry/response.h"
#include "src/registry/proxy/absences.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/unstored.h"
#include "src/registry/write/staging.h"

/* A flight is three state machines: its own progress, its current request to upstream, and its claim. Only
 * flight_enter, ask_enter and claim_enter change them, each by a table of the allowed moves (state.h). */
enum flight_state {
    FLIGHT_CLAIM,    /* waits on fetch.claim */
    FLIGHT_WAIT,     /* Another node fetches, and may relay the bytes. */
    FLIGHT_LOCATE,   /* waits on the index */
    FLIGHT_FETCH,    /* upstream answers, bytes go into a stage and a scratch file */
    FLIGHT_BROKEN,   /* A part of the file is here, and upstream will be asked for the rest. */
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
    ASK_REFUSED,  /* ends, because policy or a limit forbids it; flight.outcome has the reason */
    ASK_INVALID,  /* ends, because the format has rejected its first bytes */
    ASK_PEEKED,   /* It ends, because the headers were all that was needed. */
    ASK_UNFIT,    /* It ends, because nothing proves that the part belongs to the bytes that are here. */
    ASK_CHANGED,  /* It ends, because upstream now has another file. */
    ASK_CANCELED, /* ends, because the stage has failed or the flight is over */
};

enum claim_state { CLAIM_NONE, CLAIM_ASKED, CLAIM_HELD, CLAIM_RENEWING };

/* This is the state of checksum.c. */
enum checksum_state {
    CHECKSUM_NONE,
    CHECKSUM_AWAITED,
    CHECKSUM_DELAYS_END, /* The flight is over, but its followers must wait for the checksum. */
    CHECKSUM_READ,
};

/* A job reads or writes the scratch file on the pool. It may outlive the flight. */
struct scratch_job {
    struct work work;
    struct flight *flight; /* NULL: it has ended */
    struct scratch *file;
    char *data;
    size_t size;
    int64_t offset;
    size_t overlap; /* So many bytes are in the file already, and are compared instead of written. */
    bool digests;
    void *arg;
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
    bool is_large;
    struct digester *digester; /* It digests relayed bytes, which pass no stage. */
};

/* This is the state of reconnect.c. */
struct reconnect {
    bool active;           /* The current request asks for the rest of the file. */
    bool avoids_ranges;    /* Upstream compresses the file, or has sent a wrong range. */
    const char *validator; /* It suits If-Range and holds for all bytes that are here, or is NULL. */
    unsigned attempts, fruitless, rereads;
    int64_t received; /* So many bytes were here at the last break. */
    uint64_t due_ms;
};

/* This is the state of validate.c. */
struct validation {
    enum err result; /* as in response.h; AGAIN until the format has decided */
    struct why why;
    const char *content_type;    /* as upstream has declared it; or NULL */
    enum absence_status absence; /* from before the response; it applies again if that is rejected */
    bool needs_label;            /* pantera/registry/label.h */
    enum quarantine quarantine;
};

/* This is the state of relay_receive.c. */
struct relay {
    struct peer_stream *stream;
    int node;
    int64_t offset; /* The stream began there. */
    uint64_t dialled_ms, progress_ms;
    bool has_head;   /* The current stream has described the file. */
    bool only_waits; /* One of the two nodes has no room for a scratch file. */
    bool is_stored;  /* The other node has stored the file, but clients here still need its rest. */
    bool has_end;
    unsigned char sha256[32];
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
    bool begun;           /* a client has got bytes */
    bool withholds_bytes; /* No download begins before the bytes are verified (suspicion.h). */
    bool awaits_checksum; /* No download begins yet. */
    struct flight_view view;
    bool is_overdue; /* Upstream is silent, so followers that have another answer stop waiting. */

    /* --- only for the worker that runs the flight --- */
    struct flight *mine_next, **mine_prev; /* registry->flights */
    enum flight_state state;
    struct worker *worker;
    struct arena arena;
    struct repo_ref repo;
    struct flight_order order;
    struct document document; /* order.document, copied; for a file, it and its kind are empty */
    uint64_t tried_ms;        /* the last fetch.claim */
    uint64_t pulse_ms, policy_stamp;
    int64_t blocked_until_ms; /* by the policy's last verdict */
    struct relay relay;
    struct reconnect reconnect;
    /* the claim */
    enum claim_state claim_state;
    char token[33];
    uint64_t artifact_stamp, claim_stamp, notes_stamp, purge_stamp;
    struct task begin;
    struct proposal claim, end;
    /* the request to upstream */
    struct file_facts facts;
    enum checksum_state checksum;
    bool has_no_remote_left;   /* What that means depends on the checksum, which is still awaited. */
    unsigned remote;           /* index of the current one */
    unsigned page;             /* number of the current page, if the document is paged */
    const char *next_page;     /* absolute URL; NULL: this is the last page */
    struct path_record record; /* Its absence ends when upstream shows that it has the path. */
    uint64_t asked_ms;         /* when the current request began */
    uint64_t silent_at_ms;     /* Upstream counts as silent if nothing arrives until then. */
    struct outcome outcome;    /* the worst of the remotes so far */
    struct upstream_request request;
    enum ask_state ask;
    bool bodily;           /* ask the current remote with a plain GET, because its answer proved nothing */
    bool asks_other_path;  /* the current remote lacks the file, so ask it for file_want.other_url_path */
    bool comparing;        /* the request is a HEAD for the digest of a cached document */
    const char *asked_url; /* if it has redirected to final_url; else NULL */
    const char *remote_url, *final_url, *etag, *last_modified, *content_type;
    const char *link, *accept; /* as in upstream_row */
    struct digest_values announced;
    int64_t released_ms, lifetime_ms;
    char *before; /* the cached copy of a document that grows: ask only for the rest; or NULL */
    size_t before_size;
    /* the bytes */
    int64_t received, position; /* The position of an answer is lower while it repeats received bytes. */
    unsigned unproven_ends;     /* answers that only the end of their connection has ended */
    int64_t unproven_size;      /* of the last of them */
    struct validation validation;
    struct concealer *concealer; /* conceal.c; NULL: the bytes stay as they are */
    struct stage *stage;
    bool refills; /* The stage was begun late, so it gets its bytes from the scratch file. */
    struct scratch_job *refill_job;
    bool room;        /* in the stage */
    bool skips_store; /* the bytes only go into the scratch file */
    struct scratch *scratch;
    struct scratch_job *job;
    char *fill;
    size_t fill_size, fill_capacity;
    int64_t fill_offset, scratched;
    int64_t promised;       /* The scratch file will need so many more bytes of its volume. */
    uint64_t full_since_ms; /* It is 0 while the volume has room. */
    struct pending pending; /* from view.good until the end */
    int64_t purge_serial;   /* of the proxy, when the early copy was made */
};

/* flight.c */
void flight_enter(struct flight *f, enum flight_state next);
void flight_claim_ended(struct flight *f); /* an operation has ended the claim, or will */
void flight_ref(struct flight *f);         /* one for each pending callback */
void flight_unref(struct flight *f);
void flight_changed(struct flight *f, void (*change)(struct flight *f, void *arg), void *arg);
/* This lets `follower` follow a running fetch on that fetch's own loop. Any thread may call it. */
bool flight_follow_running(int64_t repo_id, const char *path, struct follower *follower);
bool flight_has_begun(struct flight *f);
/* Ends the flight. Followers see `e`; OK: the result is stored, or is an unstored copy. */
void flight_end(struct flight *f, enum err e, const struct why *why);
void flight_end_with(struct flight *f, struct outcome outcome);
void flight_announce_end(struct flight *f);       /* the last step of flight_end */
const struct repo *flight_repo(struct flight *f); /* NULL: deleted meanwhile */

/* scratch.c */
void scratch_unref(struct scratch *s); /* NULL is fine */
bool scratch_fits(const struct flight *f, int64_t length);
void scratch_begin(struct flight *f, int64_t length);
bool scratch_has_room(const struct flight *f);
void scratch_add(struct flight *f, const void *data, size_t size);
bool scratch_pump(struct flight *f); /* The result is false if the scratch file has failed. */
void scratch_stop(struct flight *f);
/* This reads the next piece on the pool. `done` gets the job's work, and calls scratch_job_free. */
struct scratch_job *scratch_read(struct flight *f, int64_t offset, int64_t end, void (*done)(struct work *));
void scratch_job_free(struct scratch_job *j);

/* intake.c */
int64_t intake_limit(const struct flight *f); /* It is -1 if there is none. */
void intake_stage(struct flight *f, const struct repo *repo, int64_t length);
void intake_begin(struct flight *f, const char *text); /* `text` stands in for the body, or is NULL. */
bool intake_has_room(const struct flight *f);
enum err intake_add(struct flight *f, const char *data, size_t size, struct why *why);
void intake_finish(struct flight *f);
void intake_drop(struct flight *f);
/* This drops the bytes unless a client has got some, and says whether it did. */
bool intake_forget(struct flight *f);
/* The scratch file has failed. Only an index can do without it. */
void intake_scratch_failed(struct flight *f, enum err e, const struct why *why);
void flight_pump(struct flight *f); /* moves the bytes on as far as possible now */

/* conceal.c */
const char *conceal_url(struct flight *f, const char *url);
const char *conceal_undo(struct flight *f, const char *url); /* for a request to the current remote */
void conceal_begin(struct flight *f); /* sets f->concealer if it applies; the next two need that */
enum err conceal_add(struct flight *f, const char *data, size_t size, struct why *why); /* as intake_add */
enum err conceal_finish(struct flight *f, struct why *why); /* after the last byte */
void conceal_drop(struct flight *f);

/* head.c */
void flight_show_head(struct flight *f, int64_t length, const struct digest_values *wanted);
/* fetch.c */
void flight_ask_resume(struct flight *f);
void flight_differs(struct flight *f); /* Upstream's file is not the one whose beginning is here. */
void flight_fetch(struct flight *f);   /* begins with the first remote */
/* The remote failed with `e`, or does not have the file. Tries the next one, but ends the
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
/* reconnect.c */
void reconnect_note_head(struct flight *f); /* Call it for the first answer. */
void reconnect_compare_validator(struct flight *f, const char *validator);
/* The answer has ended before the file. The result is false if the flight must give up this remote. */
bool reconnect_later(struct flight *f);
void reconnect_take_over(struct flight *f); /* The bytes that are here came from another node. */
void reconnect_tick(struct flight *f, uint64_t now_ms);
void reconnect_headers(struct flight *f, const char **headers, unsigned *count);
enum ask_state reconnect_head(struct flight *f); /* The result is ASK_ACCEPTED, ASK_UNFIT or ASK_CHANGED. */
/* Could the answer that has just ended be half a file? Then end_confirm reads it again. */
bool end_is_unproven(struct flight *f);
void end_confirm(struct flight *f);
/* land.c */
/* This returns the kinds of all digests that the bytes must have, but only the value of the SHA-256. */
struct digest_values flight_wanted_digests(struct flight *f);
/* The clients may have the last byte. With `early`, the bytes are not durable yet. */
void flight_release(struct flight *f, const unsigned char sha256[32], bool early);
void flight_land(struct flight *f); /* the stage and the scratch file are complete */
/* The scratch file is complete, but the stage is not durable yet. Lets the clients finish if the digests are
 * known and right: a copy that is lost can be fetched again. */
void flight_release_early(struct flight *f);
void flight_unchanged(struct flight *f); /* upstream answered 304 */
void flight_dated(struct flight *f);     /* upstream answered a question for a date */
/* validate.c */
void validation_begin(struct flight *f, const char *content_type); /* for each response */
bool validation_accepts_start(struct flight *f, const char *data, size_t size);
void validation_reject(struct flight *f); /* after a start that was not accepted; tries the next remote */
/* Call it when all bytes have come. False: the sandbox must read them first, and then pumps or drops them. */
bool validation_is_over(struct flight *f);
void validation_reconsider(struct flight *f); /* The checksum has arrived after the response began. */
/* checksum.c */
void checksum_fetch(struct flight *f, const struct repo *proxy); /* and the file, at once or afterwards */
void checksum_settle(void *flight); /* for a flight that is over; calls flight_announce_end, maybe later */
/* outage.c */
void flight_remember_absence(struct flight *f, enum absence_status status);
/* Is the refusal a web page or plain text, from a remote that does not otherwise refuse unknown names? */
bool flight_meets_firewall(struct flight *f);
void flight_asked(struct flight *f);      /* A request has been submitted. */
void flight_heard(struct flight *f);      /* Bytes have arrived. */
void flight_note_delay(struct flight *f); /* The request has ended. */
void flight_silence_check(struct flight *f, uint64_t now_ms);
void flight_end_without_remotes(struct flight *f);
/* pending.c */
/* False: `if_room` is set, and too many files or bytes are pending already. */
bool pending_add(struct pending *p, int64_t size_bytes, bool if_room);
void pending_remove(struct pending *p); /* also if it was never added */
/* locate.c */
void flight_locate(struct flight *f);
void fetch_located(struct flight *f); /* judges the file by f->facts, and fetches it */
/* Looks a file up in a proxy's indexes. `done` runs once, maybe inside the call, and borrows the
 * facts. Their url is absolute or NULL. */
struct located {
    struct outcome outcome;
    bool stale_lacks; /* of an error: an index that cannot be refreshed does not name the file */
    const struct file_facts *facts;
    const struct index_trail *trail;
    bool is_disputed; /* during an outage, clients may still read an older form of this index */
};
typedef void located_cb(const struct located *found, void *arg);
void index_locate(struct worker *w, const struct repo *repo, const struct file_want *want, uint64_t caller,
                  located_cb *done, void *arg);
struct file_facts file_facts_copy(struct arena *a, const struct file_facts *facts);
/* FORBIDDEN: the policy blocks the flight's version. */
enum err flight_judge(struct flight *f, int64_t released_ms, struct why *why);
/* After a change of the policy, new clients can only follow a flight that has been judged again. */
void flight_judge_again(struct flight *f);

static inline bool flight_is_waiting(const struct flight *f)
{
    return f->state == FLIGHT_CLAIM || f->state == FLIGHT_WAIT;
}

static inline bool scratch_is_written(const struct flight *f)
{
    return !f->job && !f->fill_size;
}

static inline bool flight_has_claim(const struct flight *f)
{
    return f->claim_state == CLAIM_HELD || f->claim_state == CLAIM_RENEWING;
}

/* A folder stores a file about as fast as a scratch file does, so only a bucket is not worth waiting for. */
static inline bool flight_stores_in_bucket(const struct flight *f)
{
    return f->stage && f->stage->store && blob_is_bucket(f->stage->store->blobs);
}

/* The store is down, or could not sync the complete file. The flight goes on with the scratch file alone. */
static inline bool flight_is_unstored(const struct flight *f)
{
    enum err e = f->scratch ? stage_err(f->stage) : OK;

    return e == ERR_STORE_DOWN || (e == ERR_IO && stage_digests(f->stage)->kinds);
}

/* Asks upstream with HEAD, because nobody needs the bytes. */
static inline bool flight_bodiless(const struct flight *f)
{
    return f->order.date || f->order.peek || f->comparing;
}

#endif
