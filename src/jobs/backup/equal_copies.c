/* SPDX-License-Identifier: Apache-2.0 */
/* Matches the lists of backups with the wanted objects by digest (equal_copies.h). Only one backup's list is
 * open at a time, so the memory does not grow with the number of backups. */
#include "src/jobs/backup/equal_copies.h"

#include <stdlib.h>
#include <string.h>

struct equal_copy {
    const struct object_record *wanted;
    const char *cluster; /* NULL: no copy is known. */
    unsigned char id[16];
};

static int digest_compare(const void *a, const void *b)
{
    const struct equal_copy *left = a, *right = b;

    return memcmp(left->wanted->sha256, right->wanted->sha256, sizeof left->wanted->sha256);
}

/* Several storages can hold the same bytes. Returns the first entry with the record's digest, or NULL. */
static struct equal_copy *first_with_digest(const struct equal_copies *copies,
                                            const struct object_record *record)
{
    struct equal_copy key = { .wanted = record };
    struct equal_copy *found = bsearch(&key, copies->all, copies->wanted->count, sizeof key, digest_compare);

    while (found && found > copies->all && digest_compare(found - 1, &key) == 0)
        found--;
    return found;
}

void equal_copies_init(struct equal_copies *copies, struct job *j, struct blob_store *store,
                       const struct object_list *wanted)
{
    *copies = (struct equal_copies){ .job = j, .store = store, .wanted = wanted };
    copies->all = calloc(wanted->count + 1, sizeof *copies->all);
    check(copies->all != NULL);
    for (size_t i = 0; i < wanted->count; i++)
        copies->all[i].wanted = &wanted->records[i];
    qsort(copies->all, wanted->count, sizeof *copies->all, digest_compare);
}

static void copy_note(struct equal_copies *copies, const struct object_record *record, const char *cluster)
{
    const struct equal_copy key = { .wanted = record }, *end = copies->all + copies->wanted->count;
    struct equal_copy *copy = first_with_digest(copies, record);

    for (; copy && copy < end && digest_compare(copy, &key) == 0; copy++) {
        if (copy->cluster || memcmp(copy->wanted->id, record->id, sizeof record->id) == 0)
            continue;
        copy->cluster = cluster;
        memcpy(copy->id, record->id, sizeof copy->id);
    }
}

enum err equal_copies_add(struct equal_copies *copies, const struct backup_entry *b, struct why *why)
{
    struct object_list list;
    enum err e = backup_objects(copies->job, copies->store, b, &list, why);

    for (size_t i = 0; e == OK && i < list.count; i++)
        copy_note(copies, &list.records[i], b->folder);
    object_list_close(&list);
    if (e == OK || err_is_loss(e) || err_is_archived(e, why) || b->foreign_format)
        return job_step(copies->job, why);
    return e;
}

enum err equal_copies_find(const struct equal_copies *copies, const struct object_record *record,
                           struct transfer *t, struct why *why)
{
    const struct equal_copy *copy = first_with_digest(copies, record);

    check(copy != NULL);
    while (copy->wanted != record)
        copy++;
    if (!copy->cluster)
        return fail(why, ERR_NOT_FOUND, "no backup or storage location has an intact copy");
    t->from = copies->store;
    place_key(&(struct place){ copies->store, copy->cluster }, copy->id, t->from_key);
    return OK;
}

void equal_copies_release(struct equal_copies *copies)
{
    free(copies->all);
}
