/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/internal.h: what only the files of this folder share: a worker's registry, open
 * stores, reserved keys, the warm cache. */
#ifndef REGISTRY_INTERNAL_H
#define REGISTRY_INTERNAL_H

#include "pantera/auth.h"
#include "pantera/base/cache.h"
#include "pantera/base/gen.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/group.h"
#include "pantera/registry.h"
#include "pantera/registry/document.h"
#include "pantera/upstream.h"

#define KEY_SIZE 48 /* "blobs/ab/abcd…" */

/* The parsed configuration of a proxy or a group (rules.c). The repo_entry owns the strings. */
struct repo_rules {
    enum repo_kind kind;
    bool gates_pulls; /* it has a rule for pulls of images, or a repository below it has one */
    /* hosted repositories: the groups that have it beside a proxy. policy/hiding.c finds them on demand. */
    struct group_texts mixing_groups;
    bool knows_mixing_groups;
    /* proxies */
    struct upstream_remote *remotes; /* in the order of requests */
    unsigned remote_count;
    int64_t remotes_hash;            /* of their URLs; it is stored */
    int64_t missing_ttl_ms;          /* how long a 404 counts without asking again */
    int64_t document_grace_ms;       /* how long an expired index is served while it is refreshed */
    bool has_quota;                  /* its own, or that of all proxies */
    bool revalidates, forwards_urls; /* the keys revalidation and site_urls */
    /* groups */
    struct group group;    /* any other repository is its own only member */
    const char *upload_to; /* the member that takes uploads, or NULL */
    bool records_owners;
};

struct repo_entry {
    struct repo pub;
    struct repo_rules rules;
    uint64_t stamp;          /* GEN_REPO before it was read */
    char *store;             /* where new objects are stored; NULL: its alias does not exist */
    struct repo_entry *next; /* in its bucket or in registry->retired */
    struct arena arena;
    json_t *config;
};

/* A store that this worker has open. */
struct store {
    char *name, *config; /* config: the alias's sealed configuration when it was opened */
    struct blob_store *blobs;
    unsigned users; /* operations that run on it */
    bool retired;   /* the alias has changed: closed when `users` is 0 */
    struct store *next;
};

enum { REPO_BUCKETS = 256, REPO_CACHE = 1024 };

struct warm;
struct downloads;
struct flight;
struct policy_cache;
struct ownership_trace;

struct registry {
    struct worker *worker;
    struct repo_entry *repos[REPO_BUCKETS], *retired;
    unsigned repo_count;
    uint64_t repo_stamp, store_stamp;
    struct task retire_task;
    bool retire_posted;
    struct store *stores;
    struct blob_cache *disk_cache; /* or NULL */
    struct warm *warm;
    struct downloads *downloads;
    struct flight *flights; /* those that this worker runs */
    uv_timer_t *flight_timer;
    struct disk *scratch_disk;
    struct relay_sender *relay_senders;
    struct source *refreshes; /* of expired indexes; no request owns them */
    struct policy_cache *policies;
    struct pull_gate *pull_gate;
    uint64_t all_upstreams;        /* block.c: no upstream is blocked while GEN_BLOCK is this */
    uint64_t all_intact;           /* ledger.c: no object is bad while GEN_BLOB + 1 is this */
    uint64_t all_digests;          /* the same for digests */
    struct ownership_trace *trace; /* while ownership.c decides; or NULL */
    uv_timer_t *sweep_timer;
    struct watch *watch;         /* of the first worker; or NULL */
    struct preloader *preloader; /* likewise */
    unsigned read_depth;
    uint64_t read_number;
    bool closing;
};

/* Between these, the queries of one read share a transaction. They nest. End before the loop goes on. */
void registry_read_begin(struct registry *r);
void registry_read_end(struct registry *r);
/* Call it before reading the rows below a folder, so that ownership.c learns what its answer depends on. */
void ownership_depends_on(struct registry *r, int64_t repo_id, const char *folder);

/* policy/pull_gate.c */
struct pull_gate *pull_gate_new(struct worker *w);
void pull_gate_free(struct pull_gate *gate);

/* Fills `e->rules` from `e->config`. Logs unreadable remotes and leaves the proxy without any. */
void rules_load(struct registry *r, struct repo_entry *e);
enum repo_kind repo_kind_of(const char *type);

static inline struct repo_entry *repo_entry_of(const struct repo *repo)
{
    return container_of(repo, struct repo_entry, pub);
}

/* Finds or opens a store; release it with store_unref. STORE_DOWN: there is no such alias, or its
 * configuration can't be used. */
enum err store_ref(struct registry *r, const char *name, struct store **ret, struct why *why);
void store_unref(struct registry *r, struct store *s);
void stores_close(struct registry *r);

/* proxy/preload.c */
struct preloader *preloader_new(struct registry *r);
void preloader_step(struct preloader *p); /* every second */
void preloader_free(struct preloader *p); /* NULL is fine */

/* watch.c */
void watch_step(struct registry *r); /* on the first worker, every second */
void watch_stop(struct registry *r);

