/* SPDX-License-Identifier: Apache-2.0 */
/* Walks a group depth first. Each name is visited once, so cycles and shared inner groups cost nothing. */
#include "pantera/meta/repositories/group.h"

#include <fnmatch.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/settings.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

struct group_walk {
    struct txn *rows;
    struct arena *arena;
    const char *type;
    json_t *waiting; /* a stack of names */
    json_t *visited; /* a set of names */
    struct group group;
};

static void texts_add(struct arena *a, struct group_texts *texts, const char *text)
{
    texts->list = arena_grow(a, texts->list, texts->count, sizeof *texts->list);
    texts->list[texts->count++] = text;
}

static void patterns_add(struct group_walk *w, struct group_texts *patterns, const json_t *list)
{
    const json_t *pattern;
    size_t i;

    json_array_foreach (list, i, pattern)
        if (json_is_string(pattern))
            texts_add(w->arena, patterns,
                      pattern_read(w->arena, w->type, PATTERN_OF_GROUP,
                                   arena_strdup(w->arena, json_string_value(pattern)))
                          .key);
}

/* The list of a Maven group's plugins has the group's own name, so "org.acme.*" must include "org.acme". */
static void stems_add(struct group_walk *w, struct group_texts *patterns)
{
    for (unsigned i = 0, count = patterns->count; i < count; i++) {
        const char *stem = text_without_suffix(w->arena, patterns->list[i], ".*");
        if (stem && type_rules(w->type)->has_namesakes)
            texts_add(w->arena, patterns, stem);
    }
}

static void group_enter(struct group_walk *w, const struct repo_settings *settings)
{
    const json_t *members = settings->members;

    patterns_add(w, &w->group.denied, settings->deny_upstream);
    for (size_t i = json_array_size(members); i > 0; i--)
        if (json_is_string(json_array_get(members, i - 1)))
            json_array_append(w->waiting, json_array_get(members, i - 1));
}

/* A login to a public registry only raises its rate limits. */
static bool proxy_is_private(const char *type, const json_t *settings)
{
    const json_t *stated = json_object_get(settings, "private"), *remote;
    bool is_limited = json_array_size(json_object_get(settings, "only_upstream")) > 0;
    size_t i;

    if (json_is_boolean(stated))
        return json_is_true(stated);
    json_array_foreach (json_object_get(settings, "remotes"), i, remote) {
        bool has_credentials = json_object_get(remote, "username") || json_object_get(remote, "token") ||
                               json_flag_at(remote, "aws");
        if ((has_credentials || is_limited) && !type_preset(type, json_get_text(remote, "url")))
            return true;
    }
    return false;
}

struct group_member group_member_of(int64_t id, const char *name, const char *type, const json_t *config)
{
    const json_t *settings = json_object_get(config, "repo");
    struct group_member member = { .id = id, .name = name, .proxy = type_is_proxy(type) };

    member.is_third_party = member.proxy || json_flag_at(settings, "third_party");
    member.is_private = member.proxy ? proxy_is_private(type, settings) : !member.is_third_party;
    member.is_declared_public = json_is_false(json_object_get(settings, "private"));
    member.is_limited = json_array_size(json_object_get(settings, "only_upstream")) > 0;
    return member;
}

static void name_visit(struct group_walk *w, const char *name)
{
    struct sql *q = sql_txn(w->rows, "SELECT id, type, config FROM repository WHERE name = ?");
    struct group *g = &w->group;

    texts_add(w->arena, &g->names, name);
    sql_with(q, name);
    if (sql_row(q)) {
        const char *type = sql_str(q, 1, NULL);
        bool is_group = type[type_format_length(type)] && !type_is_proxy(type);
        json_t *config = json_loads(sql_str(q, 2, NULL), 0, NULL);
        if (is_group) {
            group_enter(w, repo_settings_of(w->arena, config));
        } else if (types_fit(w->type, type)) { /* in other formats, paths mean something else */
            g->members = arena_grow(w->arena, g->members, g->member_count, sizeof *g->members);
            g->members[g->member_count++] = group_member_of(sql_int(q, 0), name, type, config);
        }
        json_decref(config);
    }
    sql_end(q);
}

static void hosted_first(struct arena *a, struct group *g)
{
    struct group_member *sorted = arena_alloc(a, (g->member_count + 1) * sizeof *sorted), *next = sorted;

    for (int rank = 0; rank < 3; rank++) /* our own repositories, third-party ones, proxies */
        for (unsigned i = 0; i < g->member_count; i++)
            if (g->members[i].is_third_party + g->members[i].proxy == rank)
                *next++ = g->members[i];
    g->members = sorted;
}

