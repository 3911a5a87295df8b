/* SPDX-License-Identifier: Apache-2.0 */
/* Sign-in providers, and the identities that are linked to users. docs/guide/sso.md. */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/auth/access.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/meta/accounts/link_state.h"
#include "pantera/base/clock.h"
#include "api/accounts/scim_problems.h"
#include "api/accounts/sign_in.h"
#include "api/internal.h"
#include "api/settings.h"
#include "pantera/auth/sso.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/scim.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/meta/secret.h"

/* --- reading --- */

void auth_providers_get(struct http_request *req)
{
    struct provider_row *rows;
    unsigned count;
    json_t *list = json_array();
    provider_list(worker_of(req)->reader, &req->arena, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(list,
                              json_pack("{s:s, s:b}", "type", rows[i].type, "enabled", rows[i].enabled));
    reply_json(req, 200, json_pack("{s:o}", "providers", list));
}

static json_t *provider_json(struct http_request *req, const struct provider_row *row)
{
    json_t *config = json_loads(row->config, 0, NULL);
    if (!config)
        config = json_object();
    secrets_mask(&req->arena, cluster_seal_key(worker_of(req)->cluster), provider_aad(&req->arena, row->id),
                 config);
    return json_pack("{s:I, s:s, s:I, s:b, s:o}", "id", (json_int_t)row->id, "type", row->type, "priority",
                     (json_int_t)row->priority, "enabled", row->enabled, "config", config);
}

json_t *providers_describe(struct http_request *req)
{
    struct provider_row *rows;
    unsigned count;
    json_t *list = json_array();
    provider_list(worker_of(req)->reader, &req->arena, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(list, provider_json(req, &rows[i]));
    return list;
}

/* The provider with the path's id. False: the 404 has been sent. */
static bool provider_of(struct http_request *req, struct provider_row *ret)
{
    struct why why = { "" };
    enum err e = provider_get_id(worker_of(req)->reader, &req->arena, api_id(req->params[0]), ret, &why);
    if (e)
        reply_refuse(req, e, &why);
    return e == OK;
}

void providers_get(struct http_request *req)
{
    struct provider_row row;
    if (provider_of(req, &row))
        reply_json(req, 200, provider_json(req, &row));
}

void providers_list(struct http_request *req)
{
    json_t *answer = json_pack("{s:o}", "providers", providers_describe(req));
    struct comparison_failure failure;
    char since[32];
    if (comparison_failure_get(worker_of(req)->reader, &req->arena, &failure))
        json_object_set_new(answer, "comparison_failure",
                            json_pack("{s:s, s:s}", "since", clock_rfc3339(failure.since_ms, since),
                                      "message", failure.message));
    scim_problems_reply(req, answer);
}

/* --- changing --- */

/* A directory's users stay linked when its servers change, so a new server can sign in as any of them. */
enum err provider_type_covered(struct http_request *req, const char *type, struct why *why)
{
    if (strcmp(type, PROVIDER_LDAP) != 0 || may_everything(req->principal))
        return OK;
    return fail(why, ERR_FORBIDDEN,
                "changing an LDAP provider requires all permissions, because whoever controls its settings "
                "can sign in as any linked user");
}

/* The account may not exist yet, because a configuration file can create it later. */
static enum err scim_account_check(struct http_request *req, const char *type, const char *account,
                                   struct why *why)
{
    struct meta_reader *r = worker_of(req)->reader;
    const char *present = scim_provider_of(r, &req->arena, account);
    struct user user;
    if (present && strcmp(present, type) == 0)
        return OK;
    if (!may_everything(req->principal))
        return fail(why, ERR_FORBIDDEN,
                    "setting 'scim-account' requires all permissions, because that account can disable "
                    "administrators");
    if (present)
        return fail_input(
            why, "scim-account",
            "'%.100s' already manages the users of the provider '%s'; create another service account",
            account, present);
    if (user_get(r, &req->arena, account, &user, NULL) != OK)
        reply_warn(req, "the service account '%.100s' in 'scim-account' does not exist yet", account);
    else if (strcmp(user.provider, PROVIDER_SERVICE) != 0)
        return fail_input(why, "scim-account",
                          "'scim-account' must be a service account, but '%.100s' is a user", account);
    return OK;
}

/* A provider gives roles to its users. The caller can only configure roles that grant no more than
 * the caller has. */
enum err provider_config_covered(struct http_request *req, const char *type, const json_t *config,
                                 struct why *why)
{
    enum err e = provider_config_check(type, config, why);
    if (e || (e = provider_type_covered(req, type, why)))
        return e;
    const char *scim_account = json_string_at(config, "scim-account");
    if (scim_account && (e = scim_account_check(req, type, scim_account, why)))
        return e;
    json_t *roles = provider_config_roles(config);
    const char *of_all = arena_printf(&req->arena, "default/%s", type);
    struct role role;
    if (role_get(worker_of(req)->reader, &req->arena, of_all, &role, NULL) == OK)
        json_array_append_new(roles, json_string(of_all));
    e = roles_covered(req, roles, why);
    json_decref(roles);
    return e ? e
             : dormant_grants_covered(worker_of(req)->reader, &req->arena, req->principal, HOLDER_PROVIDER,
                                      type, why);
}

/* req->context: the provider's type. */
static void configured(struct http_request *req, json_t *result)
{
    provider_saved(req, req->context, 200, json_pack("{s:s}", "status", "saved"));
}

static void created(struct http_request *req, json_t *result)
{
    provider_saved(req, req->context, 201, json_copy(result));
}

/* `args` has the provider's `config`. */
static void provider_save(struct http_request *req, const char *op, const char *type, json_t *args,
                          void (*then)(struct http_request *req, json_t *result))
{
    struct why why = { "" };
    enum err e = provider_config_covered(req, type, json_object_get(args, "config"), &why);
    req->context = arena_strdup(&req->arena, type);
    if (e)
        reply_refuse(req, e, &why);
    else
        api_propose(req, op, json_copy(args), then);
}

void providers_post(struct http_request *req)
{
    provider_save(req, "provider.create", json_get_text(req->call->body, "type"), req->call->body, created);
}

static void provider_change(struct http_request *req, const struct provider_row *row, json_t *args)
{
    json_object_set_new(args, "id", json_integer(row->id));
    if (strcmp(row->type, PROVIDER_LOCAL) == 0)
        reply_fail_input(req, "local", "the provider 'local' has no configuration");
    else
        provider_save(req, "provider.config", row->type, args, configured);
}

void providers_put(struct http_request *req)
{
    struct provider_row row;
    if (!provider_of(req, &row))
        return;
    json_t *shown = json_in(&req->arena, provider_json(req, &row)), *changes = api_changes(req, shown);
    bool is_local_as_read = strcmp(row.type, PROVIDER_LOCAL) == 0 && !json_object_size(changes);
    if (!json_object_get(changes, "config"))
        json_object_set(changes, "config", json_object_get(shown, "config"));
    if (json_object_get(changes, "type"))
        reply_fail_input(req, "type", "'type' cannot be changed; add a new provider instead");
    else if (!is_local_as_read)
        provider_change(req, &row, changes);
    else if (req->call->is_dry_run)
        dry_run_reply(req, "none");
    else
        settings_saved(req, NULL);
}

void providers_config(struct http_request *req)
{
    struct provider_row row;
    if (provider_of(req, &row))
        provider_change(req, &row, json_in(&req->arena, json_pack("{s:O}", "config", req->call->body)));
}

void providers_toggle(struct http_request *req)
{
    api_propose(req, "provider.enable",
                json_pack("{s:I, s:b}", "id", api_id(req->params[0]), "enabled",
                          json_flag_at(req->call->body, "enabled")),
                settings_saved);
}

void providers_delete(struct http_request *req)
{
    api_propose(req, "provider.delete", json_pack("{s:I}", "id", api_id(req->params[0])), api_done_204);
}

/* --- identities --- */

enum err provider_read(struct http_request *req, const char *type, struct provider *ret, struct why *why)
{
    struct worker *w = worker_of(req);
    struct provider_row row;
    enum err e = provider_get(w->reader, &req->arena, type, &row, why);
    if (!e && strcmp(row.type, PROVIDER_LOCAL) == 0)
        e = fail(why, ERR_NOT_FOUND, "the provider 'local' only supports password sign-in");
    return e ? e : provider_open(&req->arena, cluster_seal_key(w->cluster), &row, ret, why);
}

/* The next comparison would not find an entry with a wrong id, and would disable the user. The issuer of a
 * directory ends with its id-attribute. */
static enum err directory_id_check(const struct provider *p, const char *id, struct why *why)
{
    const char *attribute = strchr(p->issuer, ':') + 1;
    bool is_dn = fnmatch("*=*,*=*", id, 0) == 0, fits = !is_dn;

    if (strcasecmp(attribute, "entryUUID") == 0 || strcasecmp(attribute, "objectGUID") == 0)
        fits = fnmatch("*-*-*-*-*", id, 0) == 0 && strlen(id) == 36 &&
               !id[strspn(id, "0123456789abcdefABCDEF-")];
    else if (strcasecmp(attribute, "entryDN") == 0 || strcasecmp(attribute, "distinguishedName") == 0)
        fits = is_dn;
    if (fits)
        return OK;
    return fail_input(why, "subject",
                      "'subject' must be the user's %.60s attribute; to find the value, test the provider "
                      "with this user and copy the id",
                      attribute);
}

void identities_put(struct http_request *req)
{
    const char *subject = json_string_at(req->call->body, "subject");
    struct provider p;
    struct why why = { "" };
    enum err e = provider_read(req, req->params[1], &p, &why);
    if (!e && strcmp(p.type, PROVIDER_LDAP) == 0)
        e = directory_id_check(&p, subject, &why);
    if (!e && strcmp(p.type, PROVIDER_LDAP) == 0) /* directories ignore the case of ids */
        subject = text_lower(&req->arena, subject);
    if (e)
        reply_refuse(req, e, &why);
    else
        api_propose(req, "sso.link",
                    json_pack("{s:s, s:s, s:s, s:s}", "name", req->params[0], "provider", p.type, "issuer",
                              p.issuer, "subject", subject),
                    api_done_204);
}

void identities_delete(struct http_request *req)
{
    api_propose(req, "sso.unlink",
                json_pack("{s:s, s:s}", "name", req->params[0], "provider", req->params[1]), api_done_204);
}
