/* SPDX-License-Identifier: Apache-2.0 */
/* The source packages of stored binaries. */
#include "pantera/meta/artifacts/source_package.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/meta/contents/queue.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/upgrade.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

void binaries_each(struct meta_reader *r, const char *family, const char *source,
                   void (*each)(const struct binary_package *binary, void *arg), void *arg)
{
    enum { REPO_ID, REPO, KEY, VERSION, SOURCE_VERSION };
    struct sql *q = sql_query(r,
                              "SELECT s.repo_id, r.name, s.key, s.version, s.source_version "
                              "FROM source_package s LEFT JOIN repository r ON r.id = s.repo_id "
                              "WHERE s.family = ? AND s.source = ?",
                              family, source);

    while (sql_row(q))
        each(&(struct binary_package){ .repo_id = sql_int(q, REPO_ID),
                                       .repo = sql_str(q, REPO, NULL),
                                       .key = sql_str(q, KEY, NULL),
                                       .version = sql_str(q, VERSION, NULL),
                                       .source_version = sql_str(q, SOURCE_VERSION, NULL) },
             arg);
    sql_end(q);
}

/* "4:" of "< 4:5.32", or "". */
static const char *first_epoch(struct arena *a, const char *range)
{
    const char *colon = strchr(range, ':'), *start = colon;

    if (!colon)
        return "";
    while (start > range && isdigit((unsigned char)start[-1]))
        start--;
    return arena_strndup(a, start, (size_t)(colon + 1 - start));
}

/* Debian marks a rebuild of an unchanged source as in "1.1-1+b2". Returns that mark, or NULL. */
static const char *rebuild_mark(const char *text)
{
    const char *mark = strstr(text, "+b");

    while (mark && !isdigit((unsigned char)mark[strlen("+b")]))
        mark = strstr(mark + 1, "+b");
    return mark;
}

const char *source_version_for(struct arena *a, const char *range, const char *source_version,
                               const char *binary_version)
{
    if (strncmp(source_version, SOURCE_ANY_EPOCH, strlen(SOURCE_ANY_EPOCH)) == 0)
        return arena_printf(a, "%s%s", first_epoch(a, range), source_version + strlen(SOURCE_ANY_EPOCH));
    if (rebuild_mark(range) && rebuild_mark(binary_version) && !rebuild_mark(source_version))
        return arena_printf(a, "%s%s", source_version, rebuild_mark(binary_version));
    return source_version;
}

bool source_package_is_known(struct meta_reader *r, int64_t repo_id, const char *key, const char *version)
{
    return sql_exists(r, "SELECT 1 FROM source_package WHERE repo_id = ? AND key = ? AND version = ?",
                      repo_id, key, version);
}

struct stored_binary {
    const char *type, *package, *version; /* NULL: there is no such file, or it belongs to no version */
};

static struct stored_binary binary_at(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                      const char *path)
{
    enum { TYPE, PACKAGE, VERSION };
    struct stored_binary binary = { 0 };
    struct sql *q = sql_query(r,
                              "SELECT r.type, a.name, a.version FROM artifact a "
                              "CROSS JOIN repository r ON r.id = a.repo_id "
                              "WHERE a.repo_id = ? AND a.path = ? AND a.name NOT NULL AND a.version NOT NULL",
                              repo_id, path);

    if (sql_row(q))
        binary =
            (struct stored_binary){ sql_str(q, TYPE, a), sql_str(q, PACKAGE, a), sql_str(q, VERSION, a) };
    sql_end(q);
    return binary;
}

bool file_lacks_source(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    const struct stored_binary b = binary_at(r, a, repo_id, path);

    return !b.type || !source_package_is_known(r, repo_id, package_key(a, b.type, b.package), b.version);
}

bool source_packages_are_pending(struct meta_reader *r)
{
    enum { SCHEMA_WITH_SOURCES = 89 };

    if (meta_reader_schema(r) < SCHEMA_WITH_SOURCES)
        return true;
    /* Only an upgrade leaves such files, and the query reads the whole queue. */
    return meta_upgraded_ms(r) &&
           sql_exists(r, "SELECT 1 FROM rewrite WHERE name GLOB 'source packages*' UNION ALL "
                         "SELECT 1 FROM content_file f CROSS JOIN repository r ON r.id = f.repo_id "
                         "WHERE f.due_ms < 0 AND f.kind = '" CONTENT_PACKAGE "'");
}

bool source_packages_are_missing(struct meta_reader *r, const char *family)
{
    int64_t upgraded_ms = meta_upgraded_ms(r);

    return upgraded_ms &&
           sql_exists(r,
                      "SELECT 1 FROM downloaded_version d WHERE family = ? AND first_ms < ? AND NOT EXISTS ("
                      "SELECT 1 FROM source_package WHERE repo_id = d.repo_id AND key = d.key "
                      "AND version = d.version)",
                      family, upgraded_ms);
}

static void row_put(struct txn *t, int64_t repo_id, struct stored_binary b, const char *source)
{
    const char *space = source ? strchr(source, ' ') : NULL;
    struct arena *a = txn_arena(t);

    if (!b.type || !b.package || !b.version || !space || strlen(source) > LIMIT_PATH)
        return;
    const char *name = arena_strndup(a, source, (size_t)(space - source));
    check(sql_run(t, "INSERT OR IGNORE INTO source_package VALUES (?, ?, ?, ?, ?, ?)", repo_id,
                  package_key(a, b.type, b.package), b.version, type_family(a, b.type),
                  package_key(a, b.type, name), space + 1) == OK);
}

void source_package_put(struct txn *t, int64_t repo_id, const json_t *built_from)
{
    if (!built_from)
        return;
    const struct stored_binary binary = {
        .type = sql_text(t, txn_arena(t), "SELECT type FROM repository WHERE id = ?", repo_id),
        .package = arg_text(built_from, "package"),
        .version = arg_text(built_from, "version"),
    };
    row_put(t, repo_id, binary, arg_text(built_from, "source"));
}

void file_source_put(struct txn *t, int64_t repo_id, const char *path, const char *source)
{
    if (source)
        row_put(t, repo_id, binary_at(txn_reader(t), txn_arena(t), repo_id, path), source);
}
