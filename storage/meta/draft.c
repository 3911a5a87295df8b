/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a node try changes of the configuration without writing to its replica. A draft is a read-only
 * connection with temporary tables that have the names of the replica's tables. SQLite looks for a name
 * among the temporary tables first, so the usual statements run unchanged. */
#include "pantera/meta/draft.h"

#include <stdlib.h>

#include "pantera/base/clock.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

/* Changes of the configuration read these large tables but never write them, so they are not hidden. */
#define SHARED_TABLES                                                                                        \
    "'local_state', 'artifact', 'deleted_artifact', 'blob', 'garbage', 'upload_chunk', 'workload', "         \
    "'workload_image'"

struct copy {
    const char *table, *statement;
};

#define COPY_SOME(table, filter)                                                                             \
    {                                                                                                        \
        table, "INSERT INTO temp." table " SELECT * FROM main." table " " filter                             \
    }
#define COPY(table) COPY_SOME(table, "")

/* The rows that decide whether a change is accepted. The other tables begin empty. A stand-in needs no copy:
 * it is temporary already, and if it is a view, it reads the copies of its tables. */
static const struct copy copies[] = {
    COPY("agent"), /* for the warnings about images in use */
    COPY("auth_provider"),
    COPY_SOME("block", "WHERE substr(created_by, 1, 5) IS NOT 'feed:'"),
    COPY("cooldown_exemption"), /* for the stand-in of `exception` */
    COPY("counter"),
    COPY("deletion_usage"),
    COPY_SOME("exception", "WHERE kind = 'package'"),
    COPY_SOME("kept_campaign_label", "WHERE source = 'block'"),
    COPY("object_mark"),
    COPY("read_only"),
    COPY("repository"),
    COPY("repository_stats"),
    COPY("rewrite"),
    COPY("role"),
    COPY("setting"),
    COPY("storage_alias"),
    COPY("store_usage"),
    COPY("trust_rule"),
    COPY("user"),
    COPY("user_link"),
    COPY("user_role"),
    COPY("webhook"),
};

struct meta_draft {
    struct meta_reader *reader;
    int schema; /* that the temporary tables have */
    bool is_preview;
    struct seal_key preview_key;
};

/* An index of a temporary table is temporary by itself. Triggers only keep counts and the search index. */
static void tables_hide(struct meta_reader *reader)
{
    struct arena arena;
    struct sql *q = sql_read(
        reader,
        "SELECT group_concat(iif(type = 'index', sql, 'CREATE TEMP' || substr(sql, 7)), char(10, 59)) "
        "FROM (SELECT type, sql FROM main.sqlite_master WHERE type <> 'trigger' "
        "AND tbl_name NOT GLOB 'sqlite_*' AND tbl_name NOT GLOB 'local_*search*' "
        "AND tbl_name NOT IN (" SHARED_TABLES ") ORDER BY type <> 'table')");

    arena_init(&arena);
    check(sql_row(q));
    const char *script = sql_str(q, 0, &arena);
    sql_end(q);
    connection_exec(reader->connection.db, script);
    arena_release(&arena);
}

struct meta_draft *meta_draft_open(const char *dir, bool is_preview, struct why *why)
{
    struct meta_reader *reader = meta_reader_open(dir, why);

    if (!reader)
        return NULL;
    sql_snapshot_begin(reader);
    int schema = meta_reader_schema(reader);
    reader->connection.follows_schema = false; /* meta_draft_begin refuses another schema */
    tables_hide(reader);
    for (size_t i = 0; i < sizeof copies / sizeof *copies; i++)
        if (sql_exists(reader, "SELECT 1 FROM main.sqlite_master WHERE name = ?", copies[i].table))
            connection_exec(reader->connection.db, copies[i].statement);
    sql_snapshot_end(reader);

    struct meta_draft *draft = calloc(1, sizeof *draft);
    check(draft != NULL);
    draft->reader = reader;
    draft->schema = schema;
    draft->is_preview = is_preview;
    seal_key_new(&draft->preview_key);
    return draft;
}

void meta_draft_close(struct meta_draft *draft)
{
    if (draft)
        meta_reader_close(draft->reader);
    free(draft);
}

struct meta_reader *meta_draft_reader(struct meta_draft *draft)
{
    return draft->reader;
}

bool meta_draft_is_preview(const struct meta_draft *draft)
{
    return draft->is_preview;
}

enum err meta_draft_begin(struct meta_draft *draft, struct why *why)
{
    connection_exec(draft->reader->connection.db, "BEGIN");
    if (meta_reader_schema(draft->reader) == draft->schema)
        return OK;
    meta_draft_end(draft, false);
    return fail(why, ERR_UNAVAILABLE, "the cluster is being upgraded; try again");
}

void meta_draft_end(struct meta_draft *draft, bool keeps_changes)
{
    connection_exec(draft->reader->connection.db, keeps_changes ? "COMMIT" : "ROLLBACK");
    draft->reader->settings_stamp = 0;
}

bool txn_is_preview(const struct txn *t)
{
    return t->is_preview;
}

enum err meta_draft_run(struct meta_draft *draft, const char *op, const json_t *args,
                        const struct seal_key *key, json_t **ret_result, struct why *why)
{
    struct txn t = {
        .connection = &draft->reader->connection,
        .now_ms = clock_wall_ms(),
        .key = draft->is_preview ? &draft->preview_key : key,
        .is_preview = draft->is_preview,
    };

    *ret_result = NULL;
    arena_init(&t.arena);
    enum err e = config_object_change(&t, op_find(op), args, ret_result, why);
    arena_release(&t.arena);
    draft->reader->settings_stamp = 0; /* generations say nothing about a draft */
    return e;
}
