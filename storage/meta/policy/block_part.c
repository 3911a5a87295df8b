/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, stores and reads the parts of blocks (pantera/meta/policy/block_part.h).
 *
 * A part's creator is "part:KIND KEY VERSIONS". That names its block without the id, which a restore can
 * change. */
#include "pantera/meta/policy/block_part.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/artifacts/source_package.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

#define NOW INT64_MAX /* as a time that is later than every change of a tag */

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

struct image_search {
    struct meta_reader *reader;
    struct arena *arena;
    int64_t now_ms; /* decides which blocks are in force */
    int64_t at_ms;
    int64_t after_ms;           /* Tags that were stored by then are left out. */
    struct block_parts settled; /* Their tags get no further image, because that may be the fix. */
    struct block_parts found;
};

/* A proxy keeps an earlier image of a tag for outages, and with a cooldown a history (target_history.h). It
 * knows when the tag left an image, but not when it got there, so the image must have been cached by then. */
static const char *formerly_cached_image(const struct image_search *s, int64_t repo_id, const char *image,
                                         const char *path)
{
    return sql_text(s->reader, s->arena,
                    "SELECT digest FROM (SELECT substr(t.value ->> 'version', -64) digest, "
                    "t.value ->> 'noted_ms' left_ms, t.key position FROM upstream u, "
                    "json_each(u.former_targets) name, json_each(name.value) t "
                    "WHERE u.repo_id = ?1 AND u.path = ?2 "
                    "UNION ALL SELECT lower(hex(b.sha256)), a.modified_ms, 0 FROM artifact a "
                    "CROSS JOIN blob b ON b.id = a.blob_id WHERE a.repo_id = ?1 AND a.path = '" EARLIER_COPIES
                    "' || ?2) "
                    "WHERE left_ms > ?4 AND EXISTS (SELECT 1 FROM artifact WHERE repo_id = ?1 "
                    "AND path = ?3 || '/_manifests/sha256/' || digest AND created_ms <= ?4) "
                    "ORDER BY left_ms, position DESC LIMIT 1",
                    repo_id, path, image, s->at_ms);
}

/* The hex digest of the image that a tag of one repository named at s->at_ms, or NULL if nothing tells. */
static const char *tagged_image(const struct image_search *s, int64_t repo_id, const char *image,
                                const char *tag)
{
    const char *path = arena_printf(s->arena, "%s/_tags/%s", image, tag);
    const char *digest =
        sql_text(s->reader, s->arena,
                 "SELECT lower(hex(b.sha256)) FROM artifact a CROSS JOIN blob b ON b.id = a.blob_id "
                 "WHERE a.repo_id = ? AND a.path = ? AND a.modified_ms <= ? AND a.created_ms > ?",
                 repo_id, path, s->at_ms, s->after_ms);

    if (digest || s->at_ms == NOW)
        return digest;
    digest = sql_text(s->reader, s->arena,
                      "SELECT substr(old_digest, -64) FROM tag_change INDEXED BY tag_change_by_tag "
                      "WHERE repo_id = ? AND package = ? AND tag = ? AND time_ms > ? ORDER BY id LIMIT 1",
                      repo_id, image, tag, s->at_ms);
    return digest ? digest : formerly_cached_image(s, repo_id, image, path);
}

static bool tag_had_other_image(const struct image_search *s, const char *tag, const char *digest)
{
    bool had_image = false;

    for (unsigned i = 0; i < s->settled.count; i++) {
        const struct block_subject *part = &s->settled.list[i];
        if (strcmp(part->versions, tag) != 0)
            continue;
        if (strcmp(part->key, digest) == 0)
            return false;
        had_image = true;
    }
    return had_image;
}

#define IS_PLATFORM "l.is_platform AND instr(l.part, '/sha256/')"
/* True if the platform of the link `l` also belongs to an index that can still be pulled. It then stays out
 * of a block, because a fixed image often reuses the platforms that were fine. The parameter ?1 is the time,
 * and ?2 is a text with the digests of indexes that count as blocked. */
#define IS_SHARED                                                                                            \
    "EXISTS (SELECT 1 FROM content_link o INDEXED BY content_link_by_part "                                  \
    "WHERE o.repo_id = l.repo_id AND o.part = l.part AND o.whole <> l.whole AND o.is_platform "              \
    "AND NOT instr(?2, substr(o.whole, -64)) AND NOT EXISTS (SELECT 1 FROM block WHERE kind = "              \
    "'" BLOCK_DIGEST                                                                                         \
    "' AND key = substr(o.whole, -64) AND +until_ms > ?1 AND NOT instr(exempt, ',' || o.repo_id || ',')))"

