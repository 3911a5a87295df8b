/* SPDX-License-Identifier: Apache-2.0 */
/* The places from which a restore can copy an object, in the order of preference. */
#ifndef JOBS_BACKUP_OBJECT_SOURCES_H
#define JOBS_BACKUP_OBJECT_SOURCES_H

#include "src/jobs/object_list.h"

struct object_source;
struct object_sources {
    struct job *job;
    /* private */
    struct object_source *all;
    unsigned count;
};

/* Appends the place, unless it is a source already. Borrows its store and its cluster's name. */
void object_sources_add(struct object_sources *sources, struct place place);
/* Sets t->from and t->from_key to the first place that has the object. NOT_FOUND: no place has it. Each place
 * keeps the listing of one folder, so ask in the order of ids. */
enum err object_sources_find(struct object_sources *sources, const struct object_record *record,
                             struct transfer *t, struct why *why);
void object_sources_release(struct object_sources *sources);

#endif
