/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the uploads that a restore loses, and the deleted or yanked versions that it brings back. Both copies
 * keep a repository's files in the order of their paths, so each query reads them once, side by side. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/backup.h"
#include "storage/meta/restrictions/copies.h"

enum { REPOSITORIES_NAMED = 50, EXAMPLES = 5 };

/* The id survives a renaming. A deleted repository still has its rows in `artifact`. */
#define FILES_OF(copy, other, condition)                                                                     \
    "SELECT DISTINCT r.name, " VERSION_TITLE " FROM " copy ".repository r CROSS JOIN " copy ".artifact a "   \
    "ON a.repo_id = r.id LEFT JOIN " other ".artifact o ON o.repo_id = r.id AND o.path = a.path "            \
    "AND r.id IN (SELECT id FROM " other ".repository) "                                                     \
    "WHERE NOT " IS_CACHE " AND +a.doc NOT NULL AND (" condition ") ORDER BY r.name"
#define IS_REPLACED                                                                                          \
    "(a.blob_id, a.modified_ms) <> (o.blob_id, o.modified_ms) AND (SELECT sha256 FROM newest.blob "          \
    "WHERE id = a.blob_id) IS NOT (SELECT sha256 FROM main.blob WHERE id = o.blob_id)"
#define IS_PURGED                                                                                            \
    "EXISTS (SELECT 1 FROM main.blob m LEFT JOIN newest.blob n USING (store, sha256, key) "                  \
    "WHERE m.id = a.blob_id AND n.id IS NULL)"

struct kind {
    const char *name, *query;
};

static const struct kind kinds[] = {
    { "lost_uploads", FILES_OF("newest", "main", "o.path IS NULL OR " IS_REPLACED) },
    { "returning_deleted", FILES_OF("main", "newest", "o.path IS NULL") },
    { "returning_yanked", FILES_OF("main", "newest", "o.yanked AND a.yanked IS NOT 1") },
    { NULL },
};
static const struct kind purge_kinds[] = {
    { "returning_deleted", FILES_OF("main", "newest", "o.path IS NULL AND NOT " IS_PURGED) },
    { "purged", FILES_OF("main", "newest", IS_PURGED) },
    { NULL },
};

static void count_raise(json_t *object)
{
    json_t *count = json_object_get(object, "count");

    json_integer_set(count, json_integer_value(count) + 1);
}

/* The rows of one repository follow each other. */
static void difference_add(json_t *difference, const char *repository, const char *name)
{
    json_t *repositories = json_object_get(difference, "repositories");
    json_t *last = json_array_get(repositories, json_array_size(repositories) - 1);

    count_raise(difference);
    if (strcmp(json_get_text(last, "name"), repository) != 0) {
        if (json_array_size(repositories) == REPOSITORIES_NAMED)
            return;
        last = json_pack("{s:s, s:i, s:[]}", "name", repository, "count", 0, "examples");
        json_array_append_new(repositories, last);
    }
    count_raise(last);
    json_t *examples = json_object_get(last, "examples");
    if (json_array_size(examples) < EXAMPLES)
        json_array_append_new(examples, json_text_foreign(name, strlen(name)));
}

json_t *meta_difference_new(void)
{
    return json_pack("{s:i, s:[]}", "count", 0, "repositories");
}

enum err difference_collect(sqlite3 *db, const char *query, json_t *difference, struct why *why)
{
    sqlite3_stmt *found = NULL;
    int status = sqlite3_prepare_v2(db, query, -1, &found, NULL);

    for (status = status ? status : sqlite3_step(found); status == SQLITE_ROW; status = sqlite3_step(found))
        difference_add(difference, (const char *)sqlite3_column_text(found, 0),
                       (const char *)sqlite3_column_text(found, 1));
    enum err e = status == SQLITE_DONE ? OK : comparison_failed(db, "files", why);
    sqlite3_finalize(found);
    return e == OK || found ? e : ERR_NOT_IMPLEMENTED;
}

static enum err kinds_compare(const struct kind *list, const char *path, const char *newest_path,
                              json_t *differences, struct why *why)
{
    struct connection c = { .db = NULL };
    struct txn t = { .connection = &c };

    arena_init(&t.arena);
    enum err e = copies_open(&t, path, newest_path, why);
    for (const struct kind *kind = list; e == OK && kind->name; kind++) {
        json_t *difference = meta_difference_new();
        json_object_set_new(differences, kind->name, difference);
        e = difference_collect(c.db, kind->query, difference, why);
    }
    arena_release(&t.arena);
    connection_close(&c);
    return e;
}

enum err meta_files_compare(const char *path, const char *newest_path, json_t *differences, struct why *why)
{
    return kinds_compare(kinds, path, newest_path, differences, why);
}

enum err meta_purges_compare(const char *path, const char *newest_path, json_t *differences, struct why *why)
{
    return kinds_compare(purge_kinds, path, newest_path, differences, why);
}
