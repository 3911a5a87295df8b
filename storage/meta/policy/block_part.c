/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, stores and reads the parts of blocks (pantera/meta/policy/block_part.h).
 *
 * A part's creator is "part:KIND KEY VERSIONS". That names its block without the id, which a restore can
 * change. */
#include "pantera/meta/policy/block_part.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/source_package.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

static const char *creator_of_parts(struct arena *a, const struct block *b)
{
    return arena_printf(a, BLOCK_PART "%s %s %s", b->kind, b->key, b->versions);
}

static void part_append(struct block_parts *parts, struct arena *a, struct block_subject part)
{
    for (const struct block_subject *p = parts->list; p && p < parts->list + parts->count; p++)
        if (strcmp(p->key, part.key) == 0 && strcmp(p->versions, part.versions) == 0)
            return;
    parts->list = arena_grow(a, parts->list, parts->count, sizeof part);
    parts->list[parts->count++] = part;
}

struct block_parts block_parts_of(struct meta_reader *r, struct arena *a, const struct block *b)
{
    enum { KIND, KEY, PACKAGE, VERSIONS };
    struct block_parts parts = { 0 };
    struct sql *q =
        sql_query(r, "SELECT kind, key, package, versions FROM block WHERE created_by = ? ORDER BY id",
                  creator_of_parts(a, b));

    while (sql_row(q))
        part_append(&parts, a,
                    (struct block_subject){ .kind = sql_str(q, KIND, a),
                                            .key = sql_str(q, KEY, a),
                                            .package = sql_str(q, PACKAGE, a),
                                            .versions = sql_str(q, VERSIONS, a) });
    sql_end(q);
    return parts;
}

/* --- images --- */

/* Adds the image that the tag names in one repository. A platform that another image has too stays out,
 * because a fixed image often reuses the platforms that were fine. A tag that has moved since `blocked_ms`
 * may name the fix, so it adds nothing. 0: the block is made now. */
static void image_parts_find(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *image,
                             const char *tag, int64_t blocked_ms, struct block_parts *ret)
{
    struct block_subject part = { .kind = BLOCK_DIGEST, .package = image, .versions = tag };

    part.key = sql_text(r, a,
                        "SELECT lower(hex(b.sha256)) FROM artifact a CROSS JOIN blob b ON b.id = a.blob_id "
                        "WHERE a.repo_id = ?1 AND a.path = ?2 || '/_tags/' || ?3 "
                        "AND (?4 = 0 OR a.modified_ms <= ?4)",
                        repo_id, image, tag, blocked_ms);
    if (!part.key)
        return;
    part_append(ret, a, part);
    struct sql *q = sql_query(r,
                              "SELECT substr(part, -64) FROM content_link l WHERE repo_id = ?1 "
                              "AND whole = ?2 || '/_manifests/sha256/' || ?3 AND is_platform "
                              "AND instr(part, '/sha256/') AND NOT EXISTS (SELECT 1 FROM content_link "
                              "INDEXED BY content_link_by_part WHERE repo_id = ?1 AND part = l.part "
                              "AND whole <> l.whole AND is_platform)",
                              repo_id, image, part.key);
    while (sql_row(q)) {
        part.key = sql_str(q, 0, a);
        part_append(ret, a, part);
    }
    sql_end(q);
}

/* Tags have no order, so a range is a list of them. */
static void tags_parts_find(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *image,
                            const struct block *b, struct block_parts *ret)
{
    for (char *rest = arena_strdup(a, b->versions); rest;) {
        const char *tag = strsep(&rest, " |");
        if (*tag)
            image_parts_find(r, a, repo_id, image, tag, b->created_ms, ret);
    }
}

static struct block_parts images_find(struct meta_reader *r, struct arena *a, const struct block *b)
{
    const char *synonym = package_synonym(a, b->kind, b->key);
    struct sql *q = sql_read(r, "SELECT id, type FROM repository");
    struct block_parts parts = { 0 };

    while (sql_row(q)) {
        int64_t repo_id = sql_int(q, 0);
        const char *type = sql_str(q, 1, a);
        if (strcmp(type_family(a, type), b->kind) != 0 || block_exempts(b, repo_id))
            continue;
        tags_parts_find(r, a, repo_id, b->key, b, &parts);
        if (synonym && repository_is_third_party(r, repo_id, type))
            tags_parts_find(r, a, repo_id, synonym, b, &parts);
    }
    sql_end(q);
    return parts;
}

const char *block_part_exempt(struct meta_reader *r, struct arena *a, const struct block *part)
{
    const char *creator = part->by + strlen(BLOCK_PART);
    const char *synonym = package_synonym(a, arena_strndup(a, creator, strcspn(creator, " ")), part->package);

    return sql_text(r, a,
                    "SELECT ?1 || ifnull(',' || group_concat(r.id) || ',', '') FROM repository r "
                    "CROSS JOIN exception e ON e.kind = 'version' AND e.repo_id = r.id "
                    "AND e.subject IN (?2, ?3) AND e.version = ?4 "
                    "WHERE e.created_ms >= ?5 AND (e.until_ms = 0 OR e.until_ms > ?6)",
                    part->exempt, part->package, synonym, part->versions, part->created_ms, clock_wall_ms());
}

/* --- source packages --- */

const char *block_source_kind(struct arena *a, const char *type)
{
    const struct meta_format *rules = type_rules(type);
    bool has_sources = rules && rules->notation && rules->notation->has_sources;

    return has_sources ? arena_printf(a, "%s-source", type_family(a, type)) : NULL;
}

