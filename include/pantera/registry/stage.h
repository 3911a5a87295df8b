/* SPDX-License-Identifier: Apache-2.0 */
/* Writes in several steps: first store bytes, then give them names.
 * What:      a stage streams bytes into a repository's store. The object has no name yet. A commit
 *            is one operation that names stages, gives existing bytes more names, and deletes
 *            names: all of it or nothing. A document is a file that the server itself writes, such
 *            as an index; registry_update changes it.
 * Not here:  permissions, paging, the protocol of a format.
 * Threads:   the worker's loop. Callbacks never run inside the call that caused them.
 * Lifetimes: stages and commits do not belong to a request, and continue if the client goes away.
 *            If yours must end with the request, drop it in http_on_end (or use tether.h).
 * Crashes:   the garbage collector deletes objects that never got a name (garbage.c).
 *
 *     body → stage_body → [stage_look] → commit_new, commit_put, commit_delete … → commit_run */
#ifndef PANTERA_STAGE_H
#define PANTERA_STAGE_H

#include "pantera/base/buf.h"
#include "pantera/meta/artifacts/completion.h"
#include "pantera/registry.h"
#include "pantera/registry/tail.h"

/* --- staging --- */

struct stage;
typedef void stage_cb(struct stage *s, enum err e, const struct why *why, void *arg);

/* `expected`: the size in bytes; -1: unknown. `limit`: TOO_BIG beyond; -1: none. The
 * repository's content-length-max applies too. Computes SHA-256 and the digests `kinds`. Always
 * returns a stage; stage_finish reports errors. */
struct stage *stage_new(struct worker *w, const struct repo *repo, int64_t expected, int64_t limit,
                        unsigned kinds);
/* Copies `data`. False: 256 KiB are waiting, so write the next bytes only after on_room. */
MUST_USE bool stage_write(struct stage *s, const void *data, size_t size,
                          void (*on_room)(struct stage *s, void *arg), void *arg);
/* The error so far, or OK, for producers that want to stop early. */
enum err stage_err(const struct stage *s);
/* Call it after the last byte. Calls `done` once: OK when the bytes are durable, otherwise the
 * error. After an error only stage_drop is allowed. */
void stage_finish(struct stage *s, stage_cb *done, void *arg);
/* Gives up a stage, at any time unless a commit has it. There are no callbacks afterwards, and
 * the object is deleted. */
void stage_drop(struct stage *s);
/* Only after stage_finish was successful: */
int64_t stage_size(const struct stage *s);
const struct digest_values *stage_digests(const struct stage *s);
const char *stage_etag(const struct stage *s); /* "\"<sha256>\"" */

/* Streams a request's whole body into a stage and compares the digests in its headers
 * (DIGEST_MISMATCH). `tap` (or NULL) sees each piece; if it returns an error, the upload ends
 * with that error. `done` gets the finished stage, which is then the caller's, or an error and
 * NULL. If the client goes away first, the stage is dropped and `done` is not called. */
typedef enum err stage_tap(struct http_request *req, const void *data, size_t size, struct why *why,
                           void *arg);
typedef void stage_body_cb(struct http_request *req, struct stage *s, enum err e, const struct why *why,
                           void *arg);
void stage_body(struct http_request *req, const struct repo *repo, int64_t limit, unsigned kinds,
                stage_tap *tap, stage_body_cb *done, void *arg);

/* Makes a stage of bytes in memory, which it copies. */
struct stage *stage_bytes(struct worker *w, const struct repo *repo, const void *data, size_t size,
                          unsigned kinds, stage_cb *done, void *arg);
/* The same for an index. If the bucket is full, the bytes are parked in the replica, so that deletions can
 * free space (ADR 0031). */
struct stage *stage_index(struct worker *w, const struct repo *repo, const void *data, size_t size,
                          stage_cb *done, void *arg);

/* --- committing --- */

struct commit;
struct commit_what { /* options for one name; all may be 0 */
    const char *content_type;
    const char *name, *version; /* for search; NULL: taken from the path */
    bool hidden;                /* the management API neither finds nor lists it */
    bool is_attachment;         /* it does not make its name ours */
    const char *manifest_kind;  /* pantera/meta/artifacts/manifest.h, or NULL */
    bool if_absent;             /* PRECONDITION if the path exists */
    /* 64 hex digits: PRECONDITION unless the path has the bytes with that digest; "": as
     * if_absent. */
    const char *if_sha256;
};
/* The owner and the audit log's entry are taken from `req`. NULL: the server itself writes
 * (proxied or generated files). */
struct commit *commit_new(struct worker *w, const struct repo *repo, const struct http_request *req);
/* Gives a finished stage the name `path`. The commit takes the stage if commit_run succeeds.
 * After a failure the stage is yours again: use it in another commit, or drop it. */
