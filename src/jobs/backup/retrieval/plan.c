/* SPDX-License-Identifier: Apache-2.0 */
/* Groups the named files into units, and adds what an undo needs with them (retrieval.h): the index that
 * listed a file and the other files of its release, or the parts of an image. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/meta/artifacts/document_tail.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/purge.h"
#include "pantera/meta/artifacts/retrieval.h"
#include "pantera/packages/model.h"
#include "pantera/registry/tail.h"
#include "src/jobs/backup/retrieval/retrieval.h"

enum { MANIFEST_BYTES_MAX = MIB(16), SET_FILES_MAX = 100 };

struct plan {
    struct retrieval *retrieval;
    struct arena *arena;
    const struct format *format;
    const struct package_model *model;
    struct file_list files;
    json_t *file_numbers, *unit_numbers; /* by path, and by deletion_unit */
    json_t *releases; /* by the path of each index that was read: {path of a file: paths of its release} */
};

static void list_add(struct arena *a, struct file_list *list, struct retrieved_file *file)
{
    list->all = arena_grow(a, list->all, list->count, sizeof *list->all);
    list->all[list->count++] = file;
}

/* NULL: the backup has no such file. */
static struct retrieved_file *file_at(struct plan *p, const char *path)
{
    const struct retrieval *r = p->retrieval;
    const json_t *number = json_object_get(p->file_numbers, path);
    struct retrieved_file file = { 0 };
    struct artifact_row present;

    if (number && p->files.all)
        return p->files.all[json_integer_value(number)];
    if (artifact_get(r->metadata, p->arena, r->source_id, path, &file.row) != OK)
        return NULL;
    file.path = arena_strdup(p->arena, path);
    file.is_wanted = artifact_get(r->job->worker.reader, p->arena, r->repo.id, path, &present) != OK;
    file.differs = !file.is_wanted && digests_differ(&present.digests, &file.row.digests) &&
                   !file_identify(p->arena, r->repo.type, path).is_replaceable;
    json_object_set_new(p->file_numbers, path, json_integer(p->files.count));
    list_add(p->arena, &p->files, arena_memdup(p->arena, &file, sizeof file));
    return p->files.all[p->files.count - 1];
}

static void need_add(struct retrieved_file *file, const char *path)
{
    if (path)
        json_array_append_new(file->needs, json_string(path));
}

/* --- packages --- */

static void releases_note(const struct releases *all, json_t *ret)
{
    for (const struct release *release = all->list; release < all->list + all->count; release++) {
        json_t *paths = json_array();
        for (unsigned f = 0; f < release->file_count; f++) {
            json_array_append_new(paths, json_string(release->files[f].path));
            if (f == 0 || !json_object_get(ret, release->files[f].path)) /* Releases can share a file. */
                json_object_set(ret, release->files[f].path, paths);
        }
        json_decref(paths);
    }
}

static enum err index_read(struct plan *p, const char *package, struct retrieved_file *index, json_t *ret,
                           struct why *why)
{
    struct retrieval *r = p->retrieval;
    struct buf text, tail;
    struct releases all;
    struct arena scratch;

    arena_init(&scratch);
    buf_init(&text, p->model->limit);
    buf_init(&tail, TAIL_BYTES_MAX);
    document_tail_read(r->metadata, r->source_id, index->path, &tail);
    enum err e = content_read(r, index, &text, why);
    if (e == OK && !index->problem) {
        budget_begin_waiting(text.length + tail.length);
        e = tail_merge(r->repo.type, &text, &tail, why);
        e = e ? e : package_read_releases(p->model, &scratch, package, text.data, text.length, &all, why);
        e = budget_end(e, "an index in the backup", why);
        if (e == OK)
            releases_note(&all, ret);
    }
    buf_free(&text);
    buf_free(&tail);
    arena_release(&scratch);
    return e;
}

/* As in an undo, the package's name is the file's path or one of the folders above it. */
static enum err release_needs_find(struct plan *p, struct retrieved_file *file, struct why *why)
{
    char *package = arena_strdup(p->arena, file->path);
    struct retrieved_file *index = NULL;
    enum err e = OK;

