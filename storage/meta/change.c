/* SPDX-License-Identifier: Apache-2.0 */
/* Holds the generations of everything that a changeset touches, so that caches notice. Every replicated
 * table has a row here: with the columns of its primary key that choose the bucket, or as UNCACHED. A change
 * of a table without a row invalidates all caches, which is slow but never wrong. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/gen.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/role.h"
#include "pantera/meta/artifacts/recent_fetches.h"
#include "pantera/meta/policy/exception.h"
#include "storage/meta/internal.h"

enum key_shape {
    WHOLE,
    SECOND_TEXT,
    FIRST_TEXT,
    FIRST_INT,
    INT_AND_TEXT,
    TWO_TEXTS,
    USERS_OF_ROLE,
    NO_CACHE
};
#define UNCACHED(table)                                                                                      \
    {                                                                                                        \
        table, GEN_KINDS, NO_CACHE                                                                           \
    }

static const struct watched {
    const char *table;
    enum gen_kind kind;
    enum key_shape shape;
} watched[] = {
    { "user", GEN_USER, FIRST_TEXT },
    { "user_role", GEN_USER, FIRST_TEXT },
    { "token", GEN_USER, FIRST_TEXT },
    { "token_end", GEN_USER, FIRST_TEXT },
    { "role", GEN_USER, USERS_OF_ROLE },
    { "setting", GEN_POLICY, WHOLE },
    { "former_name", GEN_POLICY, WHOLE }, /* these two: the limits of tokens */
    { "deleted_repository", GEN_POLICY, WHOLE },
    { "signing_key", GEN_POLICY, WHOLE },
    { "repository", GEN_REPO, WHOLE },
    { "storage_alias", GEN_REPO, WHOLE },
    { "repo_key", GEN_REPO, WHOLE },
    { "index_queue", GEN_QUEUE, FIRST_INT },
    { "cooldown_seen", GEN_COOLDOWN, INT_AND_TEXT },
    { "source_package", GEN_COOLDOWN, INT_AND_TEXT },
    { "auth_provider", GEN_POLICY, WHOLE },
    { "last_sign_in", GEN_USER, FIRST_TEXT },
    { "kept_sign_in_deadline", GEN_USER, FIRST_TEXT },
    { "reauthentication_start", GEN_POLICY, WHOLE },
    { "user_mfa", GEN_USER, FIRST_TEXT },
    { "upstream", GEN_UPSTREAM, INT_AND_TEXT },
    { "fetch_claim", GEN_CLAIM, INT_AND_TEXT },
    { "file_owner", GEN_CLAIM, INT_AND_TEXT },
    { "upstream_purge", GEN_PURGE, FIRST_INT },
    { "cooldown_block", GEN_COOLDOWN, INT_AND_TEXT },
    { "exception", GEN_COOLDOWN, INT_AND_TEXT },
    { "downloaded_version", GEN_USE, SECOND_TEXT },
    { "blob", GEN_BLOB, WHOLE },
    { "bad_object", GEN_BLOB, WHOLE },
    { "artifact", GEN_ARTIFACT, INT_AND_TEXT },
    { "incomplete_release", GEN_ARTIFACT, INT_AND_TEXT }, /* its prefix counts as a path */
    { "retired_name", GEN_FOLDER, INT_AND_TEXT },
    { "name_source", GEN_FOLDER, INT_AND_TEXT },
    { "former_member", GEN_REPO, WHOLE },
    { "purged_file", GEN_PURGE, FIRST_INT },
    { "adoption", GEN_PURGE, FIRST_INT },
    { "block", GEN_BLOCK, TWO_TEXTS },
    { "advisory_package", GEN_BLOCK, TWO_TEXTS },
    { "advisory", GEN_CONTENTS, WHOLE },
    { "advisory_alias", GEN_CONTENTS, WHOLE },
    { "advisory_coverage", GEN_CONTENTS, WHOLE },
    { "advisory_source", GEN_CONTENTS, WHOLE },
    { "content_file", GEN_CONTENTS, WHOLE },
    { "content_kept", GEN_CONTENTS, WHOLE },
    { "content_link", GEN_CONTENTS, WHOLE },
    /* clang-format off */
    UNCACHED("advisory_relation"), UNCACHED("advisory_match"),
    UNCACHED("audit"), UNCACHED("audit_anchor"), UNCACHED("counter"), UNCACHED("deleted_artifact"),
    UNCACHED("deletion"), UNCACHED("deletion_file"), UNCACHED("deletion_usage"), UNCACHED("deleted_review"),
    UNCACHED("deletion_store"), UNCACHED("overwritten_file"),
    UNCACHED("store_shortage"),
    UNCACHED("purged_repository"), UNCACHED("purged_listing"), UNCACHED("erasure"), UNCACHED("former_file"),
    UNCACHED("audit_change"), UNCACHED("kept_campaign_label"), UNCACHED("scim_user"),
    UNCACHED("scim_disabled"),
    UNCACHED("audit_token"), UNCACHED("caller_minute"), UNCACHED("storage_key"), UNCACHED("rejected_token"),
    UNCACHED("content_item"), UNCACHED("content_package"),
    UNCACHED("content_image"), UNCACHED("content_unmatched"),
    UNCACHED("advisory_spelling"),
    UNCACHED("remote_member"),
    UNCACHED("device_login"), UNCACHED("download"), UNCACHED("excluded_member"), UNCACHED("garbage"),
    UNCACHED("download_erasure"), UNCACHED("download_gap"), UNCACHED("download_record"),
    UNCACHED("download_reporter"), UNCACHED("downloader"), UNCACHED("download_batch"),
    UNCACHED("download_set"), UNCACHED("download_list"), UNCACHED("download_use"),
    UNCACHED("import_label"), UNCACHED("import_session"),
    UNCACHED("indicator"), UNCACHED("job"), UNCACHED("node"),
    UNCACHED("read_only"), UNCACHED("repo_sweep"), UNCACHED("repository_stats"), UNCACHED("request_minute"),
    UNCACHED("repository_hour"), UNCACHED("node_disk"), UNCACHED("property"),
    UNCACHED("retention"), UNCACHED("sso_state"), UNCACHED("threat_report"),
    UNCACHED("upload"), UNCACHED("upload_chunk"), UNCACHED("upload_session"), UNCACHED("user_link"),
    UNCACHED("user_mfa_code"), UNCACHED("trust_rule"), UNCACHED("object_mark"), UNCACHED("made_folder"),
    UNCACHED("comparison_failure"), UNCACHED("property_orphan"), UNCACHED("index_queue_cursor"),
    UNCACHED("storage_claim"), UNCACHED("absence"), UNCACHED("absence_summary"),
    UNCACHED("served_entry"), /* It matters only once upstream's index has changed. */
    UNCACHED("evicted_file"), /* It changes only together with `artifact` or `upstream_purge`. */
    UNCACHED("document_tail"), /* It changes only together with the document's row of `artifact`. */
    UNCACHED("dormant_grant"), UNCACHED("package_owner"),
    UNCACHED("pin"), UNCACHED("shared_name"),
    UNCACHED("tag_change"),
    UNCACHED("package_summary"),
    UNCACHED("webhook"), UNCACHED("webhook_delivery"), UNCACHED("rewrite"), UNCACHED("periodic_work"),
    UNCACHED("repository_blob"), UNCACHED("part_claim"), UNCACHED("collected_part"),
    UNCACHED("package_usage"),
    UNCACHED("store_usage"), UNCACHED("parked_piece"), UNCACHED("object_checksums"), UNCACHED("store_scrub"),
    UNCACHED("agent"), UNCACHED("agent_event"), UNCACHED("agent_policy"), UNCACHED("content_blob"),
    UNCACHED("workload"), UNCACHED("workload_image"), UNCACHED("workload_threat"), UNCACHED("former_use"),
    /* clang-format on */
};

