/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what an upstream's index says about a file.
 *
 * An index can have 60,000 entries, and every download asks about one of them. So the index is parsed once
 * into a table, which the cache of composed documents keeps, and a download is a binary search.
 *
 *   table   the records, then the slots in the order of their keys, then the number of slots
 *   record  the texts of enum column, each ended by a NUL */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/packages/suite/suite_member.h"

enum column { PACKAGE, VERSION, DIGEST, URL, SIZE, RELEASED_MS, COLUMNS };

struct slot {              /* bytes only, so that it needs no alignment */
    unsigned char key[12]; /* the beginning of the SHA-256 of the file's path */
    unsigned char record[sizeof(uint32_t)];
};

static const struct suite_joint *joint_of(const struct document_kind *kind)
{
    return (const void *)((const char *)kind - offsetof(struct suite_joint, table));
}

static struct slot slot_of(const char *path, uint32_t record)
{
    unsigned char digest[32];
    struct slot slot;

    sha256(path, strlen(path), digest);
    memcpy(slot.key, digest, sizeof slot.key);
    memcpy(slot.record, &record, sizeof record);
    return slot;
}

static int by_key(const void *a, const void *b)
{
    const struct slot *x = a, *y = b;

    return memcmp(x->key, y->key, sizeof x->key);
}

struct document suite_table(const struct suite_joint *j, const char *path, const char *wanted)
{
    return (struct document){ .kind = &j->table, .path = path, .variant = wanted, .composed = true };
}

/* --- making a table --- */

unsigned suite_table_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room)
{
    return d->variant ? suite_member_documents(joint_of(d->kind), s, d->path, d->variant, false, a, ret, room)
                      : 0;
}

static void entry_add(const struct suite_entry *e, struct buf *records, struct buf *slots)
{
    for (unsigned i = 0; i < e->download_count; i++) {
        const struct suite_download *file = &e->downloads[i];
        struct slot slot = slot_of(file->path, (uint32_t)records->length);
        (void)buf_add(slots, &slot, sizeof slot);
        (void)buf_printf(records, "%s%c%s%c%s%c%s%c%lld%c%lld%c", e->package, 0,
                         file->version ? file->version : e->version, 0, file->digest, 0,
                         file->url ? file->url : "", 0, (long long)file->size, 0, (long long)e->released_ms,
                         0);
    }
}

/* Adds the entries of one index: part `part` of the member, or without a member the document itself. */
static enum err index_add(const struct document_request *q, const struct document_source *source,
                          const struct suite_member *m, unsigned part, struct buf *records, struct buf *slots,
                          struct why *why)
{
    struct suite_reader r;

    if (m)
        suite_reader_open(&r, joint_of(q->kind), &source->parts[part], m->parts.list[part].index,
                          m->parts.list[part].packed);
    else
        suite_reader_open(&r, joint_of(q->kind), source, "",
                          suite_unpacked_name(q->arena, q->path) != q->path);
    for (struct suite_entry entry; suite_reader_next(&r, &entry);)
        if (!entry.damage)
            entry_add(&entry, records, slots);
    return suite_reader_close(&r, why);
}

enum err suite_table_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct suite_member *m = q->variant ? arena_alloc(q->arena, sizeof *m) : NULL;
    enum err e =
        m ? suite_member_read(joint_of(q->kind), sources, q->path, q->variant, q->arena, m, why) : OK;
    struct buf slots;

    (void)count, (void)answer;
    buf_init(&slots, ret->limit);
    for (unsigned i = 0; !e && i < (m ? m->parts.count : 1); i++)
        e = index_add(q, sources, m, i, ret, &slots, why);
    uint32_t slot_count = (uint32_t)(slots.length / sizeof(struct slot));
    if (slot_count)
        qsort(slots.data, slot_count, sizeof(struct slot), by_key);
    (void)buf_add(ret, slots.data, slots.length);
    (void)buf_add(ret, &slot_count, sizeof slot_count);
    e = e ? e : buf_err(&slots);
    buf_free(&slots);
    return e;
}

/* --- searching it --- */

/* The table comes from the sandbox and is read in the server, so every offset in it is checked. */
static const char *record_find(const struct document_source *table, const char *path)
{
    struct slot wanted = slot_of(path, 0);
    uint32_t count, record;

    if (table->size < sizeof count)
        return NULL;
    size_t size = table->size - sizeof count;
    memcpy(&count, table->data + size, sizeof count);
    if (count > size / sizeof wanted)
        return NULL;
    size -= count * sizeof wanted;
    const struct slot *slot = bsearch(&wanted, table->data + size, count, sizeof wanted, by_key);
    if (!slot)
        return NULL;
    memcpy(&record, slot->record, sizeof record);
    size_t end = record;
    for (unsigned i = 0; i < COLUMNS && end <= size; i++)
        end += strnlen(table->data + end, size - end) + 1;
    return end <= size ? table->data + record : NULL;
}

static void facts_read(const char *record, struct arena *a, struct file_facts *ret)
{
    const char *columns[COLUMNS];

    for (unsigned i = 0; i < COLUMNS; i++, record += strlen(record) + 1)
        columns[i] = record;
    ret->package = arena_strdup(a, columns[PACKAGE]);
    ret->version = arena_strdup(a, columns[VERSION]);
    ret->url = *columns[URL] ? arena_strdup(a, columns[URL]) : NULL;
    ret->size = strtoll(columns[SIZE], NULL, 10);
    ret->released_ms = strtoll(columns[RELEASED_MS], NULL, 10);
    (void)suite_digest_read(columns[DIGEST], strlen(columns[DIGEST]), &ret->digests);
}

/* The paths in an index begin at the address that clients configure. That can be any folder which contains
 * both the index and the file, so each is tried, the deepest first. */
enum err suite_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                      struct file_facts *ret, struct why *why)
{
    const char *path = want->path, *record = NULL;
    size_t common = 0;

    while (path[common] && path[common] == want->index->path[common])
        common++;
    for (size_t at = common + 1; !record && at-- > 0;)
        if (at == 0 || path[at - 1] == '/')
            record = record_find(index, path + at);
    if (!record)
        return fail(why, ERR_NOT_FOUND, "the index does not name '%.200s'", path);
    facts_read(record, a, ret);
    return OK;
}
