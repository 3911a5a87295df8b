/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a copy of an object for a restore. A place is listed only if the earlier ones lack an object. */
#include "src/jobs/backup/object_sources.h"

#include <string.h>

struct object_source {
    struct place place;
    struct blob_list listing;
    int listed_folder; /* -1 before the first listing */
};

static bool places_are_equal(const struct place *a, const struct place *b)
{
    if (a->store != b->store)
        return false;
    if (a->cluster && b->cluster)
        return strcmp(a->cluster, b->cluster) == 0;
    return a->cluster == b->cluster;
}

void object_sources_add(struct object_sources *sources, struct place place)
{
    for (unsigned i = 0; i < sources->count; i++)
        if (places_are_equal(&sources->all[i].place, &place))
            return;
    sources->all = arena_grow(&sources->job->arena, sources->all, sources->count, sizeof *sources->all);
    sources->all[sources->count++] = (struct object_source){ .place = place, .listed_folder = -1 };
}

static enum err source_list(struct job *j, struct object_source *source, unsigned char number,
                            struct why *why)
{
    char folder[32];

    if (source->listed_folder == number)
        return OK;
    blob_list_free(&source->listing);
    place_folder(&source->place, number, folder);
    enum err e = store_list(j, source->place.store, folder, &source->listing, why);
    source->listed_folder = e == OK ? number : -1;
    return e;
}

enum err object_sources_find(struct object_sources *sources, const struct object_record *record,
                             struct transfer *t, struct why *why)
{
    for (unsigned i = 0; i < sources->count; i++) {
        struct object_source *source = &sources->all[i];
        enum err e = source_list(sources->job, source, record->id[0], why);
        if (e != OK)
            return e;
        if (listed_bytes(&source->listing, record) == record->size) {
            t->from = source->place.store;
            place_key(&source->place, record->id, t->from_key);
            return OK;
        }
    }
    return fail(why, ERR_NOT_FOUND, "no backup or storage location has an intact copy");
}

void object_sources_release(struct object_sources *sources)
{
    for (unsigned i = 0; i < sources->count; i++)
        blob_list_free(&sources->all[i].listing);
}
