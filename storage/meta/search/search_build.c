/* SPDX-License-Identifier: Apache-2.0 */
/* Adds new documents to this node's full-text index, and rebuilds it.
 *
 * New documents wait until there are enough for one segment of the index, or until the node has nothing
 * else to do (ADR 0015). Triggers note deleted and renamed documents in local_search_stale, and the indexes
 * follow them together, before the transaction commits.
 *
 * For a rebuild there are two indexes: one answers queries while the other is built, a few milliseconds at
 * a time, on the writing connection between batches.
 *
 *   IDLE ─(generation asked for)→ CLEAR ─(other is empty)→ BUILD ─(no document left)→ DROP → IDLE
 *
 *   CLEAR  empties the other index, some pages per step
 *   BUILD  adds documents in order of their numbers; triggers keep those up to `cursor` current
 *   DROP   switches queries to the new index and empties the old one
 *
 * Every step is its own transaction, so the build continues after a crash. */
#include "pantera/meta/search/search.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

enum { STEP_MS = 6, STEP_DOCUMENTS = 32, STEP_PAGES = 100, GROUP_DOCUMENTS = 64, GROUP_MOST = 4096 };

struct state {
    int active;
    char phase[8];
    int64_t cursor, generation, wanted;
};

/* This struct describes the documents that the active index does not have yet. */
struct waiting {
    int index;
    int64_t after, count; /* their numbers begin above `after`; `count` includes deleted documents */
};

#define ADD_TO(index)                                                                                        \
    "INSERT INTO " index " (rowid, name, version, path, starts_name, starts_version, repo) "                 \
    "SELECT * FROM local_search_text WHERE doc > ? AND doc <= ?"

static void state_read(struct txn *t, struct state *ret)
{
    struct sql *q = sql_txn(t, "SELECT active, phase, cursor, generation, coalesce((SELECT value ->> "
                               "'generation' FROM setting WHERE name = 'internal.search'), 0) "
                               "FROM local_search_state");

    check(sql_row(q));
    ret->active = (int)sql_int(q, 0) & 1;
    snprintf(ret->phase, sizeof ret->phase, "%s", sql_str(q, 1, NULL));
    ret->cursor = sql_int(q, 2);
    ret->generation = sql_int(q, 3);
    ret->wanted = sql_int(q, 4);
    sql_end(q);
}

static void phase_set(struct txn *t, const char *phase)
{
    check(!sql_do(t, "UPDATE local_search_state SET phase = ?, cursor = 0", "s", phase));
}

/* Deletes some pages of the index that does not answer queries, because 'delete-all' on a full
 * index would block the thread for too long. True: the index is empty, and FTS5 knows it. */
static bool empty_step(struct txn *t, const struct state *s)
{
    /* FTS5 itself maintains the rows up to 10 (averages, structure). */
    check(!sql_do(t,
                  s->active ? "DELETE FROM local_search_a_data WHERE id IN (SELECT id FROM "
                              "local_search_a_data WHERE id > 10 LIMIT ?)"
                            : "DELETE FROM local_search_b_data WHERE id IN (SELECT id FROM "
                              "local_search_b_data WHERE id > 10 LIMIT ?)",
                  "i", (int64_t)STEP_PAGES));
    if (sql_changes(t))
        return false;
    check(!sql_do(t,
                  s->active ? "INSERT INTO local_search_a (local_search_a) VALUES ('delete-all')"
                            : "INSERT INTO local_search_b (local_search_b) VALUES ('delete-all')",
                  ""));
    return true;
}

/* `index` is a or b. FTS5 writes a segment whenever a document's number is lower than the last one's. */
#define STALE_REMOVE_FROM(index)                                                                             \
    "INSERT INTO local_search_" index " (local_search_" index ", rowid, name, version, path, starts_name, "  \
    "starts_version, repo) SELECT 'delete', * FROM local_search_stale_text "                                 \
    "WHERE doc <= (SELECT " index " FROM local_search_reach) ORDER BY doc"
#define STALE_ADD_TO(index)                                                                                  \
    "INSERT INTO local_search_" index " (rowid, name, version, path, starts_name, starts_version, repo) "    \
    "SELECT present.* FROM local_search_stale s CROSS JOIN local_search_text present USING (doc) "           \
    "WHERE s.doc <= (SELECT " index " FROM local_search_reach) ORDER BY s.doc"

/* Replaces the stale documents in all indexes by their present text, if they still exist. */
static void stale_documents_replace(struct txn *t)
{
    static const char *const statements[] = {
        STALE_REMOVE_FROM("a"),
        STALE_ADD_TO("a"),
        STALE_REMOVE_FROM("b"),
        STALE_ADD_TO("b"),
        "DELETE FROM local_search_name WHERE id IN (SELECT n.id FROM local_search_stale s "
        "CROSS JOIN local_search_name n ON n.name = s.name WHERE NOT EXISTS "
        "(SELECT 1 FROM artifact a WHERE a.name = s.name COLLATE NOCASE AND a.doc IS NOT NULL))",
        ("INSERT OR IGNORE INTO local_search_name (name) "
         "SELECT a.name FROM local_search_stale s CROSS JOIN artifact a USING (doc)"),
        "DELETE FROM local_search_stale",
    };

    if (!sql_exists(t, "SELECT 1 FROM local_search_stale LIMIT 1"))
        return;
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
        check(!sql_do(t, statements[i], ""));
}

