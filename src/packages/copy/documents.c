/* SPDX-License-Identifier: Apache-2.0 */
/* Changes the documents of a copy, such as a package's list of versions. It reuses the format's functions for
 * restores and deletions:
 *
 *   target_change   "restores" the version into the target's document, from the source's document
 *   source_change   for a move, "deletes" the version's files from the source's document
 *
 * Those functions take an upload, so c->change is one that is never committed. They list the files that they
 * would restore or delete in its `deleted`, from where this file passes them on to the copy. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/registry/capacity.h"
#include "src/packages/copy/copying.h"

static void text_release(void *text)
{
    buf_free(text);
}

/* Takes `text`. A move changes the source once for each file, so each result replaces the one before. */
static void side_set_text(struct copying *c, struct side *side, struct buf *text)
{
    if (!side->text) {
        side->text = arena_alloc(c->plan.arena, sizeof *side->text);
        buf_init(side->text, 0);
        arena_on_release(c->plan.arena, text_release, side->text);
    }
    buf_free(side->text);
    *side->text = *text;
    side->changes = true;
    side->new_size = text->length;
    side->new_data = text->length ? text->data : NULL;
}

/* Applies a change to the side's newest text. */
static enum err side_change(struct copying *c, struct side *side, const struct package_document *kind)
{
    const char *data = side->changes ? side->new_data : side->data;
    size_t size = side->changes ? side->new_size : side->size;
    struct buf out;

    buf_init(&out, kind->limit);
    budget_begin(size + step_at(c, c->at)->source.size);
    enum err e =
        budget_end(kind->change(&c->change->upload, data, size, &out, &c->why), "the stored index", &c->why);
    if (!e && buf_err(&out))
        e = fail(&c->why, ERR_TOO_BIG, "the index would be larger than %zu bytes", kind->limit);
    if (e == OK)
        side_set_text(c, side, &out);
    else
        buf_free(&out);
    return e == ERR_AGAIN ? OK : e; /* AGAIN: the document needs no change */
}

static enum err target_change(struct copying *c, struct step *s, const char *const *files, unsigned count)
{
    struct publication *p = c->change;
    struct package_restoring r = { .edit = { c->plan.rules->model, c->plan.order.package, releases_restore,
                                             restoring_concerns },
                                   .rules = c->plan.rules,
                                   .before = s->source.data,
                                   .before_size = s->source.size,
                                   .files = files,
                                   .file_count = count,
                                   .copied_version = c->plan.order.version };

    p->deleted_count = 0;
    p->upload.format = &r;
    p->upload.document = s->item.to;
    enum err e = side_change(c, &s->target, s->item.document);
    p->upload.format = NULL;
    if (e == OK && s->target.new_size > s->target.size) {
        struct document_size size = { .text_bytes = s->target.new_size,
                                      .limit_bytes = s->item.document->limit };
        e = capacity_check(c->to.name, s->item.to, size, &c->why);
    }
    for (unsigned i = 0; !e && i < p->deleted_count; i++) /* the files that upload_restore has named */
        copy_add(&c->plan, &(struct copy_item){ .path = p->deleted[i].path });
    if (s->item.lists_versions && r.edit.model->kind == MODEL_RELEASE_LIST && !p->deleted_count)
        c->listed = true;
    return e;
}

static bool is_removed(const struct publication *p, const char *path)
{
    for (unsigned i = 0; i < p->deleted_count; i++)
        if (strcmp(p->deleted[i].path, path) == 0)
            return true;
    return false;
}

static enum err source_change(struct copying *c, struct step *s, const char *const *files, unsigned count)
{
    const struct package_document *removal = s->item.lists_versions ? s->item.document : NULL;
    struct publication *p = c->change;
    struct package_removal r = { .edit = { c->plan.rules->model, c->plan.order.package, releases_remove,
                                           removal_concerns } };
    enum err e = OK;

    p->deleted_count = 0;
    p->upload.format = &r;
    p->upload.document = s->item.path;
    s->source.changes = !removal; /* A change without new data deletes the whole document. */
    /* One call can remove several files. The loop ends early if nothing is left of the document. */
    for (unsigned i = 0; removal && !e && i < count && (!s->source.changes || s->source.new_data); i++)
        if (!is_removed(p, r.path = files[i]))
            e = side_change(c, &s->source, removal);
    p->upload.format = NULL;
    for (unsigned i = 0; i < p->deleted_count; i++) {
        c->removed = arena_grow(c->plan.arena, c->removed, c->removed_count, sizeof *c->removed);
        c->removed[c->removed_count++] = p->deleted[i].path;
    }
    return e;
}

enum err documents_change(struct copying *c, struct step *s)
{
    const char **files = arena_alloc(c->plan.arena, c->plan.count * sizeof *files);
    unsigned count = 0;

    for (unsigned i = 0; i < c->plan.count; i++)
        if (!c->plan.items[i]->document)
            files[count++] = c->plan.items[i]->path;
    enum err e = target_change(c, s, files, count);
    return e || !c->order.move || s->item.shared ? e : source_change(c, s, files, count);
}
