/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and reads the configuration of sign-in providers: callbacks, groups, roles. No network. */
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/field.h"
#include "pantera/base/log.h"
#include "pantera/base/typed.h"
#include "pantera/base/url.h"
#include "pantera/meta/secret.h"
#include "src/auth/ldap/directory.h"
#include "src/auth/oidc/oidc.h"

/* --- checking a client's configuration --- */

#define REAUTHENTICATE_MAX_MS (365LL * 24 * 3600 * 1000)
enum { OKTA = 1, KEYCLOAK = 2, OIDC = 4, LDAP = 8, OPENID = OKTA | KEYCLOAK | OIDC, ALL = OPENID | LDAP };

/* ProviderConfig in api/schemas/providers.json has the types and bounds of the FIELD_ANY rows. */
static const struct field members[] = {
    { "issuer", FIELD_ANY, OKTA | OIDC, .required = true },
    { "url", FIELD_ANY, KEYCLOAK | LDAP, .required = true },
    { "realm", FIELD_ANY, KEYCLOAK, .required = true },
    { "client-id", FIELD_ANY, OPENID, .required = true },
    { "client-secret", FIELD_ANY, OPENID },
    { "client-password", FIELD_ANY, KEYCLOAK },
    { "redirect-uri", FIELD_ANY, OPENID },
    { "callback-urls", FIELD_ANY, OPENID },
    { "scope", FIELD_ANY, OPENID },
    { "username-claim", FIELD_ANY, OPENID },
    { "groups-claim", FIELD_ANY, OPENID },
    { "allowed-groups", FIELD_ANY, ALL },
    { "group-roles", FIELD_ANY, ALL },
    { "default-role", FIELD_ANY, ALL },
    { "user-domains", FIELD_ANY, OPENID },
    { "password-login", FIELD_ANY, OPENID },
    { "userinfo", FIELD_ANY, OPENID },
    { "reauthenticate-after", FIELD_ANY, OPENID },
    { "scim-account", FIELD_ANY, OPENID },
    { "scim-id-claim", FIELD_ANY, OPENID },
    { "authn-url", FIELD_ANY, OKTA },
    { "allow-http", FIELD_ANY, OPENID },
    { "ca-file", FIELD_ANY, ALL },
    { "start-tls", FIELD_ANY, LDAP },
    { "client-cert-file", FIELD_ANY, LDAP },
    { "client-key-file", FIELD_ANY, LDAP },
    { "bind-dn", FIELD_ANY, LDAP },
    { "bind-password", FIELD_ANY, LDAP },
    { "schema", FIELD_ANY, LDAP },
    { "user-base", FIELD_ANY, LDAP, .required = true },
    { "user-filter", FIELD_ANY, LDAP },
    { "username-attribute", FIELD_ANY, LDAP },
    { "login-attributes", FIELD_ANY, LDAP },
    { "id-attribute", FIELD_ANY, LDAP },
    { "email-attribute", FIELD_ANY, LDAP },
    { "groups-attribute", FIELD_ANY, LDAP },
    { "group-base", FIELD_ANY, LDAP },
    { "group-filter", FIELD_ANY, LDAP },
    { "member-attribute", FIELD_ANY, LDAP },
    { "member-value", FIELD_ANY, LDAP },
    { "nested-groups", FIELD_ANY, LDAP },
    { "timeout-seconds", FIELD_NUMBER, LDAP, .least = 1, .most = 60 },
    { "cache-seconds", FIELD_NUMBER, LDAP, .least = 1, .most = 3600 },
    { "sync-seconds", FIELD_NUMBER, LDAP, .least = 1, .most = 86400 },
    { 0 },
};

static const struct provider_type {
    const char *name;
    unsigned bit;
} provider_types[] = {
    { "okta", OKTA }, { "keycloak", KEYCLOAK }, { "oidc", OIDC }, { "ldap", LDAP }, { 0 },
};

/* An unknown type gets the empty last row. */
static const struct provider_type *type_find(const char *type)
{
    const struct provider_type *row = provider_types;
    while (row->name && strcmp(row->name, type) != 0)
        row++;
    return row;
}

static unsigned type_bit(const char *type)
{
    return type_find(type)->bit;
}

bool provider_type_known(const char *type)
{
    return type_bit(type) != 0;
}

/* Plain HTTP is allowed only on this machine or with "allow-http" (`plain`), because anybody on the
 * way could pretend to be the provider. */
static bool address_good(const char *url, bool plain)
{
    struct arena a;

    arena_init(&a);
    struct url_parts parts = url_parts(&a, url);
    bool is_loopback = strcmp(parts.host, "127.0.0.1") == 0 || strcmp(parts.host, "::1") == 0 ||
                       strcmp(parts.host, "localhost") == 0;
    bool is_good =
        parts.is_valid && url_is_web(url) && (plain || is_loopback || strcmp(parts.scheme, "https") == 0);
    arena_release(&a);
    return is_good;
}

