/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a trust rule, which lets CI jobs exchange their platform's identity token for a token of a service
 * account, and brings it into the form that is stored:
 *
 *   {issuer, audience: [text], claims: {name: [pattern]}, keys?, repositories: {name: [action]}, lifetime,
 *    read_configuration?}
 *
 * trust_rule_read calls a *_read function for each part. That checks the request's `body`, writes the part
 * into `config`, and may add warnings. */
#include <string.h>

#include "pantera/auth/configuration.h"
#include "pantera/base/json.h"
#include "pantera/base/json_depth.h"
#include "pantera/base/typed.h"
#include "pantera/http/call.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/worker.h"
#include "src/auth/trust/trust.h"

enum { LIFETIME_MIN_MS = 60 * 1000, LIFETIME_MAX_MS = 12 * 3600 * 1000, TEXTS_MAX = 64, TEXT_MAX = 500 };

struct rule_reader {
    struct http_request *req;
    struct arena *arena;
    const json_t *body;
    json_t *config, *warnings;
    struct why *why;
};

/* A text, a number or a switch, or a list of them, as a new list of texts. NULL: it is something else. */
static json_t *texts_of(struct arena *a, const json_t *value)
{
    size_t count = json_is_array(value) ? json_array_size(value) : 1;
    json_t *texts = json_in(a, json_array());

    for (size_t i = 0; i < count; i++) {
        json_t *one =
            json_in(a, json_pack("{s:O?}", "value", json_is_array(value) ? json_array_get(value, i) : value));
        const char *text = typed_trim(a, claim_text(a, one, "value"));
        if (!text || !*text || strlen(text) > TEXT_MAX)
            return NULL;
        json_array_append_new(texts, json_string(text));
    }
    return count && count <= TEXTS_MAX ? json_incref(texts) : NULL;
}

static enum err keys_read(const struct rule_reader *r)
{
    json_t *keys = json_object_get(r->body, "keys");
    struct jwks *parsed = arena_alloc(r->arena, sizeof *parsed);

    if (!keys || json_is_null(keys))
        return OK;
    const char *text = json_is_string(keys) ? typed_trim(r->arena, json_string_value(keys))
                                            : json_text(r->arena, json_incref(keys));
    if (json_depth_check(text, strlen(text), "'keys'", r->why) != OK)
        return ERR_BAD_REQUEST;
    bool good = jwks_parse(text, strlen(text), parsed, NULL) == OK && parsed->count;
    jwks_free(parsed);
    if (!good)
        return fail_input(
            r->why, "keys",
            "'keys' must be a key set like {\"keys\": [...]} that contains a public signing key");
    json_object_set_new(r->config, "keys", json_loads(text, 0, NULL));
    json_t *key;
    size_t i;
    json_array_foreach (json_object_get(json_object_get(r->config, "keys"), "keys"), i, key)
        if (json_object_get(key, "d") || json_object_get(key, "k"))
            return fail_input(r->why, "keys", "'keys' contains a private key; provide only public keys");
    return OK;
}

/* With pasted keys the issuer is only a name, as some clusters have it. */
static enum err issuer_read(const struct rule_reader *r)
{
    char *issuer = typed_trim(r->arena, json_get_text(r->body, "issuer"));
    json_t *audience = texts_of(r->arena, json_object_get(r->body, "audience"));

    for (size_t n = strlen(issuer); n && issuer[n - 1] == '/'; n--)
        issuer[n - 1] = '\0';
    json_object_set_new(r->config, "issuer", json_string(issuer));
    json_object_set_new(r->config, "audience", audience);
    if (!*issuer || strlen(issuer) > ISSUER_MAX || strpbrk(issuer, "?# ") ||
        (!json_object_get(r->config, "keys") && !issuer_address_good(r->arena, issuer)))
        return fail_input(
            r->why, "issuer",
            "'issuer' must be an https URL that matches the iss claim of the platform's tokens");
    if (!audience || strchr(json_text(r->arena, json_incref(audience)), '*'))
        return fail_input(r->why, "audience",
                          "'audience' must be a string without '*', such as this server's host name, or a "
                          "list of such strings");
    return OK;
}

/* {"a": {"b": 1}} becomes {"a.b": ["1"]}. */
static enum err claims_copy(const struct rule_reader *r, const json_t *given, const char *above, json_t *to)
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)given, key, value) {
        const char *name = arena_printf(r->arena, "%s%s%s", above, *above ? "." : "", key);
        if (strlen(name) > TEXT_MAX || json_object_size(to) >= TEXTS_MAX)
            return fail_input(r->why, "claims", "'claims' is limited to %d names of up to %d bytes each",
                              TEXTS_MAX, TEXT_MAX);
        if (json_object_size(value) && claims_copy(r, value, name, to))
            return ERR_BAD_REQUEST;
        if (!json_object_size(value) && json_object_set_new(to, name, texts_of(r->arena, value)) != 0)
            return fail_input(r->why, CULPRIT("claims.%s", name),
                              "'claims': '%.60s' must be a string or a list of strings", name);
    }
    return OK;
}

static enum err claims_read(const struct rule_reader *r)
{
    json_t *conditions = json_object();

    json_object_set_new(r->config, "claims", conditions);
    if (claims_copy(r, json_object_get(r->body, "claims"), "", conditions) ||
        conditions_check(json_get_text(r->config, "issuer"), conditions, r->why))
        return ERR_BAD_REQUEST;
    enum owner_named owner = conditions_owner(conditions);
    if (owner == OWNER_MISSING)
        return fail_input(r->why, "claims",
                          "'claims' must specify an owner or a project; otherwise anyone on the platform "
                          "could publish. Use repository_id, repository_owner_id, project_id, namespace_id, "
                          "or a sub with no wildcard in the owner name");
    if (owner == OWNER_BY_NAME)
        json_array_append_new(
            r->warnings,
            json_sprintf(
                "this rule matches by name, and someone else could register that name after a rename or "
                "deletion; add repository_id or project_id to 'claims' if the platform provides them"));
    return OK;
}

