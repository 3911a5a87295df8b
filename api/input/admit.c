/* SPDX-License-Identifier: Apache-2.0 */
/* Rights that routes.def cannot name, because they depend on the path. They are checked before the input, so
 * a caller without them gets the same answer for every body. Reading a body may take long, so handlers look
 * their repository up again. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/input/input.h"
#include "api/repositories/repositories.h"

/* The operation decides which of the two permissions it needs. */
static bool admits_either(struct http_request *req, enum permission first, enum permission second)
{
    struct why why;

    if (may(req->principal, first) || may(req->principal, second))
        return true;
    reply_fail(req, refusal(req->principal, first, &why), &why);
    return false;
}

static bool admits_user_change(struct http_request *req)
{
    return admits_either(req, PERM_USER_CREATE, PERM_USER_UPDATE);
}

static bool admits_role_change(struct http_request *req)
{
    return admits_either(req, PERM_ROLE_CREATE, PERM_ROLE_UPDATE);
}

static bool admits_password_change(struct http_request *req)
{
    return strcmp(req->params[0], principal_of(req)->name) == 0 ||
           admits_either(req, PERM_USER_PASSWORD, PERM_USER_PASSWORD);
}

/* The server at this address can sign in as every waiting user, and some of those are administrators. */
static bool admits_old_server(struct http_request *req)
{
    if (may_everything(req->principal))
        return true;
    reply_fail_text(req, ERR_FORBIDDEN,
                    "permission denied: configuring the migration source server requires 'all_permission'");
    return false;
}

/* A path without a repository is about all of them. */
static bool admits_repository(struct http_request *req)
{
    const char *name = req->params[0];

    return !name || call_assumes(req, "repository", name) ||
           api_repository(req, name, &(struct repository_row){ 0 });
}

static bool admits_reader(struct http_request *req)
{
    return artifacts_repo(req, REPO_READ);
}

static bool admits_writer(struct http_request *req)
{
    return artifacts_part(req, REPO_WRITE);
}

static bool admits_deleter(struct http_request *req)
{
    return artifacts_part(req, REPO_DELETE);
}

/* Undoing a deletion needs the right to delete too, or any publisher could bring back a withdrawn file. */
static bool admits_restorer(struct http_request *req)
{
    return artifacts_repo(req, REPO_WRITE) && artifacts_repo(req, REPO_DELETE);
}

static bool admits_purger(struct http_request *req)
{
    return artifacts_repo(req, REPO_DELETE);
}

static bool admits_freer(struct http_request *req)
{
    return may(req->principal, PERM_ADMIN) ? admits_reader(req) : admits_deleter(req);
}

static bool admits_state_change(struct http_request *req)
{
    return artifacts_part_named(req, req->params[1], req->method == HTTP_M_PUT ? REPO_WRITE : REPO_YANK);
}

static const struct admission {
    void (*handler)(struct http_request *req);
    bool (*admits)(struct http_request *req);
} admissions[] = {
    { users_put, admits_user_change },
    { users_password, admits_password_change },
    { service_accounts_put, admits_user_change },
    { roles_put, admits_role_change },
    { old_server_put, admits_old_server },
    { blocks_post, may_everywhere },
    { blocks_put, may_everywhere },
    { blocks_import, may_everywhere },
    { advisories_import, may_everywhere },
    { repositories_put, repositories_put_admits },
    { repo_storages_put, admits_repository },
    { read_only_put, admits_repository },
    { read_only_delete, admits_repository },
    { copy_post, admits_reader },
    { properties_patch, admits_writer },
    { receipts_patch, admits_writer },
    { artifacts_delete, admits_deleter },
    { packages_delete, admits_deleter },
    { restore_files_post, admits_restorer },
    { deleted_purge_post, admits_purger },
    { free_version_post, admits_freer },
    { deletions_undo, deletions_undo_admits },
    { deletions_purge, deletions_purge_admits },
    { deletions_purge_preview, deletions_purge_admits },
    { packages_yank_post, admits_state_change },
    { packages_status_put, admits_state_change },
};

bool input_admit(struct http_request *req)
{
    const struct api_route *route = req->route;

    for (size_t i = 0; i < sizeof admissions / sizeof *admissions; i++)
        if (admissions[i].handler == route->handler)
            return admissions[i].admits(req);
    return true;
}