/* --- reserved keys: keys.c; one pool for the process --- */
struct key_wait {
    struct task task;
    struct key_wait *next;
    struct loop *home;
    struct cluster *cluster;
    char key[KEY_SIZE]; /* out, when err is OK */
    enum err err;
    struct why why;
    void (*done)(struct key_wait *w);
};
void keys_ref(struct cluster *c);
void keys_unref(void);
/* claim.c: the arguments of fetch.claim. */
json_t *claim_args(const struct worker *w, int64_t repo_id, const char *path, const char *token,
                   unsigned ttl_ms);
/* A note is a claim of no node: it is replicated, outlasts restarts and expires. */
json_t *note_args(int64_t repo_id, const char *name, const char *token, int life_ms); /* for fetch.claim */
void note_submit(struct worker *w, int64_t repo_id, const char *name, int life_ms);   /* does not wait */
bool note_exists(struct worker *w, int64_t repo_id, const char *name);
/* Set w->home and w->done first. True: w->key is filled. False: w->done runs once, later. */
bool keys_take(const char *store, struct key_wait *w);
void keys_give_back(const char *store, const char *key); /* nothing was written under it */
void keys_abandon(const char *key, struct loop *home);   /* something may have been written */
void keys_forget(const char *store); /* drops the reserved keys: they are not valid any more */

/* The documents that led to an index entry. The entry holds while they stay the same (locate.c). */
struct index_trail {
    uint64_t hashes[LOCATE_DEPTH], stamps[LOCATE_DEPTH]; /* for GEN_ARTIFACT */
    unsigned count;
};

/* --- the warm path: warm.c --- */
struct warm_entry {
    struct cache_entry cached;
    unsigned refs;
    int fd; /* of the stored object, or -1 */
    int64_t repo_id;
    const char *path;
    uint64_t hash, stamp; /* for its generations, and their sum */
    uint64_t recorded;    /* warm.c: how much its shared record knows; 0: it has none */
    uint64_t read_number; /* of the read that last checked `fd` */
    char *bytes;          /* all of a small object, from `fd`; or NULL */
    /* block.c: the counters of what can refuse the file, and their sums when no block did, and no cooldown */
    uint16_t judged_by[4];
    uint64_t allowed_stamp, ripe_stamp;
    int64_t downloaded; /* the last day on which a download is known to be noted */
    int64_t
        /* for Last-Modified: upstream's, if the file is a copy, because tools read it as a date */
        modified_ms;
    unsigned open_number;   /* how many files the worker had opened when it last opened this one */
    int64_t fresh_until_ms; /* of a proxy's copy, as far as serve_stored.c has found out */
    bool inspected;         /* registry_note_inspected */
    bool unstored;          /* proxy/unstored.h; such an entry is not cached */
    enum { DESCRIPTOR_UNREAD, DESCRIPTOR_OF_LIBRARY, DESCRIPTOR_IS_PACKAGE } descriptor;
    struct timespec file_changed; /* when `fd` was opened */
    uint64_t opened_ms;           /* by the loop's clock */
    struct artifact_row row;
    bool has_tail;              /* of a document (registry/tail.h) */
    unsigned char revision[32]; /* only with a tail */
    /* of a proxy's copy; otherwise 0 or NULL */
    int64_t released_ms;
    int64_t checked_ms; /* when it was fetched or compared */
    const char *url, *remote, *link, *accept;
    /* identity.c: the index entry that agrees with the row, and when it was read (monotonic clock) */
    struct index_trail trail;
    uint64_t confirmed_ms;
};
/* The cache keeps at most `descriptors` files open. */
struct warm *warm_new(const uv_loop_t *loop, unsigned descriptors);
void warm_free(struct warm *w);  /* entries in use live until released */
void warm_sweep(struct warm *w); /* every second */
/* The entry, with a reference, from the cache or from the rows. NOT_FOUND. */
enum err entry_get(struct registry *r, int64_t repo_id, const char *path, struct warm_entry **ret);
bool entry_is_current(const struct warm_entry *e);
void entry_open(struct registry *r, struct warm_entry *e); /* sets e->fd if opening can't block */
void warm_release(struct warm_entry *e);

/* --- downloads.c: remembers when files were downloaded last --- */
struct downloads *downloads_new(struct worker *w);
void downloads_free(struct downloads *d);
/* `counts` false: the file is in use, but its bytes were not asked for. */
void downloads_note(struct downloads *d, struct warm_entry *e, bool counts);
/* A client gets a file while the proxy fetches it. */
void downloads_note_fetched(struct downloads *d, int64_t repo_id, const char *path, bool is_hidden);
/* The server has read a proxy's index. That is a use for eviction, but not a download. */
void downloads_note_index(struct downloads *d, struct warm_entry *e);
/* A download of a proxy's copy that reads from the store. If the copy is evicted meanwhile, its object stays
 * until reading_end. Borrows the entry so long. */
struct copy_reading {
    struct copy_reading *next, **prev;
    const struct warm_entry *entry;
};
void reading_begin(struct downloads *d, struct copy_reading *r, const struct warm_entry *e);
void reading_end(struct copy_reading *r); /* a zeroed one is fine */

