/* SPDX-License-Identifier: Apache-2.0 */
/* The registry's side of pantera/registry/recall.h. */
#ifndef REGISTRY_SERVED_H
#define REGISTRY_SERVED_H

#include "pantera/registry/recall.h"
#include "src/registry/index/source.h"
#include "src/registry/members.h"

enum served_fate {
    SERVED_IGNORED,  /* the policy refuses the file, or nobody has asked about it */
    SERVED_LISTED,   /* upstream still lists its version */
    SERVED_RECALLED, /* the document lists it, although upstream does not */
    SERVED_DROPPED,  /* upstream has dropped it, and no successor is held */
    SERVED_FATES
};

/* Stored files that decide what a composed document lists. It is outdated when one of them is deleted. */
struct deciding_files {
    struct deciding_file {
        int64_t repo_id;
        const char *path;
    } * list;
    unsigned count;
};

struct served_state;
struct recall {
    struct served_entries entries;
    enum served_fate *fates; /* of each entry */
    /* set by recall_begin */
    const struct document_kind *kind;
    struct arena *arena;
    struct served_state *allowed, **selected;
    unsigned allowed_count, selected_count, next;
};

/* --- recall.c: in the sandbox --- */

void recall_begin(const struct document_source *s, const struct document_kind *kind, struct arena *a);
void recall_parcel(struct parcel *p, struct recall **r);
void recall_fates_parcel(struct parcel *p, struct recall *r);

/* --- served.c: in the server --- */

const char *served_scope(struct arena *a, const struct document *index);
/* These add `served` and `built_from` to the arguments of artifact.cache or upstream.seen, if the index has
 * told them. They return whether they did. */
bool served_entry_attach(const struct file_facts *facts, json_t *args);
bool source_package_attach(const struct file_facts *facts, json_t *args);
/* Sets s->pub.recall. `done` runs once, maybe inside the call. */
void source_recall_load(struct source *s, source_cb *done, void *arg);

/* After `compose`: adds the recalled files to `ret`, and deletes the entries that must not come back. */
void recall_end(struct worker *w, int64_t repo_id, const struct document_kind *kind, const struct recall *r,
                struct arena *a, struct deciding_files *ret);
void deciding_files_add(struct deciding_files *files, struct arena *a, int64_t repo_id, const char *path);
bool deciding_files_exist(struct registry *r, const struct deciding_files *files);

#endif
