/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the retention rules count the earlier builds of a tag: the images that the tag has left. Each tag
 * ranks its own builds. So builds displace no tag, and a busy tag does not displace a quiet one's builds. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/tag_history.h"
#include "storage/meta/artifacts/retention_internal.h"
#include "storage/meta/sql.h"

struct tag_names {
    const char **list;
    unsigned count;
};

struct build {
    struct tag_names tags, deleted_tags; /* that it has had */
    int64_t newer;                       /* the fewest newer builds that one of `tags` has */
    const char *closest_tag;             /* that one */
};

struct ranking {
    struct meta_reader *reader;
    struct arena *arena;
    const struct retention *rules;
    const char *package;
    struct retention_part *parts;
    struct build *builds; /* one for each part */
    unsigned count;
    json_t *seen; /* {tag: {digest: null}}: the stored builds that are ranked so far */
};

static int path_compare(const void *path, const void *part)
{
    return strcmp(path, ((const struct retention_part *)part)->path);
}

static struct retention_part *part_find(const struct ranking *k, const char *version)
{
    return bsearch(image_reference_path(k->arena, k->package, version), k->parts, k->count, sizeof *k->parts,
                   path_compare);
}

static void tag_add(struct arena *a, struct tag_names *names, const char *tag)
{
    names->list = (const char **)arena_grow(a, (void *)names->list, names->count, sizeof *names->list);
    names->list[names->count++] = tag;
}

static bool build_is_kept(const struct ranking *k, const char *path, const char *tag, int64_t newer)
{
    const struct retention *t = k->rules->keeping;
    const struct retention_facts facts = {
        .path = path, .package = k->package, .versions = &tag, .version_count = 1
    };

    for (const struct retention_rule *rule = t->rules; rule < t->rules + t->count; rule++)
        if (newer < rule->keep_versions && retention_rule_matches(rule, &facts))
            return true;
    return false;
}

/* Call it for the newest build of a tag first. */
static void build_add(struct ranking *k, const char *tag, const char *digest)
{
    struct retention_part *manifest = part_find(k, digest);
    const struct retention_part *present = part_find(k, tag);

    if (!json_object_get(k->seen, tag))
        json_object_set_new(k->seen, tag, json_object());
    json_t *seen = json_object_get(k->seen, tag);
    if (!manifest || json_object_get(seen, digest) ||
        (present && memcmp(present->sha256, manifest->sha256, sizeof present->sha256) == 0))
        return;
    json_object_set_new(seen, digest, json_null());

    struct build *build = &k->builds[manifest - k->parts];
    int64_t newer = (int64_t)json_object_size(seen); /* the present build makes up for this one */
    tag_add(k->arena, present ? &build->tags : &build->deleted_tags, tag);
    if (present && build_is_kept(k, manifest->path, tag, newer))
        manifest->is_kept_build = true;
    if (present && (!build->closest_tag || newer < build->newer)) {
        build->newer = newer;
        build->closest_tag = tag;
    }
}

/* The history of tags began with 0.6.0. For older pushes, the audit log tells the tag. */
static void older_builds_add(struct ranking *k)
{
    struct sql *q =
        sql_read(k->reader,
                 "SELECT f.key, f.value ->> 'sha256' FROM artifact m "
                 "CROSS JOIN audit l INDEXED BY audit_by_resource ON l.resource = ?2 || '/' || m.path "
                 "CROSS JOIN json_each(l.new_value) f WHERE m.repo_id = ?1 AND m.path > ?3 || '/_manifests/' "
                 "AND m.path < ?3 || '/_manifests0' AND l.action = 'artifact.commit' AND f.type = 'object' "
                 "AND instr(f.key, '/_tags/') AND NOT instr(f.key, '/_tags/sha256-') ORDER BY l.seq DESC");

    sql_bind(q, "iss", k->rules->repo_id, k->rules->repo, k->package);
    while (sql_row(q)) {
        struct image_reference tag = image_reference_at(k->arena, sql_str(q, 0, NULL));
        if (tag.is_tag && !sql_null(q, 1))
            build_add(k, tag.version, arena_printf(k->arena, "sha256:%s", sql_str(q, 1, NULL)));
    }
    sql_end(q);
}

static void build_evaluate(const struct ranking *k, struct retention_part *part, const struct build *build,
                           int64_t now_ms)
{
    const struct tag_names *tags = build->closest_tag ? &build->tags : &build->deleted_tags;
    int64_t newer[RETENTION_RULES];
    const struct retention_facts facts = { .path = part->path,
                                           .newer = build->closest_tag ? newer : NULL,
                                           .changed_ms = part->changed_ms,
                                           .downloaded_ms = part->downloaded_ms,
                                           .package = k->package,
                                           .versions = tags->list,
                                           .version_count = tags->count };

    for (unsigned i = 0; i < RETENTION_RULES; i++)
        newer[i] = build->newer;
    part->build_of = build->closest_tag;
    part->rule = retention_rule_for(k->rules, &facts, now_ms);
    part->is_matched_by_tag = part->rule && retention_matches_by_tag(part->rule, &facts);
    if (part->rule) /* One rule that matches in every point is enough. */
        part->is_kept_build = false;
}

void retention_builds_evaluate(struct meta_reader *r, struct arena *a, const struct retention *t,
                               const char *package, int64_t now_ms, struct retention_part *parts,
                               unsigned count)
{
    const struct tag_history_query all = { t->repo_id, package, .before_id = INT64_MAX, .limit = UINT_MAX };
    struct tag_change *changes;

    if (count == 0 || !t->keeping)
        return;
    struct ranking k = { .reader = r,
                         .arena = a,
                         .rules = t,
                         .package = package,
                         .parts = parts,
                         .builds = arena_alloc(a, count * sizeof *k.builds),
                         .count = count,
                         .seen = json_in(a, json_object()) };
    unsigned change_count = tag_history_list(r, a, &all, &changes);
    for (unsigned i = 0; i < change_count; i++)
        if (changes[i].old_digest)
            build_add(&k, changes[i].tag, changes[i].old_digest);
    older_builds_add(&k);
    for (unsigned i = 0; i < count; i++)
        if (parts[i].rested && (k.builds[i].tags.count || k.builds[i].deleted_tags.count))
            build_evaluate(&k, &parts[i], &k.builds[i], now_ms);
}
