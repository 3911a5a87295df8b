/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the backup that has the package, version or folder, and the paths of its files (retrieval.h). */
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/artifacts/retrieval.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/replay.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/meta/setting.h"
#include "pantera/registry.h"
#include "src/jobs/backup/retrieval/retrieval.h"

struct search {
    struct retrieval *retrieval;
    const char *name, *version; /* version: or NULL */
    const char *source;         /* the repository's name in the backup, or NULL */
    unsigned backups_read;
    bool has_repository;    /* in one of them */
    const char *other_type; /* of a repository with that name; or NULL */
};

/* --- in one backup --- */

static void folder_add(struct retrieval *r, struct arena *a, const char *prefix)
{
    json_array_extend(r->named,
                      retrieval_paths(r->metadata, a, r->source_id, prefix, RETRIEVAL_FILES_MAX + 1));
}

static bool file_add(struct retrieval *r, struct arena *a, const char *path)
{
    struct artifact_row row;

    if (artifact_get(r->metadata, a, r->source_id, path, &row) != OK || row.hidden)
        return false;
    return json_array_append_new(r->named, json_string(path)) == 0;
}

/* An image that is named by its digest brings its tags. */
static void tags_add(struct retrieval *r, struct arena *a, const char *manifest)
{
    struct image_reference image = image_reference_at(a, manifest);
    struct artifact_row wanted, tag;
    const json_t *path;
    size_t i;

    if (!image.package || image.is_tag || artifact_get(r->metadata, a, r->source_id, manifest, &wanted) != OK)
        return;
    const json_t *tags = retrieval_paths(r->metadata, a, r->source_id,
                                         image_reference_path(a, image.package, ""), RETRIEVAL_FILES_MAX);
    json_array_foreach (tags, i, path)
        if (artifact_get(r->metadata, a, r->source_id, json_string_value(path), &tag) == OK &&
            !digests_differ(&tag.digests, &wanted.digests))
            json_array_append_new(r->named, json_copy((json_t *)path));
}

static enum err package_add(const struct search *s, struct arena *a, struct why *why)
{
    struct retrieval *r = s->retrieval;
    const char *type = r->repo.type, *name = s->name, *version = s->version;
    const struct notation *notation = type_rules(type)->notation;
    struct package_file_row *files = arena_alloc(a, (RETRIEVAL_FILES_MAX + 1) * sizeof *files);
    unsigned count = (version ? package_named_files : package_files)(
        r->metadata, a, r->source_id, type, &name, &version, RETRIEVAL_FILES_MAX + 1, files);

    if (count == 0 || !package_is_same(a, type, name, s->name))
        return OK;
    if (notation && notation->parent) { /* The packages inside a version belong to it. */
        folder_add(r, a, version ? arena_printf(a, "%s/%s/", name, version) : arena_printf(a, "%s/", name));
        return OK;
    }
    for (unsigned i = count; i--;)
        json_array_append_new(r->named, json_string(files[i].path));
    return package_files_unambiguous(a, type, s->name, files, count, why);
}

/* In most formats, a folder needs its slash. Otherwise a backup that no longer has the image "team/app" would
 * answer with "team/app/tools". */
static enum err files_find(const struct search *s, struct arena *a, struct why *why)
{
    struct retrieval *r = s->retrieval;
    bool has_images = type_has_parts(r->repo.type);

    if (s->name[strlen(s->name) - 1] == '/') {
        folder_add(r, a, strcmp(s->name, "/") == 0 ? "" : s->name);
        return OK;
    }
    enum err e = package_add(s, a, why);
    if (json_array_size(r->named) == 0 && !s->version &&
        !file_add(r, a, has_images ? image_name_to_path(a, s->name) : s->name) &&
        type_names_paths(r->repo.type))
        folder_add(r, a, arena_printf(a, "%s/", s->name));
    if (has_images && json_array_size(r->named) == 1)
        tags_add(r, a, json_string_value(json_array_get(r->named, 0)));
    return e;
}

/* Follows a rename. The name counts only if the backup does not have this very repository. */
static bool source_find(struct search *s)
{
    struct retrieval *r = s->retrieval;
    struct arena *a = &r->job->arena;
    const char *name = s->source;
    struct repository_row row;

    if (!name)
        name = retrieval_former_name(r->metadata, a, r->repo.id, r->repo.created_ms);
    if (repository_get(r->metadata, a, name ? name : r->repo.name, &row) != OK)
        return false;
    if (strcmp(row.type, r->repo.type) != 0) {
        s->other_type = row.type;
        return false;
    }
    r->source_id = row.id;
    s->has_repository = true;
    return true;
}

