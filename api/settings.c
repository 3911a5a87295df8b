/* SPDX-License-Identifier: Apache-2.0 */
/* Settings of the whole cluster: GET /settings, PUT /settings/prefixes, PUT /settings/:section.
 * settings.def lists the keys; a key that has no effect is refused. settings_live.c applies
 * timeouts and log settings. */
#include <stdio.h>
#include <string.h>

#include "api/config/addresses.h"
#include "api/internal.h"
#include "api/settings.h"
#include "pantera/auth/account.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/base/url.h"
#include "pantera/base/url_mask.h"
#include "pantera/base/url_token.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/downloads/record.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/setting.h"

enum kind { FIXED, MS, DURATION, SECONDS, COUNT, BOOL, PATH, LEVEL, URLS, STORAGE };

/* --- the table --- */

static const char *level_name(enum log_level level)
{
    static const char *const names[] = { "debug", "info", "warn", "error" };
    return names[level];
}

static json_t *allowed_upstreams_json(void)
{
    json_t *list = json_array();
    struct arena a;
    arena_init(&a);
    for (const char **entry = client_allowed(&a); *entry; entry++)
        json_array_append_new(list, json_string(*entry));
    arena_release(&a);
    return list;
}

#define JSON_MS(v) json_integer((json_int_t)(v))
#define JSON_DURATION(v) json_integer((json_int_t)(v))
#define JSON_SECONDS(v) json_integer((json_int_t)(v))
#define JSON_COUNT(v) json_integer((json_int_t)(v))
#define JSON_BOOL(v) json_boolean(v)
#define JSON_PATH(v) json_string(v)
#define JSON_URLS(v) (v)
#define JSON_STORAGE(v) json_string(v)
#define JSON_LEVEL(v) json_string(v)

#define SETTING(section, key, kind, least, most, standard)                                                   \
    static json_t *section##_##key(const struct config *c)                                                   \
    {                                                                                                        \
        (void)c;                                                                                             \
        return JSON_##kind(standard);                                                                        \
    }
#define FIXED(section, key, json, why)                                                                       \
    static json_t *section##_##key(const struct config *c)                                                   \
    {                                                                                                        \
        (void)c;                                                                                             \
        return json;                                                                                         \
    }
#include "api/settings.def"
#undef SETTING
#undef FIXED

