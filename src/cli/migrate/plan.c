/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the plan from what an old server's reader finds. Rights always name single repositories of the plan:
 * a wildcard of the old server would also cover repositories that exist only here.
 *
 * plan_translate makes an empty plan, and runs the reader of the old server, which fills it through the other
 * plan_* functions. It then records in `as_read` what was found, so that `verify` can notice later changes.
 * migrate.h describes the plan and each function. */
#include <fnmatch.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "src/cli/migrate/migrate.h"

const char *entry_type(const json_t *entry)
{
    return json_get_text(json_object_get(entry, "repo"), "type");
}

bool entry_is(const json_t *entry, const char *format)
{
    size_t n = strcspn(entry_type(entry), "-");

    return strlen(format) == n && strncmp(entry_type(entry), format, n) == 0;
}

enum entry_kind entry_kind(const json_t *entry)
{
    if (text_has_suffix(entry_type(entry), "-group"))
        return ENTRY_GROUP;
    return text_has_suffix(entry_type(entry), "-proxy") ? ENTRY_PROXY : ENTRY_HOSTED;
}

const struct format *entry_format(const json_t *entry)
{
    char name[32];

    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(entry_type(entry), "-"), entry_type(entry));
    return migrated_format(name);
}

bool entry_is_closed(const json_t *entry)
{
    return json_is_true(json_object_get(entry, "copy")) &&
           strcasecmp(json_get_text(json_object_get(entry, "repo"), "write_policy"), "never") == 0;
}

bool entry_chosen(const struct migration *m, const char *name)
{
    const json_t *chosen = m->rereads ? json_get_nested(m->plan, "source.only")
                                      : json_in(&m->cli->arena, cli_option_list(m->cli, "repo"));

    return !chosen || texts_have(chosen, name);
}

json_t *plan_entry(const struct migration *m, const char *from)
{
    json_t *entry;
    size_t i;

    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry)
        if (strcmp(json_get_text(entry, "from"), from) == 0)
            return entry;
    return NULL;
}

static void leaves_add(const struct migration *m, json_t *entry, json_t *seen, json_t *leaves)
{
    json_t *other;
    size_t i;

    if (json_object_get(seen, json_get_text(entry, "name")))
        return;
    json_object_set_new(seen, json_get_text(entry, "name"), json_true());
    if (entry_kind(entry) != ENTRY_GROUP)
        json_array_append(leaves, entry);
    json_array_foreach (json_object_get(m->plan, "repositories"), i, other)
        if (texts_have(json_get_nested(entry, "repo.members"), json_get_text(other, "name")))
            leaves_add(m, other, seen, leaves);
}

json_t *entry_leaves(const struct migration *m, struct arena *a, json_t *entry)
{
    json_t *leaves = json_in(a, json_array());

    leaves_add(m, entry, json_in(a, json_object()), leaves);
    return leaves;
}

/* --- notes --- */

static json_t *member_of(json_t *object, const char *key, json_t *(*make)(void))
{
    if (!json_object_get(object, key))
        json_object_set_new(object, key, make());
    return json_object_get(object, key);
}

static const char *subject_text(struct migration *m, const char *kind, const char *name)
{
    return arena_printf(&m->cli->arena, "%s%s%s", kind, *name ? " " : "", name);
}

/* The subject's object in `as_read`. */
static json_t *as_read(struct migration *m, const char *kind, const char *name)
{
    return member_of(json_object_get(m->plan, "as_read"), subject_text(m, kind, name), json_object);
}

void plan_note(struct migration *m, const char *kind, const char *name, const char *why)
{
    json_array_append_new(json_object_get(m->plan, "not_carried"),
                          json_pack("{s:s, s:s}", "what", subject_text(m, kind, name), "why", why));
}