/* NULL: the rule is new. */
static const json_t *stored_repositories(const struct rule_reader *r)
{
    struct trust_rule *stored;

    if (!trust_rule_list(worker_of(r->req)->reader, r->arena, r->req->params[0], NULL, &stored))
        return NULL;
    return json_object_get(stored->config, "repositories");
}

/* True for a deleted repository that the stored rule names. The rule must stay savable. */
static bool is_left_over(const struct rule_reader *r, const char *repo)
{
    return repository_get(worker_of(r->req)->reader, r->arena, repo, &(struct repository_row){ 0 }) != OK &&
           json_object_get(stored_repositories(r), repo);
}

enum err rule_scope_read(struct arena *a, const json_t *config, const char **ret, struct why *why)
{
    static const char configuration[] = "artifacts:" SCOPE_CONFIGURATION ":read";
    const json_t *repositories = json_object_get(config, "repositories");
    bool reads_configuration = json_flag_at(config, "read_configuration");

    if (reads_configuration && !json_object_size(repositories)) {
        *ret = configuration;
        return OK;
    }
    enum err e = token_scope_read(a, repositories, ret, why);
    if (e == OK && reads_configuration)
        *ret = arena_printf(a, "%s %s", *ret, configuration);
    return e;
}

/* `account` is NULL if it is disabled. */
static void configuration_read(const struct rule_reader *r, const struct principal *account)
{
    if (!json_flag_at(r->body, "read_configuration"))
        return;
    json_object_set_new(r->config, "read_configuration", json_true());
    if (account && !may_read_configuration(account))
        json_array_append_new(
            r->warnings,
            json_sprintf("the roles of '%s' do not grant 'read' in 'api_config_permissions'", account->name));
}

/* A list of names means read and write. The roles of the account can change later, so they only warn. */
static enum err repositories_read(const struct rule_reader *r, const struct principal *account)
{
    json_t *given = json_object_get(r->body, "repositories"), *actions;
    json_t *repositories = json_is_object(given) ? json_deep_copy(given) : json_object();
    const char *name, *scope;
    struct repository_row row;
    size_t i;

    json_object_set_new(r->config, "repositories", repositories);
    json_array_foreach (given, i, actions)
        json_object_set_new(repositories, json_is_string(actions) ? json_string_value(actions) : "",
                            json_pack("[s, s]", "read", "write"));
    if (json_object_size(repositories) == 0 && json_equal(repositories, stored_repositories(r)))
        return OK; /* All of its repositories were deleted. */
    if (rule_scope_read(r->arena, r->config, &scope, r->why))
        return ERR_BAD_REQUEST;
    json_object_foreach (repositories, name, actions) {
        bool writes = scope_covers(scope, "artifacts", name, "write");
        if (call_assumes(r->req, "repository", name) || is_left_over(r, name))
            continue;
        if (!may_see(r->req->principal, name) ||
            repository_get(worker_of(r->req)->reader, r->arena, name, &row))
            return fail_input(r->why, name, "'repositories': repository '%.100s' not found", name);
        if (account && !may_repo(account, name, writes ? REPO_WRITE : REPO_READ))
            json_array_append_new(r->warnings,
                                  json_sprintf("the roles of '%s' do not grant '%s' on all of '%s'",
                                               account->name, writes ? "write" : "read", name));
    }
    return OK;
}

static enum err lifetime_read(const struct rule_reader *r)
{
    const json_t *given = json_object_get(r->body, "lifetime");
    char text[TYPED_DURATION_ROOM];
    int64_t ms = 0;
    enum err e = typed_duration_check("lifetime", given ? json_string_value(given) : "15m", LIFETIME_MIN_MS,
                                      LIFETIME_MAX_MS, &ms, r->why);

    json_object_set_new(r->config, "lifetime", json_string(typed_duration_text(ms, text)));
    return e;
}

/* An account can be disabled after its rule was made, and the rule must stay savable. */
static enum err disabled_account_check(const struct rule_reader *r, const char *name)
{
    struct user user;

    if (user_get(worker_of(r->req)->reader, r->arena, name, &user, NULL) != OK ||
        strcmp(user.provider, PROVIDER_SERVICE) != 0)
        return fail_input(r->why, "service_account", "'service_account': service account '%.100s' not found",
                          name);
    json_array_append_new(
        r->warnings,
        json_sprintf("the service account '%.100s' is disabled, so jobs cannot get tokens", name));
    return OK;
}

enum err trust_rule_read(struct http_request *req, const json_t *body, json_t **ret_args, json_t *warnings,
                         struct why *why)
{
    struct arena *a = &req->arena;
    struct rule_reader r = { req, a, body, json_in(a, json_object()), warnings, why };
    const char *name = typed_trim(a, json_get_text(body, "service_account"));
    struct principal account;

    enum err e = keys_read(&r);
    e = e ? e : issuer_read(&r);
    e = e ? e : claims_read(&r);
    e = e ? e : lifetime_read(&r);
    bool is_enabled = service_principal(req, name, &account, NULL) == OK;
    if (!e && !is_enabled && !call_assumes(req, "service-account", name))
        e = disabled_account_check(&r, name);
    configuration_read(&r, is_enabled ? &account : NULL);
    e = e ? e : repositories_read(&r, is_enabled ? &account : NULL);
    *ret_args = json_in(a, json_pack("{s:s, s:O}", "account", name, "config", r.config));
    return e;
}
