/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of objects, in files that are mapped into memory. */
#include "src/jobs/object_list.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/base/text.h"
#include "pantera/meta/backup.h"

enum { RECORDS_AT_A_TIME = 1024 };

enum err object_list_map(int fd, struct object_list *ret, struct why *why)
{
    off_t size = lseek(fd, 0, SEEK_END);
    void *at;

    if (size < 0 || size % (off_t)sizeof *ret->records)
        return fail(why, ERR_BAD_REQUEST, "the list of stored files is damaged");
    ret->count = (size_t)size / sizeof *ret->records;
    if (size == 0)
        return OK;
    at = mmap(NULL, (size_t)size, PROT_READ, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED)
        return fail(why, ERR_UNAVAILABLE, "cannot map the list of stored files into memory: %s",
                    strerror(errno));
    ret->records = at;
    return OK;
}

void object_list_close(struct object_list *l)
{
    if (l->records)
        munmap((void *)(uintptr_t)l->records, l->count * sizeof *l->records);
    *l = (struct object_list){ .count = 0 };
}

struct making {
    struct job *job;
    int fd;
    struct store_names *stores;
    struct object_record pending[RECORDS_AT_A_TIME]; /* not in the file yet */
    unsigned pending_count;
};

static enum err flush_records(struct making *m, struct why *why)
{
    size_t size = m->pending_count * sizeof *m->pending;

    m->pending_count = 0;
    if (write(m->fd, m->pending, size) == (ssize_t)size)
        return OK;
    return fail(why, ERR_NO_SPACE, "not enough space in the data folder to write the list of stored files");
}

static enum err store_index(struct making *m, const char *name, uint32_t *ret, struct why *why)
{
    struct store_names *stores = m->stores;

    for (*ret = 0; *ret < stores->count; ++*ret)
        if (strcmp(stores->names[*ret], name) == 0)
            return OK;
    if (stores->count == LIST_STORES)
        return fail(why, ERR_NOT_IMPLEMENTED,
                    "cannot process files from more than %d storage locations in one job", LIST_STORES);
    stores->names[stores->count++] = arena_strdup(&m->job->arena, name);
    return OK;
}

static enum err add_object(const struct object_row *row, void *arg, struct why *why)
{
    struct making *m = arg;
    struct object_record *r = &m->pending[m->pending_count];
    const char *id = strrchr(row->key, '/');

    *r = (struct object_record){ .size = row->size };
    if (!id || strlen(id + 1) != 32 || !hex_decode(id + 1, 32, r->id))
        return fail(why, ERR_INTERNAL, "'%s' is not a valid object key", row->key);
    memcpy(r->sha256, row->sha256, sizeof r->sha256);
    job_add(m->job, "objects", 1);
    job_add(m->job, "bytes", row->size);
    enum err e = store_index(m, row->store, &r->store, why);
    return e || ++m->pending_count < RECORDS_AT_A_TIME ? e : flush_records(m, why);
}

enum err object_list_make(struct job *j, struct meta_reader *metadata, enum object_scope scope, int fd,
                          struct object_list *ret, struct store_names *ret_stores, struct why *why)
{
    struct making *m = calloc(1, sizeof *m);

    check(m != NULL);
    m->job = j;
    m->fd = fd;
    m->stores = ret_stores;
    enum err e = meta_objects(metadata, scope, add_object, m, why);
    e = e ? e : flush_records(m, why);
    free(m);
    return e ? e : object_list_map(fd, ret, why);
}

/* The index of the first record that is not below `id`. */
static size_t lower_bound(const struct object_list *l, const unsigned char *id, size_t id_size)
{
    size_t low = 0, high = l->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (memcmp(l->records[middle].id, id, id_size) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct object_record *object_list_range(const struct object_list *l, unsigned first, size_t *ret_count)
{
    unsigned char from = (unsigned char)first, to = (unsigned char)(first + 1);
    size_t begin = lower_bound(l, &from, 1), end = first == 255 ? l->count : lower_bound(l, &to, 1);

    *ret_count = end - begin;
    return l->records + begin;
}

bool object_list_has(const struct object_list *l, const unsigned char id[16])
{
    size_t at = lower_bound(l, id, 16);

    return at < l->count && memcmp(l->records[at].id, id, 16) == 0;
}

const struct object_record *object_list_find(const struct object_list *l, const unsigned char sha256[32])
{
    for (size_t i = 0; i < l->count; i++)
        if (memcmp(l->records[i].sha256, sha256, 32) == 0)
            return &l->records[i];
    return NULL;
}
