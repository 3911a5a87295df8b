/* SPDX-License-Identifier: Apache-2.0 */
/* Yanks versions and sets the status of hosted packages, if their format knows this. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/packages/model.h"

/* The repository in the route, and its format. NULL: the error response has been sent. */
static const struct format *format_asked(struct http_request *req, enum repo_action action,
                                         const struct repo **ret_repo)
{
    const struct repo *repo = artifacts_part_named(req, req->params[1], action);
    const struct format *format = repo ? format_find(repo->format) : NULL;
    struct why why;

    *ret_repo = repo;
    if (!repo)
        return NULL;
    bool able =
        format && (req->method == HTTP_M_PUT ? format->set_status != NULL : format->rules.model->can_yank);
    if (able && repository_kind(repo) == REPO_LOCAL && strcmp(format->name, req->params[0]) == 0)
        return format;
    reply_refuse(req,
                 fail_input(&why, repo->name,
                            "repository '%.100s' is of type '%.40s', which does not support this operation",
                            repo->name, repo->type),
                 &why);
    return NULL;
}

static void state_set(struct http_request *req, const struct repo *repo, enum release_state state,
                      const char *reason)
{
    const struct package_state s = {
        .package = req->params[2], .version = req->params[3], .state = state, .reason = reason
    };

    package_set_state(req, repo, &s, reply_changed);
}

void packages_yank_post(struct http_request *req)
{
    const struct repo *repo;
    const struct format *format = format_asked(req, REPO_YANK, &repo);

    if (format)
        state_set(req, repo, RELEASE_YANKED, json_string_at(req->call->body, "reason"));
}

void packages_unyank_post(struct http_request *req)
{
    const struct repo *repo;
    const struct format *format = format_asked(req, REPO_WRITE, &repo);

    if (format)
        state_set(req, repo, RELEASE_LISTED, NULL);
}

void packages_status_put(struct http_request *req)
{
    json_t *body = req->call->body;
    const struct repo *repo;
    const struct format *format = format_asked(req, REPO_WRITE, &repo);

    if (format)
        format->set_status(req, repo, req->params[2], json_string_at(body, "status"),
                           json_string_at(body, "reason"), reply_changed);
}
