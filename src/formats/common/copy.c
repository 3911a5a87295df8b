/* SPDX-License-Identifier: Apache-2.0 */
/* Begins a copy or move between hosted repositories (pantera/format/copy.h). format_copy checks the
 * permissions and the request, and hands it to package_copy. That lists the files in a plan, and calls
 * plan_complete, where the format adds what else belongs to the version. */
#include "pantera/format/copy.h"

#include <string.h>

#include "pantera/format.h"
#include "pantera/format/inventory.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/parts.h"

static enum err repo_permitted(struct http_request *req, const char *name, enum repo_action action,
                               const struct repo **ret, struct why *why)
{
    *ret = registry_repo(worker_of(req)->registry, name);
    if (!*ret || !may_repo(req->principal, name, action))
        return refusal_repo(req->principal, name, *ret != NULL, action, why);
    if (repository_kind(*ret) != REPO_LOCAL)
        return fail_input(why, name, "'%.200s' is not a hosted repository", name);
    return OK;
}

static bool differs(const char *name, const char *new_name)
{
    return new_name && (!name || strcmp(name, new_name) != 0);
}

static bool is_within(const char *path, const char *folder)
{
    size_t n = strlen(folder);

    return strncmp(path, folder, n) == 0 && (!n || !path[n] || path[n] == '/');
}

static enum err order_check(const struct copy_order *o, const struct format *format, struct why *why)
{
    bool new_name = differs(o->package, o->to_package) || differs(o->version, o->to_version);
    bool new_path = differs(o->path, o->to_path), in_place = strcmp(o->from, o->to) == 0;

    if (o->path ? o->package || o->version : !o->package || !o->version || !*o->version)
        return fail(why, ERR_BAD_REQUEST, "specify either a package and version, or a path");
    if (o->path && !model_has_loose_files(format->rules.model))
        return fail(why, ERR_BAD_REQUEST,
                    "specify a package and version instead of a path, because %s repositories do not support "
                    "copying individual files",
                    format->name);
    if (new_name && (o->path || !format->rules.versions))
        return fail(why, ERR_BAD_REQUEST, "only an image can be given a new name or tag");
    if (new_path && (!o->path || format->rules.model->kind != MODEL_PLAIN_FILES))
        return fail(why, ERR_BAD_REQUEST, "a different target path is supported only in file repositories");
    if (in_place && !new_name &&
        (!new_path || is_within(o->path, o->to_path) || is_within(o->to_path, o->path)))
        return fail(why, ERR_BAD_REQUEST, "the source and target overlap; choose another repository or path");
    return OK;
}

static enum err plan_complete(struct copy_plan *plan, struct why *why)
{
    const struct format *format = format_find(plan->from->format);
    const struct package_model *model = format->rules.model;

    plan->rules = &format->rules;
    if (model_has_document(model))
        copy_add(plan, &(struct copy_item){ .path = model->path(plan->arena, plan->order.package),
                                            .document = model_document(plan->arena, model),
                                            .lists_versions = true });
    /* Without documents and rules of a format, a copy replaces files as an upload does. */
    for (unsigned i = 0; model_has_loose_files(model) && i < plan->count; i++)
        plan->items[i]->rule = FILE_REPLACE;
    plan->has_contents = inventory_wanted;
    plan->names_needs = format_has_contents;
    plan->needs_read = format_needs_read;
    return format->copy ? format->copy(plan, why) : OK;
}

void format_copy(struct http_request *req, const struct copy_order *order, copy_cb *done)
{
    const struct repo *from = NULL, *to = NULL;
    struct why why = { "" };
    enum err e = repo_permitted(req, order->from, REPO_READ, &from, &why);

    if (!e && order->move)
        e = repo_permitted(req, order->from, REPO_DELETE, &from, &why);
    if (!e)
        e = repo_permitted(req, order->to, REPO_WRITE, &to, &why);
    if (!e && !types_fit(from->type, to->type))
        e = fail_input(&why, from->name, "'%.80s' is a %.20s repository, but '%.80s' is a %.20s repository",
                       from->name, from->type, to->name, to->type);
    if (!e && order->move && to->settings->build_cache && !from->settings->build_cache)
        e = fail(&why, ERR_CONFLICT,
                 "'%.80s' is a build cache, which deletes files when it is full; copy the files instead of "
                 "moving them",
                 to->name);
    if (!e)
        e = order_check(order, format_find(from->format), &why);
    if (e) {
        done(req, e, &why, NULL);
        return;
    }
    /* A move deletes the image in its source, where workloads may still pull it. */
    if (order->move && order->package)
        registry_warn_if_version_needed(req, from, order->package, order->version);
    package_copy(req, order, plan_complete, done);
}
