/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the workloads that use stored images (pantera/meta/fleet/workload.h). Agents report the images of
 * their workloads as rows of workload_image: a reference's `path`, whose last segment is its `leaf`, its
 * `tag` and `pinned_digest`, and the `digest` that the container really runs.
 *
 * A search collects the rows that fit a file, a digest, a name, a package or a folder in s->matches, which
 * workload.c lists. Its core is workload_search_file, which takes these steps for one tag or manifest:
 *
 *   1. image_identify collects all digests and tags by which a workload can know the image: its own, those of
 *      the indexes that list it, and the digests of its platforms and their configurations.
 *   2. digest_search finds the rows with such a digest, under any name.
 *   3. tag_search finds those with such a tag, if their path leads to this repository (path_reaches).
 *   4. unread_search stands in for the configuration's digest, while the leader has not read the manifest.
 *
 * An *attachment*, such as a signature, is in use if its *subject*, the image that it belongs to, is. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/contents/internal.h"
#include "storage/meta/fleet/internal.h"

enum { RELATIVES_MAX = 1000 }; /* indexes can be nested, and many can share a platform */

/* --- a search --- */

void workload_search_init(struct workload_search *s)
{
    s->prefixes = json_in(s->arena, json_object());
    s->matches = json_in(s->arena, json_object());
    s->is_idle = !sql_exists(s->reader, "SELECT 1 FROM workload_image LIMIT 1");
}

struct workload_search *workload_search_new(struct meta_reader *r, struct arena *a)
{
    struct workload_search *s = arena_alloc(a, sizeof *s);

    s->reader = r;
    s->arena = a;
    workload_search_init(s);
    return s;
}

void workload_search_label(struct workload_search *s, json_t *label)
{
    s->label = json_in(s->arena, label);
}

static void match_add(struct workload_search *s, int64_t image_id, bool is_same_build)
{
    char key[24];

    (void)snprintf(key, sizeof key, "%lld", (long long)image_id);
    const json_t *known = json_object_get(s->matches, key);
    if (!known || (is_same_build && json_is_false(json_array_get(known, 0))))
        json_object_set_new(s->matches, key, json_pack("[b, O?]", is_same_build, s->label));
}

/* Adds the first column of each row to a set, and ends the statement. */
static void keys_take(struct sql *q, json_t *set)
{
    while (sql_row(q))
        json_object_set_new(set, sql_str(q, 0, NULL), json_null());
    sql_end(q);
}

const json_t *search_prefixes(struct workload_search *s, int64_t repo_id)
{
    char key[24];

    (void)snprintf(key, sizeof key, "%lld", (long long)repo_id);
    if (json_object_get(s->prefixes, key))
        return json_object_get(s->prefixes, key);
    json_t *names = json_object();
    struct sql *q =
        sql_query(s->reader,
                  "WITH RECURSIVE serving(name) AS (SELECT name FROM repository WHERE id = ? UNION "
                  "SELECT g.name FROM serving CROSS JOIN repository g CROSS JOIN json_each(g.config, "
                  "'$.repo.members') m WHERE g.type GLOB '*-group' AND m.value = serving.name) "
                  "SELECT name FROM serving",
                  repo_id);
    keys_take(q, names);
    json_object_set_new(s->prefixes, key, names);
    return names;
}

/* The cache of another registry can put any folders before a name. A name without a folder would then fit
 * every namesake, so it stands for the official image. */
static bool path_ends_with_name(struct arena *a, const char *path, const char *name)
{
    const char *full_name = strchr(name, '/') ? name : arena_printf(a, "library/%s", name);

    return strcmp(path, full_name) == 0 || text_has_suffix(path, arena_printf(a, "/%s", full_name));
}

/* True if the folder before the name is one of our repositories of images. */
static bool path_names_repository(struct workload_search *s, const char *path, const char *name)
{
    struct sql *q = sql_query(
        s->reader, "SELECT type FROM repository WHERE '/' || ?1 GLOB '*/' || name || '/' || ?2", path, name);

    bool found = sql_row(q) && type_has_images(sql_str(q, 0, NULL));
    sql_end(q);
    return found;
}

static bool path_reaches(struct workload_search *s, const char *path, int64_t repo_id, const char *name)
{
    struct arena a;

    arena_init(&a);
    bool reaches = json_object_get(reference_names(&a, path, search_prefixes(s, repo_id)), name) ||
                   (path_ends_with_name(&a, path, name) && !path_names_repository(s, path, name));
    arena_release(&a);
    return reaches;
}

/* --- what identifies a manifest --- */

