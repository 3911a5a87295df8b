/* SPDX-License-Identifier: Apache-2.0 */
/* Yanks versions and sets the status of hosted packages, if their format knows this. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/packages/model.h"

enum { REASON = 1024 };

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
                 fail(&why, ERR_BAD_REQUEST, "'%.100s' is of type '%.40s', which can't do this", repo->name,
                      repo->type),
                 &why);
    return NULL;
}

/* Reads the optional "reason". False: it is invalid and the error response has been sent. */
static bool reason_of(struct http_request *req, const json_t *body, const char **ret)
{
    bool bad = false;

    *ret = api_string(body, "reason", &bad);
    if (!bad && (!*ret || strlen(*ret) <= REASON))
        return true;
    reply_fail_text(req, ERR_BAD_REQUEST, "'reason' must be a string of at most %d bytes", REASON);
    return false;
}

static void state_set(struct http_request *req, const struct repo *repo, enum release_state state,
                      const char *reason)
{
    const struct package_state s = {
        .package = req->params[2], .version = req->params[3], .state = state, .reason = reason
    };

    package_set_state(req, repo, &s, reply_changed);
}

static void yank_body(struct http_request *req, json_t *body)
{
    const struct repo *repo;
    const struct format *format = format_asked(req, REPO_YANK, &repo);
    const char *reason;

    if (format && reason_of(req, body, &reason))
        state_set(req, repo, RELEASE_YANKED, reason);
}

void packages_yank_post(struct http_request *req)
{
    const struct repo *repo;

    if (!format_asked(req, REPO_YANK, &repo))
        return;
    if (req->has_body)
        api_body(req, yank_body);
    else
        yank_body(req, NULL);
}

void packages_unyank_post(struct http_request *req)
{
    const struct repo *repo;
    const struct format *format = format_asked(req, REPO_WRITE, &repo);

    if (format)
        state_set(req, repo, RELEASE_LISTED, NULL);
}

static void status_body(struct http_request *req, json_t *body)
{
    const struct repo *repo;
    const struct format *format = format_asked(req, REPO_WRITE, &repo);
    const char *status, *reason;
    bool bad = false;

    if (!format || !reason_of(req, body, &reason))
        return;
    status = api_string(body, "status", &bad);
    if (bad || !status)
        reply_fail_text(req, ERR_BAD_REQUEST, "'status' is required and must be a string");
    else
        format->set_status(req, repo, req->params[2], status, reason, reply_changed);
}

void packages_status_put(struct http_request *req)
{
    const struct repo *repo;

    if (format_asked(req, REPO_WRITE, &repo))
        api_body(req, status_body);
}
