/* SPDX-License-Identifier: Apache-2.0 */
/* Lists *holders*: images and package versions, each with the *documents* that say what it contains, such as
 * SBOMs, scans and declared dependencies (pantera/meta/contents/holder.h).
 *
 * Each list is one query, whose rows images_list or packages_list turn into holders. The queries use these
 * tables:
 *
 *   content_file         a manifest or a document that the leader has read, or has yet to read
 *   content_link         the file `part` belongs to the file `whole`, as a platform does to its index
 *   content_image        the digests of images
 *   downloaded_version   what was pulled, even if it has been deleted since */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/contents/internal.h"

/* --- images --- */

/* Images outlive their repository in the record of downloads. NULL: there are no images. */
static const char *image_family(struct meta_reader *r, struct arena *a)
{
    return image_family_among(
        sql_read(r, SELECT_DOWNLOADED_FAMILIES " UNION ALL SELECT type FROM repository"), a);
}

/* `q` gives repositories and the paths of manifests. Ends it. */
static void images_list(struct meta_reader *r, const char *family, struct sql *q, contents_holder_cb *each,
                        void *arg)
{
    struct arena a;

    arena_init(&a);
    while (family && sql_row(q)) {
        struct contents_holder h = {
            .arena = &a, .repo_id = sql_int(q, 0), .family = family, .path = sql_str(q, 1, NULL)
        };
        if (image_describe(r, &h) && !image_is_listed_by_index(r, &h))
            each(&h, arg);
        arena_reset(&a);
    }
    sql_end(q);
    arena_release(&a);
}

void contents_each_image(struct meta_reader *r, contents_holder_cb *each, void *arg)
{
    struct arena a;

    arena_init(&a);
    const char *family = image_family(r, &a);
    /* A proxy can have only the tag of an image. The pull of an official image is recorded under its short
     * name too, which has no files. A deleted image that only an agent reports has just its contents. */
    struct sql *q = sql_query(
        r,
        "SELECT r.id, iif(instr(a.path, '" MANIFESTS "'), a.path, " MANIFEST_OF_TAG ") "
        "FROM repository r CROSS JOIN artifact a ON a.repo_id = r.id WHERE r.type IN (?1, ?1 || '-proxy') "
        "AND (instr(a.path, '" MANIFESTS "') OR (r.type <> ?1 AND instr(a.path, '" TAGS "'))) "
        "UNION SELECT r.id, f.path FROM repository r CROSS JOIN content_file f ON f.repo_id = r.id "
        "WHERE r.type IN (?1, ?1 || '-proxy') AND instr(f.path, '" MANIFESTS "') "
        "UNION SELECT repo_id, name || '" MANIFESTS "' || replace(version, ':', '/') "
        "FROM downloaded_version d WHERE family = ?1 AND instr(version, ':') AND NOT EXISTS ("
        "SELECT 1 FROM downloaded_version WHERE family = ?1 AND key = 'library/' || d.key "
        "AND version = d.version AND repo_id = d.repo_id)",
        family);
    images_list(r, family, q, each, arg);
    arena_release(&a);
}

/* From the given rows of content_file up to the images that they are a part of. A scan belongs to each image
 * whose digest is the first folder of its path. */
static const char select_images_with[] =
    "WITH RECURSIVE given AS ("
    "  SELECT f.repo_id, f.path FROM json_each(?) j CROSS JOIN content_file f ON f.id = j.value), "
    "reached (repo_id, path) AS ("
    "  SELECT * FROM given"
    "  UNION SELECT f.repo_id, f.path FROM given g"
    "    CROSS JOIN content_image i ON i.digest = substr(g.path, 1, instr(g.path, '/') - 1)"
    "    CROSS JOIN content_file f ON f.id = i.file_id"
    "  UNION SELECT l.repo_id, l.whole FROM reached x"
    "    CROSS JOIN content_link l ON l.repo_id = x.repo_id AND l.part = x.path) "
    "SELECT x.* FROM reached x CROSS JOIN content_file f ON f.repo_id = x.repo_id AND f.path = x.path "
    "WHERE f.kind = '" CONTENT_IMAGE "'";

