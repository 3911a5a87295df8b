/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and reads the configuration of the provider `ldap`. No network. The table in oidc/providers.c has
 * already checked the names of the keys, and the bounds of the numbers. */
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/auth/internal.h"
#include "src/auth/ldap/directory.h"

static const struct schema {
    const char *name, *user_filter, *name_attribute, *group_filter;
} schemas[] = {
    { "openldap", "(objectClass=person)", "uid", "(objectClass=*)" },
    { "active-directory", "(&(objectCategory=person)(objectClass=user))", "sAMAccountName",
      "(objectClass=group)" },
};
enum { OPENLDAP, ACTIVE_DIRECTORY };

enum { TIMEOUT_DEFAULT_S = 5, CACHE_DEFAULT_S = 300, SYNC_DEFAULT_S = 300 };

static const char *text_or(const json_t *config, const char *name, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(config, name));
    return text ? text : otherwise;
}

/* A setting that is one text or an array of them. */
static struct texts texts_of(const json_t *config, const char *name)
{
    const json_t *value = json_object_get(config, name);
    struct texts texts = { 0 };
    if (json_is_string(value))
        texts.items[texts.count++] = json_string_value(value);
    for (size_t i = 0; i < json_array_size(value) && i < DIRECTORY_LIST; i++)
        texts.items[texts.count++] = json_string_value(json_array_get(value, i));
    return texts;
}

static const struct schema *schema_of(const json_t *config)
{
    for (size_t i = 0; i < sizeof schemas / sizeof *schemas; i++)
        if (strcmp(schemas[i].name, text_or(config, "schema", schemas[OPENLDAP].name)) == 0)
            return &schemas[i];
    return NULL;
}

/* --- checking --- */

enum syntax { URL, DN, FILTER, ATTRIBUTE, FILE_PATH };

static const struct {
    const char *name;
    enum syntax syntax;
} syntaxes[] = {
    { "url", URL },
    { "user-base", DN },
    { "group-base", DN },
    { "user-filter", FILTER },
    { "group-filter", FILTER },
    { "username-attribute", ATTRIBUTE },
    { "login-attributes", ATTRIBUTE },
    { "id-attribute", ATTRIBUTE },
    { "email-attribute", ATTRIBUTE },
    { "groups-attribute", ATTRIBUTE },
    { "member-attribute", ATTRIBUTE },
    { "ca-file", FILE_PATH },
    { "client-cert-file", FILE_PATH },
    { "client-key-file", FILE_PATH },
};

/* What the text should be. NULL: it is right. */
static const char *text_mistake(struct arena *a, enum syntax syntax, const char *text)
{
    struct directory_server server;
    switch (syntax) {
    case URL:
        return server_parse(a, text, &server) ? NULL
                                              : "ldaps://HOST[:PORT] or ldap://HOST[:PORT], without a DN";
    case DN: return dn_normalise(a, text) ? NULL : "a full DN, such as ou=people,dc=example,dc=org";
    case ATTRIBUTE: return attribute_valid(text) ? NULL : "an attribute name, such as uid";
    case FILE_PATH: return *text == '/' ? NULL : "an absolute path";
    case FILTER: break;
    }
    if (strstr(text, "{0}") || strstr(text, "%s"))
        return "a filter without a placeholder (Pantera adds the user name condition itself)";
    return filter_valid(text) ? NULL : "a filter in parentheses, such as (objectClass=person)";
}

static enum err texts_check(struct arena *a, const json_t *config, struct why *why)
{
    for (size_t i = 0; i < sizeof syntaxes / sizeof *syntaxes; i++) {
        const char *name = syntaxes[i].name, *expected;
        const json_t *value = json_object_get(config, name);
        struct texts texts = texts_of(config, name);
        if (value && (!texts.count || json_array_size(value) > DIRECTORY_LIST))
            return fail_input(why, name, "'%s' must have 1 to %d values", name, DIRECTORY_LIST);
        for (unsigned n = 0; n < texts.count; n++)
            if ((expected = text_mistake(a, syntaxes[i].syntax, texts.items[n])))
                return fail_input(why, name, "'%s' must be %s, not '%.80s'", name, expected, texts.items[n]);
    }
    return OK;
}

