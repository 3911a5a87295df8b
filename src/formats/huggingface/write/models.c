/* SPDX-License-Identifier: Apache-2.0 */
/* Creates and deletes whole models, and deletes single commits. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/formats/huggingface/write/write.h"

/* Gives the call the model that its body names. Without a namespace, the user's name stands for it. */
static enum err named_model_read(struct hub_call *call, struct why *why)
{
    const char *type = json_get_text(call->json, "type"), *owner = json_get_text(call->json, "organization");
    bool is_dataset = strcmp(type, "dataset") == 0;

    if (*type && !is_dataset && strcmp(type, "model") != 0)
        return fail(why, ERR_BAD_REQUEST, "the type must be 'model' or 'dataset'");
    if (!*owner && call->req->user)
        owner = call->req->user;
    const char *id = arena_printf(call->arena, "%s/%s", owner, json_get_text(call->json, "name"));
    if (!hub_model_read(call->arena, is_dataset, id, &call->at.model))
        return fail(
            why, ERR_BAD_REQUEST,
            "the name must be NAMESPACE/NAME, and can only contain letters, digits, '-', '_' and '.'");
    return OK;
}

/* The client also reads the URL from the answer that the model exists. */
static void on_model_created(struct http_request *req, enum err e, const struct why *why)
{
    const struct hub_call *call = req->context;
    const char *web = call->at.model.web;

    if (e == OK)
        reply_done(req, 200, json_pack("{s:s, s:s}", "url", web, "name", call->at.model.id));
    else if (e == ERR_CONFLICT)
        reply_json(req, 409, json_pack("{s:s, s:s}", "url", web, "error", why_text(why, e)));
    else
        reply_fail(req, e, why);
}

static void model_create(struct hub_call *call, const struct repo *repo)
{
    if (call->foreign_head)
        on_model_created(call->req, ERR_CONFLICT,
                         &(struct why){ "the model already exists in a member of the group" });
    else
        first_commit_write(call, repo, on_model_created);
}

void hub_model_create(struct hub_call *call, const struct repo *repo)
{
    struct why why;

    if (named_model_read(call, &why) != OK) {
        reply_fail(call->req, ERR_BAD_REQUEST, &why);
        return;
    }
    if (json_flag_at(call->json, "private") ||
        strcmp(json_get_text(call->json, "visibility"), "private") == 0)
        hub_warn(call->req, "private",
                 "'private' has no effect on this registry; roles control who can read a model");
    foreign_head_find(call, repo, model_create);
}

static void on_model_deleted(struct http_request *req, enum err e, const struct why *why)
{
    if (e == ERR_NOT_FOUND)
        hub_fail(req, "RepoNotFound", e, why);
    else
        reply_changed(req, e, why);
}

void hub_model_delete(struct hub_call *call, const struct repo *repo)
{
    struct why why;

    if (named_model_read(call, &why) == OK)
        package_remove(call->req, repo, call->at.model.package, true, on_model_deleted);
    else
        reply_fail(call->req, ERR_BAD_REQUEST, &why);
}

void hub_stored_delete(struct hub_call *call, const struct repo *repo)
{
    const struct hub_address *at = &call->at;

    package_remove(call->req, repo, hub_stored_path(call->arena, at->model.package, at->revision, at->path),
                   false, reply_changed);
}
