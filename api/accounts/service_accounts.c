/* SPDX-License-Identifier: Apache-2.0 */
/* /api/v1/service-accounts: accounts for machines. They are users without a password, so they share names,
 * roles, permissions and the rules of account_change_check with people. */
#include <string.h>

#include "api/accounts/users.h"
#include "api/internal.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/accounts/user.h"

/* False: the 404 has been sent. */
static bool account_get(struct http_request *req, struct user *ret)
{
    struct why why;

    if (!user_get(worker_of(req)->reader, &req->arena, req->params[0], ret, NULL) &&
        strcmp(ret->provider, PROVIDER_SERVICE) == 0)
        return true;
    reply_refuse(req, fail(&why, ERR_NOT_FOUND, "Service account '%.100s' not found", req->params[0]), &why);
    return false;
}

static bool exists(struct http_request *req)
{
    return account_get(req, &(struct user){ 0 });
}

static json_t *account_json(struct http_request *req, const struct user *account)
{
    const char *description = user_full_name(worker_of(req)->reader, &req->arena, account->name);

    return json_pack("{s:s, s:s, s:o, s:b, s:o}", "name", account->name, "description",
                     description ? description : "", "roles", user_roles_json(req, account->name), "enabled",
                     account->enabled, "created", api_time(account->created_ms));
}

void service_accounts_list(struct http_request *req)
{
    json_t *items = json_array();
    struct user *accounts;
    struct page page;
    unsigned count;
    int64_t total;

    api_page(req, 20, &page);
    struct user_query query = {
        .q = page.q, .role = "default/" PROVIDER_SERVICE, .offset = page.page * page.size, .limit = page.size
    };
    user_list(worker_of(req)->reader, &req->arena, &query, &accounts, &count, &total);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, account_json(req, &accounts[i]));
    reply_json(req, 200, api_page_json(&page, items, total));
}

void service_accounts_get(struct http_request *req)
{
    struct user account;

    if (account_get(req, &account))
        reply_json(req, 200, account_json(req, &account));
}

/* --- changes --- */

static void put_done(struct http_request *req, json_t *result)
{
    reply_done(req, json_is_true(json_object_get(result, "created")) ? 201 : 200, NULL);
}

void service_accounts_put(struct http_request *req)
{
    const struct principal *p = req->principal;
    const char *name = req->params[0];
    bool is_known = user_get(worker_of(req)->reader, &req->arena, name, &(struct user){ 0 }, NULL) == OK;
    bool may_update = may(p, PERM_USER_UPDATE) && (may_everything(p) || is_known);

    if (!name_valid(name))
        reply_fail_text(req, ERR_BAD_REQUEST, "a service account name must not contain any of / \\ %% ? # :");
    else
        api_propose(req, "user.service",
                    api_with_body(req, json_pack("{s:s, s:b, s:b}", "name", name, "create",
                                                 may(p, PERM_USER_CREATE), "update", may_update)),
                    put_done);
}

void service_accounts_delete(struct http_request *req)
{
    if (exists(req))
        user_delete(req, req->params[0], api_done_204);
}

/* --- tokens --- */

void service_accounts_tokens_get(struct http_request *req)
{
    if (exists(req))
        tokens_answer(req, req->params[0]);
}

void service_accounts_tokens_post(struct http_request *req)
{
    if (exists(req))
        token_generate(req, req->params[0]);
}

void service_accounts_tokens_delete(struct http_request *req)
{
    if (exists(req))
        token_revoke(req, req->params[0], req->params[1], "api");
}
