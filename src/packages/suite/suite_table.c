/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what an upstream's index says about a file.
 *
 * An index can have 60,000 entries, and every download asks about one of them. So the index is parsed once
 * into a table, which the cache of composed documents keeps, and a download is a binary search.
 *
 *   table   the records, then the slots in the order of their keys, then the number of slots
 *   record  the texts of enum column, each ended by a NUL
 *
 * A large table stays in a file, because it has the text of each entry (pantera/registry/recall.h). */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/text.h"
#include "src/packages/suite/suite_member.h"

enum column { PACKAGE, VERSION, DIGEST, URL, SIZE, RELEASED_MS, SOURCE, ENTRY, COLUMNS };

struct slot {              /* bytes only, so that it needs no alignment */
    unsigned char key[12]; /* the beginning of the SHA-256 of the file's path */
    unsigned char record[sizeof(uint32_t)], size[sizeof(uint32_t)];
};

#define RECORD_MAX MIB(1)
#define ENTRY_MAX KIB(256)
#define IN_MEMORY_MAX MIB(32) /* Without a file, further records get no text. */

struct table_writer {
    struct buf *records, slots;
    struct spool *spool;
    bool keeps_entries;
};

static const struct suite_joint *joint_of(const struct document_kind *kind)
{
    return (const void *)((const char *)kind - offsetof(struct suite_joint, table));
}

static struct slot slot_of(const char *path, uint32_t record, uint32_t size)
{
    unsigned char digest[32];
    struct slot slot;

    sha256(path, strlen(path), digest);
    memcpy(slot.key, digest, sizeof slot.key);
    memcpy(slot.record, &record, sizeof record);
    memcpy(slot.size, &size, sizeof size);
    return slot;
}

static int by_key(const void *a, const void *b)
{
    const struct slot *x = a, *y = b;

    return memcmp(x->key, y->key, sizeof x->key);
}

/* If several entries name one file, the first one counts, as it does when members are merged. */
static int by_key_and_position(const void *a, const void *b)
{
    const struct slot *x = a, *y = b;
    uint32_t x_at, y_at;
    int order = by_key(x, y);

    memcpy(&x_at, x->record, sizeof x_at);
    memcpy(&y_at, y->record, sizeof y_at);
    return order ? order : (x_at > y_at) - (x_at < y_at);
}

struct document suite_table(const struct suite_joint *j, const char *path, const char *wanted)
{
    return (struct document){ .kind = &j->table, .path = path, .variant = wanted, .composed = true };
}

/* --- making a table --- */

unsigned suite_table_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room)
{
    const struct suite_joint *j = joint_of(d->kind);

    if (!d->variant)
        return 0;
    unsigned count = suite_member_documents(j, s, d->path, d->variant, false, a, ret, room - 1);
    return count + suite_member_signature(j, s, d->path, a, &ret[count]);
}

/* A stored entry can return to an index that we sign, so the remote's key must vouch for it. */
static bool entries_are_trusted(const struct suite_joint *j, const struct document_source *s, bool is_root)
{
    struct why unused;

    return !s->public_key || ((is_root || j->verify) && suite_member_verify(j, s, &unused) == OK);
}

static void entry_add(const struct suite_entry *e, struct table_writer *w)
{
    bool has_text = w->keeps_entries && e->download_count == 1 && e->size <= ENTRY_MAX &&
                    w->records->length < IN_MEMORY_MAX;

    for (unsigned i = 0; i < e->download_count; i++) {
        const struct suite_download *file = &e->downloads[i];
        size_t begin = spool_length(w->spool, w->records);
        (void)buf_printf(w->records, "%s%c%s%c%s%c%s%c%lld%c%lld%c", e->package, 0,
                         file->version ? file->version : e->version, 0, file->digest, 0,
                         file->url ? file->url : "", 0, (long long)file->size, 0, (long long)e->released_ms,
                         0);
        (void)buf_printf(w->records, "%s%c", e->source ? e->source : "", 0);
        if (has_text)
            (void)buf_printf(w->records, "%s\n%.*s", e->key, (int)e->size, e->text);
        buf_u8(w->records, 0);
        struct slot slot =
            slot_of(file->path, (uint32_t)begin, (uint32_t)(spool_length(w->spool, w->records) - begin));
        (void)buf_add(&w->slots, &slot, sizeof slot);
    }
    spool_drain(w->spool, w->records);
}

