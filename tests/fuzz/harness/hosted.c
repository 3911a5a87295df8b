/* SPDX-License-Identifier: Apache-2.0 */
/* Takes the documents of accepted uploads through the rest of their life: they are read, written again and
 * emptied, with the functions that deletions, retention and promotion use. */
#include <stdio.h>
#include <string.h>

#include "pantera/packages/model.h"
#include "src/packages/publish/publication.h"
#include "tests/fuzz/harness/node.h"

static void step_check(enum err e, const char *step, const struct hosted *h, const struct why *why)
{
    if (e != OK)
        (void)fprintf(stderr, "%s: cannot %s '%s': %s\n", h->repo.type, step, h->document, why_text(why, e));
    check(e == OK);
}

static struct releases releases_of(const struct hosted *h, const struct package_model *model)
{
    const struct packed *stored = node_find(h->document, false);
    struct why why = { "" };
    struct releases all;

    enum err e = package_read_releases(model, &node.arena, h->package, stored ? stored->data : NULL,
                                       stored ? stored->size : 0, &all, &why);
    step_check(e, "read", h, &why);
    return all;
}

static void edit_store(const struct hosted *h, struct releases_edit *edit)
{
    const struct package_document *kind = model_document(&node.arena, edit->model);
    const struct packed *stored = node_find(h->document, false);
    struct publication p = { .upload = { .repo = h->repo.name,
                                         .config = h->repo.config,
                                         .package = h->package,
                                         .document = h->document,
                                         .format = edit } };
    struct why why = { "" };
    struct buf out;

    arena_init(&p.upload.arena);
    buf_init(&out, kind->limit);
    step_check(kind->change(&p.upload, stored->data, stored->size, &out, &why), "change", h, &why);
    node_store(h->document, out.length ? out.data : "", out.length);
    step_check(node_suite_write(&p.upload, &why), "index", h, &why);
    buf_free(&out);
    arena_release(&p.upload.arena);
}

static enum err all_yank(const struct releases_edit *edit, struct releases *all, struct upload *u,
                         struct why *why)
{
    const struct package_model *model = edit->model;
    enum err e = OK;

    for (unsigned i = 0; model->can_yank && e == OK && i < all->count; i++) {
        all->list[i].state = RELEASE_YANKED;
        all->list[i].reason = "a test";
        e = model->amend ? model->amend(&all->list[i], all->arena, why) : OK;
    }
    return e;
}

static void release_remove(const struct hosted *h, const struct package_model *model, const struct release *r)
{
    struct package_removal removal = { .edit = { model, h->package, releases_remove } };

    removal.tree = r->file_count == 0;
    removal.path = removal.tree ? arena_printf(&node.arena, "%s/%s", h->package, r->version) : r->files->path;
    edit_store(h, &removal.edit);
    node.outcome.removed++;
}

static void document_empty(const struct hosted *h, const struct package_model *model)
{
    struct releases all = releases_of(h, model);

    if (all.count == 0)
        return;
    edit_store(h, &(struct releases_edit){ model, h->package, all_yank });
    check(releases_of(h, model).count == all.count);
    while (all.count > 0) {
        unsigned before = all.count;
        release_remove(h, model, &all.list[0]);
        all = releases_of(h, model);
        check(all.count < before);
    }
}

void hosted_remove_all(void)
{
    for (const struct hosted *h = node.hosted; h; h = h->next) {
        const struct package_model *model = package_model(h->repo.type);
        node.repo = h->repo;
        /* Other documents, such as a list of referrers, name no releases. */
        if (model_has_document(model) && strcmp(model->path(&node.arena, h->package), h->document) == 0)
            document_empty(h, model);
    }
}