struct index_platforms index_platforms(struct meta_reader *r, struct arena *a, struct tag_place place,
                                       const char *index, const char *blocked, int64_t now_ms)
{
    struct index_platforms all = { 0 };
    struct sql *q =
        sql_query(r,
                  "SELECT substr(l.part, -64), " IS_SHARED " FROM content_link l WHERE l.repo_id = ?3 "
                  "AND l.whole = ?4 || '/_manifests/sha256/' || substr(?5, -64) AND " IS_PLATFORM,
                  now_ms, blocked, place.repo_id, place.image, index);

    while (sql_row(q)) {
        all.list = arena_grow(a, all.list, all.count, sizeof *all.list);
        all.list[all.count++] = (struct index_platform){ sql_str(q, 0, a), sql_int(q, 1) != 0 };
    }
    sql_end(q);
    return all;
}

static const char *keys_text(struct arena *a, struct block_parts parts)
{
    struct strbuf keys = strbuf_in(a);

    for (unsigned i = 0; i < parts.count; i++)
        strbuf_printf(&keys, "%s ", parts.list[i].key);
    return keys.text;
}

/* Adds the image of a tag in one repository. If its index is unread, block_platforms_add adds the rest. */
static void image_parts_find(struct image_search *s, int64_t repo_id, const char *image, const char *tag)
{
    struct block_subject part = { .kind = BLOCK_DIGEST, .package = image, .versions = tag };

    part.key = tagged_image(s, repo_id, image, tag);
    if (!part.key || tag_had_other_image(s, tag, part.key))
        return;
    part_append(&s->found, s->arena, part);
    if (!s->found.cached_ms)
        s->found.cached_ms =
            sql_number(s->reader,
                       "SELECT a.modified_ms FROM artifact a CROSS JOIN upstream u USING (repo_id, path) "
                       "WHERE a.repo_id = ? AND a.path = ? || '/_tags/' || ? AND a.modified_ms <= ?",
                       repo_id, image, tag, s->at_ms);
    const struct index_platforms platforms =
        index_platforms(s->reader, s->arena, (struct tag_place){ repo_id, image }, part.key,
                        keys_text(s->arena, s->found), s->now_ms);
    for (unsigned i = 0; i < platforms.count; i++) {
        part.key = platforms.list[i].hex;
        if (!platforms.list[i].is_shared)
            part_append(&s->found, s->arena, part);
    }
}

/* Tags have no order, so a range is a list of them. */
static void tags_parts_find(struct image_search *s, int64_t repo_id, const char *image, const char *tags)
{
    for (char *rest = arena_strdup(s->arena, tags); rest;) {
        const char *tag = strsep(&rest, " |");
        if (*tag)
            image_parts_find(s, repo_id, image, tag);
    }
}

static void place_append(struct tag_places *places, struct arena *a, struct tag_place place)
{
    places->list = arena_grow(a, places->list, places->count, sizeof place);
    places->list[places->count++] = place;
}

struct tag_places block_tag_places(struct meta_reader *r, struct arena *a, const struct block *b)
{
    const char *synonym = package_synonym(a, b->kind, b->key);
    struct sql *q = sql_read(r, "SELECT id, type FROM repository");
    struct tag_places places = { 0 };

    while (sql_row(q)) {
        int64_t repo_id = sql_int(q, 0);
        const char *type = sql_str(q, 1, a);
        if (strcmp(type_family(a, type), b->kind) != 0 || block_exempts(b, repo_id))
            continue;
        place_append(&places, a, (struct tag_place){ repo_id, b->key });
        if (synonym && repository_is_third_party(r, repo_id, type))
            place_append(&places, a, (struct tag_place){ repo_id, synonym });
    }
    sql_end(q);
    return places;
}

/* Returns s.settled with the images that the block's tags named at s.at_ms. */
static struct block_parts images_find(struct image_search s, const struct block *b)
{
    const struct tag_places places = block_tag_places(s.reader, s.arena, b);

    s.found = s.settled;
    for (unsigned i = 0; i < places.count; i++)
        tags_parts_find(&s, places.list[i].repo_id, places.list[i].image, b->versions);
    return s.found;
}

struct block_parts block_present_images(struct meta_reader *r, struct arena *a, const struct block *b)
{
    if (!type_has_images(b->kind))
        return (struct block_parts){ 0 };
    return images_find((struct image_search){ r, a, b->created_ms, .at_ms = NOW }, b);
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
    struct binary_search s = { &a, r, repo_id, type_family(&a, type), key, .each = each, .arg = arg };
    if (kind && *key) {
        struct sql *q = sql_query(
            r, "SELECT DISTINCT source FROM source_package WHERE repo_id = ? AND key = ?", repo_id, key);
        while (sql_row(q))
            blocks_of(r, kind, sql_str(q, 0, NULL), on_source_part, &s);
        sql_end(q);
    } else if (kind) {
        blocks_of(r, kind, NULL, on_source_part, &s);
    }
    arena_release(&a);
}

