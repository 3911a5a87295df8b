/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the retention rules to images that have lost their tags, by the tags that they once had.
 *
 * Each tag that still exists ranks its own earlier builds. So builds displace no tag, and a busy tag does not
 * displace a quiet one's builds. An image whose tags are all deleted ranks among the images of its name.
 *
 * A *build* is an image with the tags that point to it (current), that point to another image now (moved), or
 * that no longer exist (deleted). An image is *displaced* if enough newer ones use up a rule's keep_versions.
 * retention_builds_evaluate takes these steps:
 *
 *   1. Collect each image's tags from the stored tags, their history, and the audit log (former_tag_add).
 *   2. Sort the images, newest first. image_count counts the newer ones for each rule.
 *   3. build_evaluate gives each image with former tags the rule that deletes it, or an objection. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/import.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/tag_history.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/retention_internal.h"
#include "storage/meta/sql.h"

struct tag_names {
    const char **list;
    unsigned count;
};

struct build {
    struct retention_part *manifest; /* NULL: the part never had a tag */
    struct tag_names current_tags, moved_tags, deleted_tags;
    int64_t newer;             /* the fewest newer builds that one of the moved tags has */
    const char *closest_tag;   /* that one */
    bool is_displaced;         /* a rule selects it as an earlier build of one of the moved tags */
    bool was_expired;          /* retention deleted its last tag */
    int64_t untagged_ms;       /* when it last lost a tag; 0: not known */
    const char *protected_tag; /* a former tag that a rule with `protect` matches, or NULL */
};

struct ranking {
    struct meta_reader *reader;
    struct arena *arena;
    const struct retention *rules;
    const char *package;
    int64_t now_ms;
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

/* --- asking the rules --- */

static struct retention_facts image_facts(const struct ranking *k, const struct retention_part *manifest,
                                          struct tag_names tags)
{
    return (struct retention_facts){ .path = manifest->path,
                                     .changed_ms = manifest->changed_ms,
                                     .downloaded_ms = manifest->downloaded_ms,
                                     .original_ms = manifest->original_ms,
                                     .is_untagged = true,
                                     .package = k->package,
                                     .versions = tags.list,
                                     .version_count = tags.count,
                                     .sha256 = manifest->sha256 };
}

/* As if the image still had this tag. */
static struct retention_facts tag_facts(const struct ranking *k, const struct retention_part *manifest,
                                        const char **tag)
{
    struct retention_facts facts = image_facts(k, manifest, (struct tag_names){ tag, 1 });

    facts.path = image_reference_path(k->arena, k->package, *tag);
    facts.is_untagged = false;
    facts.maturity = version_maturity(type_rules(k->rules->type), *tag);
    return facts;
}

/* All rules count the builds of a tag alike. */
static int64_t *for_each_rule(const struct ranking *k, int64_t newer_builds)
{
    int64_t *newer = arena_alloc(k->arena, (k->rules->count + 1) * sizeof *newer);

    for (unsigned i = 0; i < k->rules->count; i++)
        newer[i] = newer_builds;
    return newer;
}

/* This can only keep data, so `match` counts in both of its meanings, and `except` takes nothing away. */
static bool build_is_kept(const struct ranking *k, const struct retention_part *manifest, const char *tag,
                          int64_t newer)
{
    const struct retention *t = k->rules->keeping;
    struct retention_facts facts = image_facts(k, manifest, (struct tag_names){ &tag, 1 });

    for (const struct retention_rule *rule = t->rules; rule < t->rules + t->count; rule++) {
        facts.is_untagged = rule->tagging == TAGGING_UNTAGGED;
        if (newer < rule->keep_versions && rule->maturity == MATURITY_NONE &&
            retention_may_be_in_scope(rule, &facts))
            return true;
    }
    return false;
}

/* --- the tags of each image --- */

/* NULL: the image is not stored. */
static struct build *build_find(const struct ranking *k, const char *digest)
{
    struct retention_part *manifest = part_find(k, digest);