const char *change_table(size_t i)
{
    return i < sizeof watched / sizeof *watched ? watched[i].table : NULL;
}

static const struct watched *find(const char *table)
{
    for (size_t i = 0; i < sizeof watched / sizeof watched[0]; i++)
        if (strcmp(watched[i].table, table) == 0)
            return &watched[i];
    return NULL;
}

static sqlite3_value *key_value(sqlite3_changeset_iter *change, int op, int column)
{
    sqlite3_value *value = NULL;
    if (op == SQLITE_INSERT)
        sqlite3changeset_new(change, column, &value);
    else
        sqlite3changeset_old(change, column, &value);
    return value;
}

static const char *text_of(sqlite3_value *value)
{
    const char *text = value ? (const char *)sqlite3_value_text(value) : NULL;
    return text ? text : "";
}

static void hold_folders(struct meta *m, int64_t repo_id, const char *path)
{
    char *folder = strdup(path);

    check(folder != NULL);
    for (char *slash; (slash = strrchr(folder, '/'));) {
        *slash = 0;
        gen_hold(&m->held, GEN_FOLDER, gen_artifact_hash(repo_id, folder));
    }
    free(folder);
}

/* An update has only the columns that have changed, so the present name is read from the row. */
static void hold_package(struct meta *m, int64_t repo_id, sqlite3_changeset_iter *change, int op)
{
    enum { NAME_COLUMN = 8 };

    gen_hold(&m->held, GEN_PACKAGE, gen_package_hash(repo_id, ""));
    gen_hold(&m->held, GEN_PACKAGE, gen_package_hash(repo_id, text_of(key_value(change, op, NAME_COLUMN))));
    if (op != SQLITE_UPDATE)
        return;
    struct sql *q = sql_txn(&(struct txn){ .connection = &m->connection },
                            "SELECT name FROM artifact WHERE repo_id = ? AND path = ? AND name IS NOT NULL");
    sql_bind(q, "is", repo_id, text_of(key_value(change, op, 1)));
    if (sql_row(q))
        gen_hold(&m->held, GEN_PACKAGE, gen_package_hash(repo_id, sql_str(q, 0, NULL)));
    sql_end(q);
}

