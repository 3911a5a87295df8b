/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the files of the version or folder that is to be copied. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/completion.h"
#include "pantera/meta/artifacts/package.h"
#include "src/packages/copy/copying.h"

enum { PAGE = 100 };

/* One item more than COPY_FILES gets in, so that copy.c notices the excess. */
void copy_add(struct copy_plan *plan, const struct copy_item *item)
{
    struct copying *c = container_of(plan, struct copying, plan);

    if (plan->count > COPY_FILES || (!item->is_alias && json_object_get(c->paths, item->path)))
        return;
    json_object_set_new(c->paths, item->path, json_true());
    struct step *s = arena_alloc(plan->arena, sizeof *s);
    s->item = *item;
    s->item.to = item->to ? item->to : item->path;
    plan->items = arena_grow(plan->arena, plan->items, plan->count, sizeof *plan->items);
    plan->items[plan->count++] = &s->item;
}

struct copy_source copy_source_of(const struct copy_item *item)
{
    const struct step *s = container_of((struct copy_item *)item, struct step, item);

    if (!s->file.path)
        return (struct copy_source){ 0 };
    return (struct copy_source){ &s->file.digests, s->file.content_type, s->source.data, s->source.size };
}

void copy_add_folder(struct copy_plan *plan, const char *folder, const struct copy_item *like)
{
    const struct copying *c = container_of(plan, struct copying, plan);
    const char *prefix = *folder ? arena_printf(plan->arena, "%s/", folder) : "", *after = prefix;
    struct artifact_file files[PAGE];
    struct copy_item item = *like;

    for (unsigned n = PAGE; n == PAGE && plan->count <= COPY_FILES;) {
        n = artifact_files(c->task.worker->reader, plan->arena, plan->from->id, after, PAGE, files);
        for (unsigned i = 0; i < n; i++) {
            if (strncmp(files[i].path, prefix, strlen(prefix)) != 0)
                return;
            item.path = after = files[i].path;
            copy_add(plan, &item);
        }
    }
}

static bool is_complete(const struct copying *c, const struct repo *from, const char *path)
{
    return release_is_complete(c->task.worker->reader, from->id, from->type, path);
}

/* An error has no warnings, so it names what else the user will need. */
static enum err incomplete_refuse(struct copying *c, const char *path)
{
    const char *needed = json_get_text(json_array_get(c->result.left_behind, 0), "package");

    return fail(&c->why, ERR_CONFLICT,
                "'%.110s' belongs to an incomplete version; finish its upload, or delete the version%s%.60s",
                path, *needed ? ". The target also lacks " : "", needed);
}

enum err plan_completeness_check(struct copying *c, const struct repo *from)
{
    for (unsigned i = 0; i < c->plan.count; i++) {
        const struct step *s = step_at(c, i);
        if (!s->file.path || s->file.hidden || is_complete(c, from, s->item.path))
            continue;
        /* A part that lacks its last file, such as a Conan binary, is incomplete in the target too. */
        bool stays_incomplete = file_identify(&c->try_arena, from->type, s->item.path).completed_by != NULL;
        bool is_requested_version = i == 0 && !c->order.path;
        if (is_requested_version || !stays_incomplete)
            return incomplete_refuse(c, s->item.path);
    }
    return OK;
}

static enum err version_add(struct copying *c)
{
    struct copy_plan *plan = &c->plan;
    struct copy_order *o = &plan->order;
    struct package_file_row *rows = arena_alloc(plan->arena, (COPY_FILES + 1) * sizeof *rows);
    unsigned n = package_named_files(c->task.worker->reader, plan->arena, plan->from->id, plan->from->type,
                                     &o->package, &o->version, COPY_FILES + 1, rows);
    enum err e = package_files_unambiguous(plan->arena, plan->from->type, o->package, rows, n, &c->why);

    if (e)
        return e;
    if (n > 0) {
        struct arena *a = &plan->req->arena;
        c->result.package = arena_strdup(a, package_title(a, plan->from->type, o->package, rows->path));
        c->result.version = arena_strdup(a, o->version);
    }
    o->to_package = o->to_package ? o->to_package : o->package;
    o->to_version = o->to_version ? o->to_version : o->version;
    bool has_release = false; /* a snapshot is then copied without its unfinished builds */
    for (unsigned i = 0; i < n && !has_release; i++)
        has_release = is_complete(c, plan->from, rows[i].path);
    bool is_too_large = n > COPY_FILES; /* and must not be cut to size */
    while (n-- > 0)                     /* the oldest first, as they were published */
        if (!has_release || is_too_large || is_complete(c, plan->from, rows[n].path))
            copy_add(plan, &(struct copy_item){ .path = rows[n].path });
    return plan->count ? OK
                       : fail(&c->why, ERR_NOT_FOUND, "'%.60s' does not contain %.100s %.72s", o->from,
                              o->package, o->version);
}

static const char *path_join(struct arena *a, const char *folder, const char *rest)
{
    return *folder ? arena_printf(a, "%s/%s", folder, rest) : rest;
}

static enum err path_add(struct copying *c)
{
    struct copy_plan *plan = &c->plan;
    struct copy_order *o = &plan->order;
    size_t skipped = *o->path ? strlen(o->path) + 1 : 0;
    struct stored_file file;

    o->to_path = o->to_path ? o->to_path : o->path;
    if (!stored_file_get(c->task.worker, plan->arena, plan->from->id, o->path, &file)) {
        if (!*o->to_path)
            return fail(&c->why, ERR_BAD_REQUEST, "the destination path cannot be empty when copying a file");
        copy_add(plan, &(struct copy_item){ .path = o->path, .to = o->to_path });
        return OK;
    }
    copy_add_folder(plan, o->path, &(struct copy_item){ 0 });
    for (unsigned i = 0; i < plan->count; i++)
        plan->items[i]->to = path_join(plan->arena, o->to_path, plan->items[i]->path + skipped);
    return plan->count ? OK
                       : fail(&c->why, ERR_NOT_FOUND, "'%.60s' does not contain '%.150s'", o->from, o->path);
}

enum err plan_make(struct copying *c, const struct repo *from, const struct repo *to)
{
    c->plan = (struct copy_plan){
        .arena = &c->try_arena, .order = c->order, .req = c->task.req, .from = from, .to = to
    };
    c->paths = json_in(&c->try_arena, json_object());
    enum err e = c->order.path ? path_add(c) : version_add(c);
    if (!e)
        e = c->complete(&c->plan, &c->why);
    c->plan.req = NULL;
    c->plan.from = c->plan.to = NULL;
    return e;
}
