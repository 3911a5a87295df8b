/* SPDX-License-Identifier: Apache-2.0 */
/* Applies shipped entries to a copy of the replica. Unlike a follower, it tells no cache about the changes,
 * and it commits many entries at once, because a restore that is interrupted begins again. */
#include "pantera/meta/replay.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/migrations.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

enum { RANDOM_BITS = 22, ENTRIES_PER_COMMIT = 5000 };

uint64_t batch_id_new(int64_t wall_ms)
{
    return (uint64_t)wall_ms << RANDOM_BITS | random_u64() >> (64 - RANDOM_BITS) | 1;
}

int64_t batch_id_time(uint64_t batch_id)
{
    return (int64_t)(batch_id >> RANDOM_BITS);
}

/* --- entries that may wait --- */

static bool table_is_bookkeeping(const char *name)
{
    static const char *const tables[] = {
        "counter",       "download",        "download_reporter", "garbage",       "job",
        "node_disk",     "repository_hour", "request_minute",    "upload",        "periodic_work",
        "storage_claim", "absence",         "absence_summary",   "store_shortage"
    };

    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        if (strcmp(tables[i], name) == 0)
            return true;
    return false;
}

bool changeset_is_bookkeeping(const void *changeset, size_t size)
{
    sqlite3_changeset_iter *change;
    const char *table;
    int columns, op, indirect;
    bool is_bookkeeping = true;

    check(sqlite3changeset_start(&change, (int)size, (void *)changeset) == SQLITE_OK);
    while (is_bookkeeping && sqlite3changeset_next(change) == SQLITE_ROW) {
        sqlite3changeset_op(change, &table, &columns, &op, &indirect);
        is_bookkeeping = table_is_bookkeeping(table);
    }
    sqlite3changeset_finalize(change);
    return is_bookkeeping;
}

/* --- replaying --- */

struct replay {
    struct connection connection;
    uint64_t count;
};

struct replay *replay_open(const char *path)
{
    struct replay *r = calloc(1, sizeof *r);

    check(r != NULL);
    if (sqlite3_open_v2(path, &r->connection.db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL))
        connection_die(r->connection.db, "opening a copy of the replica");
    connection_exec(r->connection.db, "PRAGMA cache_size = -65536; PRAGMA temp_store = MEMORY; BEGIN");
    return r;
}

static enum err replay_migration(struct connection *c, int number, struct why *why)
{
    if (!migration_find(number))
        return fail(why, ERR_NOT_IMPLEMENTED,
                    "the backup's log contains a migration to schema %d; use a newer version of Pantera to "
                    "restore this backup",
                    number);
    connection_migrate(c, number);
    return OK;
}

enum err replay_entry(struct replay *r, const struct log_entry *entry, struct why *why)
{
    struct connection *c = &r->connection;

    if (++r->count % ENTRIES_PER_COMMIT == 0)
        connection_exec(c->db, "COMMIT; BEGIN");
    if (entry->migration)
        return replay_migration(c, (int)entry->migration, why);
    connection_exec(c->db, "SAVEPOINT entry");
    bool fits = apply_changeset(c, entry->changeset, entry->size, "ROLLBACK TO entry");
    connection_exec(c->db, "RELEASE entry");
    if (!fits)
        return fail(why, ERR_DIGEST_MISMATCH, "log entry %llu cannot be applied to the base backup",
                    (unsigned long long)entry->index);
    if (connection_schema(c->db) >= SCHEMA_FLOOR)
        search_add_group(c);
    return OK;
}

void replay_evict(struct replay *r, const char *key, int64_t now_ms)
{
    struct txn t = { .connection = &r->connection, .now_ms = now_ms };

    if (!r->connection.schema)
        stand_ins_renew(&r->connection, connection_schema(r->connection.db));
    arena_init(&t.arena);
    if (object_is_replaceable(txn_reader(&t), key))
        object_evict(&t, key);
    arena_release(&t.arena);
}

void replay_close(struct replay *r)
{
    connection_exec(r->connection.db, "COMMIT; PRAGMA wal_checkpoint(TRUNCATE)");
    connection_close(&r->connection);
    free(r);
}

/* --- migrating a copy --- */

/* Outside of a batch, a step has no budget, and finishes a whole rewrite. */
static enum err rewrites_finish(struct connection *c, struct why *why)
{
    struct txn t = { .connection = c };
    enum err e = OK;

    while (e == OK && connection_is_below_floor(c)) {
        json_t *result = NULL;
        arena_init(&t.arena);
        e = op_rewrite_step(&t, NULL, &result, why);
        arena_release(&t.arena);
        json_decref(result);
    }
    return e;
}

enum err meta_copy_migrate(const char *path, int schema, struct why *why)
{
    struct replay *r = replay_open(path);
    struct connection *c = &r->connection;
    int own = connection_schema(c->db);
    enum err e;

    if (own > meta_schema_known()) {
        e = fail(why, ERR_NOT_IMPLEMENTED,
                 "the backup has schema %d, but this version only supports schemas up to %d; use a newer "
                 "version of Pantera",
                 own, meta_schema_known());
    } else {
        connection_migrate(c, SCHEMA_FLOOR);
        e = rewrites_finish(c, why);
    }
    if (e == OK)
        connection_migrate(c, schema);
    replay_close(r);
    return e;
}

void meta_copy_count_jobs(const char *path)
{
    struct replay *r = replay_open(path);

    connection_exec(r->connection.db, "INSERT OR IGNORE INTO counter (name, value) VALUES ('job', 0)");
    replay_close(r);
}
