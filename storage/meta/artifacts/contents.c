/* SPDX-License-Identifier: Apache-2.0 */
/* Answers which packages and images have a version: pantera/meta/artifacts/contents.h. */
#include "pantera/meta/artifacts/contents.h"

#include <string.h>

#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/contents_queue.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "storage/meta/artifacts/same_bytes.h"
#include "storage/meta/sql.h"

/* Of a repository r and an artifact a. */
#define HOLDER_COLUMNS "r.id, r.name, r.type, a.path, a.name, coalesce(a.version, ''), a.blob_id"
enum { HOLDER_COLUMN_COUNT = 7 };

static bool type_has_images(const char *type)
{
    return *type_versions(type) != 0;
}

static bool is_platform_of_index(struct meta_reader *r, const struct contents_holder *h)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM content_link WHERE repo_id = ? AND part = ? AND is_platform");

    sql_bind(q, "is", h->repo_id, h->path);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

#define EQUAL_BLOBS BLOBS_WITH("(SELECT sha256 FROM blob WHERE id = ?1)")

static void tags_read(struct meta_reader *r, struct arena *a, int64_t blob_id, struct contents_holder *h)
{
    struct sql *q =
        sql_read(r, "SELECT substr(path, length(?3) + 1) FROM artifact INDEXED BY artifact_by_blob "
                    "WHERE blob_id IN " EQUAL_BLOBS " AND repo_id = ?2 AND path > ?3 AND path < ?3 || '~'");

    sql_bind(q, "iis", blob_id, h->repo_id, arena_printf(a, "%s%s", h->name, type_versions(h->type)));
    while (sql_row(q)) {
        h->tags = (const char **)arena_grow(a, (void *)h->tags, h->tag_count, sizeof *h->tags);
        h->tags[h->tag_count++] = sql_str(q, 0, a);
    }
    sql_end(q);
}

/* Reads HOLDER_COLUMNS. False: an index stands for this image. */
static bool holder_read(struct meta_reader *r, struct arena *a, struct sql *q, struct contents_holder *ret)
{
    *ret = (struct contents_holder){
        .repo_id = sql_int(q, 0),
        .repo = sql_str(q, 1, NULL),
        .type = sql_str(q, 2, NULL),
        .path = sql_str(q, 3, NULL),
        .name = sql_str(q, 4, NULL),
        .version = sql_str(q, 5, NULL),
    };
    ret->is_image = type_has_images(ret->type);
    if (!ret->is_image)
        return true;
    struct file_identity identity = file_identify(a, ret->type, ret->path);
    if (!identity.package || !identity.version)
        return false;
    ret->name = identity.package;
    ret->version = identity.version;
    tags_read(r, a, sql_int(q, 6), ret);
    return ret->tag_count || !is_platform_of_index(r, ret);
}

/* --- from a package to its holders --- */

struct holder_search {
    struct meta_reader *reader;
    struct contents_match match;
    void (*each)(const struct contents_match *match, void *arg);
    void *arg;
};

/* A version can have several files with the same contents, such as wheels. Generic files have no version. */
static void holders_report(struct holder_search *s, int64_t package_id)
{
    struct sql *q = sql_read(
        s->reader,
        "WITH RECURSIVE reached (repo_id, path) AS ("
        "SELECT f.repo_id, f.path FROM content_item i CROSS JOIN content_file f ON f.id = i.file_id "
        "WHERE i.package_id = ? AND f.path IS NOT NULL UNION SELECT l.repo_id, l.whole FROM reached x "
        "CROSS JOIN content_link l ON l.repo_id = x.repo_id AND l.part = x.path) "
        "SELECT " HOLDER_COLUMNS " FROM reached x "
        "CROSS JOIN content_file f ON f.repo_id = x.repo_id AND f.path = x.path "
        "CROSS JOIN artifact a ON a.repo_id = x.repo_id AND a.path = x.path "
        "CROSS JOIN repository r ON r.id = x.repo_id "
        "WHERE f.kind != '" CONTENT_OTHER "' AND a.doc IS NOT NULL "
        "GROUP BY r.name, a.name, a.version, iif(f.kind = '" CONTENT_PACKAGE "', '', a.path)");

    sql_bind(q, "i", package_id);
    while (sql_row(q)) {
        struct arena a;
        arena_init(&a);
        if (holder_read(s->reader, &a, q, &s->match.holder))
            s->each(&s->match, s->arg);
        arena_release(&a);
    }
    sql_end(q);
}