/* Only the exception for a version names one package. */
static void hold_exception(struct meta *m, sqlite3_changeset_iter *change, int op)
{
    enum { KIND_COLUMN = 3 };
    const char *kind = text_of(key_value(change, op, KIND_COLUMN));

    if (strcmp(kind, EXCEPTION_PACKAGE) == 0)
        gen_hold(&m->held, GEN_POLICY, 0);
    if (strcmp(kind, EXCEPTION_ADVISORY) == 0)
        gen_hold(&m->held, GEN_REPO, 0);
}

/* Binaries follow all blocks of their format, which include those of "FORMAT-source" (block_part.h). */
static void hold_block_kind(struct meta *m, const char *kind)
{
    char format[32];

    gen_hold(&m->held, GEN_BLOCK, gen_block_hash(kind, ""));
    if (!strchr(kind, '-'))
        return;
    snprintf(format, sizeof format, "%.*s", (int)strcspn(kind, "-"), kind);
    gen_hold(&m->held, GEN_BLOCK, gen_block_hash(format, ""));
}

static void hold(struct meta *m, const struct watched *w, sqlite3_changeset_iter *change, int op)
{
    uint64_t hash = 0;
    sqlite3_value *first = w->shape == WHOLE ? NULL : key_value(change, op, 0);
    if (w->shape == FIRST_TEXT)
        hash = hash_text(text_of(first));
    else if (w->shape == SECOND_TEXT)
        hash = hash_text(text_of(key_value(change, op, 1)));
    else if (w->shape == FIRST_INT)
        hash = (uint64_t)sqlite3_value_int64(first);
    else if (w->shape == INT_AND_TEXT)
        hash = gen_artifact_hash(sqlite3_value_int64(first), text_of(key_value(change, op, 1)));
    else if (w->shape == TWO_TEXTS) {
        hash = gen_block_hash(text_of(first), text_of(key_value(change, op, 1)));
        hold_block_kind(m, text_of(first));
    }
    gen_hold(&m->held, w->kind, hash);
    if (w->kind == GEN_ARTIFACT) {
        hold_folders(m, sqlite3_value_int64(first), text_of(key_value(change, op, 1)));
        hold_package(m, sqlite3_value_int64(first), change, op);
    }
    if (op == SQLITE_DELETE && (strcmp(w->table, "file_owner") == 0 || strcmp(w->table, "name_source") == 0))
        gen_hold(&m->held, GEN_PURGE, (uint64_t)sqlite3_value_int64(first));
    if (strcmp(w->table, "file_owner") == 0)
        gen_hold(&m->held, GEN_CLAIM, gen_artifact_hash(sqlite3_value_int64(first), ""));
    if (op == SQLITE_DELETE && strcmp(w->table, "adoption") == 0) /* group.is_adopting */
        gen_hold(&m->held, GEN_REPO, 0);
    if (w->kind == GEN_UPSTREAM && op != SQLITE_DELETE)
        recent_fetch_note(sqlite3_value_int64(first), text_of(key_value(change, op, 1)));
    if (w->kind == GEN_FOLDER && *text_of(key_value(change, op, 1)) == '/') /* a retired "/FOLDER/" */
        hold_folders(m, sqlite3_value_int64(first), text_of(key_value(change, op, 1)) + 1);
    if (strcmp(w->table, "exception") == 0)
        hold_exception(m, change, op);
    if (w->kind == GEN_BLOCK)
        gen_hold(&m->held, GEN_CONTENTS, 0);
    if (w->kind == GEN_COOLDOWN)
        gen_hold(&m->held, w->kind, gen_artifact_hash(sqlite3_value_int64(first), ""));
}

