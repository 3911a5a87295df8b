/* SPDX-License-Identifier: Apache-2.0 */
/* One writing of the sets of a repository (suite.h). suite_make.c has the pure
 * part, which runs on the pool and asks for files; suite_build.c loads and stores them. */
#ifndef PACKAGES_SUITE_BUILD_H
#define PACKAGES_SUITE_BUILD_H

#include "pantera/meta/artifacts/index_queue.h"
#include "pantera/packages/suite.h"
#include "src/packages/suite/shards.h"

enum { SUITE_PACKAGES = 256 }; /* in one set */
#define SUITE_STATE ".suites/state.json"
/* These stand in the queue instead of a package. */
#define SUITE_ROOTS "*"    /* Render all root documents. */
#define SUITE_EARLIER "**" /* Delete the files of earlier sets. */

enum file_state { FILE_WANTED, FILE_HERE, FILE_MISSING, FILE_DONE };
struct suite_file { /* something to read */
    const char *path;
    enum file_state state;
    struct buf data;
    char sha256[65]; /* or the revision of a list with a tail; "": there is no such file */
    /* Only for lists of releases: */
    const char *since; /* in, optional: a revision; what was appended after it is enough */
    bool is_addition;  /* out: `data` has only that, and all of it are new releases */
    bool has_tail;     /* out: the list takes appends */
};

struct suite_output { /* something to write */
    const char *path, *content_type;
    const char *alias; /* a second name, or NULL */
    struct buf data;
    struct stage *stage;
};

/* Takes the root documents that a format renders. */
struct suite_documents {
    void (*add)(struct suite_documents *d, const char *path, const char *content_type, const void *data,
                size_t size);
};

struct index_work; /* suite_make.c */

struct suite_make {
    /* in */
    const struct suite_kind *kind;
    const char *repo;
    json_t *config;
    struct signer *signer; /* or NULL */
    int64_t now_ms;
    int64_t settled_ms; /* meta/time.h */
    struct index_queue_row *rows;
    unsigned row_count;
    /* the files; for the driver between two steps */
    struct suite_file **files;
    unsigned file_count, file_room;
    /* out */
    struct suite_output *outputs;
    unsigned output_count, output_room;
    const char **deleted; /* files of old sets */
    unsigned deleted_count;
    bool lacks_index; /* the step has failed because state.json names a file that does not exist */
    /* private */
    struct arena arena;
    struct shard_files shard_files;
    struct index_work *indexes, *changing;
    unsigned index_count, index_room;
    json_t *state;
    bool *only_adds; /* for each row: the package has only gained releases */
    bool placed, loaded;
    struct buf lines; /* suite_log.c */
};

/* Does what is possible with the files that are here. AGAIN: load those that are FILE_WANTED, then call it
 * again. OK: write `outputs` and delete `deleted`, in one commit. Pool thread. */
enum err suite_make(struct suite_make *m, struct why *why);
void suite_make_free(struct suite_make *m); /* what it owns */

/* --- for suite_make.c and suite_log.c --- */

enum err suite_log_make(struct suite_make *m, struct why *why); /* like suite_make, for suite_kind.tell */
struct suite_file *suite_file_at(struct suite_make *m, const char *path); /* asks for it, if nobody has */
/* False: the file is not here yet. A missing file has no data. */
bool suite_read(struct suite_make *m, const char *path, const struct buf **ret);
struct suite_output *suite_output(struct suite_make *m, const char *path, const char *content_type,
                                  size_t limit);
void suite_retire(struct suite_make *m, const char *path); /* clients may still read the file for a while */
bool suite_is_retired(const json_t *state, const char *path);
enum err suite_state_read(struct suite_make *m, struct why *why); /* AGAIN: it is not here yet */
void suite_state_write(struct suite_make *m);                     /* as the last output */

/* suite_releases.c; both need the state. False: the lists of the changed packages are not here yet. */
bool suite_releases_ready(struct suite_make *m);
/* Call it once for each package. `ret` has all its releases, or only those that the sets lack. */
enum err suite_releases_read(struct suite_make *m, const char *package, struct releases *ret,
                             bool *ret_is_addition, struct why *why);

/* --- for suite_build.c and suite_get.c --- */

/* The list of an index's shards is stored where clients expect the index. */
#define SUITE_INDEX_TYPE "application/vnd.pantera.index"
const char *shard_path(struct arena *a, const char *file);

/* Starts to write the sets of a repository, unless this process does so already. Ends when no package waits,
 * or after an error, which it logs. */
void suite_build(struct worker *w, const struct repo_ref *repo);
/* The same, and calls `done` at the end, never inside the call. False: this process writes the sets already,
 * and `done` is not called. */
bool suite_build_then(struct worker *w, const struct repo_ref *repo, suite_current_cb *done, void *arg);
/* True if this process writes the sets of the repository. Any thread. */
bool suite_is_building(int64_t repo_id);

#endif