static const struct row {
    const char *section, *key;
    enum kind kind;
    int64_t least, most;
    json_t *(*standard)(const struct config *c);
    const char *why;
} rows[] = {
#define SETTING(section, key, kind, least, most, standard)                                                   \
    { #section, #key, kind, least, most, section##_##key, NULL },
#define FIXED(section, key, json, why) { #section, #key, FIXED, 0, 0, section##_##key, why },
#include "api/settings.def"
#undef SETTING
#undef FIXED
};
#define ROWS (sizeof rows / sizeof *rows)

/* The section jwt is part of the token policy, which /admin/auth-settings also changes. */
static const char *store_of(const char *section)
{
    return strcmp(section, "jwt") == 0 ? "auth_settings" : section;
}

static const struct row *row_find(const char *section, const char *key)
{
    for (size_t i = 0; i < ROWS; i++)
        if (strcmp(rows[i].section, section) == 0 && (!key || strcmp(rows[i].key, key) == 0))
            return &rows[i];
    return NULL;
}

static json_t *row_schema(const struct row *row)
{
    if (row->kind == URLS)
        return json_pack("{s:[s, s], s:{s:s}, s:I}", "type", "array", "null", "items", "type", "string",
                         "maxItems", (json_int_t)row->most);
    if (row->kind == BOOL)
        return json_pack("{s:[s, s]}", "type", "boolean", "null");
    if (row->kind == PATH || row->kind == LEVEL || row->kind == STORAGE)
        return json_pack("{s:[s, s]}", "type", "string", "null");
    const char *duration = row->kind == COUNT ? NULL : "string";
    return json_pack("{s:[s, s*, s], s:I, s:I}", "type", "integer", duration, "null", "minimum",
                     (json_int_t)row->least, "maximum", (json_int_t)row->most);
}

json_t *settings_schema(void)
{
    json_t *sections = json_object();

    for (const struct row *row = rows; row < rows + ROWS; row++) {
        if (row->kind == FIXED)
            continue;
        json_t *one = json_pack("{s:{s:s, s:{s:o}}}", row->section, "type", "object", "properties", row->key,
                                row_schema(row));
        json_object_update_recursive(sections, one);
        json_decref(one);
    }
    return json_pack("{s:s, s:o}", "type", "object", "properties", sections);
}

/* The current value, in which URLs can be sealed; a new reference. */
static json_t *value_of(const struct worker *w, const struct row *row)
{
    json_t *kept = NULL, *standard;
    if (row->kind != FIXED)
        kept = json_object_get(setting_now(w->reader, store_of(row->section)), row->key);
    if (kept && !json_is_null(kept))
        return json_incref(kept);
    standard = row->standard(w->config);
    return standard ? standard : json_null();
}

int64_t settings_number(const struct worker *w, const char *section, const char *key)
{
    const struct row *row = row_find(section, key);
    check(row != NULL);
    json_t *value = value_of(w, row);
    int64_t n = json_is_boolean(value) ? json_is_true(value) : json_integer_value(value);
    json_decref(value);
    return n;
}

const char *settings_text(struct arena *a, const struct worker *w, const char *section, const char *key)
{
    const struct row *row = row_find(section, key);
    check(row != NULL);
    json_t *value = value_of(w, row);
    const char *text = json_is_string(value) ? arena_strdup(a, json_string_value(value)) : NULL;
    json_decref(value);
    return text;
}

/* --- GET --- */

/* Only callers who can change the feeds see their tokens. Returns a new reference. */
static json_t *feed_urls_shown(struct http_request *req)
{
    const json_t *urls = advisory_feed_urls(worker_of(req)->reader, &req->arena), *item;
    json_t *list = json_array();
    size_t i;

    json_array_foreach (urls, i, item) {
        const char *url = json_string_value(item);
        if (url_has_token(url) && !may(req->principal, PERM_ROLE_UPDATE))
            url = url_mask(&req->arena, url);
        json_array_append_new(list, json_string(url));
    }
    return list;
}

static json_t *shown(struct http_request *req, const struct row *row)
{
    if (row->kind == URLS)
        return feed_urls_shown(req);
    json_t *value = value_of(worker_of(req), row);
    char text[48];
    if (row->kind != DURATION)
        return value;
    long long ms = json_integer_value(value);
    json_decref(value);
    if (ms % 1000)
        snprintf(text, sizeof text, "PT%lld.%03lldS", ms / 1000, ms % 1000);
    else
        snprintf(text, sizeof text, "PT%lldS", ms / 1000);
    return json_string(text);
}

/* The section as PUT takes it. NULL: there is no such section. */
static json_t *section_json(struct http_request *req, const char *section)
{
    const struct worker *w = worker_of(req);

    if (strcmp(section, "cooldown") == 0)
        return cooldown_config_describe(setting_now(w->reader, COOLDOWN_SETTING));
    if (strcmp(section, "prefixes") == 0) {
        const json_t *prefixes = setting_now(w->reader, "prefixes");
        return json_pack("{s:o}", "prefixes",
                         json_is_array(prefixes) ? json_deep_copy(prefixes) : json_array());
    }
    json_t *values = row_find(section, NULL) ? json_object() : NULL;
    for (size_t i = 0; i < ROWS; i++)
        if (strcmp(rows[i].section, section) == 0)
            json_object_set_new(values, rows[i].key, shown(req, &rows[i]));
    return values;
}

void settings_section_get(struct http_request *req)
{
    json_t *values = section_json(req, req->params[0]);
    if (values)
        reply_json(req, 200, values);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "unknown settings section '%.100s'", req->params[0]);
}

