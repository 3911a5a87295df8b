/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/blob.h: stores immutable objects by key, in a folder or in a bucket.
 * What:      one `struct blob_store` for each storage alias and loop. The kinds are fs, s3, azure and
 *            gcs. What this file says about s3 also holds for the last two.
 * Not here:  names, reference counts, permissions (registry.h). A store knows only keys and bytes.
 * Keys:      "blobs/<2 hex>/<32 hex>", random. The caller chooses the key before it writes
 *            (blob_key_new). Keys are never used again, so a write never replaces an object and a
 *            cached copy is never stale.
 * Threads:   the loop's thread. Callbacks run there, never inside the call that caused them.
 * Ownership: embed the op structs; their memory is yours again when on_done begins.
 * Errors:    NO_SPACE; STORE_DOWN: the store still fails after retries with jitter, or rejects the
 *            request; NOT_FOUND, but never for a write; CONFLICT: a write found another object at its key;
 *            IO; CANCELED.
 * Units:     bytes. */
#ifndef PANTERA_BLOB_H
#define PANTERA_BLOB_H

#include <jansson.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/checksums.h"
#include "pantera/base/digest.h"
#include "pantera/base/err.h"
#include "pantera/base/loop.h"
#include "pantera/base/release.h"
#include "pantera/client.h"

struct blob_store;
struct disk;
struct scrape;

/* Opens the object as a file, which the caller closes. NOT_FOUND: it is not parked. */
typedef enum err blob_parked_fn(const char *name, const char *key, int *ret_fd, struct why *why, void *arg);

enum blob_condition { BLOB_INTACT, BLOB_MISSING, BLOB_DAMAGED };

/* Where the store's user keeps what is known about objects (docs/adr/0040). */
struct blob_ledger {
    bool (*checksums_get)(const char *key, int64_t size, struct checksums *ret, void *arg);
    bool (*is_damaged)(const char *key, void *arg);
    void (*note_written)(const char *name, const char *key, const struct checksums *c, void *arg);
    void (*note_checksums)(const char *name, const char *key, const struct checksums *c, void *arg);
    void (*note_condition)(const char *name, const char *key, enum blob_condition condition, void *arg);
};

struct blob_store_options {
    const char *name; /* the alias's, for the log and the metrics; NULL: the store is only being tested */
    struct loop *loop;
    struct client *client; /* for s3 */
    const char *cache_dir; /* node-local folder for the read-through cache (s3) */
    uint64_t cache_bytes;  /* the cache's limit; all workers of the process share the cache */
    bool clustered;        /* fs is refused unless its config says "shared": true */
    bool fails_fast;       /* clients wait for it: no retries while blob_is_down */
    /* Returns the present configuration of the alias as a new reference, or NULL. After GEN_REPO has changed,
     * an open store takes its credentials from there, so that long transfers survive a key rotation. May be
     * NULL. */
    json_t *(*config_reload)(const char *name, void *arg);
    void *reload_arg;
    /* Finds objects that are parked elsewhere because the bucket was full. Reads and checks treat them as the
     * store's own, but lists and presigned URLs do not. May be NULL. */
    blob_parked_fn *parked_open;
    void *parked_arg;
    const struct blob_ledger *ledger; /* may be NULL */
    void *ledger_arg;
};

/* `config` is the alias's JSON: {"type":"fs","path":…,"shared":bool} or {"type":"s3","bucket":…,
 * "region":…,"endpoint":…,"path-style":true,"prefix":…,"credentials":{"type":"basic",
 * "accessKeyId":…,"secretAccessKey":…},"ca-file":…,"multipart":{"part-size":…}}, with decrypted
 * secrets. ERR_BAD_REQUEST names an unknown key or a wrong value, and what was expected. */
