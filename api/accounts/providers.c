/* SPDX-License-Identifier: Apache-2.0 */
/* Sign-in providers, and the identities that are linked to users. docs/guide/sso.md. */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "api/accounts/sign_in.h"
#include "api/internal.h"
#include "pantera/auth/sso.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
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

json_t *providers_describe(struct http_request *req)
{
    struct worker *w = worker_of(req);
    struct provider_row *rows;
    unsigned count;
    json_t *list = json_array();
    provider_list(w->reader, &req->arena, &rows, &count);
    for (unsigned i = 0; i < count; i++) {
        json_t *config = json_loads(rows[i].config, 0, NULL);
        if (!config)
            config = json_object();
        secrets_mask(&req->arena, cluster_seal_key(w->cluster), provider_aad(&req->arena, rows[i].id),
                     config);
        json_array_append_new(list, json_pack("{s:I, s:s, s:I, s:b, s:o}", "id", (json_int_t)rows[i].id,
                                              "type", rows[i].type, "priority", (json_int_t)rows[i].priority,
                                              "enabled", rows[i].enabled, "config", config));
    }
    return list;
}

void providers_list(struct http_request *req)
{
    reply_json(req, 200, json_pack("{s:o}", "providers", providers_describe(req)));
}

/* --- changing --- */

static bool id_parse(const char *text, json_int_t *ret)
{
    char *end;
    *ret = strtoll(text, &end, 10);
    return *text >= '0' && *text <= '9' && !*end;
}

/* A directory's users stay linked when its servers change, so a new server can sign in as any of them. */
enum err provider_type_covered(struct http_request *req, const char *type, struct why *why)
{
    if (strcmp(type, PROVIDER_LDAP) != 0 || may_everything(req->principal))
        return OK;
    return fail(why, ERR_FORBIDDEN,
                "a directory can sign in every linked user, so its settings need all permissions");
}

/* A provider gives roles to its users. The caller can only configure roles that grant no more than
 * the caller has. */
enum err provider_config_covered(struct http_request *req, const char *type, const json_t *config,
                                 struct why *why)
{
    enum err e = provider_config_check(type, config, why);
    if (e || (e = provider_type_covered(req, type, why)))
        return e;
    json_t *roles = provider_config_roles(config);
    const char *of_all = arena_printf(&req->arena, "default/%s", type);
    struct role role;
    if (role_get(worker_of(req)->reader, &req->arena, of_all, &role, NULL) == OK)
        json_array_append_new(roles, json_string(of_all));
    e = roles_covered(req, roles, why);
    json_decref(roles);
    return e;
}

static void saved(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_pack("{s:s}", "status", "saved"));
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

static void post_body(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *type = api_string(body, "type", &bad);
    json_t *config = json_object_get(body, "config"), *enabled = json_object_get(body, "enabled");
    const json_t *priority = json_object_get(body, "priority");
    struct why why = { "" };
    enum err e = OK;
    if (bad || !type || (enabled && !json_is_boolean(enabled)) || (priority && !json_is_integer(priority)))
        e = fail(&why, ERR_BAD_REQUEST,
                 "expected {\"type\": text, \"priority\": number, \"config\": "
                 "object}");
    else
        e = provider_config_covered(req, type, config, &why);
    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    req->context = arena_strdup(&req->arena, type);
    api_propose(req, "provider.create",
                json_pack("{s:s, s:I, s:b, s:O}", "type", type, "priority",
                          priority ? json_integer_value(priority) : (json_int_t)100, "enabled",
                          !json_is_false(enabled), "config", config),
                created);
}

void providers_post(struct http_request *req)
{
    api_body(req, post_body);
}

static void config_body(struct http_request *req, json_t *body)
{
    struct provider_row row;
    struct why why = { "" };
    json_int_t id;
    enum err e = id_parse(req->params[0], &id)
                     ? provider_get_id(worker_of(req)->reader, &req->arena, id, &row, &why)
                     : fail(&why, ERR_NOT_FOUND, "Auth provider not found");
    if (!e && strcmp(row.type, PROVIDER_LOCAL) == 0)
        e = fail(&why, ERR_BAD_REQUEST, "the provider 'local' has no configuration");
    if (!e)
        e = provider_config_covered(req, row.type, body, &why);
    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    req->context = arena_strdup(&req->arena, row.type);
    api_propose(req, "provider.config", json_pack("{s:I, s:O}", "id", id, "config", body), configured);
}

void providers_config(struct http_request *req)
{
    api_body(req, config_body);
}

static void toggle_body(struct http_request *req, json_t *body)
{
    const json_t *enabled = json_object_get(body, "enabled");
    json_int_t id;
    if (!json_is_boolean(enabled))
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"enabled\": true or false}");
    else if (!id_parse(req->params[0], &id))
        reply_fail_text(req, ERR_NOT_FOUND, "Auth provider not found");
    else
        api_propose(req, "provider.enable",
                    json_pack("{s:I, s:b}", "id", id, "enabled", json_is_true(enabled)), saved);
}

void providers_toggle(struct http_request *req)
{
    api_body(req, toggle_body);
}

void providers_delete(struct http_request *req)
{
    json_int_t id;
    if (!id_parse(req->params[0], &id))
        reply_fail_text(req, ERR_NOT_FOUND, "Auth provider not found");
    else
        api_propose(req, "provider.delete", json_pack("{s:I}", "id", id), api_done_204);
}

/* --- identities --- */

enum err provider_read(struct http_request *req, const char *type, struct provider *ret, struct why *why)
{
    struct worker *w = worker_of(req);
    struct provider_row row;
    enum err e = provider_get(w->reader, &req->arena, type, &row, why);
    if (!e && strcmp(row.type, PROVIDER_LOCAL) == 0)
        e = fail(why, ERR_NOT_FOUND, "the provider 'local' knows passwords only");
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
    return fail(why, ERR_BAD_REQUEST,
                "'subject' must be the person's %.60s, which the test of the provider shows as the id",
                attribute);
}

static void identity_body(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *subject = api_string(body, "subject", &bad);
    struct provider p;
    struct why why = { "" };
    enum err e = OK;
    if (bad || !subject || !*subject || strlen(subject) > 255)
        e = fail(&why, ERR_BAD_REQUEST, "expected {\"subject\": the provider's \"sub\" of this person}");
    if (!e)
        e = provider_read(req, req->params[1], &p, &why);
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

void identities_put(struct http_request *req)
{
    api_body(req, identity_body);
}

void identities_delete(struct http_request *req)
{
    api_propose(req, "sso.unlink",
                json_pack("{s:s, s:s}", "name", req->params[0], "provider", req->params[1]), api_done_204);
}