void settings_get(struct http_request *req)
{
    const struct worker *w = worker_of(req);
    json_t *all = json_pack("{s:i, s:s}", "port", w->config->port, "version", PANTERA_VERSION);
    json_object_update_new(all, section_json(req, "prefixes"));
    for (size_t i = 0; i < ROWS; i++)
        if (!json_object_get(all, rows[i].section))
            json_object_set_new(all, rows[i].section, section_json(req, rows[i].section));
    json_object_set_new(all, "cooldown", section_json(req, "cooldown"));
    json_object_set_new(all, "credentials", providers_describe(req));
    json_object_set_new(all, "database", json_pack("{s:b}", "configured", true));
    json_object_set_new(all, "caches", json_pack("{s:b}", "valkey_configured", false));
    reply_json(req, 200, all);
}

/* --- PUT: one section --- */

static enum err number_check(const struct row *row, json_t *value, int64_t *ret, struct why *why)
{
    const char *text = json_string_value(value);
    bool good = json_is_integer(value);
    *ret = json_integer_value(value);
    if (text && row->kind <= SECONDS) {
        enum typed read = typed_duration(text, ret);
        if (read == TYPED_AMBIGUOUS)
            return fail_input(why, row->key, "'%s.%s' is ambiguous. " TYPED_DURATION_DOUBT, row->section,
                              row->key);
        good = read == TYPED_GOOD && (row->kind != SECONDS || *ret % 1000 == 0);
        *ret /= row->kind == SECONDS ? 1000 : 1;
    }
    if (!good || *ret < row->least || *ret > row->most)
        return fail_input(why, row->key, "'%s.%s' must be %s from %lld to %lld", row->section, row->key,
                          row->kind == COUNT     ? "a number"
                          : row->kind == SECONDS ? "a number of seconds"
                                                 : "a number of milliseconds, or a duration like \"PT60S\",",
                          (long long)row->least, (long long)row->most);
    return OK;
}

static bool path_good(const struct row *row, const char *text)
{
    size_t n = text ? strlen(text) : 0;
    if (n < (size_t)row->least || n > (size_t)row->most || *text != '/')
        return false;
    for (; *text; text++)
        if ((unsigned char)*text <= ' ' || (unsigned char)*text >= 0x7f || strchr("?#%\"\\", *text))
            return false;
    return true;
}

/* These URLs name the sources of advisories, so the only secret in one is a token in its path. */
static bool urls_good(const struct row *row, const json_t *urls)
{
    bool good = json_is_array(urls) && json_array_size(urls) <= (size_t)row->most;
    struct client_url url;
    struct arena a;

    arena_init(&a);
    for (size_t i = 0; good && i < json_array_size(urls); i++) {
        const char *text = json_string_value(json_array_get(urls, i));
        good = *url_parts(&a, text).path && *path_file_name(text) && !strpbrk(text, "?# ") &&
               client_url(&a, NULL, text, &url, NULL) == OK;
    }
    arena_release(&a);
    return good;
}

static bool storage_good(const struct worker *w, const char *name)
{
    struct alias_row row;
    struct arena a;

    arena_init(&a);
    bool good = name && alias_get(w->reader, &a, 0, name, &row) == OK;
    arena_release(&a);
    return good;
}

/* *ret: the value to store; a new reference. JSON null removes the setting, so that the node's
 * configuration applies again. */