#define SELECT_INDEXES "SELECT whole FROM content_link WHERE repo_id = ? AND part = ? AND is_platform"
#define SELECT_PLATFORMS "SELECT part FROM content_link WHERE repo_id = ? AND whole = ? AND is_platform"

/* The manifest, and those that `step` leads to from there, as keys. */
static json_t *relatives_find(struct workload_search *s, struct arena *a, const char *step, int64_t repo_id,
                              const char *manifest)
{
    json_t *found = json_in(a, json_pack("{s:n}", manifest));

    /* New keys come last, so the loop visits them too. */
    for (void *at = json_object_iter(found); at && json_object_size(found) < RELATIVES_MAX;
         at = json_object_iter_next(found, at)) {
        struct sql *q = sql_query(s->reader, step, repo_id, json_object_iter_key(at));
        keys_take(q, found);
    }
    return found;
}

struct image_identity image_identify(struct workload_search *s, struct arena *a, int64_t repo_id,
                                     const char *manifest)
{
    struct image_identity identity = { .digests = json_in(a, json_object()),
                                       .tags = json_in(a, json_object()),
                                       .indexes = relatives_find(s, a, SELECT_INDEXES, repo_id, manifest) };
    json_t *platforms = relatives_find(s, a, SELECT_PLATFORMS, repo_id, manifest), *unused;
    const char *path;

    json_object_foreach (identity.indexes, path, unused) {
        struct manifest_name name = manifest_name_of(a, repo_id, path);
        if (!name.digest)
            continue;
        json_object_set_new(identity.digests, name.digest, json_null());
        struct sql *q = sql_read(s->reader, SELECT_TAGS);
        manifest_tags_bind(q, a, &name);
        while (sql_row(q))
            json_object_set_new(identity.tags, path_file_name(sql_str(q, 0, NULL)), json_null());
        sql_end(q);
    }
    json_object_foreach (platforms, path, unused) {
        json_object_set_new(identity.digests, manifest_name_of(a, repo_id, path).digest, json_null());
        struct sql *q = sql_query(s->reader,
                                  "SELECT b.digest FROM content_file f CROSS JOIN content_blob b "
                                  "ON b.file_id = f.id WHERE f.repo_id = ? AND f.path = ? AND b.is_config",
                                  repo_id, path);
        keys_take(q, identity.digests);
    }
    json_object_del(identity.indexes, manifest);
    return identity;
}

const char *search_manifest_of_tag(struct workload_search *s, struct arena *a, int64_t repo_id,
                                   const char *tag_path)
{
    return sql_text(s->reader, a, SELECT_MANIFEST_OF_TAG, repo_id, tag_path);
}

/* --- adding images --- */

static void digest_search(struct workload_search *s, const char *digest)
{
    struct sql *q = sql_query(s->reader,
                              "SELECT id FROM workload_image WHERE digest = ?1 "
                              "UNION ALL SELECT id FROM workload_image WHERE pinned_digest = ?1",
                              digest);

    while (sql_row(q))
        match_add(s, sql_int(q, 0), true);
    sql_end(q);
}

/* A pull ignores the tag of a reference that also has a digest. */
static void tag_search(struct workload_search *s, int64_t repo_id, const char *name, const char *tag)
{
    struct sql *q = sql_query(s->reader,
                              "SELECT id, path, digest = '' FROM workload_image INDEXED BY "
                              "workload_image_by_name WHERE leaf = ? AND tag = ? AND pinned_digest = ''",
                              path_file_name(name), tag);

    while (sql_row(q))
        if (path_reaches(s, sql_str(q, 1, NULL), repo_id, name))
            match_add(s, sql_int(q, 0), sql_int(q, 2) != 0);
    sql_end(q);
}

/* Until the leader has read a manifest, any blob of the image can be its configuration. */
static void unread_search(struct workload_search *s, int64_t repo_id, const char *name, const char *manifest)
{
    struct sql *q = sql_query(
        s->reader,
        "SELECT i.id FROM (SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM content_file WHERE repo_id = ?1 "
        "AND path = ?2 AND due_ms IS NULL)) CROSS JOIN workload_image i INDEXED BY workload_image_by_name "
        "CROSS JOIN artifact a WHERE i.leaf IN (?4, '') AND a.repo_id = ?1 AND a.path = ?3 || '/_blobs/' || "
        "replace(iif(i.digest = '', i.pinned_digest, i.digest), ':', '/')",
        repo_id, manifest, name, path_file_name(name));

    while (sql_row(q))
        match_add(s, sql_int(q, 0), false);
    sql_end(q);
}

