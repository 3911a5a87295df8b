/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which package sources a client may combine or replace, so that a private name never comes from a
 * public registry. A client gets a hosted repository through a group or alone, and `pantera convert` replaces
 * only the registries that a repository stands for. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/auth/configuration.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url_source.h"
#include "pantera/format/setup_table.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/group.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/denied.h"
#include "pantera/registry/document.h"
#include "pantera/worker/address.h"

/* --- the clients of a hosted repository --- */

/* `table` is that of setup.toml. */
static bool client_is(const json_t *table, const json_t *client, const char *key)
{
    return json_flag_at(json_object_get(json_object_get(table, "client"), json_get_text(client, "name")),
                        key);
}

static const json_t *client_named(const json_t *clients, const char *name)
{
    const json_t *client;
    size_t i;

    json_array_foreach (clients, i, client)
        if (strcmp(json_get_text(client, "name"), name) == 0)
            return client;
    return NULL;
}

/* `grouped` is the same client for the group. The steps to publish stay those of the hosted repository. */
static void client_move(const json_t *table, json_t *client, const json_t *grouped, const struct repo *hosted,
                        const struct repo *group)
{
    json_t *steps = json_array(), *step;
    size_t i;

    json_array_append_new(steps, json_pack("{s:s, s:o}", "type", "note", "text",
                                           json_sprintf("The client installs from the group '%s', which has "
                                                        "the packages of '%s' and public ones.",
                                                        group->name, hosted->name)));
    if (client_is(table, client, "publishes_to_source"))
        json_array_foreach (json_object_get(client, "configure"), i, step)
            if (strcmp(json_get_text(step, "type"), "note") != 0)
                json_array_append(steps, step);
    json_array_extend(steps, json_object_get(grouped, "configure"));
    json_object_set_new(client, "configure", steps);
    json_object_set(client, "install", json_object_get(grouped, "install"));
}

bool setup_clients_confine(struct arena *a, json_t *clients, const struct repo *hosted,
                           const struct repo *group, const json_t *of_group)
{
    const json_t *table = setup_table_read(a);
    bool uses_group = false;
    json_t *client;
    size_t i;

    json_array_foreach (clients, i, client) {
        if (!client_is(table, client, "searches"))
            continue;
        json_object_set_new(client, "default_source", json_string(group ? group->name : hosted->name));
        json_object_set_new(client, "publishes_alone",
                            json_boolean(!group && !client_is(table, client, "publishes_to_source")));
        if (group) {
            client_move(table, client, client_named(of_group, json_get_text(client, "name")), hosted, group);
            uses_group = true;
        }
    }
    return uses_group;
}

/* --- what `pantera convert` may replace --- */

struct offer {
    struct http_request *req;
    const struct repo *repo;
    const char *package;           /* the name or scope that the project takes from a registry, or NULL */
    const struct repo **supplying; /* the members that would be asked for it, in order */
    json_t *digests, *contested;
};

static const struct group_member *member_of(const struct offer *o, const struct repo *member)
{
    return group_member_find(registry_group(o->repo), member->id);
}

/* A scope counts as denied if any of its packages is. */
static bool proxy_denies(const struct offer *o, const struct repo *proxy)
{
    const struct group *rules = registry_group(proxy);
    const char *key = package_key(&o->req->arena, proxy->type, o->package);

    for (unsigned i = 0; i < rules->denied.count; i++)
        if (group_pattern_includes(key, rules->denied.list[i]))
            return true;
    return group_name_rule(rules, key) == NAME_OURS;
}

static bool has_other_proxy(const struct offer *o, const struct repo *proxy)
{
    for (const struct repo **m = o->supplying; *m; m++)
        if (repository_kind(*m) == REPO_PROXY && (*m)->id != proxy->id)
            return true;
    return false;
}

/* Only private proxies count, because a group asks them before the others. If the package is unknown, those
 * that are limited to their own names are assumed not to have it. */
static bool is_asked_first(const struct offer *o, const struct repo *proxy)
{
    for (const struct repo **m = o->supplying; *m; m++) {
        const struct group_member *member = member_of(o, *m);
        if (member->id == proxy->id)
            return true;
        if (member->proxy && member->is_private && (o->package || !member->is_limited))
            return false;
    }
    return false;
}