/* The same for a schema without content_image. */

void contents_images_with(struct meta_reader *r, const char *ids, contents_holder_cb *each, void *arg)
{
    struct arena a;

    arena_init(&a);
    const char *family = image_family(r, &a);
    images_list(r, family, sql_query(r, select_images_with, ids), each, arg);
    arena_release(&a);
}

const char *contents_image_path(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                                const char *reference)
{
    const char *path = image_reference_path(a, name, reference);

    if (*reference)
        return path;
    struct sql *q = sql_query(r,
                              "SELECT path FROM artifact WHERE repo_id = ?1 AND path > ?2 AND "
                              "path < ?2 || '~' AND NOT instr(path, '" TAGS "sha256-') "
                              "ORDER BY modified_ms DESC LIMIT 1",
                              repo_id, path);
    if (sql_row(q))
        path = sql_str(q, 0, a);
    sql_end(q);
    return path;
}

struct contents_holder image_holder_at(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                       const char *type, const char *path)
{
    struct contents_holder h = {
        .arena = a, .repo_id = repo_id, .family = type_family(a, type), .path = path
    };

    if (strstr(path, TAGS)) {
        struct sql *q = sql_query(r, SELECT_MANIFEST_OF_TAG, repo_id, path);
        if (sql_row(q))
            h.path = sql_str(q, 0, a);
        sql_end(q);
    }
    return h;
}

/* --- packages --- */

/* One row for each document of a package. */
#define SELECT_PACKAGE_FILES                                                                                 \
    "SELECT r.id, r.type, a.path, a.name, ifnull(a.version, ''), f.id, "                                     \
    "iif(f.kind = '" CONTENT_UNREAD "', ifnull(f.problem, '" NOT_READ_YET "'), NULL) "                       \
    "FROM content_file f CROSS JOIN repository r ON r.id = f.repo_id "                                       \
    "CROSS JOIN artifact a ON a.repo_id = f.repo_id AND a.path = f.path AND a.doc NOT NULL "

/* Reads the columns of SELECT_PACKAGE_FILES. IDS can have several documents, between commas.
 * False: the file is a part of an image. */
static bool package_describe(struct meta_reader *r, struct arena *a, struct sql *q,
                             struct contents_holder *ret)
{
    enum { REPO_ID, TYPE, PATH, NAME, VERSION, IDS, PROBLEM };
    const char *type = sql_str(q, TYPE, a);

    if (type_has_images(type))
        return false;
    struct contents_part whole = { .path = sql_str(q, PATH, a),
                                   .is_stored = true,
                                   .problem = sql_str(q, PROBLEM, a) };
    for (char *ids = arena_strdup(a, sql_str(q, IDS, NULL)); ids;)
        part_document_add(r, a, &whole, strtoll(strsep(&ids, ","), NULL, 10));
    *ret = (struct contents_holder){ .arena = a,
                                     .repo_id = sql_int(q, REPO_ID),
                                     .family = type_family(a, type),
                                     .path = whole.path,
                                     .name = sql_str(q, NAME, a),
                                     .version = sql_str(q, VERSION, a),
                                     .parts = arena_memdup(a, &whole, sizeof whole),
                                     .part_count = 1,
                                     .problem = whole.problem };
    return true;
}

/* Ends `q`. */
static void packages_list(struct meta_reader *r, struct sql *q, contents_holder_cb *each, void *arg)
{
    struct contents_holder holder;
    struct arena a;

    arena_init(&a);
    while (sql_row(q)) {
        if (package_describe(r, &a, q, &holder))
            each(&holder, arg);
        arena_reset(&a);
    }
    sql_end(q);
    arena_release(&a);
}

/* A version can have several documents, such as wheels, or an SBOM in two notations. They share a folder,
 * which tells generic files with one name apart. */