void plan_leave(struct migration *m, const char *kind, const char *name, const char *fmt, ...)
{
    json_t *reasons = member_of(as_read(m, kind, name), "not_carried", json_array);
    va_list args;

    va_start(args, fmt);
    json_t *why = json_in(&m->cli->arena, json_vsprintf(fmt, args));
    va_end(args);
    if (!why || texts_have(reasons, json_string_value(why)))
        return;
    json_array_append(reasons, why);
    plan_note(m, kind, name, json_string_value(why));
}

static void unknown_fields_add(struct arena *a, const char *field, const json_t *value, const char *known,
                               struct strbuf *unknown)
{
    json_t *members = json_in(a, json_deep_copy(value)), *member;
    const char *key;

    json_object_foreach (members, key, member)
        unknown_fields_add(a, *field ? arena_printf(a, "%s.%s", field, key) : key, member, known, unknown);
    bool is_set = json_is_true(value) || json_number_value(value) != 0 || json_string_length(value) ||
                  json_array_size(value);
    const char *text = json_is_string(value) ? json_string_value(value) : "";
    if (is_set && strcmp(text, "false") != 0 && !patterns_match(known, field, 0) &&
        !patterns_match(known, arena_printf(a, "%s=%s", field, text), FNM_CASEFOLD))
        strbuf_printf(unknown, "%s%s", unknown->length ? ", " : "", field);
}

void plan_fields(struct migration *m, const char *kind, const char *name, const json_t *old,
                 const char *known)
{
    struct arena a;

    arena_init(&a);
    struct strbuf unknown = strbuf_in(&a);
    unknown_fields_add(&a, "", old, known, &unknown);
    if (unknown.length) /* without values, which may be secrets */
        plan_leave(m, arena_printf(&a, "fields of %s", kind), name, "not translated: %s", unknown.text);
    arena_release(&a);
}

static bool exists_here(struct migration *m, const char *collection, const char *name)
{
    return api_ask(m->cli, &m->cli->arena, NULL, cli_path(m->cli, collection, name, ""), NULL).status == 200;
}

/* --- repositories --- */

#define SETTINGS_NOTE "settings of repository"

bool entry_keeps_settings(const struct migration *m, const json_t *entry)
{
    const char *from = json_get_text(entry, "from");
    const char *what = arena_printf(&m->cli->arena, SETTINGS_NOTE "%s%s", *from ? " " : "", from);
    const json_t *note;
    size_t i;

    json_array_foreach (json_object_get(m->plan, "not_carried"), i, note)
        if (strcmp(json_get_text(note, "what"), what) == 0)
            return true;
    return false;
}

json_t *plan_repository(struct migration *m, const char *from, const char *foreign_format,
                        enum entry_kind kind)
{
    static const char *const suffixes[] = { "", "-proxy", "-group" };
    const struct format *format = migrated_format(foreign_format);
    struct arena *a = &m->cli->arena;
    const char *type = format ? arena_printf(a, "%s%s", format->name, suffixes[kind]) : NULL;
    const char *into = cli_option(m->cli, "into") ? cli_option(m->cli, "into") : "images";
    const char *name = *from ? from : into; /* A plain registry has no name. */

    (void)as_read(m, "repository", from);
    if (!entry_chosen(m, from))
        return NULL;
    if (!type || !exists_here(m, "repository-types", type)) {
        plan_leave(m, "repository", from, "Pantera has no type for %s%s", foreign_format, suffixes[kind]);
        return NULL;
    }
    if (repo_name_reserved(name)) {
        name = arena_printf(a, "%s-%s", m->server->kind, name);
        plan_leave(m, "name of repository", from, "it is reserved here; the repository becomes %s", name);
    }
    if (exists_here(m, "repositories", name))
        plan_note(m, SETTINGS_NOTE, from,
                  arena_printf(a,
                               "%s already exists in Pantera and keeps its settings; the planned roles will "
                               "also apply to its existing files",
                               name));
    if (kind == ENTRY_HOSTED && format->clients->no_copy)
        plan_leave(m, "content of repository", from, "%s", format->clients->no_copy);
    if (kind == ENTRY_HOSTED && patterns_match("apk deb rpm", type, 0))
        plan_leave(m, "signing key of repository", from,
                   "private keys cannot be read; give clients the new key, or import the old one");
    json_t *config =
        json_pack("{s:s, s:s*}", "type", type, "storage", kind == ENTRY_GROUP ? NULL : "default");
    json_array_append_new(json_object_get(m->plan, "repositories"),
                          json_pack("{s:s, s:s, s:b, s:o}", "from", from, "name", name, "copy",
                                    kind == ENTRY_HOSTED && !format->clients->no_copy, "repo", config));
    return config;
}