static const char *limit_advice(const struct offer *o, const struct repo *proxy)
{
    struct arena *a = &o->req->arena;
    const struct group_texts *only = &registry_group(proxy)->only;
    const char *added = o->package ? o->package : "PATTERN";
    struct strbuf patterns = strbuf_in(a);

    if (only->count > 0 && !may_read_configuration(principal_of(o->req)))
        return arena_printf(a, "Ask an administrator to add %s to the only_upstream of '%s'.", added,
                            proxy->name);
    for (unsigned i = 0; i < only->count; i++)
        strbuf_printf(&patterns, "\"%s\",", only->list[i]);
    return arena_printf(a, "Run `pantera repo edit %s --set %s`", shell_quote(a, proxy->name),
                        shell_quote(a, arena_printf(a, "only_upstream=[%s\"%s\"]", patterns.text, added)));
}

/* What to do so that no other proxy can supply the packages of this one. NULL: nothing. */
static const char *proxy_advice(const struct offer *o, const struct repo *proxy)
{
    struct arena *a = &o->req->arena;

    if (!has_other_proxy(o, proxy))
        return NULL;
    const struct group_member *member = member_of(o, proxy);
    if (o->package && proxy_denies(o, proxy))
        return arena_printf(a, "Remove %s from the deny_upstream of '%s'.", o->package, proxy->name);
    if (o->package && !proxy_limit_includes(registry_group(proxy), package_key(a, proxy->type, o->package)))
        return limit_advice(o, proxy);
    if (!member->is_limited && !is_asked_first(o, proxy))
        return limit_advice(o, proxy);
    if (!member->is_private)
        return arena_printf(a, "Run `pantera repo edit %s --set private=true`", shell_quote(a, proxy->name));
    if (!is_asked_first(o, proxy))
        return arena_printf(a, "Move '%s' before the group's other proxies.", proxy->name);
    if (!o->package && registry_denies_names(proxy))
        return arena_printf(a, "Check that the only_upstream and deny_upstream of '%s' allow all of them.",
                            proxy->name);
    return NULL;
}

static void source_add(const struct offer *o, const char *url, const char *advice)
{
    const char *digest = url_source_digest(&o->req->arena, url);

    if (advice)
        json_object_set_new(o->contested, digest, json_text_foreign(advice, strlen(advice)));
    else
        json_array_append_new(o->digests, json_string(digest));
}

static void address_add(const struct offer *o, const struct repo *repo, const char *advice)
{
    struct arena *a = &o->req->arena;

    if (may_repo(principal_of(o->req), repo->name, REPO_READ))
        source_add(o,
                   arena_printf(a, "%s/%s", public_address(o->req, PUBLIC_REPOSITORIES).url,
                                percent_encode(a, repo->name, false)),
                   advice);
}

/* Returns true if the member has public packages. A preset has no private ones that need protection. */
static bool member_add(const struct offer *o, const struct repo *member)
{
    const json_t *remotes = json_object_get(json_object_get(member->config, "repo"), "remotes"), *remote;
    const char *advice = repository_kind(member) == REPO_PROXY ? proxy_advice(o, member) : NULL;
    size_t i;

    if (advice && !may_repo(principal_of(o->req), member->name, REPO_READ))
        advice = "Ask an administrator to reserve their names for the proxy of that registry.";
    address_add(o, member, advice);
    json_array_foreach (remotes, i, remote) {
        const char *url = json_get_text(remote, "url");
        source_add(o, url, type_preset(member->type, url) ? NULL : advice);
    }
    return remotes || member->settings->third_party;
}

/* Readers are not allowed to see the remotes, whose paths can contain tokens. So they get digests, with which
 * they can recognize a URL that they already have. */
json_t *setup_sources(struct http_request *req, const struct repo *repo)
{
    struct registry *registry = worker_of(req)->registry;
    struct arena *a = &req->arena;
    const struct repo **members = registry_members(registry, a, repo, REPO_GROUP);
    const char *package = query_get(a, req->query, "package");
    struct offer o = { req, repo, NULL, members, json_array(), json_object() };
    bool has_public = false;

    if (package && *package && may_repo(principal_of(req), repo->name, REPO_READ)) {
        o.package = package;
        o.supplying = registry_package_members(registry, a, repo, package);
    }
    if (repository_kind(repo) == REPO_GROUP)
        address_add(&o, repo, NULL);
    for (; *members; members++)
        has_public |= member_add(&o, *members);
    return json_pack("{s:b, s:o, s:o}", "public", has_public, "digests", o.digests, "contested", o.contested);
}
