/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the links from one image to its platforms and documents, and decides whether its contents are
 * known.
 *
 * The result is a list of *parts*: parts[0] is the image or index itself, and each platform of an index has
 * one more. A *document* is a list of a part's packages, from an attached SBOM or a scan. A *problem* is the
 * sentence that says why the contents are not known.
 *
 * image_describe_as has the steps. It starts image_walk, in which links_follow and platform_add call each
 * other, and then takes the image's problem from those of its parts. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/contents/internal.h"

enum { VISITS_MAX = 500 };

/* --- manifests --- */

struct manifest_name manifest_name_of(struct arena *a, int64_t repo_id, const char *path)
{
    struct manifest_name m = { .repo_id = repo_id, .path = path };
    const char *folder = strstr(path, MANIFESTS);

    if (folder && *path != '.') {
        m.image = arena_strndup(a, path, (size_t)(folder - path));
        m.digest = text_replace(a, folder + strlen(MANIFESTS), "/", ":");
    }
    return m;
}

const unsigned char *sha256_of_hex(struct arena *a, const char *hex)
{
    unsigned char *sha256 = arena_alloc(a, SHA256_BYTES);

    return strlen(hex) == (size_t)2 * SHA256_BYTES && hex_decode(hex, strlen(hex), sha256) ? sha256 : NULL;
}

void manifest_tags_bind(struct sql *q, struct arena *a, const struct manifest_name *m)
{
    const unsigned char *sha256 = sha256_of_hex(a, path_file_name(m->path));

    sql_with(q, sql_bytes(sha256, SHA256_BYTES), m->repo_id, arena_printf(a, "%s" TAGS, m->image), m->path);
}

bool manifest_was_pulled(struct sql *select_pull, struct arena *a, const char *family,
                         const struct manifest_name *m)
{
    sql_with(select_pull, family, package_key(a, family, m->image), m->digest, m->repo_id);
    return sql_has_row(select_pull);
}

/* A deleted image still matters if somebody has pulled it, or an agent reports it. */
static bool manifest_may_be_running(struct meta_reader *r, const struct contents_holder *h,
                                    const struct manifest_name *m)
{
    return manifest_was_pulled(sql_read(r, SELECT_PULL), h->arena, h->family, m) ||
           image_need_of(r, h->arena, m->repo_id, m->path, NEED_REPORTED).summary;
}

const char *image_family_among(struct sql *select_types, struct arena *a)
{
    const char *family = NULL;

    while (!family && sql_row(select_types))
        if (type_has_images(sql_str(select_types, 0, NULL)))
            family = type_family(a, sql_str(select_types, 0, a));
    sql_end(select_types);
    return family;
}

/* A deleted repository keeps its rows for an undo, but its images count as deleted. */
static bool repository_exists(struct meta_reader *r, int64_t repo_id)
{
    return sql_exists(r, "SELECT 1 FROM repository WHERE id = ?", repo_id);
}