    for (char *slash = package + strlen(package); slash && !index; slash = strrchr(package, '/')) {
        *slash = '\0';
        index = file_at(p, p->model->path(p->arena, package));
    }
    if (!index)
        return OK;
    json_t *listed = json_object_get(p->releases, index->path);
    if (!listed) {
        json_object_set_new(p->releases, index->path, listed = json_object());
        e = index_read(p, package, index, listed, why);
    }
    index->is_wanted = true;
    need_add(file, index->path);
    need_add(file, p->model->side_document ? p->model->side_document(p->arena, file->path) : NULL);
    json_array_extend(file->needs, json_object_get(listed, file->path));
    return e;
}

static void set_needs_find(struct plan *p, struct retrieved_file *file)
{
    const struct retrieval *r = p->retrieval;
    const char *name = file->row.name, *version = file->row.version;
    struct package_file_row files[SET_FILES_MAX];
    unsigned count = package_named_files(r->metadata, p->arena, r->source_id, r->repo.type, &name, &version,
                                         SET_FILES_MAX, files);

    for (unsigned i = 0; i < count; i++)
        need_add(file, files[i].path);
}

/* --- images --- */

/* Adds what `source` mentions: the manifest itself, or the list of its referrers. A signature does not bring
 * its image back. */
static enum err mentions_add(struct plan *p, struct retrieved_file *manifest, struct retrieved_file *source,
                             struct format_needs *ret, struct why *why)
{
    struct buf text;

    *ret = (struct format_needs){ 0 };
    buf_init(&text, MANIFEST_BYTES_MAX);
    enum err e = content_read(p->retrieval, source, &text, why);
    if (e == OK && !source->problem)
        (void)p->format->needs(p->arena, manifest->path, text.data, text.length, ret);
    buf_free(&text);
    for (unsigned i = 0; i < ret->count; i++)
        if (!ret->belongs_to || strcmp(ret->paths[i], ret->belongs_to) != 0)
            need_add(manifest, ret->paths[i]);
    return e;
}

static enum err image_needs_find(struct plan *p, struct retrieved_file *file, struct why *why)
{
    const struct retrieval *r = p->retrieval;
    struct arena *a = p->arena;
    struct image_reference image = image_reference_at(a, file->path);
    struct format_needs needs;
    char hex[65];

    if (!image.package)
        return OK;
    if (image.is_tag) {
        hex_encode(file->row.digests.sha256, sizeof file->row.digests.sha256, hex);
        need_add(file, image_reference_path(a, image.package, arena_printf(a, "sha256:%s", hex)));
        return OK;
    }
    const char *signatures = image_reference_path(a, image.package, text_replace(a, image.version, ":", "-"));
    json_array_extend(file->needs,
                      retrieval_paths(r->metadata, a, r->source_id, signatures, RETRIEVAL_FILES_MAX));
    enum err e = mentions_add(p, file, file, &needs, why);
    struct retrieved_file *referrers = e == OK && needs.list ? file_at(p, needs.list) : NULL;
    if (!referrers)
        return e;
    need_add(file, referrers->path);
    return mentions_add(p, file, referrers, &needs, why);
}

/* --- units --- */

/* What the repository has is whole, so only the other files have needs. */
static enum err needs_find(struct plan *p, struct retrieved_file *file, struct why *why)
{
    if (file->needs || !file->is_wanted || file->row.hidden)
        return OK;
    file->needs = json_in(p->arena, json_array());
    if (p->model->kind == MODEL_FILE_SETS)
        set_needs_find(p, file);
    if (p->model->kind == MODEL_GRAPH)
        return image_needs_find(p, file, why);
    return model_has_document(p->model) ? release_needs_find(p, file, why) : OK;
}

/* A layer may belong to other images too, so only visible files count. */
static bool stays_purged(const struct retrieval *r, const struct retrieved_file *file)
{
    struct meta_reader *reader = r->job->worker.reader;
    const unsigned char *sha256 = file->row.digests.sha256;

    if (!file->is_wanted || file->row.hidden || json_flag_at(r->job->args, "include_purged"))
        return false;
    return file_was_purged(reader, r->repo.id, file->path, sha256) ||
           file_was_purged(reader, r->source_id, file->path, sha256);
}

