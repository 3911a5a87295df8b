/* SPDX-License-Identifier: Apache-2.0 */
/* One upload, import or other change, from its first byte to the answer.
 * publish.c receives and inspects it, store.c compares, stores and commits it. */
#ifndef PACKAGES_PUBLICATION_H
#define PACKAGES_PUBLICATION_H

#include "pantera/meta/artifacts/deleted.h"
#include "pantera/registry/if_match.h"
#include "src/packages/publish/body.h"

enum publication_state { RECEIVE, SEAL, INSPECT, COMPARE, STORE, COMMIT, INDEX, STATES };

struct named { /* a name that the commit gives to bytes */
    struct upload_file file;
    unsigned char sha256[32];
    bool held;           /* the path has these bytes, or others that stay */
    bool is_elsewhere;   /* held in another store than the repository's, so no link can use it */
    bool is_renewed;     /* the path has these bytes, and is written again for a new date */
    struct stage *stage; /* of file.data */
    const char *from;    /* of upload_adopt: a path that has the bytes; else NULL */
};

struct linked { /* by package_document.change */
    const char *path, *from;
    unsigned char sha256[32];
};

struct deleted {
    const char *path;
    bool may_miss;
    bool restored; /* not deleted, but given its row back */
};

struct expected {              /* by `compare` */
    const char *path, *sha256; /* hex; NULL: any bytes */
    bool exists, taken;        /* taken: the upload deletes it */
};

/* A batch must take far less than the election timeout, also on a busy node. */
enum { BATCH_FILES = 100 };
struct batches {
    bool is_due;      /* files must be written before the document can change */
    json_t *written;  /* {path: the SHA-256 of a link, or ""} that no document names yet; or NULL */
    json_t *writing;  /* the same for the batch that is under way */
    unsigned deleted; /* how many of publication.deleted are done */
    commit_cb *done;
};

struct publication {
    struct upload upload;       /* what the format sees */
    const struct publish *kind; /* NULL: a change without a body */
    const struct package_document *document;
    commit_cb *done; /* of a change */
    void *done_arg;
    enum publication_state state;
    struct http_request *req;  /* NULL: the client is gone */
    const json_t *envelope;    /* identifies the caller of a change, which continues without its client */
    struct imported *imported; /* or NULL; has the importer's request, and `req` is NULL */
    struct worker *worker;
    struct repo_ref repo;
    const struct reach *reach; /* the packages that the caller may change; NULL: all */
    json_t *config;
    json_t *origin; /* of an import by the format's own protocol, or NULL; the arena's */
    struct body body;
    bool dividing, paused; /* dividing: `body` is used */
    struct stage *file;
    struct work work;
    struct named *names;
    struct linked *links;
    struct deleted *deleted;
    struct expected *expected;
    const char **finished; /* prefixes, by upload_finish */
    unsigned finished_count;
    json_t *claims;                 /* {path: enum claim_change}, by upload_claim_part; or NULL */
    json_t *yanks;                  /* for commit_yanks; or NULL */
    json_t *edits;                  /* for commit_edits; or NULL */
    size_t restored_document_bytes; /* of the kept document from which a restore takes its releases */
    bool is_replay;                 /* of a stored file, which an earlier release may have accepted */
    bool is_compare_paused;
    uint64_t lease_wait_ends_ms; /* monotonic; 0: it has not waited */
    unsigned name_count, link_count, deleted_count, expected_count, tries;
    unsigned stored_count;  /* of the names that STORE has dealt with */
    unsigned checked_count; /* the same for lost_files_repair */
    struct batches batches;
    const json_t *deletions; /* of package_change_in_background; or NULL */
    bool is_background;      /* package_change_in_background */
    bool defers_suite;       /* It skips INDEX, because its caller waits for that. */
    bool taking;             /* one of `expected` is taken */
    const char *queued;      /* the package whose entries in the indexes of the repository must change */
    const char *if_match;    /* of a DELETE, until its first commit; or NULL */
    unsigned deleted_before; /* without those that package_document.change has added */
    struct put_condition condition; /* for the file that is the body of a PUT */
    struct deleted_choice restores_from;
    enum err err;
    struct why why;
};

/* Moves to the next state. Aborts if the table of states does not allow it. */
void publication_enter(struct publication *p, enum publication_state next);
/* Answers and frees the publication. The only exit, except that a client can go before its body is here. */
void publication_end(struct publication *p, enum err e, const struct why *why);
/* NULL: the repository was deleted, or nobody waits for the result. The publication has ended. */
const struct repo *publication_repo(struct publication *p);

/* For replay.c, which inspects stored files again without entering a state. `kind` as in the struct. */
struct publication *publication_new(struct worker *w, const struct repo *repo, const char *path,
                                    const struct publish *kind);
void publication_free(struct publication *p);
stage_look_fn publication_inspect; /* `arg` is the publication */

/* inspect.c: runs publish.inspect in the sandbox. On a pool thread. */
enum err inspect_run(struct publication *p, int fd, struct why *why);
enum err verify_run(struct publication *p, int fd, int64_t size, struct why *why); /* publish.verify */

/* companion.c: ends the publication, or enters COMPARE. */
void companion_verify(struct publication *p);

/* package_change for a request that has several changes under way. `done` is not called if it has ended. */
struct upload *package_change_with(struct http_request *req, const struct repo *repo, commit_cb *done,
                                   void *arg);

/* batches.c; `done` gets the publication */
bool batches_needed(struct publication *p); /* the files that are not written yet fill a batch */
bool batches_wrote(const struct publication *p, const char *path,
                   const unsigned char *sha256); /* NULL: any */
void batches_write(struct publication *p, commit_cb *done);
void batches_drop_stale_links(struct publication *p); /* deletes those that `change` no longer asks for */
void batches_expect(const struct publication *p,
                    struct commit *c); /* fails it if they were deleted meanwhile */
void batches_delete(struct publication *p, commit_cb *done);
/* True: it deletes the written files, and then ends the publication with `e`. */
bool batches_undo(struct publication *p, enum err e, const struct why *why);

/* lost_files.c. True: it checks or repairs one file, and then calls publication_end again. */
bool lost_files_repair(struct publication *p);

/* lease_wait.c. True: it calls compare_enter again later. False: the time is over. */
bool lease_wait_begin(struct publication *p);

/* store.c */
void named_add(struct publication *p, struct commit *c, const struct named *n);
void linked_add(struct publication *p, struct commit *c, const struct linked *link);
void publication_choose_document(struct publication *p); /* the list of releases, unless it has another */
void compare_enter(struct publication *p);
void store_enter(struct publication *p);
void commit_enter(struct publication *p);
void index_enter(struct publication *p);

#endif