const char *manifest_file(struct meta_reader *r, struct arena *a, const struct manifest_name *m)
{
    if (!repository_exists(r, m->repo_id))
        return NULL;
    struct sql *q =
        sql_query(r, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?", m->repo_id, m->path);

    const char *path = sql_row(q) ? m->path : NULL;
    sql_end(q);
    if (path || !m->digest)
        return path;
    q = sql_read(r, SELECT_TAGS);
    manifest_tags_bind(q, a, m);
    path = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return path;
}

const char *const *contents_tags(struct meta_reader *r, const struct contents_holder *holder)
{
    struct arena *a = holder->arena;
    const char **tags = NULL;
    unsigned count = 0;

    if (holder->is_image) {
        struct manifest_name m = manifest_name_of(a, holder->repo_id, holder->path);
        struct sql *q = sql_read(r, SELECT_TAGS);
        manifest_tags_bind(q, a, &m);
        while (sql_row(q)) {
            tags = (const char **)arena_grow(a, (void *)tags, count, sizeof *tags);
            tags[count++] = path_file_name(sql_str(q, 0, a));
        }
        sql_end(q);
    }
    tags = (const char **)arena_grow(a, (void *)tags, count, sizeof *tags);
    tags[count] = NULL;
    return tags;
}

bool image_is_listed_by_index(struct meta_reader *r, const struct contents_holder *h)
{
    struct sql *q =
        sql_query(r, "SELECT whole FROM content_link WHERE repo_id = ? AND part = ? AND is_platform",
                  h->repo_id, h->path);
    bool has_index = false;

    while (!has_index && sql_row(q)) {
        struct manifest_name index = manifest_name_of(h->arena, h->repo_id, sql_str(q, 0, NULL));
        has_index = manifest_file(r, h->arena, &index) != NULL;
        if (!has_index && h->is_deleted)
            has_index = manifest_may_be_running(r, h, &index);
    }
    sql_end(q);
    return has_index && !*contents_tags(r, h);
}

/* --- documents --- */

#define SELECT_DOCUMENT(facts) "SELECT kind, ifnull(problem, ''), " facts " FROM content_file WHERE id = ?"

void part_document_add(struct meta_reader *r, struct arena *a, struct contents_part *part, int64_t id)
{
    enum { KIND, FROZEN, FAMILIES, DROPPED, TOOL, SCANNED };
    struct sql *q =
        sql_query(r,
                  reader_has(r, "content_image")
                      ? SELECT_DOCUMENT("ifnull(families, ''), dropped, ifnull(tool, ''), scanned_ms")
                      : SELECT_DOCUMENT("'', 0, '', 0"),
                  id);

    if (sql_row(q)) {
        const char *kind = sql_str(q, KIND, NULL);
        struct contents_document d = { .id = id,
                                       .has_vulnerabilities = strcmp(kind, CONTENT_VULNERABILITY_SCAN) == 0,
                                       .families = sql_str(q, FAMILIES, a),
                                       .dropped = sql_int(q, DROPPED),
                                       .tool = sql_str(q, TOOL, a),
                                       .scanned_ms = sql_int(q, SCANNED),
                                       .frozen = sql_int(q, SCANNED) ? sql_str(q, FROZEN, a) : "",
                                       .next = part->documents };
        d.is_sbom = d.scanned_ms ? *d.families != 0 : strcmp(kind, CONTENT_SBOM) == 0;
        part->documents = arena_memdup(a, &d, sizeof d);
    }
    sql_end(q);
}

static bool part_has_sbom(const struct contents_part *part)
{
    for (const struct contents_document *d = part->documents; d; d = d->next)
        if (d->is_sbom)
            return true;
    return false;
}

/* A scan has seen the image itself, so an unreadable attachment no longer matters. */
static const char *part_problem(const struct contents_part *part)
{
    for (const struct contents_document *d = part->documents; d; d = d->next)
        if (d->scanned_ms && d->is_sbom)
            return NULL;
    if (part->problem || part->unscannable || part_has_sbom(part))
        return part->problem;
    return part->documents ? "the scan found no packages" : "no SBOM is attached";
}

/* --- the walk --- */

struct image_walk {
    struct meta_reader *reader;
    struct contents_holder *holder;
    unsigned visits;         /* indexes can share members, and tags can form a circle */
    unsigned platform_links; /* also to platforms that are left out */
    bool takes_absent;       /* platforms count even if they are not stored and nobody has pulled them */
};

static void scans_add(struct image_walk *w, struct contents_part *part)
{
    struct sql *q = sql_query(w->reader,
                              "SELECT id FROM content_file "
                              "WHERE path > ?1 || '/' AND path < ?1 || '0' AND repo_id = ?2",
                              part->digest, SCANS_REPO_ID);

    while (sql_row(q))
        part_document_add(w->reader, w->holder->arena, part, sql_int(q, 0));
    sql_end(q);
}

static void part_append(struct contents_holder *h, const struct contents_part *part)
{
    h->parts = arena_grow(h->arena, h->parts, h->part_count, sizeof *h->parts);
    h->parts[h->part_count++] = *part;
}

static void links_follow(struct image_walk *w, struct contents_part *part, const char *path);

/* NOLINTNEXTLINE(misc-no-recursion): VISITS_MAX limits the depth */
static void platform_add(struct image_walk *w, struct contents_part *index, struct contents_part platform)
{
    struct contents_holder *h = w->holder;
    struct manifest_name m = manifest_name_of(h->arena, h->repo_id, platform.path);
    unsigned links_before = ++w->platform_links;

    platform.digest = m.digest;
    platform.is_stored = (platform.is_stored && repository_exists(w->reader, h->repo_id)) ||
                         manifest_file(w->reader, h->arena, &m);
    if (!platform.is_stored && !w->takes_absent &&
        !manifest_was_pulled(sql_read(w->reader, SELECT_PULL), h->arena, h->family, &m))
        return;
    scans_add(w, &platform);
    links_follow(w, &platform, platform.path);
    if (w->platform_links == links_before) {
        platform.problem = part_problem(&platform);
        part_append(h, &platform);
        return;
    }
    /* The member is an index itself, whose platforms have just been added. */
    for (const struct contents_document *d = platform.documents; d; d = d->next)
        part_document_add(w->reader, h->arena, index, d->id);
}

#define SELECT_LINKS(platform)                                                                               \
    "SELECT l.part, l.is_platform, " platform ", f.id, ifnull(f.kind, ''), "                                 \
    "iif(f.kind = '" CONTENT_UNREAD "', ifnull(f.problem, '" NOT_READ_YET "'), NULL), "                      \
    "EXISTS (SELECT 1 FROM artifact a WHERE a.repo_id = l.repo_id AND a.path = l.part), "                    \
    "iif(f.kind = '" CONTENT_IMAGE "', f.problem, NULL) "                                                    \
    "FROM content_link l LEFT JOIN content_file f ON f.repo_id = l.repo_id AND f.path = l.part "             \
    "WHERE l.repo_id = ? AND l.whole = ?"

/* Gives `part` the documents that are attached to `path`. A deleted attachment counts only for a deleted
 * image. */
/* NOLINTNEXTLINE(misc-no-recursion): VISITS_MAX limits the depth */
static void links_follow(struct image_walk *w, struct contents_part *part, const char *path)
{
    enum { PATH, IS_PLATFORM, PLATFORM, ID, KIND, PROBLEM, IS_STORED, UNSCANNABLE };
    struct meta_reader *r = w->reader;
    struct arena *a = w->holder->arena;
    bool takes_deleted = w->holder->is_deleted || !part->is_stored;

    if (++w->visits > VISITS_MAX)
        return;
    struct sql *q =
        sql_query(r, reader_has(r, "content_image") ? SELECT_LINKS("l.platform") : SELECT_LINKS("NULL"),
                  w->holder->repo_id, path);
    while (sql_row(q)) {
        const char *kind = sql_str(q, KIND, NULL);
        const struct contents_part linked = { .path = sql_str(q, PATH, a),
                                              .platform = sql_str(q, PLATFORM, a),
                                              .is_stored = sql_int(q, IS_STORED) != 0,
                                              .problem = sql_str(q, PROBLEM, a),
                                              .unscannable = sql_str(q, UNSCANNABLE, a) };
        if (sql_int(q, IS_PLATFORM) && strcmp(kind, CONTENT_OTHER) != 0)
            platform_add(w, part, linked);
        else if (!linked.is_stored && !takes_deleted)
            continue;
        else if (linked.problem)
            part->problem = linked.problem;
        else if (strcmp(kind, CONTENT_SBOM) == 0)
            part_document_add(r, a, part, sql_int(q, ID));
        else if (strcmp(kind, CONTENT_OTHER) == 0 || strcmp(kind, CONTENT_IMAGE) == 0)
            links_follow(w, part, linked.path);
    }
    sql_end(q);
}

static void image_walk(struct image_walk *w, struct contents_part whole)
{
    w->holder->part_count = w->visits = w->platform_links = 0;
    w->holder->parts = NULL;
    part_append(w->holder, &whole); /* reserves the first place, since the platforms can move the array */
    scans_add(w, &whole);
    links_follow(w, &whole, whole.path);
    whole.problem = part_problem(&whole);
    w->holder->parts[0] = whole;
}

/* Tools scan one platform of an index and attach the result to the whole, without saying which one it was. So
 * such an SBOM describes a platform only if there is no other. */
static const char *index_problem(const struct image_walk *w)
{
    struct contents_holder *h = w->holder;
    struct strbuf names = strbuf_in(h->arena);
    const char *problem = NULL;

    if (w->platform_links == 1 && !h->parts[0].problem)
        h->parts[1].problem = NULL;
    for (const struct contents_part *p = h->parts + 1; p < h->parts + h->part_count; p++) {
        if (!p->problem)
            continue;
        strbuf_printf(&names, "%s%s", problem ? ", " : "", p->platform ? p->platform : p->digest);
        problem = p->problem;
    }
    if (problem && part_has_sbom(&h->parts[0]))
        problem = "the SBOM attached to the multi-platform image does not say which platform it describes";
    return problem ? arena_printf(h->arena, "%s (%s)", problem, names.text) : NULL;
}

bool contents_are_foreign(const char *unscannable)
{
    return unscannable && strcmp(unscannable, CONTENTS_FOREIGN) == 0;
}

/* A member that cannot run must not hide one that can. */
static const char *holder_unscannable(const struct contents_holder *h)
{
    const char *reason = NULL;

    for (unsigned p = h->part_count > 1 ? 1 : 0; p < h->part_count && !contents_are_foreign(reason); p++)
        if (h->parts[p].unscannable && !part_has_sbom(&h->parts[p]))
            reason = h->parts[p].unscannable;
    return reason;
}

/* Sets `problem` if the manifest has not been read, and `unscannable`. False: it is an attachment. */
static bool manifest_may_be_image(struct meta_reader *r, const struct contents_holder *h,
                                  struct contents_part *whole)
{
    struct sql *q = sql_query(r, "SELECT kind, problem FROM content_file WHERE repo_id = ? AND path = ?",
                              h->repo_id, h->path);

    bool has_row = sql_row(q);
    const char *kind = has_row ? sql_str(q, 0, NULL) : CONTENT_UNREAD;
    const char *problem = has_row ? sql_str(q, 1, h->arena) : NULL;
    bool may_be_image = strcmp(kind, CONTENT_OTHER) != 0;
    if (strcmp(kind, CONTENT_UNREAD) == 0)
        whole->problem = problem ? problem : NOT_READ_YET;
    else
        whole->unscannable = problem;
    sql_end(q);
    return may_be_image;
}

/* `is_served`: the manifest counts as stored, although a proxy may not have kept it. `is_disguised`: it
 * counts as an image, whatever its row says. */
static bool image_describe_as(struct meta_reader *r, struct contents_holder *h, bool is_served,
                              bool is_disguised)
{
    struct manifest_name m = manifest_name_of(h->arena, h->repo_id, h->path);
    struct contents_part whole = { .path = m.path, .digest = m.digest };
    struct image_walk walk = { .reader = r, .holder = h };

    if (!m.digest || (!is_disguised && !manifest_may_be_image(r, h, &whole)))
        return false;
    whole.is_stored = is_served || manifest_file(r, h->arena, &m) != NULL;
    if (!whole.is_stored && !manifest_may_be_running(r, h, &m))
        return false;
    if (!whole.is_stored && whole.problem)
        whole.problem = "the image was deleted, and no list of its packages is stored";
    h->name = m.image;
    h->version = m.digest;
    h->is_image = true;
    h->is_deleted = !whole.is_stored;

    image_walk(&walk, whole);
    if (walk.platform_links && h->part_count == 1) { /* a client with a cache asks only for the index */
        walk.takes_absent = true;
        image_walk(&walk, whole);
    }
    h->problem = h->part_count > 1 ? index_problem(&walk) : h->parts[0].problem;
    h->unscannable = holder_unscannable(h);
    if (walk.visits > VISITS_MAX)
        h->problem = "the image has too many attached manifests";
    return true;
}

bool image_describe(struct meta_reader *r, struct contents_holder *h)
{
    return image_describe_as(r, h, false, false);
}

bool image_describe_served(struct meta_reader *r, struct contents_holder *h, bool is_disguised)
{
    return image_describe_as(r, h, true, is_disguised);
}