const char *pypi_index_url(struct arena *a, const char *url, const char *folder)
{
    const char *base = text_has_suffix(url, "/") ? text_without_suffix(a, url, "/") : url;

    return strcmp(path_file_name(base), folder) == 0 ? base : arena_printf(a, "%s/%s", base, folder);
}

const char *plan_index_url(struct arena *a, const json_t *entry, const char *url)
{
    const struct format *format = format_of_type(entry_type(entry), NULL);
    const struct upstream_layout *layout = format ? &format->clients->upstream : NULL;
    struct url_parts parts = url_parts(a, url);

    if (!layout || !layout->expects_end || !parts.is_valid)
        return url;
    if (strstr(parts.rest, layout->usual_end))
        return url;
    return pypi_index_url(a, url, layout->usual_end + 1);
}

void plan_upstream(struct migration *m, const char *from, const char *url, bool has_password, int64_t index_s,
                   int64_t missing_s)
{
    json_t *config = json_object_get(plan_entry(m, from), "repo"),
           *cache = json_in(&m->cli->arena, json_object());

    json_object_set_new(config, "remotes", json_pack("[{s:s}]", "url", url));
    if (index_s > 0)
        json_object_set_new(cache, "metadata",
                            json_pack("{s:o}", "ttl", json_sprintf("%llds", (long long)index_s)));
    if (missing_s > 0)
        json_object_set_new(cache, "negative",
                            json_pack("{s:o}", "ttl", json_sprintf("%llds", (long long)missing_s)));
    if (json_object_size(cache))
        json_object_set(config, "cache", cache);
    plan_leave(m, "caches of proxies", "",
               "each proxy fetches its files again; what upstream has removed is lost");
    if (has_password)
        plan_leave(m, "upstream's password of repository", from,
                   "it cannot be read; add username and password to the remote");
}

void plan_offline(struct migration *m, const char *from)
{
    json_object_set_new(json_object_get(plan_entry(m, from), "repo"), "offline", json_true());
    plan_leave(
        m, "cache of repository", from,
        "the proxy is offline here too, and has nothing stored, so its groups fail for upstream's names");
}

static const char *entry_family(const json_t *entry)
{
    const struct format *format = entry_format(entry);

    return format->rules.family ? format->rules.family : format->name;
}

/* Keeps the members that a group here can have. False: none is left. */
static bool members_keep(struct migration *m, const json_t *group)
{
    json_t *config = json_object_get(group, "repo"), *kept = json_array(), *name;
    const char *from = json_get_text(group, "from");
    size_t i;

    json_array_foreach (json_object_get(config, "members"), i, name) {
        if (!json_is_string(name) || texts_have(kept, json_string_value(name)))
            continue;
        const json_t *member = plan_entry(m, json_string_value(name));
        if (!member)
            plan_leave(m, "member of group", from, "the plan does not have %s", json_string_value(name));
        else if (strcmp(entry_family(member), entry_family(group)) != 0)
            plan_leave(m, "member of group", from, "%s becomes the type %s, which a %s cannot have",
                       json_string_value(name), entry_type(member), entry_type(group));
        else
            json_array_append(kept, name);
    }
    json_object_set_new(config, "members", kept);
    return json_array_size(kept) > 0;
}

