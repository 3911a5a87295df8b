/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the kinds of manifests, and converts between paths and names: pantera/meta/artifacts/manifest.h. */
#include "pantera/meta/artifacts/manifest.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/contents/internal.h"

/* --- names --- */

struct image_reference image_reference_at(struct arena *a, const char *path)
{
    const char *tag = strstr(path, TAGS), *manifest = strstr(path, MANIFESTS);

    if (*path == '.' || (!tag && !manifest))
        return (struct image_reference){ 0 };
    if (tag)
        return (struct image_reference){ .package = arena_strndup(a, path, (size_t)(tag - path)),
                                         .version = arena_strdup(a, tag + strlen(TAGS)),
                                         .is_tag = true };
    return (struct image_reference){ .package = arena_strndup(a, path, (size_t)(manifest - path)),
                                     .version = text_replace(a, manifest + strlen(MANIFESTS), "/", ":") };
}

const char *image_reference_path(struct arena *a, const char *package, const char *version)
{
    if (strchr(version, ':'))
        return arena_printf(a, "%s" MANIFESTS "%s", package, text_replace(a, version, ":", "/"));
    return arena_printf(a, "%s" TAGS "%s", package, version);
}

const char *image_path_to_name(struct arena *a, const char *path)
{
    struct image_reference image = image_reference_at(a, path);

    return image.package ? arena_printf(a, "%s%c%s", image.package, image.is_tag ? ':' : '@', image.version)
                         : path;
}

/* In NAME:TAG@DIGEST the digest decides, as it does for a pull. */
const char *image_name_to_path(struct arena *a, const char *name)
{
    size_t length = strcspn(name, ":@");
    const char *digest = strchr(name, '@');

    if (!name[length])
        return name;
    return image_reference_path(a, arena_strndup(a, name, length), digest ? digest + 1 : name + length + 1);
}

/* --- kinds --- */

/* The row of the manifest that the path ?2 is, or is a tag of. A proxy can have only the tag. */
#define MANIFEST_ROW                                                                                         \
    "repo_id = ?1 AND path = (SELECT iif(instr(a.path, '" TAGS "'), " MANIFEST_OF_TAG ", a.path) "           \
    "FROM artifact a WHERE a.repo_id = ?1 AND a.path = ?2)"
#define SELECT_FACTS                                                                                         \
    "SELECT manifest_kind, (SELECT count FROM download WHERE repo_id = ?1 AND path = m.path) "               \
    "FROM artifact m WHERE " MANIFEST_ROW

struct manifest_facts manifest_facts_get(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                         const char *package, const char *version)
{
    const char *path = image_reference_path(a, package, version);
    struct manifest_facts facts = { 0 };
    struct sql *q = sql_query(r, SELECT_FACTS, repo_id, path);

    if (sql_row(q))
        facts = (struct manifest_facts){ sql_null(q, 0) ? MANIFEST_IMAGE : sql_str(q, 0, a), sql_int(q, 1),
                                         !sql_null(q, 0) };
    sql_end(q);

    const struct contents_holder holder = { .arena = a, .repo_id = repo_id, .path = path, .is_image = true };
    bool may_be_platform = facts.kind && strchr(version, ':') && strcmp(facts.kind, MANIFEST_ATTACHMENT) != 0;
    if (may_be_platform && image_is_listed_by_index(r, &holder))
        facts.kind = MANIFEST_PLATFORM;
    return facts;
}

void manifest_kind_set(struct txn *t, int64_t repo_id, const char *path, const char *kind)
{
    if (kind)
        check(sql_run(
                  t, "UPDATE artifact SET manifest_kind = ?3 WHERE manifest_kind IS NOT ?3 AND " MANIFEST_ROW,
                  repo_id, path, kind) == OK);
}

const char *manifest_kind_get(struct txn *t, int64_t repo_id, const char *path)
{
    return sql_text(t, txn_arena(t), "SELECT manifest_kind FROM artifact WHERE " MANIFEST_ROW, repo_id, path);
}

bool repository_hosts_images(struct txn *t, int64_t repo_id)
{
    const char *type = sql_text(t, txn_arena(t), "SELECT type FROM repository WHERE id = ?", repo_id);

    return type && !type_is_proxy(type) && type_has_images(type);
}
