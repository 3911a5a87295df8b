/* SPDX-License-Identifier: Apache-2.0 */
/* Package clients cannot name a trust rule, so the repository and action of a request choose among the rules
 * that accept the job. The guard runs before a request is routed, and so reads both from the address. That
 * grants nothing: the handler still checks the rights of the chosen rule.
 *
 * A *need* is that repository and action. need_rank says how well a rule serves it, and the highest rank
 * wins. */
#include <string.h>

#include "pantera/auth/configuration.h"
#include "pantera/auth/image_roots.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/worker.h"
#include "src/auth/trust/trust.h"

enum { SEGMENTS = 5, SCOPES = 16 };

/* Each reason outweighs all lower ones together. */
enum rank {
    RANK_FORMAT = 1,
    RANK_WRITES = 2, /* conan signs in with a GET, and uploads with the token from it */
    RANK_ROLES_SEE = 4,
    RANK_ROLES_ALLOW = 8,
    RANK_ACTION = 16,
    RANK_REPOSITORY = 32,
    RANK_CONFIGURATION = 64,
};

static bool is_for_management_api(const struct http_request *req)
{
    return strncmp(req->target, "/api/v1/", strlen("/api/v1/")) == 0;
}

static bool repository_exists(struct http_request *req, const char *name)
{
    struct repository_row row;

    return name && repository_get(worker_of(req)->reader, &req->arena, name, &row) == OK;
}

/* Prefixes and dialects put segments before the name. In "api/TYPE/NAME", a repository may be called TYPE. */
static const char *repository_in_path(struct http_request *req, const char *path)
{
    char *rest = arena_strdup(&req->arena, path + (*path == '/'));
    const char *segments[SEGMENTS + 2] = { NULL };

    for (unsigned i = 0; i < SEGMENTS; i++)
        segments[i] = strsep(&rest, "/");
    for (unsigned i = 0; i < SEGMENTS && segments[i]; i++) {
        if (strcmp(segments[i], "api") == 0 && repository_exists(req, segments[i + 2]))
            return segments[i + 2];
        if (repository_exists(req, segments[i]))
            return segments[i];
    }
    return NULL;
}

/* docker asks for a token with "scope=repository:NAME:pull,push". A push also names the images that it mounts
 * from, so a scope that changes something comes first. */
static void image_need_read(struct http_request *req, struct trust_need *need)
{
    char *rest = arena_strdup(&req->arena, req->query);
    const char *root = oci_root_of_token(req).repo;

    if (root)
        need->repository = root;
    for (unsigned i = 0; rest && i < SCOPES; i++) {
        const char *scope = query_get(&req->arena, strsep(&rest, "&"), "scope");
        const char *name = scope ? strchr(scope, ':') : NULL, *actions = name ? strchr(name + 1, ':') : NULL;
        if (!actions)
            continue;
        if (!root)
            need->repository = repository_in_path(req, name + 1);
        bool deletes = strstr(actions, "delete") || strchr(actions, '*');
        if (deletes || strstr(actions, "push")) {
            need->action = deletes ? "delete" : "write";
            return;
        }
    }
}

struct trust_need need_of_request(struct http_request *req)
{
    struct trust_need need = { .repository = repository_in_path(req, req->target), .action = "write" };

    if (req->method & (HTTP_M_GET | HTTP_M_HEAD))
        need.action = "read";
    else if (req->method == HTTP_M_DELETE)
        need.action = "delete";
    if (!need.repository) /* as in Nexus' API */
        need.repository = query_get(&req->arena, req->query, "repository");
    if (strncmp(req->target, "/v2/", 4) == 0 || strstr(req->target, "/v2/token"))
        image_need_read(req, &need);
    return need;
}

uint64_t need_hash(const struct trust_need *need)
{
    return (31 * hash_text(need->repository ? need->repository : "") + hash_text(need->action)) | 1;
}

/* A change through a group needs the right on the member that takes its uploads. */
static const char *upload_target(struct http_request *req, const struct repository_row *row)
{
    const json_t *config = json_in(&req->arena, json_loads(row->config, 0, NULL));
    const char *member = json_get_text(json_object_get(config, "repo"), "upload_to");

    return *member ? member : row->name;
}

static unsigned action_rank(struct http_request *req, const struct trust_rule *rule,
                            const struct repository_row *row, enum repo_action action)
{
    const json_t *repositories = json_object_get(rule->config, "repositories");
    const char *written = upload_target(req, row), *target = action == REPO_READ ? row->name : written;
    unsigned rank = repo_actions_of(json_object_get(repositories, written)) & REPO_WRITE ? RANK_WRITES : 0;
    struct principal account;

    if (service_principal(req, rule->account, &account, NULL) != OK)
        return 0;
    if (repo_actions_of(json_object_get(repositories, target)) & action)
        rank |= RANK_ACTION;
    if (may_repo(&account, target, action))
        rank |= RANK_ROLES_ALLOW;
    if (may_see(&account, target))
        rank |= RANK_ROLES_SEE;
    return rank;
}

unsigned need_rank(struct http_request *req, const struct trust_need *need, const struct trust_rule *rule)
{
    struct repository_row row;
    unsigned best = 0;
    const char *name;
    json_t *actions;

    if (is_for_management_api(req) && json_flag_at(rule->config, "read_configuration"))
        return RANK_CONFIGURATION;
    json_object_foreach (json_object_get(rule->config, "repositories"), name, actions) {
        bool is_named = need->repository && strcmp(name, need->repository) == 0;
        if (!is_named && !need->format)
            continue;
        if (repository_get(worker_of(req)->reader, &req->arena, name, &row) != OK ||
            (!is_named && !types_fit(row.type, need->format)))
            continue;
        unsigned rank = is_named ? RANK_REPOSITORY : RANK_FORMAT;
        rank |= action_rank(req, rule, &row, repo_actions_parse(need->action));
        if (rank > best)
            best = rank;
    }
    return best;
}

/* A job that has fitted only one rule asks again when that rule does not suffice, because rules can be
 * added. */
bool trust_must_choose(struct http_request *req, const struct credential *c)
{
    if (!c || !c->secret || !c->principal.scope)
        return false;
    if (is_for_management_api(req) && may_read_configuration(&c->principal))
        return false;
    struct trust_need need = need_of_request(req);
    if (c->chosen_for && c->chosen_for != need_hash(&need))
        return true;
    return need.repository && !scope_covers(c->principal.scope, "artifacts", need.repository, need.action);
}
