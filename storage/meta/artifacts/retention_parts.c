/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of packages whose versions share files
 * (pantera/meta/artifacts/retention.h). */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/retention_internal.h"
#include "storage/meta/artifacts/same_bytes.h"
#include "storage/meta/ops.h"

bool type_has_parts(const char *type)
{
    return !type_is_proxy(type) && !strstr(type, "-group") && *type_versions(type);
}

/* Prefers a rule without keep_versions, which does not depend on how many builds are newer. */
static void part_evaluate(struct arena *a, const struct retention *t, const char *package, int64_t now_ms,
                          struct retention_part *p)
{
    int64_t none_newer[RETENTION_RULES] = { 0 };
    struct retention_facts facts = { .path = p->path,
                                     .newer = none_newer,
                                     .changed_ms = p->changed_ms,
                                     .downloaded_ms = p->downloaded_ms,
                                     .original_ms = p->original_ms,
                                     .is_untagged = true,
                                     .package = package,
                                     .sha256 = p->sha256 };

    p->rule = retention_rule_for(t, &facts, now_ms);
    if (p->rule)
        return;
    if (!p->hidden)
        p->objection = retention_objection(a, t, &facts, now_ms);
    facts.newer = NULL;
    p->rule = retention_rule_for(t, &facts, now_ms);
    p->is_uncounted = p->rule != NULL;
}

unsigned retention_parts(struct meta_reader *r, struct arena *a, const struct retention *t,
                         const char *package, int64_t now_ms, struct retention_part **ret)
{
    struct retention_part *list = NULL;
    unsigned n = 0;
    struct sql *q =
        sql_read(r, "SELECT a.path, b.store, b.key, a.size, a.modified_ms, b.sha256, "
                    "a.doc IS NULL, instr(a.path, ?4) > 0, ifnull(d.day, 0), ifnull(d.used_ms, 0), "
                    "a.origin_ms FROM artifact a "
                    "JOIN blob b ON b.id = a.blob_id "
                    "LEFT JOIN download d ON d.repo_id = a.repo_id AND d.path = a.path "
                    "WHERE a.repo_id = ?1 AND a.path > ?2 AND a.path < ?3 ORDER BY a.path");
    /* '`' is the byte after '_' */
    sql_bind(q, "isss", t->repo_id, arena_printf(a, "%s/_", package), arena_printf(a, "%s/`", package),
             t->folder);
    while (sql_row(q)) {
        struct retention_part p = { .path = sql_str(q, 0, a),
                                    .store = sql_str(q, 1, a),
                                    .key = sql_str(q, 2, a),
                                    .size = sql_int(q, 3),
                                    .changed_ms = sql_int(q, 4),
                                    .downloaded_ms = sql_int(q, 8) * DAY_MS,
                                    .used_ms = sql_int(q, 9),
                                    .original_ms = sql_int(q, 10),
                                    .hidden = sql_int(q, 6) != 0,
                                    .version = sql_int(q, 7) != 0 };
        sql_digest(q, 5, p.sha256, sizeof p.sha256);
        p.is_in_use = p.used_ms > 0 && p.used_ms >= now_ms - DAY_MS;
        p.is_in_use = p.is_in_use || (p.downloaded_ms > 0 && p.downloaded_ms + DAY_MS >= now_ms);
        p.is_in_use = p.is_in_use || (!p.hidden && retention_excepts_digest(t, p.sha256));
        p.rested = p.changed_ms < now_ms - DAY_MS && !p.is_in_use;
        if (!p.version && p.rested)
            part_evaluate(a, t, package, now_ms, &p);
        list = arena_grow(a, list, n, sizeof *list);
        list[n++] = p;
    }
    sql_end(q);
    *ret = list;
    return n;
}

/* Layers are hidden and have no package's name, so this goes by paths: PACKAGE/_... */
unsigned retention_part_owners(struct meta_reader *r, struct arena *a, const struct retention *t,
                               const char *prefix, const char *after, unsigned limit, const char **ret)
{
    /* Folders of the server begin with '.', and '/' is the byte after it. No UTF-8 text has the byte 0xff. */
    const char *from = *after ? arena_printf(a, "%s%s/`", prefix, after) : arena_printf(a, "%s/", prefix);
    const char *to = arena_printf(a, "%s\xff", prefix);
    unsigned count = 0;

    while (count < limit) { /* one seek for each package, however many files it has */
        struct sql *q =
            sql_read(r, "SELECT min(path) FROM artifact WHERE repo_id = ? AND path > ? AND path < ?");
        sql_bind(q, "iss", t->repo_id, from, to);
        from = sql_row(q) ? sql_str(q, 0, a) : NULL;
        sql_end(q);
        if (!from)
            break;
        const char *name = from + strlen(prefix), *end = strstr(name, "/_");
        if (!end)
            continue;
        ret[count] = arena_strndup(a, name, (size_t)(end - name));
        from = arena_printf(a, "%s%s/`", prefix, ret[count++]);
    }
    return count;
}

const char *retention_named_part(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder,
                                 const char *package, const unsigned char sha256[32])
{
    struct sql *q =
        sql_read(r, "SELECT path FROM artifact INDEXED BY artifact_by_blob "
                    "WHERE repo_id = ?2 AND path > ?3 || '/_' AND path < ?3 || ?4 AND doc IS NOT NULL "
                    "AND blob_id IN " BLOBS_WITH("?1") " LIMIT 1");

    /* Parts sort before the folder of versions. */
    sql_bind(q, "biss", (const void *)sha256, (size_t)32, repo_id, package, folder);
    const char *path = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return path;
}

bool retention_mark_add(struct meta_reader *r, json_t *commit, int64_t repo_id, const char *part)
{
    struct artifact_row row;
    struct arena a;
    char sha256[65];

    arena_init(&a);
    bool exists = artifact_get(r, &a, repo_id, part, &row) == OK;
    if (exists) {
        hex_encode(row.digests.sha256, sizeof row.digests.sha256, sha256);
        json_object_set_new(commit, "store", json_string(row.store));
        json_array_append_new(json_object_get(commit, "items"),
                              json_pack("{s:s, s:s+, s:I, s:s, s:s, s:s*, s:b}", "do", "link", "path",
                                        RETENTION_MARKS, part, "from_repo", (json_int_t)repo_id, "from_path",
                                        part, "sha256", sha256, "name", row.name, "hidden", true));
    }
    arena_release(&a);
    return exists;
}

bool retention_files_exceed(struct meta_reader *r, int64_t repo_id, const char *package, unsigned limit)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM artifact INDEXED BY artifact_by_name "
                                "WHERE repo_id = ? AND name = ? AND doc IS NOT NULL LIMIT 1 OFFSET ?");

    sql_bind(q, "isi", repo_id, package, (int64_t)limit);
    bool exceeds = sql_row(q);
    sql_end(q);
    return exceeds;
}

bool retention_parts_exist(struct meta_reader *r, int64_t before_ms)
{
    struct sql *q = sql_read(r, "SELECT type FROM repository WHERE created_ms < ? GROUP BY type");
    bool exist = false;

    sql_bind(q, "i", before_ms);
    while (!exist && sql_row(q))
        exist = type_has_parts(sql_str(q, 0, NULL));
    sql_end(q);
    return exist;
}