static void members_rename(struct migration *m, json_t *config)
{
    json_t *members = json_object_get(config, "members"), *name;
    const char *target = json_get_text(config, "upload_to");
    const json_t *upload_to = texts_have(members, target) ? plan_entry(m, target) : NULL;
    size_t i;

    json_array_foreach (members, i, name)
        json_array_set(members, i, json_object_get(plan_entry(m, json_string_value(name)), "name"));
    json_object_del(config, "upload_to");
    if (upload_to)
        json_object_set(config, "upload_to", json_object_get(upload_to, "name"));
}

void plan_groups_finish(struct migration *m)
{
    json_t *entries = json_object_get(m->plan, "repositories"), *entry;
    size_t i = 0;

    while ((entry = json_array_get(entries, i++))) {
        if (entry_kind(entry) != ENTRY_GROUP || members_keep(m, entry))
            continue;
        plan_leave(m, "repository", json_get_text(entry, "from"), "none of its members is carried over");
        json_array_remove(entries, i - 1);
        i = 0; /* an earlier group may have had only this one */
    }
    json_array_foreach (entries, i, entry)
        if (entry_kind(entry) == ENTRY_GROUP)
            members_rename(m, json_object_get(entry, "repo"));
}

/* --- roles and users --- */

const char *plan_role_name(struct migration *m, const char *foreign)
{
    struct arena *a = &m->cli->arena;

    if (name_valid(foreign))
        return arena_printf(a, "%s-%s", m->server->kind, foreign);
    /* Another prefix, so that the changed name cannot be that of a second role. */
    return arena_printf(a, "%s=%s", m->server->kind,
                        text_replace(a, percent_encode(a, foreign, false), "%", "="));
}

bool account_is_moved(const struct migration *m, const json_t *account)
{
    const char *pattern = arena_printf(&m->cli->arena, "%s[-=]*", m->server->kind);
    const json_t *role;
    size_t i;

    json_array_foreach (json_object_get(account, "roles"), i, role)
        if (json_is_string(role) && patterns_match(pattern, json_string_value(role), 0))
            return true;
    return false;
}

/* True if this server has a user of that name whom no move has made. */
static bool is_our_user(struct migration *m, const char *name)
{
    struct answer r = api_ask(m->cli, &m->cli->arena, NULL, cli_path(m->cli, "users", name, ""), NULL);

    return r.status == 200 && !account_is_moved(m, answer_json(&m->cli->arena, &r));
}

/* The key of a permission. NULL: patterns of this format name packages, which a path does not identify. */
static const char *grant_key(struct arena *a, const json_t *entry, const char *path)
{
    const char *name = json_get_text(entry, "name");

    if (!path)
        return name;
    /* Maven reads a pattern without a slash as coordinates. */
    bool by_path = entry_is(entry, "file") ||
                   ((entry_is(entry, "maven") || entry_is(entry, "gradle")) && strchr(path, '/'));
    return by_path ? arena_printf(a, "%s/%s", name, path) : NULL;
}

bool plan_grant(struct migration *m, const char *role, const json_t *entry, const char *path,
                unsigned actions)
{
    static const char *const words[] = { "read", "write", "delete" };
    const char *key = grant_key(&m->cli->arena, entry, path);

    if (entry_kind(entry) != ENTRY_HOSTED || strcmp(role, "anonymous") == 0)
        actions &= MAY_READ;
    if (!key || !actions)
        return key != NULL;
    json_t *granted =
        member_of(member_of(json_object_get(m->plan, "roles"), role, json_object), key, json_array);
    for (unsigned i = 0; i < 3; i++)
        if (actions & 1U << i && !texts_have(granted, words[i]))
            json_array_append_new(granted, json_string(words[i]));
    return true;
}