static int proxy_rank(const struct group_member *proxy)
{
    if (!proxy->is_private)
        return 2;
    return proxy->is_limited ? 0 : 1;
}

/* The other members keep their places. */
static void private_proxies_first(struct arena *a, struct group *g)
{
    const struct group_member *listed = arena_memdup(a, g->members, g->member_count * sizeof *listed);
    unsigned place = 0;

    for (int rank = 0; rank < 3; rank++)
        for (unsigned i = 0; i < g->member_count; i++) {
            if (!listed[i].proxy || proxy_rank(&listed[i]) != rank)
                continue;
            while (!listed[place].proxy)
                place++;
            g->members[place++] = listed[i];
        }
}

static struct group group_walk(struct txn *rows, struct arena *a, const char *type, const json_t *config)
{
    struct group_walk w = {
        .rows = rows, .arena = a, .type = type, .waiting = json_array(), .visited = json_object()
    };
    const struct repo_settings *settings = repo_settings_of(a, config);

    patterns_add(&w, &w.group.allowed, settings->allow_upstream);
    patterns_add(&w, &w.group.only, settings->only_upstream);
    stems_add(&w, &w.group.only);
    w.group.is_distribution = type_rules(type) && type_rules(type)->searches_stored_indexes;
    group_enter(&w, settings);
    while (json_array_size(w.waiting)) {
        size_t top = json_array_size(w.waiting) - 1;
        const char *name = arena_strdup(a, json_string_value(json_array_get(w.waiting, top)));
        json_array_remove(w.waiting, top);
        if (json_object_get(w.visited, name))
            continue;
        json_object_set_new(w.visited, name, json_true());
        name_visit(&w, name);
    }
    if (strcmp(settings->order, "listed") != 0)
        hosted_first(a, &w.group);
    if (group_proxy_count(&w.group) > 1)
        private_proxies_first(a, &w.group);
    json_decref(w.waiting);
    json_decref(w.visited);
    return w.group;
}

struct group group_resolve(struct meta_reader *r, struct arena *a, const char *type, const json_t *config)
{
    return group_walk(&(struct txn){ .connection = &r->connection }, a, type, config);
}

struct group group_resolve_in(struct txn *t, const char *type, const json_t *config)
{
    return group_walk(t, txn_arena(t), type, config);
}

/* "name/" and a star also fits the name itself: to find corp.example/tool, go asks for corp.example too. */
bool group_pattern_denies(const char *pattern, const char *key)
{
    size_t n = strlen(pattern);

    if (fnmatch(pattern, key, FNM_CASEFOLD) == 0)
        return true;
    return n > 2 && strcmp(pattern + n - 2, "/*") == 0 && strlen(key) == n - 2 &&
           strncasecmp(pattern, key, n - 2) == 0;
}

/* Case matters here, because two npm packages can differ in nothing else. */
bool group_pattern_includes(const char *pattern, const char *key)
{
    size_t n = strlen(key);

    return fnmatch(pattern, key, 0) == 0 || (strncmp(pattern, key, n) == 0 && strcmp(pattern + n, "/*") == 0);
}

bool proxy_limit_includes(const struct group *proxy, const char *key)
{
    for (unsigned i = 0; i < proxy->only.count; i++)
        if (group_pattern_includes(proxy->only.list[i], key))
            return true;
    return proxy->only.count == 0;
}

enum name_rule group_name_rule(const struct group *g, const char *key)
{
    for (unsigned i = 0; i < g->denied.count; i++)
        if (group_pattern_denies(g->denied.list[i], key))
            return NAME_OURS;
    for (unsigned i = 0; i < g->allowed.count; i++)
        if (fnmatch(g->allowed.list[i], key, 0) == 0)
            return NAME_OPEN;
    return NAME_OURS_IF_HOSTED;
}

unsigned group_proxy_count(const struct group *g)
{
    unsigned count = 0;

    for (unsigned i = 0; i < g->member_count; i++)
        count += g->members[i].proxy;
    return count;
}

bool group_has_private_proxy(const struct group *g)
{
    for (unsigned i = 0; i < g->member_count; i++)
        if (g->members[i].proxy && g->members[i].is_private)
            return true;
    return false;
}

const struct group_member *group_member_find(const struct group *g, int64_t id)
{
    for (unsigned i = 0; i < g->member_count; i++)
        if (g->members[i].id == id)
            return &g->members[i];
    return NULL;
}

const struct former_member *group_former_find(const struct group *g, int64_t id)
{
    for (unsigned i = 0; i < g->former_count; i++)
        if (g->formers[i].id == id)
            return &g->formers[i];
    return NULL;
}
