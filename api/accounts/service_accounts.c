/* SPDX-License-Identifier: Apache-2.0 */
/* /api/v1/service-accounts: accounts for machines. They are users without a password, so they share names,
 * roles, permissions and the rules of account_change_check with people. */
#include <string.h>

#include "api/accounts/users.h"
#include "api/internal.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/accounts/user.h"

enum { DESCRIPTION_MOST = 500 };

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

static enum err body_check(const char *name, const json_t *body, struct why *why)
{
    const char *key;
    json_t *value;

    if (!name_valid(name))
        return fail(why, ERR_BAD_REQUEST, "the name of a service account can't have / \\ %% ? # :");
    json_object_foreach ((json_t *)body, key, value) {
        if (strcmp(key, "roles") == 0 && !json_is_array(value))
            return fail(why, ERR_BAD_REQUEST, "'roles' must be a list of names");
        if (strcmp(key, "enabled") == 0 && !json_is_boolean(value))
            return fail(why, ERR_BAD_REQUEST, "'enabled' must be true or false");
        if (strcmp(key, "description") == 0 &&
            (!json_is_string(value) || json_string_length(value) > DESCRIPTION_MOST))
            return fail(why, ERR_BAD_REQUEST, "'description' must be a text of at most %d bytes",
                        DESCRIPTION_MOST);
    }
    return OK;
}

static void put_done(struct http_request *req, json_t *result)
{
    reply_done(req, json_is_true(json_object_get(result, "created")) ? 201 : 200, NULL);
}

static void put_body(struct http_request *req, json_t *body)
{
    const struct principal *p = req->principal;
    struct why why;

    if (body_check(req->params[0], body, &why))
        reply_fail(req, ERR_BAD_REQUEST, &why);
    else
        api_propose(
            req, "user.service",
            json_pack("{s:s, s:O*, s:O*, s:O*, s:b, s:b}", "name", req->params[0], "roles",
                      json_object_get(body, "roles"), "description", json_object_get(body, "description"),
                      "enabled", json_object_get(body, "enabled"), "create", may(p, PERM_USER_CREATE),
                      "update",
                      may(p, PERM_USER_UPDATE) &&
                          (may_everything(p) || !user_get(worker_of(req)->reader, &req->arena, req->params[0],
                                                          &(struct user){ 0 }, NULL))),
            put_done);
}

void service_accounts_put(struct http_request *req)
{
    if (may_put(req, PERM_USER_CREATE, PERM_USER_UPDATE))
        api_body(req, put_body);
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

static void token_body(struct http_request *req, json_t *body)
{
    token_generate(req, body, req->params[0]);
}

void service_accounts_tokens_post(struct http_request *req)
{
    if (exists(req))
        api_body(req, token_body);
}

void service_accounts_tokens_delete(struct http_request *req)
{
    if (exists(req))
        token_revoke(req, req->params[0], req->params[1], "api");
}