void plan_grant_everything(struct migration *m, const char *role)
{
    json_object_set_new(json_object_get(m->plan, "roles"), role, json_pack("{s:{}}", "all_permission"));
}

void plan_account(struct migration *m, const char *list, const char *name, const char *email, json_t *roles,
                  bool enabled)
{
    json_t *kept = json_in(&m->cli->arena, json_array()), *role;
    size_t i;

    json_array_foreach (roles, i, role)
        if (json_object_get(json_object_get(m->plan, "roles"), json_string_value(role)) &&
            !texts_have(kept, json_string_value(role)))
            json_array_append(kept, role);
    json_decref(roles);
    json_t *account =
        json_in(&m->cli->arena, json_pack("{s:s, s:s*, s:O, s:b}", "name", name, "email",
                                          email && *email ? email : NULL, "roles", kept, "enabled", enabled));
    json_object_update(as_read(m, "user", name), account);
    if (!name_valid(name))
        plan_leave(m, "user", name, "names here cannot contain / \\ %% ? # or :");
    else if (is_our_user(m, name))
        plan_note(m, "user", name, "a user with this name already exists in Pantera and will not be changed");
    else
        json_array_append(json_object_get(m->plan, list), account);
}

/* --- the whole plan --- */

/* The old server's clean-up also applies to the files that we copy. A cluster accepts the key for that from
 * version 0.9.0 on. `as_read` keeps the rules without it, so that an upgrade does not look like a change on
 * the old server. */
static void retention_include_imported(struct migration *m, const char *name, json_t *config)
{
    struct cli_request request = { .method = "GET", .path = "/cluster/view", .quiet = true };
    const json_t *cluster = json_in(&m->cli->arena, cli_send(m->cli, &request));
    const char *version = json_string_at(cluster, "version");
    json_t *rule;
    size_t i;

    if (version && strverscmp(version, "0.9.0") < 0) {
        /* As long as all nodes run 0.8.0, every new rule includes imported versions. */
        if (strcmp(json_get_text(json_object_get(cluster, "upgrade"), "state"), "done") != 0)
            plan_note(
                m, "clean-up of migrated files in repository", name,
                "Pantera is being upgraded, so the retention rules may keep the migrated files; after the "
                "upgrade is finalized, add \"include_imported\": true to each rule in the plan, and run "
                "`pantera migrate run --replace`");
        return;
    }
    json_t *rules = json_deep_copy(json_object_get(config, "retention"));
    json_array_foreach (rules, i, rule)
        json_object_set_new(rule, "include_imported", json_true());
    json_object_set_new(config, "retention", rules);
}

bool plan_translate(struct migration *m, json_t *source)
{
    const char *name;
    json_t *value;
    size_t i;

    m->plan = json_in(&m->cli->arena,
                      json_pack("{s:o, s:s?, s:[], s:{}, s:[], s:[], s:[], s:[], s:{}}", "source", source,
                                "passwords", m->server->password_path ? "30d" : NULL, "repositories", "roles",
                                "users", "service_accounts", "not_carried", "accepted", "as_read"));
    if (!m->plan || !m->server->plan(m) || m->failed)
        return false;
    json_array_foreach (json_object_get(m->plan, "repositories"), i, value) {
        json_t *config = json_object_get(value, "repo");
        name = json_get_text(value, "from");
        json_object_update(as_read(m, "repository", name), config);
        if (json_object_get(config, "retention") && !m->rereads)
            retention_include_imported(m, name, config);
        if (entry_is(value, "docker") && strcmp(json_get_text(config, "write_policy"), "once") == 0)
            plan_note(m, "cosign tags in repository", name,
                      "write_policy is set to 'once', so cosign cannot add a second signature or "
                      "attestation; to allow that, add sha256-* to write_policy_except");
    }
    json_object_foreach (json_object_get(m->plan, "roles"), name, value)
        json_object_update(as_read(m, "role", name), value);
    return true;
}