    if (!manifest)
        return NULL;
    struct build *build = &k->builds[manifest - k->parts];
    build->manifest = manifest;
    return build;
}

static void moved_tag_add(const struct ranking *k, struct build *build, const char *tag, int64_t newer)
{
    tag_add(k->arena, &build->moved_tags, tag);
    if (build_is_kept(k, build->manifest, tag, newer))
        build->manifest->is_kept_build = true;
    struct retention_facts facts = tag_facts(k, build->manifest, &tag);
    facts.newer = for_each_rule(k, newer);
    if (retention_rule_for(k->rules, &facts, k->now_ms))
        build->is_displaced = true;
    if (!build->closest_tag || newer < build->newer) {
        build->newer = newer;
        build->closest_tag = tag;
    }
}

static bool has_former_tags(const struct build *build)
{
    return build->moved_tags.count > 0 || build->deleted_tags.count > 0;
}

/* Call it for the latest change first. `left_ms`: when the tag left the image, or 0. `is_expiry`: retention
 * deleted the tag. */
static void former_tag_add(struct ranking *k, const char *tag, const char *digest, int64_t left_ms,
                           bool is_expiry)
{
    struct build *build = build_find(k, digest);
    const struct retention_part *row = part_find(k, tag);
    bool exists = row && !row->is_expiring;

    if (!json_object_get(k->seen, tag))
        json_object_set_new(k->seen, tag, json_object());
    json_t *seen = json_object_get(k->seen, tag);
    if (!build || json_object_get(seen, digest) ||
        (exists && memcmp(row->sha256, build->manifest->sha256, sizeof row->sha256) == 0))
        return;
    json_object_set_new(seen, digest, json_null());
    if (!has_former_tags(build))
        build->was_expired = is_expiry && left_ms >= build->manifest->changed_ms;
    if (left_ms > build->untagged_ms)
        build->untagged_ms = left_ms;
    const struct retention_facts facts = tag_facts(k, build->manifest, &tag);
    if (retention_protector(k->rules, &facts)) {
        build->protected_tag = tag;
        build->manifest->is_kept_build = true;
    }
    if (exists) /* `seen` has this build in place of the tag's current one. */
        moved_tag_add(k, build, tag, (int64_t)json_object_size(seen));
    else
        tag_add(k->arena, &build->deleted_tags, tag);
}

static void stored_tags_add(struct ranking *k)
{
    char hex[65];

    for (const struct retention_part *row = k->parts; row < k->parts + k->count; row++) {
        if (!row->version || file_identify(k->arena, k->rules->type, row->path).belongs_to)
            continue;
        hex_encode(row->sha256, sizeof row->sha256, hex);
        const char *tag = path_file_name(row->path), *digest = arena_printf(k->arena, "sha256:%s", hex);
        struct build *build = build_find(k, digest);
        if (row->is_expiring)
            former_tag_add(k, tag, digest, INT64_MAX, true);
        else if (build)
            tag_add(k->arena, &build->current_tags, tag);
    }
}

static void history_add(struct ranking *k)
{
    const struct tag_history_query all = { k->rules->repo_id, k->package, .before_id = INT64_MAX,
                                           .limit = UINT_MAX };
    struct tag_change *changes;
    unsigned count = tag_history_list(k->reader, k->arena, &all, &changes);

    for (unsigned i = 0; i < count; i++) {
        const struct tag_change *change = &changes[i];
        bool is_expiry = !change->new_digest && strcmp(change->actor, "system") == 0;
        if (change->old_digest)
            former_tag_add(k, change->tag, change->old_digest, change->time_ms, is_expiry);
    }
}

/* The history of tags began with 0.6.0. For older pushes, the audit log tells the tag. */
static void older_builds_add(struct ranking *k)
{
    struct sql *q = sql_query(
        k->reader,
        "SELECT f.key, f.value ->> 'sha256' FROM artifact m "
        "CROSS JOIN audit l INDEXED BY audit_by_resource ON l.resource = ?2 || '/' || m.path "
        "CROSS JOIN json_each(l.new_value) f WHERE m.repo_id = ?1 AND m.path > ?3 || '/_manifests/' "
        "AND m.path < ?3 || '/_manifests0' AND l.action = 'artifact.commit' AND f.type = 'object' "
        "AND instr(f.key, '/_tags/') AND NOT instr(f.key, '/_tags/sha256-') ORDER BY l.seq DESC",
        k->rules->repo_id, k->rules->repo, k->package);

    while (sql_row(q)) {
        struct image_reference tag = image_reference_at(k->arena, sql_str(q, 0, NULL));
        if (tag.is_tag && !sql_null(q, 1))
            former_tag_add(k, tag.version, arena_printf(k->arena, "sha256:%s", sql_str(q, 1, NULL)), 0,
                           false);
    }
    sql_end(q);
}

/* --- deciding; `newer_images` has a count for each rule --- */

/* Retention has deleted the last tag but kept the image, for example because clients still pulled it. The
 * image follows only if the current rules would delete its tags again, and have displaced it as a build. */
static const struct retention_rule *rule_after_expiry(const struct ranking *k, const struct build *build,
                                                      int64_t *newer_images)
{
    const struct retention_rule *rule = NULL;

    if (!build->was_expired || build->manifest->is_kept_build || (build->closest_tag && !build->is_displaced))
        return NULL;
    for (unsigned i = 0; i < build->deleted_tags.count; i++) {
        struct retention_facts facts = tag_facts(k, build->manifest, &build->deleted_tags.list[i]);
        facts.newer = newer_images;
        rule = retention_rule_for(k->rules, &facts, k->now_ms);
        if (!rule)
            break;
    }
    return rule;
}

/* One rule must cover all the tags that have moved on, or else all the deleted ones. */
static struct retention_facts former_tags_facts(const struct ranking *k, const struct build *build,
                                                int64_t *newer_images)
{
    bool has_moved = build->closest_tag != NULL;
    struct retention_facts facts =
        image_facts(k, build->manifest, has_moved ? build->moved_tags : build->deleted_tags);

    facts.newer = has_moved ? for_each_rule(k, build->newer) : newer_images;
    facts.untagged_ms = build->untagged_ms;
    return facts;
}

static void build_evaluate(const struct ranking *k, const struct build *build, int64_t *newer_images)
{
    struct retention_part *part = build->manifest;

    if (build->protected_tag) {
        part->rule = NULL;
        part->objection = arena_printf(k->arena, "its former tag '%s' is protected", build->protected_tag);
        return;
    }
    const struct retention_facts facts = former_tags_facts(k, build, newer_images);
    const struct retention_rule *rule = retention_rule_for(k->rules, &facts, k->now_ms);
    const struct retention_rule *expiry = rule_after_expiry(k, build, newer_images);

    part->rule = rule ? rule : expiry;
    part->objection = NULL;
    if (!part->rule)
        part->objection = arena_printf(k->arena, "formerly '%s', %s", facts.versions[0],
                                       retention_objection(k->arena, k->rules, &facts, k->now_ms));
    part->build_of = rule ? build->closest_tag : NULL;
    part->is_uncounted = false;
    part->is_matched_by_tag = expiry || (rule && (rule->match_on == MATCH_TAGS || rule->versions));
    if (rule) /* One rule that matches in every point is enough. */
        part->is_kept_build = false;
}

static bool any_tag_matches(const struct ranking *k, const struct retention_rule *rule,
                            const struct retention_part *manifest, struct tag_names tags)
{
    for (unsigned i = 0; i < tags.count; i++) {
        struct retention_facts facts = tag_facts(k, manifest, &tags.list[i]);
        /* A tagged image displaces untagged ones too. */
        facts.is_untagged = rule->tagging == TAGGING_UNTAGGED;
        if (retention_rule_matches(rule, &facts) && !retention_protector(k->rules, &facts))
            return true;
    }
    return false;
}

/* An image without a date can be the oldest, so it displaces none. */
static void image_count(const struct ranking *k, const struct build *build, int64_t *newer_images)
{
    for (unsigned i = 0; i < k->rules->count; i++) {
        const struct retention_rule *rule = &k->rules->rules[i];
        if (newer_images[i] < rule->keep_versions &&
            (any_tag_matches(k, rule, build->manifest, build->current_tags) ||
             any_tag_matches(k, rule, build->manifest, build->deleted_tags)) &&
            !import_is_undated(k->reader, k->rules->repo_id, build->manifest->path))
            newer_images[i]++;
    }
}

static int64_t pushed_ms(const struct retention_part *manifest)
{
    return manifest->original_ms ? manifest->original_ms : manifest->changed_ms;
}

static int newest_first(const void *left, const void *right)
{
    const struct retention_part *a = ((const struct build *)left)->manifest;
    const struct retention_part *b = ((const struct build *)right)->manifest;

    if (!a || !b)
        return !a - !b;
    if (pushed_ms(a) != pushed_ms(b))
        return pushed_ms(a) < pushed_ms(b) ? 1 : -1;
    return strcmp(a->path, b->path);
}

void retention_builds_evaluate(struct meta_reader *r, struct arena *a, const struct retention *t,
                               const char *package, int64_t now_ms, struct retention_part *parts,
                               unsigned count)
{
    int64_t newer_images[RETENTION_RULES] = { 0 };

    if (count == 0 || !t->keeping)
        return;
    struct ranking k = { .reader = r,
                         .arena = a,
                         .rules = t,
                         .package = package,
                         .now_ms = now_ms,
                         .parts = parts,
                         .builds = arena_alloc(a, count * sizeof *k.builds),
                         .count = count,
                         .seen = json_in(a, json_object()) };
    stored_tags_add(&k);
    history_add(&k);
    older_builds_add(&k);
    qsort(k.builds, count, sizeof *k.builds, newest_first);
    const struct build *uncounted = k.builds;
    for (const struct build *build = k.builds; build < k.builds + count && build->manifest; build++) {
        while (pushed_ms(uncounted->manifest) > pushed_ms(build->manifest))
            image_count(&k, uncounted++, newer_images);
        if (build->manifest->rested && has_former_tags(build))
            build_evaluate(&k, build, newer_images);
    }
}