enum err blob_store_check(const json_t *config, bool clustered, struct why *why); /* no I/O */
/* True if both configurations lead to the same objects. Either may be NULL. */
bool blob_same_location(const json_t *a, const json_t *b);
bool blob_wants_libs3(const json_t *config); /* `config` may be NULL */
enum err blob_store_open(const struct blob_store_options *o, const json_t *config, struct blob_store **ret,
                         struct why *why);
void blob_store_close(struct blob_store *s); /* when no op runs */

/* True if each request to the store is a round trip over the network. */
bool blob_is_bucket(const struct blob_store *s);

enum blob_op { BLOB_READ, BLOB_WRITE, BLOB_DELETE, BLOB_OPS };
/* True while the store has been unavailable for such requests for a quarter of its retry-timeout. */
bool blob_is_down(struct blob_store *s, enum blob_op op);

/* While a bucket is watched, it is probed every two seconds. Watch each name on one loop only. */
void blob_watch(struct blob_store *s, bool is_watched);
/* What the recent probes have found, as a new object: {NAME: {failing, first_age_ms, last_age_ms}}. The ages
 * are those of the first and the last probe that support the verdict. Any thread. */
json_t *blob_probe_verdicts(void);
enum blob_verdict { BLOB_UNKNOWN, BLOB_WORKS, BLOB_FAILS };
/* BLOB_UNKNOWN while any watched bucket has no verdict, and otherwise the worst verdict. Any thread. */
enum blob_verdict blob_probe_summary(void);

/* Keeps the cache of `folder` open until blob_cache_close, so that it gives way on a full disk even if no
 * store uses it. NULL: there is no such folder. */
struct blob_cache *blob_cache_hold(const char *folder, uint64_t most_bytes);
void blob_cache_close(struct blob_cache *c); /* NULL is fine */
/* Deletes the copies for whose keys `keeps` returns false. Blocks. */
void blob_cache_sift(struct blob_cache *c, bool (*keeps)(const char *key, void *arg), void *arg);
uint64_t blob_cache_used(const char *folder); /* The cache could give way by so many bytes. */

/* Call it before an upload, and again while the upload's bytes arrive: does the volume have room
 * for `size` more bytes (-1: unknown)? NO_SPACE: the remaining room is reserved for sign-ins,
 * deletions and small documents of the server, which do not call this. */
enum err blob_room(struct blob_store *s, int64_t size, struct why *why);
/* The volume of a folder (pantera/base/disk.h), while the store is open. NULL for a bucket. */
const struct disk *blob_volume(struct blob_store *s);

/* --- writing: begin, write…, then finish or abort --- */
struct blob_put {
    /* out, valid from on_digested on */
    int64_t size;
    struct digest_values digests;
    /* in, optional; set it after blob_put_begin. Runs between blob_put_finish and on_finished, with the same
     * `arg`, when all bytes are digested. The object is not durable yet, and may still fail. */
    void (*on_digested)(struct blob_put *p, void *arg);
    /* in, optional; set it before the first write. An object of up to this size is also written to this
     * node's cache, so reading it after on_finished needs no request. */
    int64_t keep_bytes_max;
    /* private */
    struct blob_store *store;
    char key[96];
    struct checksums checksums;
    void *impl;
};
/* `expected`: the size in bytes; -1: unknown. Does not block. */
MUST_USE enum err blob_put_begin(struct blob_store *s, struct blob_put *p, const char *key, int64_t expected,
                                 unsigned digest_kinds, struct why *why);
/* Borrows `data` until on_written; one write at a time. After an error only blob_put_abort is
 * allowed. */
void blob_put_write(struct blob_put *p, const void *data, size_t size,
                    void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                    void *arg);
/* OK: the object is durable, because file and folder are synced or the S3 server has confirmed
 * it. */
void blob_put_finish(struct blob_put *p,
                     void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                     void *arg);
/* Allowed at any time before on_finished, even during a write. There are no callbacks
 * afterwards, and the struct is yours when this returns. The store may keep bytes under the key;
 * the caller must delete them. */
