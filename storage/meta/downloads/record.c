/* SPDX-License-Identifier: Apache-2.0 */
/* Reads which versions have been downloaded. search.c finds out by whom. */
#include "pantera/meta/downloads/record.h"

#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/setting.h"
#include "storage/meta/downloads/internal.h"

bool download_addresses_wanted(struct meta_reader *r)
{
    return !json_is_false(json_object_get(setting_now(r, "downloads"), "addresses"));
}

#define VERSIONS                                                                                             \
    "SELECT id, key, version, repo_id, proxied OR EXISTS (SELECT 1 FROM repository r "                       \
    "WHERE r.id = repo_id AND r.config ->> '$.repo.third_party'), name, path FROM downloaded_version "

static struct downloaded_version version_of(struct sql *q)
{
    return (struct downloaded_version){ .id = sql_int(q, 0),
                                        .key = sql_str(q, 1, NULL),
                                        .version = sql_str(q, 2, NULL),
                                        .repo_id = sql_int(q, 3),
                                        .is_proxied = sql_int(q, 4) != 0,
                                        .name = sql_str(q, 5, NULL),
                                        .path = sql_str(q, 6, NULL) };
}

void downloaded_versions_each(struct meta_reader *r, const char *family, const char *key, const char *range,
                              void (*each)(const struct downloaded_version *version, void *arg), void *arg)
{
    struct arena a;

    arena_init(&a);
    const struct meta_format *rules = package_rules(&a, family, key);
    bool is_stem = rules->notation && rules != type_rules(family);
    struct sql *q =
        sql_read(r, VERSIONS "WHERE family = ? AND key BETWEEN ? AND ? ORDER BY key, version, repo_id");
    if (is_stem)
        sql_with(q, family, arena_printf(&a, "%s/", key), arena_printf(&a, "%s/\x7f", key));
    else
        sql_with(q, family, key, key);
    while (sql_row(q)) {
        struct downloaded_version v = version_of(q);
        if (is_stem)
            v.version = package_stem(&a, family, v.key).versions;
        if (v.version && range_affects(rules, range, v.version))
            each(&v, arg);
    }
    sql_end(q);
    arena_release(&a);
}

void downloaded_files_each(struct meta_reader *r, const char *family, const char *name,
                           void (*each)(const struct downloaded_version *version, void *arg), void *arg)
{
    struct sql *q =
        sql_query(r, VERSIONS "WHERE family = ?1 AND (instr(path, ?2) OR instr(?2, key))", family, name);
    while (sql_row(q)) {
        const struct downloaded_version v = version_of(q);
        each(&v, arg);
    }
    sql_end(q);
}

void downloaded_images_each(struct meta_reader *r, const char *digests,
                            void (*each)(const struct downloaded_version *version, void *arg), void *arg)
{
    struct sql *q = sql_query(r, VERSIONS "WHERE +version IN (SELECT j.key FROM json_each(?) j)", digests);
    while (sql_row(q)) {
        const struct downloaded_version v = version_of(q);
        each(&v, arg);
    }
    sql_end(q);
}

int64_t downloaded_version_id(struct meta_reader *r, int64_t repo_id, const char *family, const char *key,
                              const char *version)
{
    return sql_number(
        r, "SELECT id FROM downloaded_version WHERE family = ? AND key = ? AND version = ? AND repo_id = ?",
        family, key, version, repo_id);
}

void download_versions_each(struct meta_reader *r, const char *family, const char *key,
                            void (*each)(const char *version, int64_t since_ms, void *arg), void *arg)
{
    struct sql *q = sql_query(r,
                              "SELECT version, min(first_ms) FROM downloaded_version "
                              "WHERE family = ? AND key = ? AND proxied GROUP BY version",
                              family, key);
    while (sql_row(q))
        each(sql_str(q, 0, NULL), sql_int(q, 1), arg);
    sql_end(q);
}

int64_t download_used_since(struct meta_reader *r, const char *family, const char *key, const char *version)
{
    return sql_number(r,
                      "SELECT min(first_ms) FROM downloaded_version "
                      "WHERE family = ? AND key = ? AND version = ? AND proxied",
                      family, key, version);
}