static bool member_is_name(const json_t *config)
{
    bool posix = strcasecmp(text_or(config, "member-attribute", ""), "memberUid") == 0;
    return strcmp(text_or(config, "member-value", posix ? "name" : "dn"), "name") == 0;
}

/* Refuses settings that would have no effect, or another one than their author expects. */
static enum err combinations_check(const json_t *config, struct why *why)
{
    static const char *const needs[][2] = {
        { "bind-dn", "bind-password" },
        { "bind-password", "bind-dn" },
        { "client-cert-file", "client-key-file" },
        { "client-key-file", "client-cert-file" },
        { "group-filter", "group-base" },
        { "member-attribute", "group-base" },
        { "member-value", "group-base" },
    };
    const char *value = text_or(config, "member-value", "dn");
    for (size_t i = 0; i < sizeof needs / sizeof *needs; i++)
        if (json_object_get(config, needs[i][0]) && !json_object_get(config, needs[i][1]))
            return fail_input(why, needs[i][0], "'%s' requires '%s'", needs[i][0], needs[i][1]);
    if (json_object_get(config, "groups-attribute") && json_object_get(config, "group-base"))
        return fail_input(why, "groups-attribute",
                          "'groups-attribute' and 'group-base' are mutually exclusive; set only one of them");
    if (strcmp(value, "dn") != 0 && strcmp(value, "name") != 0)
        return fail_input(why, "member-value", "'member-value' must be dn or name");
    if (member_is_name(config) && json_is_true(json_object_get(config, "nested-groups")))
        return fail_input(why, "nested-groups",
                          "'nested-groups' requires groups that list their members by DN");
    return schema_of(config) ? OK
                             : fail_input(why, "schema", "'schema' must be openldap or active-directory");
}

/* Copies the value of group-roles or allowed-groups with normalised DNs. The roles become an array of
 * objects, because two spellings may mean one group. *ret_bad gets a group that is not a DN. */
static json_t *groups_normalise(struct arena *a, const json_t *value, const char **ret_bad)
{
    json_t *copy = json_array(), *item;
    const char *name = json_string_value(value), *dn;
    size_t i;
    if (name && (dn = dn_normalise(a, name)))
        json_array_append_new(copy, json_string(dn));
    else if (name)
        *ret_bad = name;
    json_array_foreach (value, i, item)
        json_array_extend(copy, json_in(a, groups_normalise(a, item, ret_bad)));
    json_object_foreach ((json_t *)value, name, item) {
        if ((dn = dn_normalise(a, name)))
            json_array_append_new(copy, json_pack("{s:O}", dn, item));
        else
            *ret_bad = name;
    }
    return copy;
}

static const char *const group_settings[] = { "group-roles", "allowed-groups", NULL };

static enum err groups_check(struct arena *a, const json_t *config, struct why *why)
{
    for (const char *const *name = group_settings; *name; name++) {
        const char *bad = NULL;
        json_decref(groups_normalise(a, json_object_get(config, *name), &bad));
        if (bad)
            return fail_input(why, *name,
                              "'%s' must list each group by its full DN, because two groups can have the "
                              "same cn; '%.80s' is not a DN",
                              *name, bad);
    }
    return OK;
}

enum err directory_config_check(const json_t *config, struct why *why)
{
    struct arena a;
    enum err e;
    arena_init(&a);
    if (!(e = texts_check(&a, config, why)) && !(e = combinations_check(config, why)))
        e = groups_check(&a, config, why);
    arena_release(&a);
    return e;
}

/* --- reading --- */

