/* SPDX-License-Identifier: Apache-2.0 */
/* The source packages of stored binaries. */
#include "pantera/meta/artifacts/source_package.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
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

bool source_packages_are_missing(struct meta_reader *r, const char *family, int64_t upgraded_ms)
{
    return sql_exists(
        r,
        "SELECT 1 FROM downloaded_version d WHERE family = ?1 AND NOT EXISTS (SELECT 1 "
        "FROM source_package WHERE repo_id = d.repo_id AND key = d.key AND version = d.version) "
        "AND (first_ms < ?2 OR ?2 > (SELECT created_ms FROM artifact "
        "WHERE repo_id = d.repo_id AND path = d.path))",
        family, upgraded_ms);
}

void source_package_put(struct txn *t, int64_t repo_id, const json_t *built_from)
{
    const char *package = arg_text(built_from, "package"), *version = arg_text(built_from, "version");
    const char *source = arg_text(built_from, "source"), *space = source ? strchr(source, ' ') : NULL;
    struct arena *a = txn_arena(t);

    if (!package || !version || !space || strlen(source) > LIMIT_PATH)
        return;
    const char *type = sql_text(t, a, "SELECT type FROM repository WHERE id = ?", repo_id);
    if (!type)
        return;
    const char *name = arena_strndup(a, source, (size_t)(space - source));
    check(sql_run(t, "INSERT OR IGNORE INTO source_package VALUES (?, ?, ?, ?, ?, ?)", repo_id,
                  package_key(a, type, package), version, type_family(a, type), package_key(a, type, name),
                  space + 1) == OK);
}
