/* SPDX-License-Identifier: Apache-2.0 */
/* The state of one copy or move between repositories, shared by the files of this folder. */
#ifndef PACKAGES_COPYING_H
#define PACKAGES_COPYING_H

#include "pantera/packages/copy.h"
#include "pantera/registry/copy.h"
#include "pantera/registry/task.h"
#include "src/packages/publish/publication.h"

struct side {         /* an item in one of the two repositories */
    const char *data; /* of a document or a followed file; NULL: it is missing, or was not read */
    size_t size;
    char sha256[65];      /* of the stored bytes; "": the path does not exist */
    bool changes;         /* a document gets the bytes of `stage`, or is deleted if there is none */
    const char *new_data; /* for `stage` */
    size_t new_size;
    struct buf *text; /* owns new_data if documents.c has made it; the plan's arena releases it */
    struct stage *stage;
};

struct step {
    struct copy_item item;
    struct stored_file file; /* in the source; file.path NULL: an optional item is missing */
    struct side source, target;
    bool held;          /* the target has the file already */
    bool loses_entries; /* it keeps its own file, which lacks entries of the source's */
};

struct copying {
    struct request_task task;
    struct copy_plan plan;
    struct repo_ref from, to;
    enum err (*complete)(struct copy_plan *plan, struct why *why);
    copy_cb *done;
    struct copy_order order; /* as the caller gave it; its strings are in `task.arena` */
    unsigned tries;
    /* of this try */
    struct arena try_arena;
    json_t *paths;              /* the keys are the paths of the plan's items */
    struct publication *change; /* only for the functions of documents, which take an upload */
    const char **removed;       /* files that go from the source besides the plan's */
    unsigned removed_count, at;
    bool listed; /* the target lists the version already, so it must have the files too */
    struct copy_result result;
    struct work work;
    enum err err;
    struct why why;
};

static inline struct step *step_at(const struct copying *c, unsigned i)
{
    return container_of(c->plan.items[i], struct step, item);
}

/* plan.c: fills c->plan. NOT_FOUND, and the errors of c->complete. */
enum err plan_make(struct copying *c, const struct repo *from, const struct repo *to);
/* After READ. CONFLICT: the copy would take an incomplete release. */
enum err plan_completeness_check(struct copying *c, const struct repo *from);
/* documents.c, on a pool thread: computes the new document of both sides, and adds the files that the entries
 * name to the plan. */
enum err documents_change(struct copying *c, struct step *s);
/* left_behind.c: sets c->result.left_behind, if the order asks for it. May call `done` at once. */
void left_behind_find(struct copying *c, const struct repo *from, void (*done)(struct copying *c));
/* gate.c: applies the target's rule for advisories to the plan. `done` finds the result in c->err. */
void gate_check(struct copying *c, const struct repo *from, const struct repo *to,
                void (*done)(struct copying *c));

#endif