/* A role concerns only its users. Those who have just got or lost it have a change in `user_role`. Some roles
 * have their users without such rows (role_list_of_user). A project's roles concern PROJECT_OWNER too. */
static void hold_users(struct meta *m, const char *role)
{
    if (strcmp(role, ROLE_ANONYMOUS) == 0 || strncmp(role, "default/", 8) == 0 ||
        strncmp(role, "project/", 8) == 0) {
        gen_hold(&m->held, GEN_POLICY, 0);
        return;
    }
    struct sql *q =
        sql_txn(&(struct txn){ .connection = &m->connection }, "SELECT user FROM user_role WHERE role = ?");
    sql_bind(q, "s", role);
    while (sql_row(q))
        gen_hold(&m->held, GEN_USER, hash_text(sql_str(q, 0, NULL)));
    sql_end(q);
}

/* Only a new key concerns caches. The count of references changes with every upload. */
static bool blob_moved(sqlite3_changeset_iter *change, int op)
{
    enum { KEY_COLUMN = 3 };
    sqlite3_value *key = NULL;
    return op == SQLITE_UPDATE && sqlite3changeset_new(change, KEY_COLUMN, &key) == SQLITE_OK && key;
}

void change_hold_generations(struct meta *m, const void *changeset, int size)
{
    sqlite3_changeset_iter *change;
    check(sqlite3changeset_start(&change, size, (void *)(uintptr_t)changeset) == SQLITE_OK);
    while (sqlite3changeset_next(change) == SQLITE_ROW) {
        const char *table;
        int columns, op, indirect;
        if (sqlite3changeset_op(change, &table, &columns, &op, &indirect) != SQLITE_OK)
            break;
        const struct watched *w = find(table);
        if (!w) {
            gen_hold_all(&m->held);
            break;
        }
        if (w->shape == USERS_OF_ROLE)
            hold_users(m, text_of(key_value(change, op, 0)));
        else if (w->shape != NO_CACHE && (strcmp(table, "blob") != 0 || blob_moved(change, op)))
            hold(m, w, change, op);
    }
    check(sqlite3changeset_finalize(change) == SQLITE_OK);
}