void contents_packages_with(struct meta_reader *r, const char *ids, contents_holder_cb *each, void *arg)
{
    struct sql *q = sql_query(
        r,
        "SELECT r.id, r.type, a.path, a.name, ifnull(a.version, ''), group_concat(f.id), "
        "iif(f.kind = '" CONTENT_UNREAD "', ifnull(f.problem, '" NOT_READ_YET "'), NULL) "
        "FROM json_each(?) j CROSS JOIN content_file f CROSS JOIN repository r ON r.id = f.repo_id "
        "CROSS JOIN artifact a ON a.repo_id = f.repo_id AND a.path = f.path AND a.doc NOT NULL "
        "WHERE f.id = j.value GROUP BY r.name, a.name, a.version, "
        "iif(f.kind = '" CONTENT_PACKAGE "', '', rtrim(a.path, replace(a.path, '/', '')))", /* the folder */
        ids);

    packages_list(r, q, each, arg);
}

void contents_each_partly_known(struct meta_reader *r, contents_holder_cb *each, void *arg)
{
    struct sql *q =
        sql_query(r, SELECT_PACKAGE_FILES "WHERE f.kind IN ('" CONTENT_UNREAD "', '" CONTENT_SBOM "') "
                                          "AND (f.dropped OR f.families IS NOT r.type)");

    packages_list(r, q, each, arg);
}

int64_t contents_count_without_sbom(struct meta_reader *r, int64_t repo_id, int64_t limit, bool *ret_has_more)
{
    struct sql *q = sql_query(
        r,
        "SELECT sum(NOT has_sbom), sum(files) FROM (SELECT count(*) files, max(f.kind IS '" CONTENT_SBOM
        "') has_sbom FROM (SELECT name, version, path FROM artifact INDEXED BY artifact_by_name "
        "WHERE repo_id = ?1 AND doc NOT NULL LIMIT ?2) a "
        "LEFT JOIN content_file f ON f.repo_id = ?1 AND f.path = a.path GROUP BY a.name, a.version)",
        repo_id, limit);

    bool has_row = sql_row(q);
    int64_t count = has_row ? sql_int(q, 0) : 0;
    *ret_has_more = has_row && sql_int(q, 1) == limit;
    sql_end(q);
    return count;
}

bool contents_may_lack_downloaded(struct meta_reader *r, int64_t limit)
{
    struct sql *families = sql_read(r, SELECT_DOWNLOADED_FAMILIES);
    bool may_lack = false;

    while (!may_lack && sql_row(families)) {
        const char *family = sql_str(families, 0, NULL);
        if (type_has_images(family))
            continue;
        struct sql *q = sql_query(
            r,
            "SELECT count(*) = ?2 OR count(*) > count(a.path) FROM "
            "(SELECT repo_id, path FROM downloaded_version WHERE family = ?1 LIMIT ?2) d "
            "LEFT JOIN artifact a ON a.repo_id = d.repo_id AND a.path = d.path "
            "AND a.repo_id IN (SELECT id FROM repository)", /* A deleted one keeps its files for undo. */
            family, limit);
        may_lack = sql_row(q) && sql_int(q, 0);
        sql_end(q);
    }
    sql_end(families);
    return may_lack;
}

/* --- both --- */

bool contents_of_file(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                      const char *path, struct contents_holder *ret)
{
    if (!type_has_images(type)) {
        struct sql *q =
            sql_query(r, SELECT_PACKAGE_FILES "WHERE f.repo_id = ? AND f.path = ?", repo_id, path);
        bool found = sql_row(q) && package_describe(r, a, q, ret);
        sql_end(q);
        return found;
    }
    *ret = image_holder_at(r, a, repo_id, type, path);
    return image_describe(r, ret);
}

bool contents_ready(struct meta_reader *r)
{
    bool is_behind =
        sql_exists(r,
                   "SELECT * FROM (SELECT 1 FROM artifact WHERE doc > ? LIMIT 1 OFFSET ?) "
                   "UNION ALL SELECT 1 FROM content_file WHERE due_ms < 0 AND kind <> '" CONTENT_UNREAD "'",
                   contents_cursor(r), (int64_t)2 * CONTENTS_CURSOR_LAG);
    return !is_behind;
}
