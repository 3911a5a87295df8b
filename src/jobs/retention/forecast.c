/* SPDX-License-Identifier: Apache-2.0 */
/* Predicts which files the evaluation of the next packages will read (verdict.h). Packages are evaluated one
 * at a time, but a read can take along others, since the wait for the bucket is the same. A wrong prediction
 * costs only time. */
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/jobs/retention/trial.h"

void judge_expect(struct judge *j, const char *const *packages, unsigned count)
{
    struct forecast *f = &j->forecast;

    if (packages && f->packages && count > f->count) /* The forecast is past this package already. */
        return;
    f->packages = packages;
    f->count = count;
    f->taken = 0;
    json_array_clear(f->paths);
    json_object_clear(f->unselected);
}

static void linking_files_add(const struct judge *j, const struct verdict *v, json_t *paths)
{
    for (unsigned i = 0; i < v->file_count; i++)
        if (text_has_suffix(v->files[i]->path, j->model->linking))
            json_array_append_new(paths, json_string(v->files[i]->path));
}

/* Replaces the forecast's paths with those of the next package. */
static void package_predict(struct judge *j, struct forecast *f)
{
    bool has_document = model_has_package_documents(j->model);
    struct arena a;

    arena_init(&a);
    struct trial t = {
        .judge = j, .arena = &a, .package = *f->packages, .alone = true, .reads_nothing = true
    };
    f->packages++;
    f->count--;
    f->taken = 0;
    json_array_clear(f->paths);
    trial_evaluate(&t);
    bool is_selected = false;
    for (const struct verdict *v = t.all.list; v < t.all.list + t.all.count; v++) {
        is_selected = is_selected || v->goes || v->spared;
        if (v->goes && j->model->linking)
            linking_files_add(j, v, f->paths);
        else if (v->goes && has_document && json_array_size(f->paths) == 0)
            json_array_append_new(f->paths, json_string(j->model->path(&a, t.package)));
    }
    if (!is_selected)
        json_object_set_new_nocheck(f->unselected, t.package, json_null());
    arena_release(&a);
}

bool judge_found_unselected(const struct judge *j, const char *package)
{
    return json_object_get(j->forecast.unselected, package) != NULL;
}

const char *judge_predict(struct judge *j, struct arena *a)
{
    struct forecast *f = &j->forecast;

    while (f->taken == json_array_size(f->paths)) {
        if (f->count == 0 || judge_step(j, NULL) != OK)
            return NULL;
        package_predict(j, f);
    }
    return arena_strdup(a, json_string_value(json_array_get(f->paths, f->taken++)));
}