void workload_search_file(struct workload_search *s, int64_t repo_id, const char *path)
{
    const json_t *unused;
    const char *key;
    struct arena a;

    if (s->is_idle)
        return;
    arena_init(&a);
    struct image_reference image = image_reference_at(&a, path);
    const char *manifest = image.is_tag ? search_manifest_of_tag(s, &a, repo_id, path) : path;
    if (image.package && manifest) {
        struct image_identity identity = image_identify(s, &a, repo_id, manifest);
        json_t *tags = image.is_tag ? json_in(&a, json_pack("{s:n}", image.version)) : identity.tags;
        json_object_foreach (identity.digests, key, unused)
            digest_search(s, key);
        json_object_foreach (tags, key, unused)
            tag_search(s, repo_id, image.package, key);
        unread_search(s, repo_id, image.package, manifest);
    }
    arena_release(&a);
}

void workload_search_image(struct workload_search *s, int64_t repo_id, const char *path)
{
    bool is_tag = image_reference_at(s->arena, path).is_tag;
    const char *manifest = is_tag ? search_manifest_of_tag(s, s->arena, repo_id, path) : path;

    if (manifest)
        workload_search_file(s, repo_id, manifest);
}

void workload_search_digest(struct workload_search *s, const char *digest)
{
    if (s->is_idle)
        return;
    digest_search(s, digest);
    struct sql *q =
        sql_query(s->reader,
                  "SELECT f.repo_id, f.path FROM (SELECT file_id FROM content_image WHERE digest = ?1 UNION "
                  "SELECT file_id FROM content_blob WHERE digest = ?1) d "
                  "CROSS JOIN content_file f ON f.id = d.file_id WHERE f.path NOT NULL",
                  digest);
    while (sql_row(q))
        workload_search_file(s, sql_int(q, 0), sql_str(q, 1, NULL));
    sql_end(q);
}

/* A tag like cosign's "sha256-HEX.sig" belongs to the manifest with that digest. NULL: it is another tag. */
static const char *tag_subject(struct arena *a, const char *tag)
{
    if (strncmp(tag, "sha256-", strlen("sha256-")) != 0)
        return NULL;
    return arena_printf(a, "sha256:%.64s", tag + strlen("sha256-"));
}

/* False: the tag has no subject. */
static bool tag_subject_add(struct arena *a, const char *tag_path, json_t *subjects)
{
    struct image_reference tag = image_reference_at(a, tag_path);
    const char *digest = tag_subject(a, tag.version);

    if (digest)
        json_object_set_new(subjects, image_reference_path(a, tag.package, digest), json_null());
    return digest != NULL;
}

void search_distant_subject(struct workload_search *s, int64_t repo_id, const char *path)
{
    struct image_reference tag = image_reference_at(s->arena, path);
    const char *digest = !s->is_idle && tag.is_tag ? tag_subject(s->arena, tag.version) : NULL;

    if (!digest)
        return;
    bool is_beside_it = sql_exists(s->reader, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?",
                                   repo_id, image_reference_path(s->arena, tag.package, digest));
    if (!is_beside_it)
        workload_search_digest(s, digest);
}

static bool is_attachment(struct workload_search *s, int64_t repo_id, const char *manifest)
{
    return sql_exists(s->reader,
                      "SELECT 1 FROM content_file WHERE repo_id = ? AND path = ? "
                      "AND kind = '" CONTENT_OTHER "'",
                      repo_id, manifest);
}

/* A proxy does not record the subjects of referrers, so these count for every image of their name. */
static void subjects_add(struct workload_search *s, struct arena *a, int64_t repo_id, const char *path,
                         json_t *subjects)
{
    struct image_reference image = image_reference_at(a, path);
    bool has_subject = false;

    if (!image.package)
        return;
    if (image.is_tag) {
        tag_subject_add(a, path, subjects);
        return;
    }
    struct manifest_name name = manifest_name_of(a, repo_id, path);
    struct sql *q = sql_read(s->reader, SELECT_TAGS);
    manifest_tags_bind(q, a, &name);
    while (sql_row(q))
        has_subject |= tag_subject_add(a, sql_str(q, 0, a), subjects);
    sql_end(q);
    if (!has_subject && is_attachment(s, repo_id, path))
        workload_search_name(s, repo_id, image.package);
}

void search_with_subjects(struct workload_search *s, int64_t repo_id, const char *path)
{
    struct arena a;

    if (s->is_idle)
        return;
    arena_init(&a);
    json_t *found = json_in(&a, json_pack("{s:n}", path));
    /* An attachment can have attachments too. New keys come last, so the loop visits them. */
    for (void *at = json_object_iter(found); at && json_object_size(found) < RELATIVES_MAX;
         at = json_object_iter_next(found, at)) {
        workload_search_file(s, repo_id, json_object_iter_key(at));
        subjects_add(s, &a, repo_id, json_object_iter_key(at), found);
    }
    arena_release(&a);
}