void commit_put(struct commit *c, const char *path, struct stage *s, const struct commit_what *what);
/* Gives `path` the same bytes as `from_path` in repository `from` (mount, tag, copy).
 * PRECONDITION: their digest is no longer `sha256`, or they are in another store. */
void commit_link(struct commit *c, const char *path, const struct repo *from, const char *from_path,
                 const unsigned char sha256[32], const struct commit_what *what);
/* `if_sha256`: PRECONDITION unless the path has these bytes; NULL: any. `may_miss`: a missing
 * path is no error; otherwise NOT_FOUND. */
void commit_delete(struct commit *c, const char *path, const char *if_sha256, bool may_miss);
/* Changes nothing, but fails the commit with PRECONDITION if the path does not exist (or
 * exists). For rules that depend on other names. */
void commit_expect(struct commit *c, const char *path, bool exists, const char *if_sha256);
/* For indexes of a whole repository (suite.h). commit_queue: the package has changed since they were
 * written. commit_indexed: this commit writes indexes that contain the package's change `serial`
 * (meta/artifacts/index_queue.h). */
void commit_queue(struct commit *c, const char *package);
void commit_indexed(struct commit *c, const char *package, int64_t serial);
/* Says that the commit's files are only a part of their release. `continues`: the client will send more, so
 * the release stays incomplete even if it has enough files. Without this call, the files complete it. */
void commit_part(struct commit *c, enum release_part part, bool continues);
/* Completes the incomplete release with this prefix, if there is one. */
void commit_finish(struct commit *c, const char *prefix);
/* Records for lists which files are yanked. `yanks` is {path: true or false}, or NULL. */
void commit_yanks(struct commit *c, json_t *yanks);
/* Tells the audit log what changes inside a document. `edits` is [{effect, package, version, tag?}], or
 * NULL. */
void commit_edits(struct commit *c, json_t *edits);
/* Does everything or nothing, frees the commit and calls `done` once: OK, PRECONDITION (`why`
 * names the path), CONFLICT, NOT_FOUND, NO_SPACE, OUTCOME_UNKNOWN, ... At most COMMIT_ITEMS
 * names. */
enum { COMMIT_ITEMS = 4096 };
typedef void commit_cb(enum err e, const struct why *why, void *arg);
void commit_run(struct commit *c, commit_cb *done, void *arg);
void commit_drop(struct commit *c); /* instead of commit_run; the stages are yours again */

/* True if the store has lost an object with the bytes of this finished stage. `s` may be NULL. */
bool stage_can_repair(const struct stage *s);
/* Puts the stage's object in the place of the lost one. Afterwards only stage_drop is allowed. A commit and
 * stage_drop repair too, but stage_drop does not tell when it is done. */
void stage_repair(struct stage *s, commit_cb *done, void *arg);

/* --- imports --- */

/* A file that is imported from another registry (/.import/, registry_put_order.take). It has an
 * idempotency key, so repeating an import is safe. The format checks the staged bytes like an
 * upload, runs one commit with commit_imported, and then calls imported_end, once, also after an
 * error. `path` is the path in the request; the format may choose another one. */
struct imported {
    struct http_request *req; /* NULL: the client is gone, but the import continues */
    struct worker *worker;
    struct arena arena; /* for strings */
    struct repo_ref repo;
    const char *path, *content_type, *by; /* by: the owner */
    const struct reach *reach;            /* the packages that the importer may write; NULL: all */
    int64_t made_ms;                      /* creation time as the client gives it; otherwise now */
    struct stage *stage;                  /* set it to NULL when a commit has taken it; else it is dropped */
    bool already;                         /* it exists, so nothing was written; format or commit set it */
    const char *omitted;                  /* what the format left out and why, or NULL; the arena's */
    /* private */
    json_t *record;
    struct registry_put_result result;
    registry_put_cb *done;
};
/* The repository as it is now; NULL: it was deleted. */
const struct repo *imported_repo(struct imported *m);
/* Makes a commit part of an import: it also marks the idempotency key as used and sets the
 * original owner and times. If the key was used before, the commit succeeds and changes nothing.
 * `path` is the name that `s` gets in this commit. It must be new or already have the same
 * bytes, which an older import may have stored without an entry in the format's index. This
 * function sets the conditions for that in `what`. All three are NULL if the commit names none
 * of the imported bytes. */
void commit_imported(struct commit *c, struct imported *m, const char *path, const struct stage *s,
                     struct commit_what *what);
void imported_end(struct imported *m, enum err e, const struct why *why);

/* --- documents --- */