/* Leaves the backup open if it has the files. */
static enum err backup_search(struct search *s, const struct backup_entry *b, struct why *why)
{
    struct retrieval *r = s->retrieval;
    struct job *j = r->job;
    const char *path = arena_printf(&j->arena, "%s/retrieved.db", cluster_data_dir(j->worker.cluster));
    struct arena scratch;
    enum err e = backup_metadata(j, r->store, b, path, why);

    e = e ? e : meta_copy_migrate(path, SCHEMA_FLOOR, why);
    if (e == OK)
        r->metadata = meta_frozen_open(path);
    unlink(path);
    if (e != OK)
        return e;
    s->backups_read++;
    arena_init(&scratch);
    if (source_find(s))
        e = files_find(s, &scratch, why);
    arena_release(&scratch);
    if (json_array_size(r->named) > 0) {
        r->backup = b;
        return e;
    }
    meta_reader_close(r->metadata);
    r->metadata = NULL;
    return e;
}

/* --- among the backups --- */

/* Several registries can share a storage location. */
static bool is_of_this_registry(struct job *j, const struct backup_entry *b)
{
    if (b->is_ours || is_this_cluster(j, b->cluster))
        return true;
    return !b->is_of_copy && json_has_text(setting_now(j->worker.reader, PREDECESSORS_SETTING), b->cluster);
}

static enum err backups_search(struct search *s, bool metadata_only, struct why *why)
{
    struct retrieval *r = s->retrieval;

    for (size_t i = r->catalog.count; !r->backup && i--;) {
        const struct backup_entry *b = &r->catalog.entries[i];
        if (!b->manifest || b->metadata_only != metadata_only || !is_of_this_registry(r->job, b))
            continue;
        enum err e = backup_search(s, b, why);
        if (err_is_loss(e) || err_is_archived(e, why) || e == ERR_NOT_IMPLEMENTED)
            job_warn(r->job, "cannot search backup %s: %s", b->name, why->text);
        else if (e != OK)
            return e;
    }
    return OK;
}

static enum err absence_explain(const struct search *s, struct why *why)
{
    const struct retrieval *r = s->retrieval;
    struct arena *a = &r->job->arena;
    const char *storage = json_get_text(r->job->args, "storage");
    const char *backup = json_string_at(r->job->args, "backup");
    const char *place = backup ? arena_printf(a, "backup %.40s", backup)
                               : arena_printf(a, "the backups in storage '%.60s'", storage);
    const char *source = s->source ? s->source : r->repo.name;

    if (s->backups_read == 0)
        return fail(why, ERR_NOT_FOUND,
                    "storage '%.60s' has no usable backup of this registry; choose another location with "
                    "--storage, or name a backup with --backup",
                    storage);
    if (!s->has_repository && s->other_type)
        return fail(why, ERR_CONFLICT,
                    "'%.60s' is a %.30s repository in %s; restore into a hosted repository of that type, "
                    "with --from %.60s",
                    source, s->other_type, place, source);
    if (!s->has_repository)
        return fail(why, ERR_NOT_FOUND,
                    "repository '%.60s' not found in %s; if it had another name, specify that with --from",
                    source, place);
    return fail(why, ERR_NOT_FOUND, "'%.120s%s%.60s' not found in repository '%.60s' in %s%s", s->name,
                s->version ? " " : "", s->version ? s->version : "", source, place,
                s->version || s->name[strlen(s->name) - 1] == '/' || type_names_paths(r->repo.type)
                    ? ""
                    : "; to restore a folder, end its name with a slash");
}

/* A backup without artifacts is the last resort, because it depends on objects that are left elsewhere. */
enum err named_files_find(struct retrieval *r, struct why *why)
{
    struct job *j = r->job;
    const char *backup = json_string_at(j->args, "backup");
    struct search s = { .retrieval = r,
                        .name = json_get_text(j->args, "name"),
                        .version = json_string_at(j->args, "version"),
                        .source = json_string_at(j->args, "from") };
    struct backup_entry *named;
    enum err e = registry_store_open(&j->worker, json_get_text(j->args, "storage"), &r->store, why);

    r->named = json_in(&j->arena, json_array());
    e = e ? e : catalog_load(j, r->store, &r->catalog, why);
    if (e == OK && backup) {
        e = catalog_choose(&r->catalog, backup, &named, why);
        e = e ? e : backup_search(&s, named, why);
    } else if (e == OK) {
        e = lineage_mark(j, r->store, &r->catalog, why);
        e = e ? e : backups_search(&s, false, why);
        e = e ? e : backups_search(&s, true, why);
    }
    if (e == OK && json_array_size(r->named) > RETRIEVAL_FILES_MAX)
        return fail(why, ERR_TOO_BIG, "'%.200s' has more than %d files; restore its parts one at a time",
                    s.name, RETRIEVAL_FILES_MAX);
    return e == OK && !r->backup ? absence_explain(&s, why) : e;
}
