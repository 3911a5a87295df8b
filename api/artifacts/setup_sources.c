/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which package sources a client may combine or replace, so that a private name never comes from a
 * public registry. A client gets a hosted repository through a group or alone, and `pantera convert` replaces
 * only the registries that a repository stands for. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url_source.h"
#include "pantera/format/setup_table.h"
#include "pantera/meta/repositories/settings.h"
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

static void source_add(struct arena *a, json_t *digests, const char *url)
{
    json_array_append_new(digests, json_string(url_source_digest(a, url)));
}

static void address_add(struct http_request *req, json_t *digests, const struct repo *repo)
{
    struct arena *a = &req->arena;

    if (may_repo(principal_of(req), repo->name, REPO_READ))
        source_add(a, digests,
                   arena_printf(a, "%s/%s", public_address(req, PUBLIC_REPOSITORIES).url,
                                percent_encode(a, repo->name, false)));
}

/* Readers are not allowed to see the remotes, whose paths can contain tokens. So they get digests, with which
 * they can recognize a URL that they already have. */
json_t *setup_sources(struct http_request *req, const struct repo *repo)
{
    const struct repo **members = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_GROUP);
    json_t *digests = json_array(), *remote;
    bool has_public = false;
    size_t i;

    if (repository_kind(repo) == REPO_GROUP)
        address_add(req, digests, repo);
    for (; *members; members++) {
        const json_t *remotes = json_object_get(json_object_get((*members)->config, "repo"), "remotes");
        address_add(req, digests, *members);
        json_array_foreach (remotes, i, remote)
            source_add(&req->arena, digests, json_get_text(remote, "url"));
        has_public = has_public || remotes || (*members)->settings->third_party;
    }
    return json_pack("{s:b, s:o}", "public", has_public, "digests", digests);
}