static enum err value_check(const struct worker *w, const struct row *row, json_t *value, json_t **ret,
                            struct why *why)
{
    enum log_level level;
    const char *text = json_string_value(value);
    int64_t n;
    bool on;
    enum err e = OK;
    if (row->kind == FIXED) {
        json_t *now = value_of(w, row);
        bool same = json_equal(now, value);
        json_decref(now);
        return same ? OK
                    : fail_input(why, row->key, "'%s.%s' cannot be changed through the settings API: %s",
                                 row->section, row->key, row->why);
    }
    if (row->kind == BOOL && typed_switch(text, &on) == TYPED_GOOD)
        value = json_boolean(on);
    *ret = json_incref(value);
    if (json_is_null(value))
        return OK;
    if (row->kind == BOOL && !json_is_boolean(value))
        e = fail_input(why, row->key, "'%s.%s' must be true or false", row->section, row->key);
    else if (row->kind == LEVEL && (!text || !log_level_parse(text, &level)))
        e = fail_input(why, row->key, "'%s.%s' must be debug, info, warn or error", row->section, row->key);
    else if (row->kind == URLS && !urls_good(row, value))
        e = fail_input(why, row->key,
                       "'%s.%s' must be a list of at most %lld URLs without credentials or a query, like "
                       "[\"https://mirror.example/osv/all.zip\"]",
                       row->section, row->key, (long long)row->most);
    else if (row->kind == STORAGE && !storage_good(w, text))
        e = fail_input(why, row->key, "'%s.%s' must be the name of an existing storage", row->section,
                       row->key);
    else if (row->kind == PATH && !path_good(row, text))
        e = fail_input(why, row->key, "'%s.%s' must be a path like /metrics", row->section, row->key);
    else if (row->kind <= COUNT && !(e = number_check(row, value, &n, why))) {
        json_decref(value);
        *ret = json_integer(n);
    }
    if (e)
        json_decref(*ret);
    return e;
}

enum err settings_section_check(const struct worker *w, const char *section, const json_t *body,
                                json_t *patch, struct why *why)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)body, key, value) {
        const struct row *row = row_find(section, key);
        json_t *kept = NULL;
        if (!row)
            return fail_input(why, key, "'%s.%.60s' is not a supported setting", section, key);
        enum err e = value_check(w, row, value, &kept, why);
        if (e)
            return e;
        if (kept)
            json_object_set_new(patch, key, kept);
    }
    return OK;
}

void settings_saved(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_pack("{s:s}", "status", "saved"));
}

json_t *settings_unless_shown(json_t *body, const json_t *now)
{
    if (json_equal(body, now))
        json_object_clear(body);
    return body;
}

void settings_merge(struct http_request *req, const char *name, json_t *patch)
{
    api_propose(req, "setting.merge",
                json_pack("{s:s, s:o, s:s}", "name", name, "patch", patch, "by", principal_of(req)->name),
                settings_saved);
}

/* A shorter period deletes backups. So it needs their permission, and a number of days must not pass as one
 * of milliseconds. */
static enum err backup_section_check(const struct http_request *req, const json_t *patch, struct why *why)
{
    static const char *const durations[] = { "period", "interval" };

    if (json_object_size(patch) && !may(req->principal, PERM_ADMIN))
        return fail(why, ERR_FORBIDDEN, "the section 'backup' requires api_admin_permissions:admin");
    for (size_t i = 0; i < sizeof durations / sizeof *durations; i++) {
        json_int_t ms = json_integer_value(json_object_get(patch, durations[i]));
        if (ms > 0 && ms < 1000)
            return fail_input(why, i == 0 ? "backup.period" : "backup.interval",
                              "'backup.%s' requires a unit, like 7d, or 0", durations[i]);
    }
    return OK;
}

/* Returns the URLs in the form of api/config/addresses.h. */
static json_t *addresses_of(struct arena *a, const json_t *urls)
{
    json_t *items = json_in(a, json_array()), *url;
    size_t i;

    json_array_foreach (urls, i, url)
        json_array_append_new(items, json_pack("{s:O}", "url", url));
    return items;
}

static enum err feed_urls_unmask(struct http_request *req, json_t *urls, struct why *why)
{
    struct arena *a = &req->arena;
    json_t *items = addresses_of(a, urls), *item;
    size_t i;

    enum err e =
        addresses_unmask(a, items, addresses_of(a, advisory_feed_urls(worker_of(req)->reader, a)), why);
    json_array_foreach (items, i, item)
        json_array_set(urls, i, json_object_get(item, "url"));
    return e;
}