/* This function adds at most `limit` documents whose numbers are higher than `after` to a full-text index.
 * It also adds their names to local_search_name.
 * `index` is 0 for local_search_a and 1 for local_search_b. The result is the number of the last added
 * document, or 0 if no document was added. */
static int64_t documents_add(struct txn *t, int index, int64_t after, int64_t limit)
{
    stale_documents_replace(t); /* while it is still known which index has them */
    struct sql *q = sql_txn(t, "SELECT max(doc) FROM (SELECT doc FROM artifact WHERE doc > ? "
                               "ORDER BY doc LIMIT ?)");

    sql_bind(q, "ii", after, limit);
    int64_t last = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    if (!last)
        return 0;
    check(!sql_do(t, index ? ADD_TO("local_search_b") : ADD_TO("local_search_a"), "ii", after, last));
    check(!sql_do(t,
                  "INSERT INTO local_search_name (name) SELECT name FROM artifact "
                  "WHERE doc > ? AND doc <= ? ON CONFLICT DO NOTHING",
                  "ii", after, last));
    return last;
}

/* --- new documents --- */

/* The result is false if the active index has all documents. */
static bool waiting_read(struct txn *t, struct waiting *ret)
{
    struct sql *q = sql_txn(t, "SELECT active, indexed, (SELECT max(doc) FROM artifact) - indexed "
                               "FROM local_search_state");

    *ret = (struct waiting){ 0 };
    if (sql_row(q))
        *ret = (struct waiting){ (int)sql_int(q, 0) & 1, sql_int(q, 1), sql_int(q, 2) };
    sql_end(q);
    return ret->count > 0;
}

static void waiting_add(struct txn *t, const struct waiting *w, int64_t limit)
{
    int64_t last = documents_add(t, w->index, w->after, limit);

    check(!sql_do(t, "UPDATE local_search_state SET indexed = ?", "i", last));
}

void search_add_group(struct connection *c)
{
    struct txn t = { .connection = c };
    struct waiting w;

    stale_documents_replace(&t);
    if (waiting_read(&t, &w) && w.count >= GROUP_DOCUMENTS)
        waiting_add(&t, &w, GROUP_MOST);
}

bool search_add_rest(struct connection *c)
{
    struct txn t = { .connection = c };
    struct waiting w;

    if (!waiting_read(&t, &w))
        return false;
    wal_begin(c);
    waiting_add(&t, &w, GROUP_DOCUMENTS);
    check(!sql_do(&t, "COMMIT", ""));
    return true;
}

/* --- a rebuild --- */

/* True: every document is in the new index, and queries use it now. */
static bool build_step(struct txn *t, const struct state *s)
{
    int64_t last = documents_add(t, !s->active, s->cursor, STEP_DOCUMENTS);

    if (last) {
        check(!sql_do(t, "UPDATE local_search_state SET cursor = ?", "i", last));
        return false;
    }
    check(!sql_do(t, "UPDATE local_search_state SET active = 1 - active", ""));
    check(!sql_do(t, "UPDATE local_search_state SET indexed = cursor", ""));
    return true;
}

static void step(struct txn *t, const struct state *s)
{
    if (strcmp(s->phase, "build") == 0) {
        if (build_step(t, s)) {
            phase_set(t, "drop");
            log_info("storage", "built the search index, generation %lld", (long long)s->generation);
        }
    } else if (strcmp(s->phase, "clear") == 0) {
        if (empty_step(t, s))
            phase_set(t, "build");
    } else if (strcmp(s->phase, "drop") == 0) {
        if (empty_step(t, s))
            phase_set(t, "idle");
    } else {
        check(!sql_do(t, "UPDATE local_search_state SET phase = 'clear', cursor = 0, generation = ?", "i",
                      s->wanted));
    }
}

bool search_build_once(struct connection *c)
{
    struct txn t = { .connection = c };
    struct state s;

    state_read(&t, &s);
    if (strcmp(s.phase, "idle") == 0 && s.wanted <= s.generation)
        return false;
    wal_begin(c);
    step(&t, &s);
    check(!sql_do(&t, "COMMIT", ""));
    return true;
}

bool search_build_step(struct connection *c)
{
    uint64_t end = clock_mono_ms() + STEP_MS;

    do {
        if (!search_build_once(c))
            return false;
    } while (clock_mono_ms() < end);
    return true;
}

/* --- search.reindex: raises the generation that every node's index must reach --- */

enum err op_search_reindex(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct state s;
    char value[64];

    state_read(t, &s);
    snprintf(value, sizeof value, "{\"generation\":%lld}", (long long)s.wanted + 1);
    check(!sql_do(t,
                  "INSERT INTO setting (name, value, updated_ms, updated_by) VALUES "
                  "('internal.search', ?, ?, ?) ON CONFLICT (name) DO UPDATE SET value = "
                  "excluded.value, updated_ms = excluded.updated_ms, updated_by = "
                  "excluded.updated_by",
                  "sis", value, txn_now(t), arg_text(args, "by")));
    *ret_result = json_pack("{s:I}", "generation", (json_int_t)s.wanted + 1);
    return OK;
}
