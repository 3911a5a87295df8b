/* SPDX-License-Identifier: Apache-2.0 */
/* Routes the requests of huggingface_hub, the client of models and data sets, and describes the format.
 *
 *   huggingface_handle finds the route → format_dispatch checks the permission → on_permitted →
 *   on_body, if the route needs the body → the route's handler */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/http/agent.h"
#include "pantera/registry/reach.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"
#include "src/formats/huggingface/read/read.h"
#include "src/formats/huggingface/write/write.h"

enum { READ = HTTP_M_GET | HTTP_M_HEAD };

static const struct hub_route {
    unsigned methods;
    enum hub_area area;
    const char *verb;
    enum repo_action action;
    enum { BODY_UNREAD, BODY_TEXT, BODY_JSON } body;
    hub_handler *handle;
} routes[] = {
    { READ, HUB_WEB, "resolve", REPO_READ, BODY_UNREAD, hub_download },
    { READ, HUB_STORED, "", REPO_READ, BODY_UNREAD, hub_download },
    { READ, HUB_API, "", REPO_READ, BODY_UNREAD, hub_info },
    { READ, HUB_API, "revision", REPO_READ, BODY_UNREAD, hub_info },
    { READ, HUB_API, "auth-check", REPO_READ, BODY_UNREAD, hub_info },
    { READ, HUB_API, "tree", REPO_READ, BODY_UNREAD, hub_tree },
    { READ, HUB_API, "refs", REPO_READ, BODY_UNREAD, hub_refs },
    { READ, HUB_API, "commits", REPO_READ, BODY_UNREAD, hub_commits },
    { HTTP_M_POST, HUB_API, "paths-info", REPO_READ, BODY_TEXT, hub_paths_info },

    { HTTP_M_POST, HUB_SERVICE, "api/repos/create", REPO_WRITE, BODY_JSON, hub_model_create },
    { HTTP_M_POST, HUB_SERVICE, "api/validate-yaml", REPO_WRITE, BODY_JSON, hub_card_validate },
    { HTTP_M_POST, HUB_API, "preupload", REPO_WRITE, BODY_JSON, hub_preupload },
    { READ, HUB_API, "xet-write-token", REPO_WRITE, BODY_UNREAD, hub_xet_refuse },
    { HTTP_M_POST, HUB_LFS, "batch", REPO_WRITE, BODY_JSON, hub_lfs_batch },
    { HTTP_M_PUT, HUB_LFS, "sha256", REPO_WRITE, BODY_UNREAD, hub_lfs_put },
    { HTTP_M_POST, HUB_API, "commit", REPO_WRITE, BODY_UNREAD, hub_commit_post },
    { HTTP_M_POST, HUB_API, "branch", REPO_WRITE, BODY_JSON, hub_ref_create },
    { HTTP_M_POST, HUB_API, "tag", REPO_WRITE, BODY_JSON, hub_ref_create },

    { HTTP_M_DELETE, HUB_API, "branch", REPO_DELETE, BODY_UNREAD, hub_branch_delete },
    { HTTP_M_DELETE, HUB_API, "tag", REPO_DELETE, BODY_UNREAD, hub_tag_delete },
    { HTTP_M_DELETE, HUB_SERVICE, "api/repos/delete", REPO_DELETE, BODY_JSON, hub_model_delete },
    { HTTP_M_DELETE, HUB_STORED, "", REPO_DELETE, BODY_UNREAD, hub_stored_delete },
};
enum { ROUTES = sizeof routes / sizeof *routes };

struct routed_call {
    struct hub_call call; /* This comes first, so req->context points to both structs. */
    const struct hub_route *route;
};

static void on_body(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct routed_call *routed = arg;
    struct hub_call *call = &routed->call;
    struct why why = { "" };

    if (e == OK) {
        budget_begin_on_loop(size);
        call->json = json_in(call->arena, json_read_foreign(data, size, 0, NULL));
        e = budget_end(OK, "the request body", &why);
    }
    if (e != OK) {
        reply_fail(req, e, &why);
        return;
    }
    call->body = size ? data : "";
    if (routed->route->body == BODY_JSON && size && !json_is_object(call->json)) {
        reply_fail_text(req, ERR_BAD_REQUEST, "expected a JSON object");
        return;
    }
    const struct repo *repo = hub_member(call);
    if (repo)
        routed->route->handle(call, repo);
}

static void on_permitted(struct http_request *req, const struct repo *repo, const char *path)
{
    struct routed_call *routed = req->context;
    const struct hub_route *route = routed->route;
    const char *package = routed->call.at.model.package;

    routed->call.member = repo_ref_of(repo);
    if (route->action != REPO_READ && package && !reach_admits(req, NULL, package, reply_fail))
        return;
    if (route->body == BODY_UNREAD)
        route->handle(&routed->call, repo);
    else
        http_body_collect(req, LIMIT_API_BODY, on_body, routed);
}

static void huggingface_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    struct routed_call *routed = arena_alloc(&req->arena, sizeof *routed);
    const struct hub_address at = hub_address_read(&req->arena, req->target, path);
    struct format_verb verbs[ROUTES + 1] = { 0 };
    unsigned count = 0;

    routed->call =
        (struct hub_call){ .req = req, .arena = &req->arena, .at = at, .asked = repo_ref_of(repo) };
    req->context = routed;
    for (const struct hub_route *route = routes; route < routes + ROUTES; route++) {
        if (route->area != at.area || strcmp(route->verb, at.verb) != 0)
            continue;
        verbs[count++] = (struct format_verb){ route->methods, route->action, on_permitted };
        if (route->methods & req->method)
            routed->route = route;
    }
    bool is_read = routed->route && routed->route->action == REPO_READ;
    if (count)
        format_dispatch(req, repo, path, verbs, is_read ? hub_fail_download : reply_fail);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* The target does not identify the client, because other formats also have paths with "/resolve/". */
static void huggingface_refused(struct http_request *req, enum err e)
{
    if (!agent_has(req, AGENT_READS_HUB_ERRORS))
        return;
    req->error_form = hub_error;
    if (e == ERR_NOT_FOUND) /* Without the code, the client blames the connection. */
        http_set_header(req, "X-Error-Code", "RepoNotFound");
}

/* `hf auth login` saves the token under its displayName. */
static void hub_whoami(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *role = reach_enter(req, format_target(req, repo, REPO_WRITE), REPO_WRITE) ? "write" : "read";
    json_t *token =
        json_pack("{s:o, s:s}", "displayName", json_sprintf("pantera-%s", repo->name), "role", role);

    reply_json(req, 200,
               json_pack("{s:s, s:s, s:[], s:{s:s, s:o}}", "type", "user", "name", req->user, "orgs", "auth",
                         "type", "access_token", "accessToken", token));
}

static const struct account_route account_routes[] = {
#include "src/formats/huggingface/routes.def"
    { 0 },
};

const struct format huggingface_format = {
    .name = "huggingface",
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .clients = &huggingface_clients,
    .rules.conceals_names = true,
    .rules.identify = identify_huggingface,
    .rules.variant = variant_huggingface,
    .rules.is_unknown_to_scanners = true,
    .rules.model = &huggingface_model,
    .rules.validate = validate_json_format,
    .rules.notation = &huggingface_notation,
    .rules.package_key = lower_case_key,
    .rules.version_valid = hub_is_git_id,
    .encoded_slashes = true,
    .error = hub_error,
    .refused = huggingface_refused,
    .handle = huggingface_handle,
    .stored_judge = hub_stored_evaluate,
    .account_routes = account_routes,
    .check = refused_check_config,
    .importable = hub_importable,
    .import = hub_import,
};