void contents_find(struct meta_reader *r, const char *family, const char *key, const char *range,
                   void (*each)(const struct contents_match *match, void *arg), void *arg)
{
    struct holder_search s = { .reader = r, .each = each, .arg = arg };
    struct arena a;

    if (!reader_has(r, "content_file"))
        return;
    arena_init(&a);
    const struct meta_format *rules = package_rules(&a, family, key);
    struct sql *q =
        sql_read(r, "SELECT id, versions, exact FROM content_package WHERE family = ? AND key = ?");
    sql_bind(q, "ss", family, key);
    while (sql_row(q)) {
        s.match.versions = sql_str(q, 1, NULL);
        s.match.contains = sql_int(q, 2) != 0;
        bool is_affected = s.match.contains ? range_contains(rules, range, s.match.versions)
                                            : ranges_overlap(rules, range, s.match.versions);
        if (is_affected)
            holders_report(&s, sql_int(q, 0));
    }
    sql_end(q);
    arena_release(&a);
}

/* --- what is unknown --- */

#define NOT_READ_YET "not read yet"
#define NO_SBOM "no SBOM is attached"

struct image_walk {
    struct meta_reader *reader;
    struct arena *arena;
    int64_t repo_id;
    unsigned visits;     /* indexes can share members, and tags can form a circle */
    const char *problem; /* of a file that might list more packages */
};

struct image_part {
    const char *path, *kind, *problem;
    bool is_platform;
};

/* Leaves out the parts that were deleted. */
static unsigned image_parts(struct image_walk *w, const char *path, struct image_part **ret)
{
    struct sql *q =
        sql_read(w->reader,
                 "SELECT l.part, f.kind, coalesce(f.problem, '" NOT_READ_YET "'), l.is_platform "
                 "FROM content_link l CROSS JOIN content_file f ON f.repo_id = l.repo_id AND f.path = l.part "
                 "WHERE l.repo_id = ? AND l.whole = ?");
    unsigned count = 0;

    *ret = NULL;
    sql_bind(q, "is", w->repo_id, path);
    while (sql_row(q)) {
        *ret = arena_grow(w->arena, *ret, count, sizeof **ret);
        (*ret)[count++] = (struct image_part){ sql_str(q, 0, w->arena), sql_str(q, 1, w->arena),
                                               sql_str(q, 2, w->arena), sql_int(q, 3) != 0 };
    }
    sql_end(q);
    return count;
}

/* True if an SBOM is attached to the manifest, or to each of its platforms. */
/* NOLINTNEXTLINE(misc-no-recursion): VISITS_MOST limits the depth */
static bool image_is_described(struct image_walk *w, const char *path)
{
    enum { VISITS_MOST = 500 };
    unsigned platforms = 0, described_platforms = 0;
    struct image_part *parts;
    bool has_sbom = false;

    if (++w->visits > VISITS_MOST) {
        w->problem = "too many manifests are attached";
        return false;
    }
    unsigned count = image_parts(w, path, &parts);
    for (unsigned i = 0; i < count; i++) {
        if (strcmp(parts[i].kind, CONTENT_UNREAD) == 0) {
            w->problem = parts[i].problem;
        } else if (parts[i].is_platform && strcmp(parts[i].kind, CONTENT_IMAGE) == 0) {
            platforms++;
            described_platforms += image_is_described(w, parts[i].path);
        } else if (strcmp(parts[i].kind, CONTENT_SBOM) == 0 || image_is_described(w, parts[i].path)) {
            has_sbom = true;
        }
    }
    return has_sbom || (platforms && described_platforms == platforms);
}