/* --- any block --- */

/* Adds to *parts the images that users' blocks have for the one tag of `b`, whichever tags they name besides.
 * Returns the first of these blocks, or `b` with the id 0 if none of them lasts beyond `now_ms`. */
static struct block tag_blocks_read(struct meta_reader *r, struct arena *a, const struct block *b,
                                    int64_t now_ms, struct block_parts *parts)
{
    enum { ID, VERSIONS, CREATED_MS };
    struct block first = *b, each = *b;
    struct sql *q =
        sql_query(r,
                  "SELECT id, versions, created_ms FROM block WHERE kind = ? AND key = ? "
                  "AND NOT instr(ifnull(created_by, ''), ':') AND +until_ms > ? "
                  "AND instr(' ' || replace(versions, '|', ' ') || ' ', ' ' || ? || ' ') ORDER BY +id",
                  b->kind, b->key, now_ms, b->versions);

    first.id = 0;
    while (sql_row(q)) {
        each.id = sql_int(q, ID);
        each.versions = sql_str(q, VERSIONS, a);
        each.created_ms = sql_int(q, CREATED_MS);
        if (!first.id)
            first = each;
        const struct block_parts known = block_parts_of(r, a, &each);
        for (unsigned i = 0; i < known.count; i++)
            if (strcmp(known.list[i].versions, b->versions) == 0)
                part_append(parts, a, known.list[i]);
    }
    sql_end(q);
    return first;
}

/* Repeating a block renews its date, so only the audit log has the first one. Returns 0 if it does not. */
static int64_t first_added_ms(struct meta_reader *r, const struct block *b)
{
    enum { IS_REMOVAL, TIME_MS };
    int64_t first_ms = 0;
    struct sql *q =
        sql_query(r,
                  "SELECT e.action = 'block.remove', e.time_ms FROM audit_change c "
                  "CROSS JOIN audit e USING (seq) WHERE c.package_key = ? || ':' || ? AND c.version = ? "
                  "AND +e.action IN ('block.add', 'block.remove') ORDER BY c.seq DESC",
                  b->kind, b->key, b->versions);

    while (sql_row(q) && !sql_int(q, IS_REMOVAL))
        first_ms = sql_int(q, TIME_MS);
    sql_end(q);
    return first_ms;
}

/* Returns `parts` with the image that `tag` named when the block `first` was added. The audit log is slow to
 * search, so that is done only if the block's date leads to a further image. */
static struct block_parts first_image_find(struct meta_reader *r, struct arena *a, const struct block *tag,
                                           const struct block *first, int64_t now_ms,
                                           struct block_parts parts)
{
    struct image_search at_date = { r, a, now_ms, .at_ms = first->created_ms, .settled = parts };

    if (images_find(at_date, tag).count == parts.count)
        return parts;
    int64_t first_ms = first_added_ms(r, first);
    if (first_ms && first_ms < first->created_ms)
        at_date.settled =
            images_find((struct image_search){ r, a, now_ms, .at_ms = first_ms, .settled = parts }, tag);
    return images_find(at_date, tag);
}

/* Returns `parts` with the image that each tag had when it was first blocked, by `b` or another block. With
 * `takes_new_tags`, a tag that was not blocked or not stored then gets its present image. */
static struct block_parts blocked_images_find(struct meta_reader *r, struct arena *a, const struct block *b,
                                              int64_t now_ms, bool takes_new_tags, struct block_parts parts)
{
    struct block tag = *b;

    for (char *rest = arena_strdup(a, b->versions); rest;) {
        tag.versions = strsep(&rest, " |");
        if (!*tag.versions)
            continue;
        const struct block first = tag_blocks_read(r, a, &tag, now_ms, &parts);
        int64_t blocked_ms = first.id ? first.created_ms : 0;
        if (blocked_ms)
            parts = first_image_find(r, a, &tag, &first, now_ms, parts);
        if (takes_new_tags)
            parts = images_find(
                (struct image_search){ r, a, now_ms, .at_ms = NOW, .after_ms = blocked_ms, .settled = parts },
                &tag);
    }
    return parts;
}

static bool names_images(const struct block *b)
{
    return type_exists(b->kind) && type_has_images(b->kind);
}

/* Returns `parts` with the block's source package, if its format has those. */
static struct block_parts source_find(struct arena *a, const struct block *b, struct block_parts parts)
{
    const char *kind = type_exists(b->kind) ? block_source_kind(a, b->kind) : NULL;

