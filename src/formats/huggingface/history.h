/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the commits, branches and tags of a hosted model. All functions are pure.
 *
 * The engine's list of releases has one release for each commit. No pointer to a head or a parent is stored.
 * Nothing is ever merged, so it is enough that a commit knows its branch: the head of a branch is its newest
 * commit. Shared code can therefore delete, restore and copy commits, and no reference ever dangles. */
#ifndef HUGGINGFACE_HISTORY_H
#define HUGGINGFACE_HISTORY_H

#include "pantera/packages/model.h"
#include "src/formats/huggingface/hub.h"

#define REF_BRANCH "refs/heads/"
#define REF_TAG "refs/tags/"
#define REF_PULL "refs/pr/"

/* Each commit writes a row for each of its files, so its time grows with their number. */
enum { HOSTED_FILES_MAX = 10000 };

struct hub_commit {
    struct release release;
    /* The entry has "title", "message" and "author", and these members:
     *   branch    is the full ref on which the commit was made, or "" if that was deleted.
     *   refs      is the set of the tags that point to the commit, and of the branches that start there.
     *   imported  is true if imports may add files. */
    json_t *entry;
};

struct history {
    struct arena *arena;
    struct hub_commit **commits; /* After history_read, the oldest is the first. */
    unsigned count;
    json_t *refs; /* This maps each full ref to the id of its commit. Changes do not update it. */
};

/* `data` is NULL if the model does not exist. */
enum err history_read(struct history *h, struct arena *a, const char *data, size_t size, struct why *why);
void history_from_releases(struct history *h, const struct releases *all);
enum err history_write(const struct history *h, struct buf *ret);
/* Does the work of a package_document.change: it reads the history, calls `edit`, and writes the result. */
typedef enum err history_edit(struct history *h, struct upload *u, struct why *why);
enum err history_change(struct upload *u, const char *data, size_t size, history_edit *edit, struct buf *ret,
                        struct why *why);
enum err history_too_many_files(struct why *why);

/* A revision is a commit's id, a branch, a tag or a full ref. The result is NULL if it names no commit. */
struct hub_commit *history_find(const struct history *h, const char *revision);
/* Does the same for reads, which may also give the first seven or more digits of exactly one id. */
const struct hub_commit *history_resolve(const struct history *h, const char *revision);
/* Returns the commit and its ancestors, the newest first. The list ends with NULL. */
const struct hub_commit **history_log(const struct history *h, const struct hub_commit *newest);
/* Adds a commit without files to the main branch. */
struct hub_commit *history_add(struct history *h, const char *id, int64_t time_ms);
void history_add_ref(struct hub_commit *commit, const char *ref);
void history_remove_ref(struct history *h, const char *ref);

/* Each commit has a file ".commit-TIME.json" with its branch, title, message and author, so that a rebuild
 * and an import of an export find the same history. Clients do not see this record. */
const char *record_name(struct arena *a, int64_t time_ms);
int64_t record_time(const char *path); /* It returns 0 for any other path within a commit. */
/* Returns the path of a file within its commit, or NULL for the record. */
const char *history_file_path(const struct hub_commit *commit, const struct release_file *file);

#endif
