/* SPDX-License-Identifier: Apache-2.0 */
/* Stores what a downloader has fetched. A report only appends a batch, because changing a set would send the
 * whole set through the log every second. The sweep merges the batches later.
 *
 * A *batch* has the versions from one report, and a *set* those of many merged batches. A set's packed bytes
 * are in a *list*, which all sets with the same bytes share. */
#include <sys/param.h>

#include "pantera/base/text.h"
#include "storage/meta/downloads/internal.h"

/* These bound the work of one merge. A downloader whose set is full gets another. */
enum { SET_FULL = 32768, MERGE_BATCHES_MAX = 1000 };

/* `max_rows` measures the history in rows of download_record. A set and its downloader take the room of
 * SET_ROWS, but are never charged more than one row for each version. */
enum { ROW_BYTES = 50, SET_ROWS = 5 };

static int64_t rows_of_batch(int64_t bytes)
{
    return 1 + bytes / ROW_BYTES;
}

static int64_t rows_of_set(int64_t versions)
{
    return MIN(versions, SET_ROWS);
}

static int64_t rows_of_list(int64_t bytes)
{
    return bytes / ROW_BYTES;
}

void download_versions_read(struct sql *q, struct version_set *set, const struct version_filter *filter)
{
    struct packed_versions packed = { .first_ms = sql_int(q, 0), .last_ms = sql_int(q, 1) };

    packed.data = sql_blob(q, 2, &packed.size);
    /* The bytes were checked when they arrived, and comparing the replicas finds later damage. */
    (void)version_set_unpack(set, packed, filter);
}

/* Returns the id of the list with these bytes. */
static int64_t list_put(struct txn *t, struct packed_versions packed)
{
    int64_t hash = (int64_t)hash_bytes(packed.data, packed.size);
    int64_t id = sql_number(t, "SELECT id FROM download_list WHERE hash = ? AND versions = ?", hash,
                            sql_bytes(packed.data, packed.size));

    if (id)
        return id;
    download_rows_add(t, rows_of_list((int64_t)packed.size));
    check(sql_run(t, "INSERT INTO download_list (hash, versions) VALUES (?, ?)", hash,
                  sql_bytes(packed.data, packed.size)) == OK);
    return sql_last_id(t);
}

static void set_put(struct txn *t, int64_t downloader_id, struct version_set *set)
{
    if (!set->count)
        return;
    struct packed_versions packed = version_set_pack(set, SLOT_MINUTE);
    int64_t list_id = list_put(t, packed), oldest_ms = packed.last_ms;

    for (size_t i = 0; i < set->count; i++)
        oldest_ms = MIN(oldest_ms, set->uses[i].last_ms);
    check(sql_run(t,
                  "INSERT INTO download_set (downloader_id, list_id, size, first_ms, last_ms, oldest_ms) "
                  "VALUES (?, ?, ?, ?, ?, ?)",
                  downloader_id, list_id, set->count, packed.first_ms, packed.last_ms, oldest_ms) == OK);
    download_rows_add(t, rows_of_set((int64_t)set->count));
}

/* Moves a stored set into `set`, and returns its downloader. */
static int64_t set_take(struct txn *t, int64_t set_id, struct version_set *set)
{
    struct sql *q = sql_query(t,
                              "SELECT first_ms, last_ms, versions, length(versions), size, list_id, "
                              "downloader_id FROM download_set s "
                              "LEFT JOIN download_list l ON l.id = s.list_id WHERE s.id = ?",
                              set_id);

    check(sql_row(q));
    download_versions_read(q, set, NULL);
    int64_t list_rows = rows_of_list(sql_int(q, 3)), set_rows = rows_of_set(sql_int(q, 4));
    int64_t list_id = sql_int(q, 5), downloader_id = sql_int(q, 6);
    sql_end(q);
    check(sql_run(t, "DELETE FROM download_set WHERE id = ?", set_id) == OK);
    check(sql_run(t,
                  "DELETE FROM download_list WHERE id = ?1 "
                  "AND NOT EXISTS (SELECT 1 FROM download_set WHERE list_id = ?1)",
                  list_id) == OK);
    download_rows_add(t, -set_rows - (sql_changes(t) ? list_rows : 0));
    return downloader_id;
}

void download_batch_add(struct txn *t, int64_t downloader_id, struct packed_versions packed)
{
    check(sql_run(t,
                  "INSERT INTO download_batch (downloader_id, reported_ms, first_ms, last_ms, versions) "
                  "VALUES (?, ?, ?, ?, ?)",
                  downloader_id, txn_now(t), packed.first_ms, packed.last_ms,
                  sql_bytes(packed.data, packed.size)) == OK);
    download_rows_add(t, rows_of_batch((int64_t)packed.size));
}

/* Moves a downloader's oldest batches into `set`. */
static void batches_take(struct txn *t, int64_t downloader_id, struct version_set *set)
{
    struct sql *q = sql_query(t,
                              "SELECT first_ms, last_ms, versions, length(versions), id FROM download_batch "
                              "WHERE downloader_id = ? ORDER BY id LIMIT ?",
                              downloader_id, MERGE_BATCHES_MAX);
    int64_t rows = 0, last_id = 0;

    while (set->count < SET_FULL && sql_row(q)) {
        download_versions_read(q, set, NULL);
        rows += rows_of_batch(sql_int(q, 3));
        last_id = sql_int(q, 4);
    }
    sql_end(q);
    check(sql_run(t, "DELETE FROM download_batch WHERE downloader_id = ? AND id <= ?", downloader_id,
                  last_id) == OK);
    download_rows_add(t, -rows);
}

void download_batches_merge(struct txn *t, int64_t downloader_id)
{
    struct arena a;
    struct version_set set = { .arena = &a };

    arena_init(&a);
    batches_take(t, downloader_id, &set);
    struct sql *q =
        sql_query(t, "SELECT id FROM download_set WHERE downloader_id = ? AND size < ? ORDER BY last_ms DESC",
                  downloader_id, (int64_t)SET_FULL);
    int64_t open_set_id = sql_first_number(q);
    if (open_set_id)
        set_take(t, open_set_id, &set);
    set_put(t, downloader_id, &set);
    arena_release(&a);
}

int64_t download_set_trim(struct txn *t, int64_t set_id, int64_t before_ms)
{
    struct arena a;
    struct version_set set = { .arena = &a };
    size_t kept = 0;

    arena_init(&a);
    int64_t downloader_id = set_take(t, set_id, &set), removed_ms = 0;
    for (size_t i = 0; i < set.count; i++) {
        if (set.uses[i].last_ms >= before_ms)
            set.uses[kept++] = set.uses[i];
        else
            removed_ms = MAX(removed_ms, set.uses[i].last_ms);
    }
    set.count = kept;
    set_put(t, downloader_id, &set);
    arena_release(&a);
    return removed_ms;
}
