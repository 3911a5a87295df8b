/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the releases of any format through its model (pantera/packages/model.h). */
#include "pantera/packages/model.h"

#include "pantera/packages/rebuild.h"

const struct package_model *package_model(const char *type)
{
    static const struct package_model unknown = { .kind = MODEL_PLAIN_FILES, .plan = rebuild_plan_nothing };
    const struct meta_format *rules = type_rules(type);

    return rules && rules->model ? rules->model : &unknown;
}

bool model_has_loose_files(const struct package_model *m)
{
    return m->kind == MODEL_PLAIN_FILES || m->kind == MODEL_CHECKED_FILES;
}

bool model_has_package_documents(const struct package_model *m)
{
    return m->kind == MODEL_RELEASE_LIST || m->kind == MODEL_DOCUMENT;
}

bool model_has_document(const struct package_model *m)
{
    return model_has_package_documents(m) || m->kind == MODEL_CATALOG;
}

const char *release_variant(struct arena *a, const struct release *r)
{
    return r->variant;
}

enum err package_read_releases(const struct package_model *m, struct arena *a, const char *package,
                               const char *data, size_t size, struct releases *ret, struct why *why)
{
    releases_init(ret, a);
    ret->package = package;
    return m->read(ret, data, size, why);
}

enum err edit_read_releases(const struct releases_edit *edit, struct arena *a, const char *data, size_t size,
                            struct releases *ret, struct why *why)
{
    releases_init(ret, a);
    ret->package = edit->package;
    ret->edit = edit;
    return edit->model->read(ret, data, size, why);
}

/* Pool thread. The releases have an arena of their own, because a change can run many times. */
static enum err edit_run(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why)
{
    const struct releases_edit *edit = u->format;
    struct releases all;
    struct arena a;

    arena_init(&a);
    enum err e = edit_read_releases(edit, &a, data, size, &all, why);
    if (e == OK)
        e = edit->apply(edit, &all, u, why);
    if (e == OK && edit->model->write(&all, ret) != OK)
        e = fail(why, ERR_TOO_BIG, "the index would be larger than %zu bytes", edit->model->limit);
    arena_release(&a);
    return e;
}

const struct package_document *model_document(struct arena *a, const struct package_model *m)
{
    const struct package_document document = { m->content_type, m->limit, edit_run };

    return arena_memdup(a, &document, sizeof document);
}

void package_model_change(struct upload *u, struct releases_edit *edit)
{
    u->format = edit;
    u->document = edit->model->path(&u->arena, edit->package);
    package_change_run(u, model_document(&u->arena, edit->model));
}