    if (kind)
        part_append(&parts, a, (struct block_subject){ kind, b->key, b->package, b->versions, NULL });
    return parts;
}

struct block_parts block_parts_widened(struct meta_reader *r, struct arena *a, const struct block *b)
{
    const struct block_parts parts = block_parts_of(r, a, b);

    return names_images(b) ? blocked_images_find(r, a, b, b->created_ms, false, parts)
                           : source_find(a, b, parts);
}

struct block_parts block_parts_if_added(struct meta_reader *r, struct arena *a, const struct block *b,
                                        int64_t now_ms)
{
    const struct block_parts none = { 0 };

    return names_images(b) ? blocked_images_find(r, a, b, now_ms, true, none) : source_find(a, b, none);
}

bool block_is_narrow(struct meta_reader *r, struct arena *a, const struct block *b)
{
    bool is_of_user = !b->by || !strchr(b->by, ':');

    return is_of_user && b->until_ms > clock_wall_ms() && block_parts_of(r, a, b).count == 0 &&
           block_parts_widened(r, a, b).count > 0;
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

/* The date of the user's block that has the same subject and is in force, or 0. */
static int64_t repeated_block_date(struct meta_reader *r, const struct block *b, int64_t now_ms)
{
    return sql_number(r,
                      "SELECT created_ms FROM block WHERE kind = ? AND key = ? AND +versions = ? "
                      "AND NOT instr(ifnull(created_by, ''), ':') AND until_ms > ?",
                      b->kind, b->key, b->versions, now_ms);
}

/* A repeated block gets a new date, which overrides what people have allowed since. But if its tag has moved
 * and left no trace, only the old date shows that the present image is not the blocked one. */
int64_t block_date_if_added(struct txn *t, const struct block *b, struct block_parts parts)
{
    struct meta_reader *r = txn_reader(t);
    struct arena *a = txn_arena(t);

    if (parts.count || !type_exists(b->kind) || !block_present_images(r, a, b).count)
        return txn_now(t);
    int64_t blocked_ms = repeated_block_date(r, b, txn_now(t));
    bool is_overridden = sql_exists(t,
                                    "SELECT 1 FROM repository r CROSS JOIN exception e ON e.kind = 'version' "
                                    "AND e.repo_id = r.id AND e.subject IN (?, ?) WHERE e.created_ms >= ?",
                                    b->key, package_synonym(a, b->kind, b->key), blocked_ms);
    return blocked_ms && !is_overridden ? blocked_ms : txn_now(t);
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
void block_parts_add(struct txn *t, const struct block *b, struct block_parts parts)
{
    const char *creator = creator_of_parts(txn_arena(t), b);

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

void block_platforms_add(struct txn *t, int64_t file_id)
{
    enum { PLATFORM, INDEX_PART_ID };
    struct missing {
        const char *digest;
        int64_t index_part_id;
    } *missing = NULL;
    unsigned count = 0;
    struct sql *q =
        sql_query(t,
                  "SELECT DISTINCT substr(l.part, -64), p.id FROM content_link l CROSS JOIN block p "
                  "ON p.kind = '" BLOCK_DIGEST "' AND p.key = substr(l.whole, -64) "
                  "WHERE l.file_id = ?3 AND +p.created_by GLOB '" BLOCK_PART "*' "
                  "AND l.whole = p.package || '/_manifests/sha256/' || p.key "
                  "AND NOT instr(p.exempt, ',' || l.repo_id || ',') AND " IS_PLATFORM " AND NOT " IS_SHARED
                  " AND NOT EXISTS (SELECT 1 FROM block WHERE kind = p.kind "
                  "AND key = substr(l.part, -64) AND +versions = p.versions AND +created_by = p.created_by)",
                  txn_now(t), "", file_id);

    while (sql_row(q)) {
        missing = arena_grow(txn_arena(t), missing, count, sizeof *missing);
        missing[count++] = (struct missing){ sql_str(q, PLATFORM, txn_arena(t)), sql_int(q, INDEX_PART_ID) };
    }
    sql_end(q);
    for (unsigned i = 0; i < count; i++)
        check(
            sql_run(t,
                    "INSERT INTO block (id, kind, key, package, versions, created_by, reason, exempt, "
                    "until_ms, created_ms) SELECT ?, kind, ?, package, versions, created_by, reason, exempt, "
                    "until_ms, created_ms FROM block WHERE id = ?",
                    counter_next(t, "block"), missing[i].digest, missing[i].index_part_id) == OK);
}

void block_parts_delete(struct txn *t, const struct block *b)
{
    check(sql_run(t, "DELETE FROM block WHERE created_by = ?", creator_of_parts(txn_arena(t), b)) == OK);
}