void blob_put_abort(struct blob_put *p);

/* --- reading --- */
/* Reads a part of an object. Objects of fs, and cached ones of s3, come as a file descriptor
 * (for sendfile); others come as a stream of pieces. */
struct blob_get {
    /* out: the sink may get bytes before they are verified, so it may have wrong ones after a failure */
    bool sends_unverified;
    /* private */
    struct blob_store *store;
    char key[96];
    const unsigned char *sha256; /* or NULL */
    int64_t size, offset, length;
    const struct blob_sink *sink;
    void *arg;
    bool is_suspect; /* the ledger has the object as damaged */
    bool skips_cache;
    void *impl;
    struct file_get *file; /* in place of `impl` */
};
struct blob_sink {
    /* The object is a local file. `fd` is valid until blob_get_close. No other callback follows. */
    void (*on_file)(struct blob_get *g, int fd, void *arg);
    /* The next piece. It is borrowed until you call blob_get_more, which asks for another piece. */
    void (*on_data)(struct blob_get *g, const void *data, size_t size, void *arg);
    /* Called once, at the end (OK) or on failure, but not after on_file. */
    void (*on_end)(struct blob_get *g, enum err e, const struct why *why, void *arg);
    /* Optional. As on_data, for the next bytes of a large local file whose rest is still being verified. */
    void (*on_extent)(struct blob_get *g, int fd, int64_t offset, int64_t length, void *arg);
    bool verifies_always; /* even a local file that was verified a moment ago */
    bool skips_cache;     /* reads the store's own object */
};
/* `size`: the size of the whole object, from its row. `offset` and `length`: the part to read. The bytes
 * are not verified. */
MUST_USE enum err blob_get_open(struct blob_store *s, struct blob_get *g, const char *key, int64_t size,
                                int64_t offset, int64_t length, const struct blob_sink *sink, void *arg,
                                struct why *why);
/* The same, but the read ends with DIGEST_MISMATCH instead of its last byte if any byte is wrong. Only a
 * range of a large object without checksums is not verified. Borrows `sha256` until blob_get_close. */
MUST_USE enum err blob_get_by_digest(struct blob_store *s, struct blob_get *g, const char *key,
                                     const unsigned char *sha256, int64_t size, int64_t offset,
                                     int64_t length, const struct blob_sink *sink, void *arg,
                                     struct why *why);
void blob_get_more(struct blob_get *g);
void blob_get_close(struct blob_get *g); /* call it always; it also cancels */
/* A descriptor of the whole, verified object if that needs no waiting, else -1. The caller closes it.
 * The file stays verified while its ctime is *ret_changed. */
int blob_open_now(struct blob_store *s, const char *key, int64_t size, const unsigned char sha256[32],
                  struct timespec *ret_changed);

/* These tell the ledger what a reader has found out by itself. */
void blob_note_condition(struct blob_store *s, const char *key, enum blob_condition condition);
void blob_note_checksums(struct blob_store *s, const char *key, const struct checksums *c);

/* --- checking --- */
struct blob_check {
    struct task task;
    struct blob_store *store;
    char key[96];
    int64_t size;
    bool brief;
    struct blob_get get; /* for blob_check_content */
    unsigned char sha256[32];
    void (*on_done)(struct blob_check *c, enum err e, const struct why *why);
    void *arg;
    enum err err;
    struct why why;
};
/* Checks that the store itself, not only this node's cache, has the object with that size. Calls
 * on_done later: OK; NOT_FOUND: the object is missing or has another size; other errors: the
 * store did not answer. */
void blob_check(struct blob_store *s, struct blob_check *c, const char *key, int64_t size,
                void (*on_done)(struct blob_check *c, enum err e, const struct why *why), void *arg);
/* The same with one short attempt, for a caller that can do without the answer. */
void blob_check_briefly(struct blob_store *s, struct blob_check *c, const char *key, int64_t size,
                        void (*on_done)(struct blob_check *c, enum err e, const struct why *why), void *arg);