/* No format's list of releases may be larger. Indexes read hosted lists up to this size, whatever limit they
 * have for upstreams, so that an accepted publish never makes a list unreadable. */
#define HOSTED_DOCUMENT_MAX MIB(64)

/* Reads the row of an artifact. Strings are the arena's. NOT_FOUND. The caller must check the
 * lease afterwards. */
struct registry_stat {
    int64_t size, created_ms, modified_ms;
    const char *content_type, *owner;
    struct digest_values digests;
    bool has_tail; /* a document with more entries than its stored object has (tail.h) */
};
enum err registry_stat(struct registry *r, struct arena *a, const struct repo *repo, const char *path,
                       struct registry_stat *ret);

/* Reads a whole artifact into memory, without a policy check. The bytes are NUL-terminated and
 * borrowed until `done` returns. NOT_FOUND: `data` is NULL; TOO_BIG: over `limit`. A document includes
 * its tail (tail.h), and `digests` then has only its revision, in place of the SHA-256. */
typedef void registry_load_cb(enum err e, const struct why *why, const char *data, size_t size,
                              const struct digest_values *digests, void *arg);
void registry_load(struct worker *w, const struct repo *repo, const char *path, size_t limit,
                   registry_load_cb *done, void *arg);

/* Changes a document: loads it, calls `apply` on a pool thread with its bytes (NULL: there is no
 * document yet), stages the result, and commits it in one operation together with everything
 * that `add` adds (stages, deletions). If another node has changed the document meanwhile, it
 * starts again. Updates of one document in this process wait for each other. `apply` returns OK
 * and the new document in `ret` (empty: delete the document), or ERR_AGAIN to leave the document
 * as it is and commit only what `add` adds. Any other error ends the update. It may only use
 * `data` and what `arg` owns. */
struct registry_update {
    const char *path, *content_type;
    size_t limit;                   /* of the document, in bytes: TOO_BIG */
    const struct http_request *req; /* as for commit_new; only used during the call */
    enum err (*apply)(void *arg, const char *data, size_t size, struct buf *ret, struct why *why);
    void (*add)(void *arg, struct commit *c); /* or NULL; on the loop, once for each attempt */
    commit_cb *done;
    void *arg;
    /* If the change adds or extends only the release `key`, `apply` may get an excerpt (tail.h). Or NULL. */
    const struct tail_format *tail;
    const char *key;
    bool is_upload;     /* TOO_BIG if the document grows beyond what this node can delete from (capacity.h) */
    size_t input_bytes; /* of other texts that `apply` reads; they add to its budget */
};
void registry_update(struct worker *w, const struct repo *repo, const struct registry_update *u);

/* --- work that one node should do --- */

/* Claims a path of a repository for `ttl_ms`, so that no other node does the same work (docs/adr/0006).
 * Calls `done` once, later. `granted` false: another node has the claim. The same token prolongs a claim.
 * A claim saves work, but guarantees nothing: use conditions (commit_what) too. */
enum { CLAIM_TOKEN = 33 }; /* room for random_hex(token, 16) */
typedef void registry_claim_cb(bool granted, enum err e, const struct why *why, void *arg);
void registry_claim(struct worker *w, int64_t repo_id, const char *path, const char *token, unsigned ttl_ms,
                    registry_claim_cb *done, void *arg);
void registry_release(struct worker *w, int64_t repo_id, const char *path, const char *token);

/* --- looking into archives --- */

/* Inspects the bytes of a finished stage. Calls `look` on a pool thread with a local file
 * descriptor, which it borrows for pread or archive.h. `look` may only use what `arg` owns. Then
 * calls `done` once on the loop, with the result of `look`, or with the reason why it was not
 * called. TOO_BIG: over `limit`. */
typedef enum err stage_look_fn(int fd, struct why *why, void *arg);
typedef void stage_looked_cb(enum err e, const struct why *why, void *arg);
void stage_look(struct stage *s, int64_t limit, stage_look_fn *look, stage_looked_cb *done, void *arg);
/* For use in `look`: reads all bytes into `ret`. TOO_BIG: over the buffer's limit; IO. */
enum err look_read(int fd, struct buf *ret, struct why *why);
/* Reads on until `ret` has the first `size` bytes, or all if the file is shorter. */
enum err look_until(int fd, size_t size, struct buf *ret, struct why *why);

/* Gives a file descriptor of an artifact's bytes, which the callback must close; -1 on an error. */
typedef void registry_fd_cb(enum err e, const struct why *why, int fd, int64_t size, void *arg);
void registry_fd(struct worker *w, const struct repo *repo, const char *path, int64_t limit,
                 registry_fd_cb *done, void *arg);

#endif
