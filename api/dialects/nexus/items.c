/* SPDX-License-Identifier: Apache-2.0 */
/* Describes and deletes the asset (a file) or the component (a version) that an id names. assets.c has the
 * form of ids. A lookup walks through the files that the id can mean:
 *
 *     lookup_begin -> lookup_run and on_candidate (pool) -> lookup_done -> `then`, or `missing` */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/nexus/nexus.h"
#include "api/handlers.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/registry/if_match.h"

struct lookup {
    struct catalog *catalog;
    struct nexus_id id;
    bool is_component;
    json_t *found;                     /* NULL: nothing has this id */
    const char *path, *name, *version; /* of its first file */
    void (*missing)(struct http_request *req);
    void (*then)(struct catalog *c);
};

/* Returns false to end the walk: at the asset, or at the first file after those of the component. */
static bool on_candidate(const struct catalog_item *item, void *arg)
{
    struct lookup *l = arg;
    struct arena *a = l->catalog->arena;
    struct asset asset = asset_of(item);

    if (!nexus_id_is_of(&l->id, &asset, l->is_component))
        return !l->found;
    if (!l->found) {
        l->found = json_in(a, l->is_component ? component_json(&asset) : asset_json(l->catalog, &asset));
        l->path = arena_strdup(a, item->path);
        l->name = arena_strdup_or_null(a, item->row->name);
        l->version = arena_strdup_or_null(a, item->row->version);
    }
    if (l->is_component)
        json_array_append_new(json_object_get(l->found, "assets"), asset_json(l->catalog, &asset));
    return l->is_component;
}

static enum err lookup_run(struct catalog *c, struct why *why)
{
    struct lookup *l = c->arg;
    const struct shelf *shelf = catalog_shelf(c, l->id.repo);

    if (shelf)
        (void)catalog_walk(c, shelf, &(struct catalog_range){ .start = l->id.start }, on_candidate, l);
    return l->found ? json_write(&c->answer, l->found, 0) : OK;
}

static void lookup_done(struct catalog *c)
{
    struct lookup *l = c->arg;

    if (l->found)
        l->then(c);
    else
        l->missing(c->req);
}

static void not_found(struct http_request *req)
{
    artifacts_missing(req, req->params[0]);
}

static void lookup_begin(struct http_request *req, bool is_component, void (*then)(struct catalog *c),
                         void (*missing)(struct http_request *req))
{
    struct catalog *c = catalog_new(req);

    if (!c)
        return;
    struct lookup *l = c->arg = arena_alloc(c->arena, sizeof *l);
    *l = (struct lookup){ .catalog = c, .is_component = is_component, .missing = missing, .then = then };
    if (!nexus_id_read(c->arena, req->params[0], &l->id))
        not_found(req);
    else if (artifacts_part_named(req, l->id.repo, req->method == HTTP_M_DELETE ? REPO_DELETE : REPO_READ)) {
        catalog_start(c, lookup_run, lookup_done);
        return;
    }
    catalog_free(c);
}

void nexus_assets_get(struct http_request *req)
{
    lookup_begin(req, false, catalog_send_json, not_found);
}

void nexus_components_get(struct http_request *req)
{
    lookup_begin(req, true, catalog_send_json, not_found);
}

/* --- deleting --- */

static void file_delete(struct catalog *c, registry_done_cb *done)
{
    const struct lookup *l = c->arg;
    const struct repo *repo = artifacts_part_named(c->req, l->id.repo, REPO_DELETE);

    if (repo)
        artifacts_remove(c->req, repo, arena_strdup(&c->req->arena, l->path), false, done);
}

static void asset_delete(struct catalog *c)
{
    file_delete(c, reply_changed);
}

void nexus_assets_delete(struct http_request *req)
{
    lookup_begin(req, false, asset_delete, not_found);
}

static void component_delete(struct catalog *c);

static void all_deleted(struct http_request *req)
{
    reply_changed(req, OK, NULL);
}

static void on_file_deleted(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else if (if_match_admits_many(req, reply_changed))
        lookup_begin(req, true, component_delete, all_deleted);
}

/* One build of a snapshot is a component, but only a part of a version. So where a version is nothing
 * but its files, they go one by one. Other versions go as in the management API. */
static void component_delete(struct catalog *c)
{
    const struct lookup *l = c->arg;
    struct http_request *req = c->req;

    if (format_rules(catalog_shelf(c, l->id.repo)->type)->is_its_files) {
        file_delete(c, on_file_deleted);
        return;
    }
    req->params[0] = arena_strdup(&req->arena, l->id.repo);
    req->rest = arena_strdup(&req->arena, l->name);
    req->query = arena_printf(&req->arena, "version=%s", percent_encode(&req->arena, l->version, false));
    packages_version_delete(req);
}

void nexus_components_delete(struct http_request *req)
{
    lookup_begin(req, true, component_delete, not_found);
}