/* Adds the entries of one index: part `part` of the member, or without a member the document itself. */
static enum err index_add(const struct document_request *q, const struct document_source *source,
                          const struct suite_member *m, unsigned part, struct table_writer *w,
                          struct why *why)
{
    const struct suite_joint *j = joint_of(q->kind);
    struct suite_reader r;

    if (m)
        suite_reader_open(&r, j, &source->parts[part], m->parts.list[part].index, m->parts.list[part].packed);
    else
        suite_reader_open(&r, j, source, j->write ? j->name(q->arena, q->path) : "",
                          suite_unpacked_name(q->arena, q->path) != q->path);
    for (struct suite_entry entry; suite_reader_next(&r, &entry);)
        if (!entry.damage)
            entry_add(&entry, w);
    return suite_reader_close(&r, why);
}

enum err suite_table_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct suite_member *m = q->variant ? arena_alloc(q->arena, sizeof *m) : NULL;
    enum err e =
        m ? suite_member_read(joint_of(q->kind), sources, q->path, q->variant, q->arena, m, why) : OK;
    struct table_writer w = { .records = ret,
                              .spool = q->spool,
                              .keeps_entries = entries_are_trusted(joint_of(q->kind), sources, m != NULL) };

    (void)count, (void)answer;
    buf_init(&w.slots, ret->limit);
    for (unsigned i = 0; !e && i < (m ? m->parts.count : 1); i++)
        e = index_add(q, sources, m, i, &w, why);
    uint32_t slot_count = (uint32_t)(w.slots.length / sizeof(struct slot));
    if (slot_count)
        qsort(w.slots.data, slot_count, sizeof(struct slot), by_key_and_position);
    (void)buf_add(ret, w.slots.data, w.slots.length);
    (void)buf_add(ret, &slot_count, sizeof slot_count);
    e = e ? e : buf_err(&w.slots);
    buf_free(&w.slots);
    return e;
}

/* --- searching it --- */

/* The table comes from the sandbox and is read in the server, so every offset in it is checked. */
static bool table_read(const struct document_source *table, size_t offset, void *ret, size_t size)
{
    if (offset > table->size || size > table->size - offset)
        return false;
    if (table->in_file)
        return pread(table->fd, ret, size, (off_t)offset) == (ssize_t)size;
    memcpy(ret, table->data + offset, size);
    return true;
}

static bool slot_find(const struct document_source *table, const char *path, struct slot *ret)
{
    struct slot wanted = slot_of(path, 0, 0);
    uint32_t count;

    if (!table_read(table, table->size - sizeof count, &count, sizeof count))
        return false;
    size_t first = table->size - sizeof count - count * sizeof wanted;
    size_t low = 0;
    for (size_t high = count; low < high;) {
        size_t middle = (low + high) / 2;
        if (!table_read(table, first + middle * sizeof wanted, ret, sizeof *ret))
            return false;
        if (by_key(ret, &wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < count && table_read(table, first + low * sizeof wanted, ret, sizeof *ret) &&
           by_key(ret, &wanted) == 0;
}

static const char *record_find(const struct document_source *table, const char *path, struct arena *a)
{
    struct slot slot;
    uint32_t offset, size;

    if (!slot_find(table, path, &slot))
        return NULL;
    memcpy(&offset, slot.record, sizeof offset);
    memcpy(&size, slot.size, sizeof size);
    if (size > RECORD_MAX)
        return NULL;
    char *record =
        arena_alloc(a, size + COLUMNS); /* The zeros end the columns that a damaged record lacks. */
    return table_read(table, offset, record, size) ? record : NULL;
}

static void facts_read(const char *record, struct arena *a, struct file_facts *ret)
{
    const char *columns[COLUMNS];

    for (unsigned i = 0; i < COLUMNS; i++, record += strlen(record) + 1)
        columns[i] = record;
    ret->package = arena_strdup(a, columns[PACKAGE]);
    ret->version = arena_strdup(a, columns[VERSION]);
    ret->url = *columns[URL] ? arena_strdup(a, columns[URL]) : NULL;
    ret->source = *columns[SOURCE] ? columns[SOURCE] : NULL;
    ret->entry = *columns[ENTRY] ? columns[ENTRY] : NULL;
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
            record = record_find(index, path + at, a);
    if (!record)
        return fail(why, ERR_NOT_FOUND, "'%.200s' is not listed in the index", path);
    facts_read(record, a, ret);
    return OK;
}