/* The same, but DIGEST_MISMATCH if the object is damaged. Of a bucket, it reads only small objects. */
void blob_check_content(struct blob_store *s, struct blob_check *c, const char *key, int64_t size,
                        const unsigned char sha256[32],
                        void (*on_done)(struct blob_check *c, enum err e, const struct why *why), void *arg);

/* --- deleting --- */
struct blob_delete {
    bool optional;   /* set by the caller: a refusal does not count as a failure of the store */
    bool met_outage; /* after a failure: the store was unavailable, so other objects would fail too */
    struct work work;
    struct client_request request;
    struct blob_store *store;
    char key[96];
    void (*on_done)(struct blob_delete *d, enum err e, const struct why *why);
    void *arg, *impl;
};
/* OK also if there is no such object. */
MUST_USE enum err blob_delete(struct blob_store *s, struct blob_delete *d, const char *key,
                              void (*on_done)(struct blob_delete *d, enum err e, const struct why *why),
                              struct why *why);

/* --- listing --- */
struct blob_entry {
    char name[56]; /* without the folder */
    int64_t size;
};
struct blob_list {
    /* out, from on_done until blob_list_free */
    struct blob_entry *entries; /* in the order of strcmp */
    size_t count;
    bool more; /* there are more: ask again with `after` = the last name */
    /* private */
    struct work work;
    struct blob_store *store;
    char folder[64], after[56];
    void (*on_done)(struct blob_list *l, enum err e, const struct why *why);
    void *arg, *impl;
    enum err err;
    struct why why;
};
/* Lists the objects directly in a folder ("blobs/ab"), not in its subfolders, whose names come
 * after `after` ("": all). Leaves out names that are too long for blob_entry, which are not ours.
 * A folder that does not exist is empty. Calls on_done once, later. */
void blob_list(struct blob_store *s, struct blob_list *l, const char *folder, const char *after,
               void (*on_done)(struct blob_list *l, enum err e, const struct why *why), void *arg);
void blob_list_free(struct blob_list *l);

/* --- testing --- */
enum { BLOB_TEST_WARNINGS = 8 };
struct blob_test {
    /* out: what does not work, and which permission it needs. The texts may quote the server. */
    char warnings[BLOB_TEST_WARNINGS][512];
    unsigned count;
    unsigned passed;                      /* one bit for each essential kind of request that has worked */
    void (*on_done)(struct blob_test *t); /* private */
};
bool blob_has_test(const json_t *config); /* only buckets have one */
/* Writes, reads, lists and deletes a small object, without retries. Calls on_done once. */
void blob_test(struct blob_store *s, struct blob_test *t, void (*on_done)(struct blob_test *t));

/* Returns the lifetime of the link that answers a download of this size, or 0 if the node sends the bytes. */
enum { BLOB_REDIRECT_BYTES_LEAST = 1 << 20 };
unsigned blob_redirect_seconds(const struct blob_store *s, int64_t size);
/* A signed URL that is valid for `seconds`, to redirect a client to the store. Anyone who has
 * the URL can read the object. ERR_NOT_IMPLEMENTED for fs. ERR_AGAIN: the store's credentials
 * are still being fetched, so the caller must stream the object itself. */
MUST_USE enum err blob_presign(struct blob_store *s, const char *key, unsigned seconds, struct arena *arena,
                               char **ret_url);

/* Latency and errors of this process's stores. */
void blob_metrics(struct scrape *scrape);

void blob_key_new(char ret_key[48]); /* "blobs/ab/abcd…" */
/* Keys for objects that will be written one after the other. They are in one folder and in ascending order,
 * so the objects share the sync of their folder, and their rows share the pages of indexes. */
void blob_keys_new(char (*ret_keys)[48], unsigned count);

#endif