static unsigned number_or(const json_t *config, const char *name, unsigned otherwise)
{
    const json_t *value = json_object_get(config, name);
    return value ? (unsigned)json_integer_value(value) : otherwise;
}

static struct provider provider_copy(struct arena *a, const struct provider *p)
{
    json_t *config = json_in(a, json_deep_copy(p->config));
    const char *bad;
    for (const char *const *name = group_settings; *name; name++)
        json_object_set_new(config, *name, groups_normalise(a, json_object_get(config, *name), &bad));
    return (struct provider){
        .type = PROVIDER_LDAP,
        .issuer = arena_strdup(a, p->issuer),
        .default_role = arena_strdup_or_null(a, p->default_role),
        .ca_file = arena_strdup_or_null(a, p->ca_file),
        .config = config,
    };
}

void directory_of(struct arena *a, const struct provider *p, struct directory *ret)
{
    struct provider copy = provider_copy(a, p);
    const json_t *config = copy.config;
    const struct schema *schema = schema_of(config) ? schema_of(config) : &schemas[OPENLDAP];
    struct texts urls = texts_of(config, "url");
    *ret = (struct directory){
        .provider = copy,
        .timeout_s = number_or(config, "timeout-seconds", TIMEOUT_DEFAULT_S),
        .cache_s = number_or(config, "cache-seconds", CACHE_DEFAULT_S),
        .sync_s = number_or(config, "sync-seconds", SYNC_DEFAULT_S),
        .start_tls = !json_is_false(json_object_get(config, "start-tls")),
        .cert_file = text_or(config, "client-cert-file", NULL),
        .key_file = text_or(config, "client-key-file", NULL),
        .bind_dn = text_or(config, "bind-dn", NULL),
        .bind_password = text_or(config, "bind-password", NULL),
        .active_directory = schema == &schemas[ACTIVE_DIRECTORY],
        .user_bases = texts_of(config, "user-base"),
        .user_filter = text_or(config, "user-filter", schema->user_filter),
        .name_attribute = text_or(config, "username-attribute", schema->name_attribute),
        .login_attributes = texts_of(config, "login-attributes"),
        .id_attribute = strchr(copy.issuer, ':') + 1, /* provider_issuer knows the default */
        .email_attribute = text_or(config, "email-attribute", "mail"),
        .groups_attribute = text_or(config, "groups-attribute", "memberOf"),
        .group_base = text_or(config, "group-base", NULL),
        .group_filter = text_or(config, "group-filter", schema->group_filter),
        .member_attribute = text_or(config, "member-attribute", "member"),
        .member_is_name = member_is_name(config),
        .nested = json_is_true(json_object_get(config, "nested-groups")),
    };
    for (unsigned i = 0; i < urls.count; i++)
        ret->server_count += server_parse(a, urls.items[i], &ret->servers[ret->server_count]);
}

static enum err row_read(struct auth *auth, struct arena *a, struct provider_row *ret, struct why *why)
{
    if (provider_get(auth->o.reader, a, PROVIDER_LDAP, ret, NULL) || !ret->enabled)
        return fail(why, ERR_NOT_FOUND, "the provider 'ldap' is not enabled");
    return OK;
}

enum err directory_read(struct auth *auth, struct arena *a, struct directory *ret, struct why *why)
{
    struct provider_row row;
    struct provider p;
    enum err e = row_read(auth, a, &row, why);
    if (!e && !(e = provider_open(a, cluster_seal_key(auth->o.cluster), &row, &p, why)))
        directory_of(a, &p, ret);
    return e;
}

uint64_t directory_stamp(struct auth *auth, struct arena *a, const char **ret_issuer)
{
    struct provider_row row;
    if (row_read(auth, a, &row, NULL))
        return 0;
    if (ret_issuer)
        *ret_issuer = provider_issuer(a, row.type, json_in(a, json_loads(row.config, 0, NULL)));
    return hash_text(row.config) | 1;
}