static void unknown_images(struct meta_reader *r, int64_t repo_id, const char *type,
                           contents_unknown_cb *each, void *arg)
{
    struct sql *q = sql_read(
        r, "SELECT " HOLDER_COLUMNS ", iif(f.kind = '" CONTENT_IMAGE "', NULL, "
           "coalesce(f.problem, '" NOT_READ_YET
           "')) FROM repository r CROSS JOIN artifact a ON a.repo_id = r.id "
           "LEFT JOIN content_file f ON f.repo_id = r.id AND f.path = a.path "
           "WHERE r.id = ? AND a.doc IS NOT NULL AND NOT instr(a.path, ?) AND f.kind IS NOT '" CONTENT_OTHER
           "'");

    sql_bind(q, "is", repo_id, type_versions(type));
    while (sql_row(q)) {
        struct arena a;
        struct image_walk walk = { r, &a, repo_id, .problem = sql_str(q, HOLDER_COLUMN_COUNT, NULL) };
        struct contents_holder holder;
        arena_init(&a);
        bool is_known = image_is_described(&walk, sql_str(q, 3, NULL)) && !walk.problem;
        if (!is_known && holder_read(r, &a, q, &holder))
            each(&holder, walk.problem ? walk.problem : NO_SBOM, arg);
        arena_release(&a);
    }
    sql_end(q);
}

/* A pull does not bring an image's SBOM into a proxy. The cached tags of a name stand for its manifests. */
static void unknown_proxied(struct meta_reader *r, int64_t repo_id, const char *type,
                            contents_unknown_cb *each, void *arg)
{
    struct sql *q = sql_read(r, "SELECT r.name, a.path FROM repository r CROSS JOIN artifact a "
                                "ON a.repo_id = r.id WHERE r.id = ? AND a.doc IS NULL");
    const char *tags = type_versions(type);

    sql_bind(q, "i", repo_id);
    while (sql_row(q)) {
        struct arena a;
        arena_init(&a);
        const char *path = sql_str(q, 1, NULL);
        struct file_identity file = file_identify(&a, type, path);
        const struct contents_holder holder = { repo_id,      sql_str(q, 0, NULL), type, path, file.package,
                                                file.version, .is_image = true };
        bool is_listed = file.version && !file.belongs_to;
        if (is_listed && !strstr(path, tags))
            is_listed = !artifact_has_folder(
                r, repo_id, arena_printf(&a, "%s%.*s", file.package, (int)strlen(tags) - 1, tags));
        if (is_listed)
            each(&holder, "the SBOMs of a proxy's images are not read", arg);
        arena_release(&a);
    }
    sql_end(q);
}

static void unknown_packages(struct meta_reader *r, contents_unknown_cb *each, void *arg)
{
    struct sql *q = sql_read(r, "SELECT " HOLDER_COLUMNS ", coalesce(f.problem, '" NOT_READ_YET "') "
                                "FROM content_file f CROSS JOIN repository r ON r.id = f.repo_id "
                                "CROSS JOIN artifact a ON a.repo_id = f.repo_id AND a.path = f.path "
                                "WHERE f.kind = '" CONTENT_UNREAD "'");
    struct contents_holder holder;
    struct arena a;

    arena_init(&a);
    while (sql_row(q))
        if (!type_has_images(sql_str(q, 2, NULL)) && holder_read(r, &a, q, &holder))
            each(&holder, sql_str(q, HOLDER_COLUMN_COUNT, NULL), arg);
    sql_end(q);
    arena_release(&a);
}

void contents_unknown(struct meta_reader *r, contents_unknown_cb *each, void *arg)
{
    if (!reader_has(r, "content_file"))
        return;
    struct sql *q = sql_read(r, "SELECT id, type FROM repository ORDER BY name");
    while (sql_row(q)) {
        const char *type = sql_str(q, 1, NULL);
        if (type_has_images(type) && type_is_proxy(type))
            unknown_proxied(r, sql_int(q, 0), type, each, arg);
        else if (type_has_images(type))
            unknown_images(r, sql_int(q, 0), type, each, arg);
    }
    sql_end(q);
    unknown_packages(r, each, arg);
}

bool contents_ready(struct meta_reader *r)
{
    if (!reader_has(r, "content_file"))
        return false;
    struct sql *q = sql_read(r, "SELECT 1 FROM artifact WHERE doc > ? LIMIT 1 OFFSET ?");
    sql_bind(q, "ii", contents_cursor(r), (int64_t)2 * CONTENTS_CURSOR_LAG);
    bool is_behind = sql_row(q);
    sql_end(q);
    return !is_behind;
}