enum err provider_config_check(const char *type, const json_t *config, struct why *why)
{
    unsigned bit = type_bit(type);
    struct why mistake;
    if (!bit)
        return fail_input(why, "type", "'type' must be okta, keycloak, oidc or ldap");
    if (fields_check(&(struct fields){ members, bit, .owner = "this provider" }, config, &mistake))
        return fail_input(why, mistake.culprit, "%s", mistake.text);
    if (bit == LDAP)
        return directory_config_check(config, why);
    const char *base = json_get_text(config, bit == KEYCLOAK ? "url" : "issuer");
    const char *authn = json_string_value(json_object_get(config, "authn-url"));
    bool plain = json_is_true(json_object_get(config, "allow-http"));
    if (!address_good(base, plain) || strpbrk(base, "?# ") ||
        (authn && (!address_good(authn, plain) || strpbrk(authn, "?# "))))
        return fail(why, ERR_BAD_REQUEST,
                    "the provider's URL must start with https:// (unless \"allow-http\" is true) and must "
                    "not have a query string");
    const char *period = json_string_at(config, "reauthenticate-after");
    int64_t period_ms;
    if (!period || strcmp(period, REAUTHENTICATE_NEVER) == 0)
        return OK;
    return typed_duration_check("reauthenticate-after", period, 1000, REAUTHENTICATE_MAX_MS, &period_ms, why);
}

/* --- groups and roles --- */

static void roles_append(json_t *list, const json_t *role)
{
    size_t i;
    const json_t *item;
    if (json_is_string(role))
        json_array_append(list, (json_t *)(uintptr_t)role);
    json_array_foreach (role, i, item)
        json_array_append(list, (json_t *)(uintptr_t)item);
}

/* Adds the roles of `group` (NULL: of all groups) to `list`. True: it has an entry, which may be empty. */
static bool group_roles(const json_t *map, const char *group, json_t *list)
{
    bool is_mapped = false;
    const char *name;
    json_t *role;
    size_t i;
    const json_t *item;
    json_array_foreach (map, i, item)
        is_mapped |= group_roles(item, group, list);
    json_object_foreach ((json_t *)(uintptr_t)map, name, role)
        if (!group || strcmp(group, name) == 0) {
            roles_append(list, role);
            is_mapped = true;
        }
    return is_mapped;
}

json_t *provider_config_roles(const json_t *config)
{
    json_t *list = json_array();
    group_roles(json_object_get(config, "group-roles"), NULL, list);
    roles_append(list, json_object_get(config, "default-role"));
    return list;
}

static bool contains(const json_t *list, const char *text)
{
    size_t i;
    const json_t *item;
    json_array_foreach (list, i, item)
        if (strcmp(json_string_value(item), text) == 0)
            return true;
    return false;
}

bool provider_uses_groups(const struct provider *p)
{
    const json_t *map = json_object_get(p->config, "group-roles");
    return json_object_size(map) || json_array_size(map) ||
           json_array_size(json_object_get(p->config, "allowed-groups"));
}

bool provider_takes_name(const struct provider *p, const char *name)
{
    const json_t *domains = json_object_get(p->config, "user-domains"), *item;
    const char *at = strrchr(name, '@');
    size_t i;
    if (!json_array_size(domains))
        return true;
    json_array_foreach (domains, i, item) {
        const char *domain = json_string_value(item);
        domain += *domain == '@';
        if (at ? strcasecmp(at + 1, domain) == 0 : strcmp(domain, "local") == 0)
            return true;
    }
    return false;
}

static enum err admission_check(const struct provider *p, const struct sso_identity *who, struct why *why)
{
    const json_t *allowed = json_object_get(p->config, "allowed-groups"), *group;
    bool member = !json_array_size(allowed);
    size_t i;
    if (!provider_takes_name(p, who->name))
        return fail(why, ERR_FORBIDDEN, "'%.100s' is not in any of the domains in user-domains", who->name);
    if (who->name_unverified)
        return fail(why, ERR_FORBIDDEN, "the provider has not verified the address '%.100s' (email_verified)",
                    who->name);
    json_array_foreach (who->groups, i, group)
        member = member || contains(allowed, json_string_value(group));
    return member ? OK
                  : fail(why, ERR_FORBIDDEN, "'%.100s' is not in any of the groups in allowed-groups",
                         who->name);
}

enum err sso_admit(const struct provider *p, const struct sso_identity *who, json_t **ret_roles,
                   struct why *why)
{
    const json_t *group;
    size_t i;
    enum err e = admission_check(p, who, why);
    *ret_roles = e && provider_uses_groups(p) ? json_array() : NULL;
    if (e)
        return e;
    /* If groups play no part, administrators assign the roles. Only a new user gets the default role. */
    if (!who->groups && !p->default_role)
        return OK;
    json_t *roles = json_array();
    bool is_mapped = false;
    json_array_foreach (who->groups, i, group)
        is_mapped |= group_roles(json_object_get(p->config, "group-roles"), json_string_value(group), roles);
    if (!is_mapped && p->default_role)
        json_array_append_new(roles, json_string(p->default_role));
    *ret_roles = roles;
    return OK;
}