static void section_unknown(struct http_request *req, const char *section)
{
    static const char *const elsewhere[][2] = {
        { "port", "set meta.port on each node" },
        { "version", "the server version is read-only" },
        { "credentials", "use PUT /api/v1/auth-providers/ID/config" },
        { "database", "the database is built in and has no settings" },
        { "caches", "caches are managed automatically and have no settings" },
    };
    for (size_t i = 0; i < sizeof elsewhere / sizeof *elsewhere; i++)
        if (strcmp(section, elsewhere[i][0]) == 0) {
            reply_fail_input(req, section, "'%s' cannot be changed through the settings API: %s", section,
                             elsewhere[i][1]);
            return;
        }
    reply_fail_text(req, ERR_BAD_REQUEST, "unknown settings section '%.100s'", section);
}

void settings_section_put(struct http_request *req)
{
    const char *section = req->params[0];
    struct why why = { "" };
    if (strcmp(section, "cooldown") == 0) {
        cooldown_config_put(req);
        return;
    }
    if (!row_find(section, NULL)) {
        section_unknown(req, section);
        return;
    }
    json_t *patch = json_object(), *now = json_in(&req->arena, section_json(req, section));
    enum err e = settings_section_check(worker_of(req), section, settings_unless_shown(req->call->body, now),
                                        patch, &why);
    if (e == OK && strcmp(section, "backup") == 0)
        e = backup_section_check(req, patch, &why);
    if (e == OK && strcmp(section, ADVISORIES_SETTING) == 0)
        e = feed_urls_unmask(req, json_object_get(patch, "sources"), &why);
    if (e) {
        json_decref(patch);
        reply_refuse(req, e, &why);
        return;
    }
    settings_merge(req, store_of(section), patch);
}

/* --- PUT: prefixes --- */

static enum err prefixes_check(const json_t *prefixes, struct why *why)
{
    const json_t *item;
    size_t i;
    json_array_foreach ((json_t *)prefixes, i, item) {
        const char *name = json_string_value(item);
        if (!name_valid(name))
            return fail(why, ERR_BAD_REQUEST, "a prefix must be a single path segment without / \\ %% ? # :");
        /* "api" and names that begin with a dot already have a meaning in paths (repository_port.c). */
        if (*name == '.' || strcmp(name, "api") == 0)
            return fail_input(why, name, "'%.100s' is reserved and cannot be used as a prefix", name);
        for (size_t k = 0; k < i; k++)
            if (strcmp(name, json_string_value(json_array_get(prefixes, k))) == 0)
                return fail_input(why, name, "duplicate prefix '%.100s'", name);
    }
    return OK;
}

void settings_prefixes_put(struct http_request *req)
{
    json_t *prefixes = json_object_get(req->call->body, "prefixes");
    struct why why = { "" };
    enum err e = prefixes_check(prefixes, &why);
    if (e)
        reply_fail(req, e, &why);
    else
        api_propose(req, "prefixes.put",
                    json_pack("{s:s, s:O, s:s}", "name", "prefixes", "prefixes", prefixes, "by",
                              principal_of(req)->name),
                    api_done_200);
}

/* --- without a node --- */

enum err settings_check_offline(struct arena *a, const char *section, json_t *body, struct why *why)
{
    if (strcmp(section, "cooldown") == 0)
        return cooldown_body_check(a, body, why);
    if (strcmp(section, "prefixes") == 0)
        return prefixes_check(json_object_get(body, "prefixes"), why);
    for (const struct row *row = rows; row < rows + ROWS; row++) {
        json_t *value = json_object_get(body, row->key), *stored = NULL;
        bool needs_node = row->kind == FIXED || row->kind == STORAGE;
        if (!value || needs_node || strcmp(row->section, section) != 0)
            continue;
        if (value_check(NULL, row, value, &stored, why) != OK)
            return ERR_BAD_REQUEST;
        json_decref(stored);
    }
    return OK;
}