static enum err unit_complete(struct plan *p, struct retrieved_unit *unit, struct why *why)
{
    enum err e = job_step(p->retrieval->job, why);

    unit->own_count = unit->files.count;
    unit->is_present = true;
    for (unsigned i = 0; i < unit->own_count; i++) {
        struct retrieved_file *file = unit->files.all[i];
        unit->is_present &= !file->is_wanted && !file->differs;
        unit->has_conflict |= file->differs;
        file->last_unit = unit;
    }
    for (unsigned i = 0; e == OK && !unit->has_conflict && i < unit->files.count; i++) {
        const json_t *path;
        size_t k;
        unit->was_purged = stays_purged(p->retrieval, unit->files.all[i]);
        if (unit->was_purged)
            break;
        e = needs_find(p, unit->files.all[i], why);
        json_array_foreach (unit->files.all[i]->needs, k, path) {
            struct retrieved_file *needed = file_at(p, json_string_value(path));
            if (!needed || needed->last_unit == unit)
                continue;
            needed->last_unit = unit;
            list_add(p->arena, &unit->files, needed);
        }
    }
    return e;
}

static void named_add(struct plan *p, struct retrieved_file *file)
{
    struct retrieval *r = p->retrieval;
    const struct deletion_file described = { .path = file->path,
                                             .name = file->row.name,
                                             .version = file->row.version };
    const char *name = deletion_unit(p->arena, r->repo.type, &described);

    if (!json_object_get(p->unit_numbers, name)) {
        json_object_set_new(p->unit_numbers, name, json_integer(r->unit_count));
        r->units = arena_grow(p->arena, r->units, r->unit_count, sizeof *r->units);
        r->units[r->unit_count++] =
            (struct retrieved_unit){ .title = deletion_file_title(p->arena, r->repo.type, &described) };
    }
    list_add(p->arena, &r->units[json_integer_value(json_object_get(p->unit_numbers, name))].files, file);
}

enum err units_plan(struct retrieval *r, struct why *why)
{
    struct arena *a = &r->job->arena;
    struct plan p = { .retrieval = r,
                      .arena = a,
                      .format = format_find(r->repo.type),
                      .model = package_model(r->repo.type),
                      .file_numbers = json_in(a, json_object()),
                      .unit_numbers = json_in(a, json_object()),
                      .releases = json_in(a, json_object()) };
    enum err e = OK;

    for (size_t i = 0; i < json_array_size(r->named); i++)
        named_add(&p, file_at(&p, json_string_value(json_array_get(r->named, i))));
    for (unsigned i = 0; e == OK && i < r->unit_count; i++)
        e = unit_complete(&p, &r->units[i], why);
    return e;
}

const char *unit_obstacle(const struct retrieved_unit *unit)
{
    if (unit->has_conflict)
        return "it exists with different content; to get the backed-up content, delete it first";
    if (unit->was_purged)
        return "it was purged; to restore it anyway, use --include-purged";
    for (unsigned i = 0; i < unit->files.count; i++)
        if (unit->files.all[i]->problem)
            return unit->files.all[i]->problem;
    return NULL;
}

static void wanted_list(struct retrieval *r, bool hidden, struct file_list *list)
{
    for (const struct retrieved_unit *unit = r->units; unit < r->units + r->unit_count; unit++) {
        if (unit_obstacle(unit))
            continue;
        for (unsigned i = 0; i < unit->files.count; i++) {
            struct retrieved_file *file = unit->files.all[i];
            if (!file->is_wanted || file->is_listed || file->row.hidden != hidden)
                continue;
            file->is_listed = true;
            list_add(&r->job->arena, list, file);
        }
    }
}

struct file_list wanted_files(struct retrieval *r)
{
    struct file_list list = { 0 };

    wanted_list(r, true, &list);
    wanted_list(r, false, &list);
    for (unsigned i = 0; i < list.count; i++)
        list.all[i]->is_listed = false;
    return list;
}
