/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the bytes that retention frees in the storage (freed.h). */
#include "src/jobs/retention/freed.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/blob_files.h"

/* These bound the work of one page. Beyond them, an object that other pages share counts as kept. */
enum { OTHER_PACKAGES_MAX = 2000, PATHS_MAX = 200000 };

struct freed freed_begin(struct judge *j, struct arena *a)
{
    return (struct freed){ .judge = j,
                           .arena = a,
                           .objects = json_in(a, json_object()),
                           .packages = json_in(a, json_object()),
                           .paths = json_in(a, json_object()) };
}

static void file_note(struct freed *f, const char *path, const char *key, int64_t size)
{
    json_object_set_new_nocheck(f->paths, path, json_null());
    json_object_set_new_nocheck(f->objects, key, json_integer(size));
}

void freed_note_version(struct freed *f, const struct verdict *v)
{
    struct artifact_row row;

    for (unsigned i = 0; i < v->file_count; i++)
        if (judge_file_get(f->judge, f->arena, v->files[i]->path, &row))
            file_note(f, v->files[i]->path, row.key, row.size);
}

void freed_note_parts(struct freed *f, const struct parts_plan *plan)
{
    for (unsigned i = 0; i < plan->doomed_count; i++) {
        const struct retention_part *part = &plan->doomed[i]->part;
        file_note(f, part->path, part->key, part->size);
    }
}

static bool file_next(const struct freed *f, const char *key, struct blob_file *file)
{
    return blob_file_next(f->judge->job->worker.reader, f->arena, key, file);
}

void freed_report(const struct freed *f)
{
    const char *key;
    json_t *size;

    json_object_foreach (f->objects, key, size) {
        bool is_kept = file_next(f, key, &(struct blob_file){ 0 });
        job_add(f->judge->job, "freed_bytes", is_kept ? 0 : json_integer_value(size));
    }
}

/* --- previews --- */

void freed_note_package(struct freed *f, const struct verdicts *all, const struct parts_plan *plan)
{
    json_object_set_new_nocheck(f->packages, plan->package, json_null());
    for (unsigned i = 0; i < all->count; i++)
        if (all->list[i].goes)
            freed_note_version(f, &all->list[i]);
    freed_note_parts(f, plan);
}

/* After an error the files stay, and the package's own page shows why. */
static void other_package_note(struct freed *f, const char *package)
{
    struct verdicts all;
    struct parts_plan plan;
    struct why why = { "" };
    struct arena a;

    if (f->other_packages == OTHER_PACKAGES_MAX || json_object_size(f->paths) >= PATHS_MAX ||
        judge_step(f->judge, &why) != OK)
        return;
    f->other_packages++;
    arena_init(&a);
    (void)verdicts_of(f->judge, &a, package, &all, &why);
    (void)parts_plan_make(&plan, f->judge, &a, package, &all, &why);
    freed_note_package(f, &all, &plan);
    arena_release(&a);
}

static bool is_noted(const struct freed *f, const struct blob_file *file)
{
    return file->repo_id == f->judge->rules->repo_id && json_object_get(f->paths, file->path);
}

/* The row of a layer does not name its image. */
static const char *package_of(const struct freed *f, const struct blob_file *file)
{
    const char *parts = judge_has_parts(f->judge) ? strstr(file->path, "/_") : NULL;

    return parts ? arena_strndup(f->arena, file->path, (size_t)(parts - file->path)) : file->name;
}

static bool loses_all_files(struct freed *f, const char *key)
{
    for (struct blob_file file = { 0 }; file_next(f, key, &file);) {
        if (is_noted(f, &file))
            continue;
        const char *package = file.repo_id == f->judge->rules->repo_id ? package_of(f, &file) : NULL;
        if (package && !json_object_get(f->packages, package))
            other_package_note(f, package);
        if (!is_noted(f, &file))
            return false;
    }
    return true;
}

int64_t freed_forecast(struct freed *f)
{
    json_t *of_this_page = json_in(f->arena, json_object()), *size;
    const char *key;
    int64_t bytes = 0;

    json_object_foreach (f->objects, key, size) {
        struct blob_file first = { 0 };
        if (file_next(f, key, &first) && is_noted(f, &first))
            json_object_set_nocheck(of_this_page, key, size);
    }
    json_object_foreach (of_this_page, key, size)
        if (loses_all_files(f, key))
            bytes += json_integer_value(size);
    return bytes;
}
