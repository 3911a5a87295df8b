/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/rebuilding.h: one rebuild (pantera/packages/rebuild.h). rebuild.c plans it and stores the
 * result, replay.c replays the uploads, and suite_reset.c handles the indexes of a whole repository. */
#ifndef PACKAGES_REBUILDING_H
#define PACKAGES_REBUILDING_H

#include "pantera/base/strbuf.h"
#include "pantera/packages/rebuild.h"

struct rebuilding {
    struct rebuild rebuild; /* what the format sees */
    const struct package_model *model;
    const char *path; /* of the lost file */
    commit_cb *done;
    void *arg;
    struct worker *worker;
    struct repo_ref repo;
    unsigned char lost_sha256[32];
    unsigned folder; /* of the plan: the next one to list */
    struct rebuild_upload *uploads;
    unsigned upload_count;
    struct buf result;
    bool has_changed;      /* an upload has changed `result` */
    bool is_final;         /* clients rely on the lost bytes, so other bytes must not replace them */
    unsigned left_out;     /* files that could not be replayed */
    const char **unlisted; /* the paths of those whose objects are lost */
    unsigned unlisted_count;
    struct relisting relisting; /* `file` is NULL in a rebuild from nothing */
    struct strbuf note;
    bool is_noted;
    struct stage *record_stage;
    struct task task;
    struct work work;
    enum err err;
    struct why why;
};

/* rebuild.c */
/* Calls back and frees the rebuild. The only exit. */
void rebuilding_end(struct rebuilding *b, enum err e, const struct why *why);
/* NULL: the repository was deleted, and the rebuild has ended. */
const struct repo *rebuilding_repo(struct rebuilding *b);
void rebuilding_replayed(struct rebuilding *b);

/* replay.c: replays b->uploads into b->result, then calls rebuilding_replayed or rebuilding_end. */
void replay_all(struct rebuilding *b);

/* suite_reset.c */
bool suite_owns(const struct package_model *kind, const struct stored_file *file);
void suite_reset(struct rebuilding *b); /* ends with rebuilding_end */

#endif
