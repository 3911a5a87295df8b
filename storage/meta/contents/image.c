/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the lists of an image's packages, and decides whether its contents are known.
 *
 * The result is in a *holder* (holder.h), as a list of *parts*: parts[0] is the image or index itself, and
 * each platform of an index has one more. A *document* is a list of a part's packages, from an attached SBOM
 * or a scan. A part has a *problem* if its contents are not known, and is *unscannable* if no scanner could
 * read it, like a chart. Both are sentences for users. The README shows how manifests are *linked*.
 *
 * image_describe_as has the steps:
 *
 *   1. Stop if the manifest is an attachment, or if it is deleted and cannot be running.
 *   2. image_walk follows its links. links_follow collects the documents of one part, and calls platform_add
 *      for each platform, which calls links_follow for that new part. A platform is left out if it is not
 *      stored and nobody has pulled it.
 *   3. If that has left out every platform, walk again and take them all.
 *   4. Derive the image's problem from those of its parts. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "storage/meta/contents/internal.h"

enum { VISITS_MAX = 500 };

/* --- documents --- */

#define SELECT_DOCUMENT                                                                                      \
    "SELECT kind, ifnull(problem, ''), ifnull(families, ''), dropped, ifnull(tool, ''), scanned_ms "         \
    "FROM content_file WHERE id = ?"

void part_document_add(struct meta_reader *r, struct arena *a, struct contents_part *part, int64_t id)
{
    enum { KIND, FROZEN, FAMILIES, DROPPED, TOOL, SCANNED };
    struct sql *q = sql_query(r, SELECT_DOCUMENT, id);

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
    unsigned platform_links; /* the platforms that it has met, including those that it has left out */
    enum { PLATFORMS_IN_USE, PLATFORMS_ALL } takes; /* In use means stored, or pulled by someone. */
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

static bool links_follow(struct image_walk *w, struct contents_part *part, const char *path);

static bool platform_is_taken(const struct image_walk *w, const struct contents_part *platform,
                              const struct manifest_name *m)
{
    return platform->is_stored || w->takes == PLATFORMS_ALL ||
           manifest_was_pulled(sql_read(w->reader, SELECT_PULL), w->holder->arena, w->holder->family, m);
}

/* NOLINTNEXTLINE(misc-no-recursion): VISITS_MAX limits the depth */
static void platform_add(struct image_walk *w, struct contents_part *index, struct contents_part platform)
{
    struct contents_holder *h = w->holder;
    struct manifest_name m = manifest_name_of(h->arena, h->repo_id, platform.path);

    w->platform_links++;
    platform.digest = m.digest;
    platform.is_stored = (platform.is_stored && repository_is_present(w->reader, h->repo_id)) ||
                         manifest_file(w->reader, h->arena, &m);
    if (!platform_is_taken(w, &platform, &m))
        return;
    scans_add(w, &platform);
    bool is_index = links_follow(w, &platform, platform.path);
    if (!is_index) {
        platform.problem = part_problem(&platform);
        part_append(h, &platform);
        return;
    }
    /* Its platforms have just been added, and its own documents go to the outer index. */
    for (const struct contents_document *d = platform.documents; d; d = d->next)
        part_document_add(w->reader, h->arena, index, d->id);
}

#define SELECT_LINKS                                                                                         \
    "SELECT l.part, l.is_platform, l.platform, f.id, ifnull(f.kind, ''), "                                   \
    "iif(f.kind = '" CONTENT_UNREAD "', ifnull(f.problem, '" NOT_READ_YET "'), NULL), "                      \
    "EXISTS (SELECT 1 FROM artifact a WHERE a.repo_id = l.repo_id AND a.path = l.part), "                    \
    "iif(f.kind = '" CONTENT_IMAGE "', f.problem, NULL) "                                                    \
    "FROM content_link l LEFT JOIN content_file f ON f.repo_id = l.repo_id AND f.path = l.part "             \
    "WHERE l.repo_id = ? AND l.whole = ?"

/* Gives `part` the documents that are attached to `path`, and returns true if `path` has platforms. A deleted
 * attachment counts only for a deleted image. */
/* NOLINTNEXTLINE(misc-no-recursion): VISITS_MAX limits the depth */
static bool links_follow(struct image_walk *w, struct contents_part *part, const char *path)
{
    enum { PATH, IS_PLATFORM, PLATFORM, ID, KIND, PROBLEM, IS_STORED, UNSCANNABLE };
    struct meta_reader *r = w->reader;
    struct arena *a = w->holder->arena;
    bool is_deleted = w->holder->is_deleted || !part->is_stored;
    bool has_platforms = false;

    if (++w->visits > VISITS_MAX)
        return false;
    struct sql *q = sql_query(r, SELECT_LINKS, w->holder->repo_id, path);
    while (sql_row(q)) {
        const char *kind = sql_str(q, KIND, NULL);
        const struct contents_part linked = { .path = sql_str(q, PATH, a),
                                              .platform = sql_str(q, PLATFORM, a),
                                              .is_stored = sql_int(q, IS_STORED) != 0,
                                              .problem = sql_str(q, PROBLEM, a),
                                              .unscannable = sql_str(q, UNSCANNABLE, a) };
        bool is_attachment = strcmp(kind, CONTENT_OTHER) == 0; /* An index can list those too. */

        if (sql_int(q, IS_PLATFORM) && !is_attachment) {
            has_platforms = true;
            platform_add(w, part, linked);
            continue;
        }
        if (!linked.is_stored && !is_deleted)
            continue;
        if (linked.problem)
            part->problem = linked.problem;
        else if (strcmp(kind, CONTENT_SBOM) == 0)
            part_document_add(r, a, part, sql_int(q, ID));
        else if (is_attachment || strcmp(kind, CONTENT_IMAGE) == 0) /* Its layers may be SBOMs. */
            has_platforms |= links_follow(w, part, linked.path);
    }
    sql_end(q);
    return has_platforms;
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

/* Returns why some part cannot be scanned, or NULL. A part with *foreign* layers, which are on another
 * server, comes first: it can run, so it must not hide behind a chart or the like, which cannot. */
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
    struct image_walk walk = { .reader = r, .holder = h, .takes = PLATFORMS_IN_USE };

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
        walk.takes = PLATFORMS_ALL;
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