/* As registry_get_as. But if the object of a proxy's copy is missing from the store, the copy's
 * row is deleted, and then `lost` runs instead of a reply, unless the client has disconnected.
 * If the store of a proxy's copy fails, `store_down` runs instead of a reply. */
struct get_otherwise {
    void (*lost)(struct http_request *req, void *arg);
    void (*store_down)(const struct why *why, void *arg);
    void *arg;
};
bool get_or_otherwise(struct http_request *req, const struct repo *repo, const char *path,
                      const struct registry_as *as, const struct get_otherwise *otherwise,
                      registry_fail_cb *failed);
/* A GET without range or conditional headers: get.c. */
bool request_is_plain(const struct http_request *req);
bool request_may_resume(const struct http_request *req); /* Its range may continue an earlier download. */
bool request_is_conditional(const struct http_request *req);

/* --- headers of stored files: entry.c --- */
const char *content_type_of_name(const char *path);
const char *entry_content_type(const struct warm_entry *e);
enum { ENTRY_ETAG_BYTES = 67, ENTRY_HEAD_BYTES = 640 };
void entry_etag(const struct warm_entry *e, char ret[ENTRY_ETAG_BYTES]);
/* Writes the head of a 200 response for http_reply_prepared, and returns its size. */
size_t entry_head(const struct warm_entry *e, char ret[ENTRY_HEAD_BYTES]);

/* --- blocks of artifacts, files and upstreams: block.c. FORBIDDEN, with the reason in `why` --- */
struct judged_file { /* stored, or arriving from upstream */
    const char *path;
    const char *name, *version; /* may be NULL */
    bool is_hidden;
    bool spares_descriptor; /* A block of only the version lets its descriptor pass. */
    const struct digest_values *digests;
    const char *remote_url, *final_url; /* may be NULL */
};
/* Applies all kinds of blocks. *ret_lasts: time alone does not change the verdict; it may be NULL. */
enum err file_judge(struct registry *r, const struct repo *repo, const struct judged_file *file,
                    struct why *why, int64_t *ret_until_ms, bool *ret_lasts);
/* Checked before an artifact is sent. Costs nothing while no block has changed. */
enum err entry_judge(struct registry *r, const struct repo *repo, struct warm_entry *e, struct why *why,
                     int64_t *ret_until_ms);
/* For an entry that entry_judge has refused: true if it is a descriptor, and only its version is blocked. */
bool entry_is_blocked_descriptor(struct registry *r, const struct repo *repo, struct warm_entry *e);
/* descriptor.c: sets entry->descriptor, unless the file cannot be read. `done` runs once, maybe inside the
 * call, but not if the request ends first. */
void descriptor_check(struct http_request *req, const struct repo *repo, struct warm_entry *entry,
                      void (*done)(void *arg), void *arg);
/* policy_enforce for a proxy's copy. The entry remembers that it has passed. */
struct policy_download;
enum err entry_enforce(struct registry *r, const struct repo *proxy, struct warm_entry *e,
                       const struct policy_download *d, struct why *why, int64_t *ret_until_ms);
/* The part of file_judge that needs no package. */
enum err content_judge(struct registry *r, int64_t repo_id, const struct digest_values *d,
                       const char *remote_url, const char *final_url, struct why *why);
enum err digests_judge(struct registry *r, int64_t repo_id, const struct digest_values *d, struct why *why);
enum err upstream_judge(struct registry *r, int64_t repo_id, const char *url, struct why *why);

/* --- digests that a client announces: announced.c --- */
/* Reads the digest headers of a request; ret->kinds 0: there are none. BAD_REQUEST; NOT_FOUND: the request
 * has a checksum instead of a body. */
enum err announced_digests(const struct http_request *req, struct arena *a, struct digest_values *ret,
                           struct why *why);
/* Adds the digests of one such list; `text` NULL: none. `header` names it in errors. */
enum err announced_list(struct arena *a, const char *text, const char *header, struct digest_values *d,
                        struct why *why);
enum err announced_add(struct digest_values *d, const struct digest_values *more, struct why *why);
/* DIGEST_MISMATCH: `why` names the algorithm. */
enum err announced_compare(const struct digest_values *announced, const struct digest_values *got,
                           struct why *why);

/* --- lost.c: rows whose objects are missing from their store --- */
/* Logs and counts a missing object. Gives NOT_FOUND, with a text for the client in `why`. */
enum err object_lost(const char *path, const char *store, const char *key, const struct why *reason,
                     struct why *why);
/* Deletes the row of a proxy's copy whose object is missing, so that the file is fetched again.
 * `done` (or NULL) runs later. */
void copy_forget(struct worker *w, int64_t repo_id, const char *path, const char *key,
                 void (*done)(void *arg), void *arg);
/* The error for a lost index of a hosted repository. IO, because to clients NOT_FOUND means no versions. */
enum err index_lost(const char *path, const char *store, struct why *why);
enum err object_damaged(const char *path, const char *store, struct why *why); /* IO */
uint64_t objects_lost(void); /* how often object_lost was called */

#endif
