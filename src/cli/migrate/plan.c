/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the plan from what an old server's reader finds. Rights always name single repositories of the plan:
 * a wildcard of the old server would also cover repositories that exist only here. */
#include <stdarg.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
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

bool entry_is_closed(const json_t *entry)
{
    return json_is_true(json_object_get(entry, "copy")) &&
           strcasecmp(json_get_text(json_object_get(entry, "repo"), "write_policy"), "never") == 0;
}

bool entry_chosen(const struct migration *m, const char *name)
{
    json_t *chosen = cli_option_list(m->cli, "repo");
    bool is_chosen = !chosen || texts_have(chosen, name);

    json_decref(chosen);
    return is_chosen;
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

void plan_leave(struct migration *m, const char *kind, const char *name, const char *fmt, ...)
{
    json_t *notes = json_object_get(m->plan, "not_carried"), *other;
    va_list args;
    size_t i;

    va_start(args, fmt);
    json_t *note = json_pack("{s:o, s:o}", "what", json_sprintf("%s%s%s", kind, *name ? " " : "", name),
                             "why", json_vsprintf(fmt, args));
    va_end(args);
    json_array_foreach (notes, i, other)
        if (json_equal(note, other)) {
            json_decref(note);
            return;
        }
    json_array_append_new(notes, note);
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
    const char *name = *from ? from : cli_option(m->cli, "into") ? cli_option(m->cli, "into") : "images";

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
        plan_leave(m, SETTINGS_NOTE, from,
                   "%s exists here and keeps its settings; the planned roles also apply to its present files",
                   name);
    if (kind == ENTRY_HOSTED && format->clients->no_copy)
        plan_leave(m, "content of repository", from, "%s", format->clients->no_copy);
    if (kind == ENTRY_HOSTED && (strcmp(type, "deb") == 0 || strcmp(type, "rpm") == 0))
        plan_leave(m, "signing key of repository", from,
                   "private keys cannot be read; give clients the new key, or import the old one");
    json_t *config =
        json_pack("{s:s, s:s*}", "type", type, "storage", kind == ENTRY_GROUP ? NULL : "default");
    json_array_append_new(json_object_get(m->plan, "repositories"),
                          json_pack("{s:s, s:s, s:b, s:o}", "from", from, "name", name, "copy",
                                    kind == ENTRY_HOSTED && !format->clients->no_copy, "repo", config));
    return config;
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

static void group_finish(struct migration *m, json_t *group)
{
    json_t *config = json_object_get(group, "repo"), *members = json_array(), *name;
    const json_t *upload_to = plan_entry(m, json_get_text(config, "upload_to"));
    size_t i;

    json_array_foreach (json_object_get(config, "members"), i, name) {
        const json_t *member = json_is_string(name) ? plan_entry(m, json_string_value(name)) : NULL;
        if (member)
            json_array_append(members, json_object_get(member, "name"));
        else if (json_is_string(name))
            plan_leave(m, "member of group", json_get_text(group, "from"), "the plan does not have %s",
                       json_string_value(name));
    }
    json_object_set_new(config, "members", members);
    json_object_del(config, "upload_to");
    if (upload_to)
        json_object_set(config, "upload_to", json_object_get(upload_to, "name"));
}

void plan_groups_finish(struct migration *m)
{
    json_t *entry;
    size_t i;

    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry)
        if (entry_kind(entry) == ENTRY_GROUP)
            group_finish(m, entry);
}

static bool entry_count(struct migration *m, struct arena *a, json_t *entry)
{
    if (entry_is(entry, "docker")) {
        const json_t *images = m->server->images(m, a, entry);
        json_object_set_new(entry, "images", json_integer((json_int_t)json_object_size(images)));
        return images != NULL;
    }
    const json_t *files = m->server->files(m, a, entry), *file;
    json_int_t count = 0, bytes = 0;
    size_t i;
    json_array_foreach (files, i, file)
        if (!file_is_generated(migrated_format(entry_type(entry)), json_get_text(file, "path"))) {
            count++;
            bytes += json_integer_value(json_object_get(file, "size"));
        }
    json_object_set_new(entry, "files", json_integer(count));
    json_object_set_new(entry, "bytes", json_integer(bytes));
    return files != NULL;
}

bool plan_count(struct migration *m)
{
    bool good = true;
    struct arena a;
    json_t *entry;
    size_t i;

    arena_init(&a);
    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry) {
        if (good && json_is_true(json_object_get(entry, "copy")))
            good = entry_count(m, &a, entry);
        arena_release(&a);
    }
    return good;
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

static json_t *member_of(json_t *object, const char *key, json_t *(*make)(void))
{
    if (!json_object_get(object, key))
        json_object_set_new(object, key, make());
    return json_object_get(object, key);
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
    if (!name_valid(name))
        plan_leave(m, "user", name, "names here cannot contain / \\ %% ? # or :");
    else if (exists_here(m, "users", name))
        plan_leave(m, "user", name, "a user with this name exists here, and stays unchanged");
    else
        json_array_append_new(json_object_get(m->plan, list),
                              json_pack("{s:s, s:s*, s:O, s:b}", "name", name, "email",
                                        email && *email ? email : NULL, "roles", kept, "enabled", enabled));
}