enum err sso_sign_in_args(const struct provider *p, const struct sso_identity *who, json_t **ret_args,
                          struct why *why)
{
    json_t *roles = NULL;
    enum err e = sso_admit(p, who, &roles, why);
    *ret_args = NULL;
    if (e && !roles)
        return e;
    /* A refused user loses the roles too. Without a name, the operation creates no user. */
    json_t *args =
        json_pack("{s:s, s:s, s:s, s:s*, s:s*, s:o*}", "provider", p->type, "issuer", who->issuer, "subject",
                  who->subject, "name", e ? NULL : who->name, "email", who->email, "roles", roles);
    json_object_set_new(args, "state", e ? json_pack("{s:b}", "refused", true) : json_object());
    if (!e && who->external_id)
        json_object_set_new(args, "external_id", json_string(who->external_id));
    if (who->groups)
        json_object_set_new(args, "groups", json_deep_copy(who->groups));
    else /* groups play no part, so an existing user keeps the roles that an administrator gave */
        json_object_set_new(args, "roles_if_new", json_true());
    *ret_args = args;
    return e;
}

void sso_skipped_warn(const char *type, const json_t *result)
{
    const json_t *role;
    size_t i;
    json_array_foreach (json_object_get(result, "skipped"), i, role)
        log_warn("auth", "provider %s assigns '%s' the role '%s', which does not exist", type,
                 json_get_text(result, "name"), json_string_value(role));
}

/* --- reading --- */

/* Okta's authentication API is at the root of the issuer's host, whichever authorization server is
 * the issuer. */
static const char *authn_url(struct arena *a, const json_t *config, const char *issuer)
{
    const char *given = json_string_value(json_object_get(config, "authn-url"));
    if (given || !issuer)
        return given;
    struct url_parts parts = url_parts(a, issuer);
    return arena_printf(a, "%s://%s/api/v1/authn", parts.scheme, parts.authority);
}

/* By default, Okta and Keycloak check passwords, and other providers do not. Okta also needs a
 * redirect-uri. */
static bool password_login(const char *type, const json_t *config)
{
    const json_t *said = json_object_get(config, "password-login");
    bool okta = strcmp(type, "okta") == 0, keycloak = strcmp(type, "keycloak") == 0;
    return (said ? json_is_true(said) : okta || keycloak) &&
           (!okta || json_object_get(config, "redirect-uri"));
}

enum err provider_open(struct arena *a, const struct seal_key *key, const struct provider_row *row,
                       struct provider *ret, struct why *why)
{
    json_t *config = json_loads(row->config, 0, NULL);
    if (!config)
        return fail(why, ERR_INTERNAL, "provider '%s': the configuration is not valid JSON", row->type);
    json_in(a, config);
    enum err e = secrets_unseal(a, key, provider_aad(a, row->id), config, why);
    if (e)
        return e;
    const char *secret = json_string_value(json_object_get(config, "client-secret"));
    const char *groups = json_string_value(json_object_get(config, "groups-claim"));
    const char *name = json_string_value(json_object_get(config, "username-claim"));
    const char *scope = json_string_value(json_object_get(config, "scope"));
    *ret = (struct provider){
        .type = row->type,
        .id = row->id,
        .enabled = row->enabled,
        .config = config,
        .issuer = provider_issuer(a, row->type, config),
        .client_id = json_string_value(json_object_get(config, "client-id")),
        .client_secret = secret ? secret : json_string_value(json_object_get(config, "client-password")),
        .scope = scope ? scope : "openid profile email",
        .groups_claim = groups ? groups : "groups",
        .username_claim = name ? name : "preferred_username",
        .default_role = json_string_value(json_object_get(config, "default-role")),
        .ca_file = json_string_value(json_object_get(config, "ca-file")),
        .redirect_uri = json_string_value(json_object_get(config, "redirect-uri")),
        .password_login = password_login(row->type, config),
        .userinfo = !json_is_false(json_object_get(config, "userinfo")),
        .plain_http = json_is_true(json_object_get(config, "allow-http")),
    };
    ret->authn_url = authn_url(a, config, ret->issuer);
    if (!ret->issuer || (!ret->client_id && type_bit(row->type) != LDAP))
        return fail(why, ERR_UNAVAILABLE, "provider '%s' is not configured", row->type);
    return OK;
}

bool provider_address_good(const struct provider *p, const char *url)
{
    return url && address_good(url, p->plain_http);
}

bool provider_allows_callback(const struct provider *p, const char *url)
{
    const char *one = json_string_value(json_object_get(p->config, "redirect-uri"));
    return (one && strcmp(one, url) == 0) || contains(json_object_get(p->config, "callback-urls"), url);
}
