/* SPDX-License-Identifier: Apache-2.0 */
/* Declares the handlers that change a hosted model, and the parts of a commit. */
#ifndef HUGGINGFACE_WRITE_H
#define HUGGINGFACE_WRITE_H

#include "src/formats/huggingface/history.h"

#define HISTORY_TYPE "application/x-ndjson"
#define LFS_WAITING ".uploads" /* Large files wait in this folder for their commit. */

hub_handler hub_model_create, hub_model_delete, hub_stored_delete; /* models.c */
hub_handler hub_preupload, hub_card_validate, hub_xet_refuse;      /* preupload.c */
hub_handler hub_lfs_batch, hub_lfs_put;                            /* lfs.c */
hub_handler hub_commit_post;                                       /* commit.c */
hub_handler hub_ref_create, hub_branch_delete, hub_tag_delete;     /* refs.c */

/* --- first_commit.c --- */

/* Sets call->foreign_head if `repo` lacks the model, and the group shows that of another member. */
void foreign_head_find(struct hub_call *call, const struct repo *repo, hub_handler *then);
/* Fails with CONFLICT if the model exists. */
void first_commit_write(struct hub_call *call, const struct repo *repo, registry_done_cb *done);
/* Writes the first commit if the revision `start` names call->foreign_head. Replies after an error. */
void first_commit_ensure(struct hub_call *call, const struct repo *repo, const char *start,
                         hub_handler *then);
/* Returns the id of the foreign head for which the commit stands in, or NULL. */
const char *first_commit_replaces(const struct hub_commit *commit);
/* Does what history_find does, and also knows the first commit by that id. */
struct hub_commit *start_commit_find(const struct history *h, const char *revision);

/* --- lfs.c --- */

/* Adds the deletion of some files that have waited too long for their commit. */
void lfs_expire(struct upload *u, struct worker *w, const struct repo *repo);

/* --- import.c --- */

extern const struct publish hub_record_import;
enum err hub_importable(const struct repo *repo, const char *path, struct why *why);
void hub_import(struct imported *m);

/* --- a new commit --- */

struct file_edit {
    enum edit_kind { EDIT_INLINE, EDIT_LFS, EDIT_DELETE_FILE, EDIT_DELETE_FOLDER, EDIT_KINDS } kind;
    const char *path;
    int64_t size; /* The client may leave it out for a file in LFS. It is then -1 until `from` is known. */
    struct digest_values digests;
    const char *from; /* This stored file has the bytes of a file in LFS. */
};

static inline bool edit_adds_file(const struct file_edit *edit)
{
    return edit->kind == EDIT_INLINE || edit->kind == EDIT_LFS;
}

/* This is u->format of a commit. Its id is u->release.version, and everything belongs to u->arena. */
struct commit_draft {
    const char *revision; /* The commit goes on top of this branch. */
    bool opens_pull_request, creates_model, has_given_id, has_expired_files;
    const json_t *refused;
    const char *foreign_head; /* This is that of the call, or NULL. */
    const char *parent;       /* The id of the branch's head must begin with this text, which may be empty. */
    struct file_edit *edits;  /* The deletions come first. */
    unsigned edit_count;
    const char *record, *record_path;
    /* These are the results. If the edits change nothing, `result_id` is that of the head. */
    const char *result_id;
    unsigned long pull_request;
};

/* --- commit_body.c --- */

struct commit_draft *draft_begin(struct upload *u, const struct hub_call *call);
/* Reads the lines of the client's request into u->format. */
enum err draft_read(struct upload *u, const char *body, struct why *why);
const char *draft_branch(struct arena *a, const struct commit_draft *draft); /* It returns the full ref. */

/* --- commit_apply.c --- */

/* Its change fails with NOT_FOUND without the branch, with GONE without a file that it should delete, and
 * with EXPECTATION if the head is not `parent`. PRECONDITION would make the engine try again. */
extern const struct package_document commit_document;

/* tail.c */
extern const struct tail_format history_tail;
const char *commit_tail_key(struct upload *u);

#endif