/* A manifest that has not been read yet may list the blob too. */
void search_blob(struct workload_search *s, int64_t repo_id, const char *name, const char *digest)
{
    if (s->is_idle)
        return;
    struct sql *q =
        sql_query(s->reader,
                  "SELECT path FROM (SELECT f.repo_id, f.path FROM content_blob b CROSS JOIN content_file f "
                  "ON f.id = b.file_id WHERE b.digest = ?3 UNION ALL SELECT repo_id, path FROM content_file "
                  "INDEXED BY content_file_due WHERE due_ms IS NOT NULL) "
                  "WHERE +repo_id = ?1 AND instr(path, ?2 || '" MANIFESTS "') = 1",
                  repo_id, name, digest);
    while (sql_row(q))
        search_with_subjects(s, repo_id, sql_str(q, 0, NULL));
    sql_end(q);
}

static bool path_has_name(struct arena *a, const char *path, const char *name, const json_t *repos)
{
    return path_ends_with_name(a, path, name) || json_object_get(reference_names(a, path, repos), name);
}

bool workload_search_package(struct workload_search *s, const struct block_subject *wanted)
{
    enum { ID, PATH, TAG, DIGEST, PINNED_DIGEST };
    bool has_found = false;
    struct arena a;

    if (s->is_idle || !type_has_images(wanted->kind))
        return false;
    const struct meta_format *rules = package_rules(s->arena, wanted->kind, wanted->key);
    json_t *repos = json_in(s->arena, json_object());
    keys_take(sql_read(s->reader, "SELECT name FROM repository"), repos);
    struct sql *q = sql_query(s->reader,
                              "SELECT id, path, tag, digest, pinned_digest FROM workload_image "
                              "WHERE leaf = ? AND " IS_IN_USE,
                              path_file_name(wanted->key));
    for (arena_init(&a); sql_row(q); arena_reset(&a)) {
        if (!path_has_name(&a, sql_str(q, PATH, NULL), wanted->key, repos))
            continue;
        for (int column = TAG; column <= PINNED_DIGEST; column++) {
            const char *version = sql_str(q, column, NULL);
            if (!*version || !range_affects(rules, wanted->versions, version))
                continue;
            match_add(s, sql_int(q, ID), true);
            has_found = true;
        }
    }
    sql_end(q);
    arena_release(&a);
    return has_found;
}

void workload_search_name(struct workload_search *s, int64_t repo_id, const char *name)
{
    if (s->is_idle)
        return;
    struct sql *q =
        sql_query(s->reader, "SELECT id, path FROM workload_image WHERE leaf = ?", path_file_name(name));
    while (sql_row(q))
        if (path_reaches(s, sql_str(q, 1, NULL), repo_id, name))
            match_add(s, sql_int(q, 0), true);
    sql_end(q);
}

/* True if the folder has files of the image `name`. */
static bool folder_has_image(struct workload_search *s, int64_t repo_id, const char *folder, const char *name)
{
    return sql_exists(s->reader,
                      "SELECT 1 FROM artifact WHERE repo_id = ?1 AND path > ?3 || '/_' "
                      "AND path < ?3 || '/`' AND (?2 = '' OR instr(path, ?2 || '/') = 1)",
                      repo_id, folder, name);
}

static bool is_group(struct workload_search *s, int64_t repo_id)
{
    return sql_exists(s->reader, "SELECT 1 FROM repository WHERE id = ? AND type GLOB '*-group'", repo_id);
}

/* A group has no files, but the workloads that pull through it need it too. */
void workload_search_folder(struct workload_search *s, int64_t repo_id, const char *folder)
{
    const json_t *is_named;
    const char *name;
    struct arena a;

    if (s->is_idle)
        return;
    bool is_whole_group = !*folder && is_group(s, repo_id);
    const char *part = strstr(folder, "/_");
    const char *image = arena_strndup(s->arena, folder, part ? (size_t)(part - folder) : strlen(folder));
    struct sql *q =
        sql_query(s->reader, "SELECT id, path FROM workload_image WHERE instr('library/' || path, ?)",
                  path_file_name(image));
    for (arena_init(&a); sql_row(q); arena_reset(&a)) {
        json_t *names = reference_names(&a, sql_str(q, 1, NULL), search_prefixes(s, repo_id));
        json_object_foreach (names, name, is_named)
            if (is_whole_group ? json_is_true(is_named) : folder_has_image(s, repo_id, folder, name))
                match_add(s, sql_int(q, 0), true);
    }
    sql_end(q);
    arena_release(&a);
}
