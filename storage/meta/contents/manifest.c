/* SPDX-License-Identifier: Apache-2.0 */
/* Answers questions about one manifest: its name, its tags, whether it is stored, and whether it may be
 * running somewhere.
 *
 * A manifest goes by the path IMAGE/_manifests/sha256/HEX. A proxy may have stored it only as a tag, at
 * IMAGE/_tags/TAG, which is a file with the same bytes. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/contents/internal.h"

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

bool manifest_may_be_running(struct meta_reader *r, const struct contents_holder *h,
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

bool repository_is_present(struct meta_reader *r, int64_t repo_id)
{
    return sql_exists(r, "SELECT 1 FROM repository WHERE id = ?", repo_id);
}

const char *manifest_file(struct meta_reader *r, struct arena *a, const struct manifest_name *m)
{
    if (!repository_is_present(r, m->repo_id))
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