struct binary_search {
    struct arena *arena;
    struct meta_reader *reader;
    int64_t repo_id;
    const char *family, *key;
    const struct block *part;
    void (*each)(const struct block *b, void *arg);
    void *arg;
};

static void on_binary(const struct binary_package *binary, void *arg)
{
    const struct binary_search *s = arg;
    struct block b = *s->part;

    if (binary->repo_id != s->repo_id || (*s->key && strcmp(s->key, binary->key) != 0) ||
        !range_blocks(type_rules(s->family), b.versions,
                      source_version_for(s->arena, b.versions, binary->source_version, binary->version)))
        return;
    b.id = sql_number(s->reader,
                      "SELECT id FROM block WHERE kind = ? AND key = ? AND +versions = ? "
                      "AND NOT instr(ifnull(created_by, ''), ':')",
                      s->family, b.key, b.versions);
    b.kind = s->family;
    b.key = b.package = binary->key;
    b.versions = binary->version;
    s->each(&b, s->arg);
}

static void on_source_part(const struct block *part, void *arg)
{
    struct binary_search *s = arg;

    s->part = part;
    binaries_each(s->reader, s->family, part->key, on_binary, s);
}

void blocks_of_binaries(struct meta_reader *r, int64_t repo_id, const char *type, const char *key,
                        void (*each)(const struct block *b, void *arg), void *arg)
{
    struct arena a;

    arena_init(&a);
    const char *kind = block_source_kind(&a, type);
    if (kind)
        blocks_of(
            r, kind, NULL, on_source_part,
            &(struct binary_search){ &a, r, repo_id, type_family(&a, type), key, .each = each, .arg = arg });
    arena_release(&a);
}

/* --- any block --- */

struct block_parts block_parts_find(struct meta_reader *r, struct arena *a, const struct block *b)
{
    struct block_parts parts = { 0 };

    if (!type_exists(b->kind))
        return parts;
    if (type_has_images(b->kind))
        return images_find(r, a, b);
    const char *kind = block_source_kind(a, b->kind);
    if (kind)
        part_append(&parts, a, (struct block_subject){ kind, b->key, b->package, b->versions, NULL });
    return parts;
}

bool block_is_narrow(struct meta_reader *r, struct arena *a, const struct block *b)
{
    bool is_of_user = !b->by || !strchr(b->by, ':');

    return is_of_user && b->until_ms > clock_wall_ms() && block_parts_of(r, a, b).count == 0 &&
           block_parts_find(r, a, b).count > 0;
}

json_t *blocks_narrow(struct meta_reader *r, struct arena *a)
{
    enum { ID, KIND, KEY, VERSIONS, EXEMPT, UNTIL_MS, CREATED_MS, CREATED_BY };
    json_t *ids = json_in(a, json_array());
    struct arena scratch;
    struct sql *q =
        sql_read(r, "SELECT id, kind, key, versions, exempt, until_ms, created_ms, created_by "
                    "FROM block INDEXED BY block_by_date WHERE " NOT_OF_FEED " ORDER BY created_ms");

    for (arena_init(&scratch); sql_row(q); arena_reset(&scratch)) {
        const struct block b = { .kind = sql_str(q, KIND, NULL),
                                 .key = sql_str(q, KEY, NULL),
                                 .versions = sql_str(q, VERSIONS, NULL),
                                 .exempt = sql_str(q, EXEMPT, NULL),
                                 .until_ms = sql_int(q, UNTIL_MS),
                                 .created_ms = sql_int(q, CREATED_MS),
                                 .by = sql_str(q, CREATED_BY, NULL) };
        if (block_is_narrow(r, &scratch, &b))
            json_array_append_new(ids, json_integer(sql_int(q, ID)));
    }
    sql_end(q);
    arena_release(&scratch);
    return ids;
}

/* --- in operations --- */

int64_t block_parts_count(struct txn *t, int64_t block_id)
{
    return sql_number(
        t,
        "SELECT count(*) FROM block b CROSS JOIN block p WHERE b.id = ? AND p.created_by = '" BLOCK_PART
        "' || b.kind || ' ' || b.key || ' ' || b.versions",
        block_id);
}

void block_parts_update(struct txn *t, const struct block *b)
{
    check(
        sql_run(t,
                "UPDATE block SET (reason, exempt, until_ms, created_ms) = "
                "(SELECT reason, exempt, until_ms, created_ms FROM block WHERE id = ?) WHERE created_by = ?",
                b->id, creator_of_parts(txn_arena(t), b)) == OK);
}

/* The parts that it has stay, because the earlier image of a moved tag is still the bad one. */
void block_parts_add(struct txn *t, const struct block *b)
{
    struct arena *a = txn_arena(t);
    const struct block_parts parts = block_parts_find(txn_reader(t), a, b);
    const char *creator = creator_of_parts(a, b);

    for (unsigned i = 0; i < parts.count; i++) {
        const struct block_subject *p = &parts.list[i];
        if (sql_exists(t,
                       "SELECT 1 FROM block WHERE kind = ? AND key = ? AND +versions = ? AND +created_by = ?",
                       p->kind, p->key, p->versions, creator))
            continue;
        check(sql_run(t,
                      "INSERT INTO block (id, kind, key, package, versions, created_by, reason, exempt, "
                      "until_ms, created_ms) VALUES (?, ?, ?, ?, ?, ?, '', '', 0, 0)",
                      counter_next(t, "block"), p->kind, p->key, p->package, p->versions, creator) == OK);
    }
    block_parts_update(t, b);
}

void block_parts_delete(struct txn *t, const struct block *b)
{
    check(sql_run(t, "DELETE FROM block WHERE created_by = ?", creator_of_parts(txn_arena(t), b)) == OK);
}
