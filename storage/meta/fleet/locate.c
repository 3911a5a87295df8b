/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the repositories from which an image in use comes, and whether they still have it: used_image_locate
 * of pantera/meta/fleet/threat.h.
 *
 * A *place* is an image's name in one repository. It is *reached* if a pull of the reported reference can end
 * there. Two manifests are looked up, because a tag can move: `pull` is the one that a new pull would get,
 * and `run` the one that is running. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/fleet/threat.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/contents/internal.h"
#include "storage/meta/fleet/internal.h"

struct places {
    struct image_place *list;
    unsigned count;
};

struct locating {
    struct workload_search *search;
    struct arena *arena;
    const struct used_image *image;
    struct places reached; /* where a pull of the reference can end; without manifests */
};

static void place_add(struct arena *a, struct places *places, struct image_place place)
{
    places->list = arena_grow(a, places->list, places->count, sizeof place);
    places->list[places->count++] = place;
}

/* --- by the reference --- */

/* {id: [id, name, type]} for the hosted repositories and proxies of images. */
static json_t *image_repositories(struct workload_search *s)
{
    if (s->repos)
        return s->repos;
    s->repos = json_in(s->arena, json_object());
    struct sql *q =
        sql_query(s->reader, "SELECT id, name, type FROM repository WHERE type NOT GLOB '*-group'");
    while (sql_row(q)) {
        json_int_t id = sql_int(q, 0);
        if (type_has_images(sql_str(q, 2, NULL)))
            json_object_set_new(s->repos, sql_str(q, 0, NULL),
                                json_pack("[I, s, s]", id, sql_str(q, 1, NULL), sql_str(q, 2, NULL)));
    }
    sql_end(q);
    return s->repos;
}

static struct image_place place_in(const json_t *repo, const char *name)
{
    return (struct image_place){ .repo_id = json_integer_value(json_array_get(repo, 0)),
                                 .repo = json_string_value(json_array_get(repo, 1)),
                                 .type = json_string_value(json_array_get(repo, 2)),
                                 .name = name };
}

/* A path that names a repository means that one. Any other can be at the root of any repository. */
static struct places reached_find(const struct locating *l)
{
    json_t *repos = image_repositories(l->search), *repo, *is_named;
    struct places named = { 0 }, at_root = { 0 };
    const char *id, *name;

    json_object_foreach (repos, id, repo) {
        const json_t *prefixes = search_prefixes(l->search, place_in(repo, "").repo_id);
        json_t *names = reference_names(l->arena, l->image->path, prefixes);
        json_object_foreach (names, name, is_named)
            place_add(l->arena, json_is_true(is_named) ? &named : &at_root, place_in(repo, name));
    }
    return named.count ? named : at_root;
}

static bool is_reached(const struct locating *l, const struct image_place *place)
{
    for (unsigned i = 0; i < l->reached.count; i++)
        if (l->reached.list[i].repo_id == place->repo_id && strcmp(l->reached.list[i].name, place->name) == 0)
            return true;
    return false;
}

static bool manifest_is_stored(const struct locating *l, int64_t repo_id, const char *path)
{
    struct manifest_name name = manifest_name_of(l->arena, repo_id, path);

    return manifest_file(l->search->reader, l->arena, &name) != NULL;
}

/* The stored manifests that a tag or a digest gives in the reached places. */
static struct places version_find(const struct locating *l, const char *version)
{
    struct places found = { 0 };

    for (unsigned i = 0; *version && i < l->reached.count; i++) {
        struct image_place place = l->reached.list[i];
        const char *path = image_reference_path(l->arena, place.name, version);
        if (!strchr(version, ':'))
            place.manifest = search_manifest_of_tag(l->search, l->arena, place.repo_id, path);
        else if (manifest_is_stored(l, place.repo_id, path))
            place.manifest = path;
        if (place.manifest)
            place_add(l->arena, &found, place);
    }
    return found;
}

/* --- by a digest --- */

/* The manifests that have this digest or this configuration, also deleted ones whose contents are kept. If
 * the reference leads to some of them, the others are only copies. */
static struct places digest_find(const struct locating *l, const char *digest)
{
    struct places reached = version_find(l, digest), others = { 0 };

    if (!*digest || reached.count)
        return reached;
    struct sql *q =
        sql_query(l->search->reader,
                  "SELECT f.repo_id, f.path FROM (SELECT file_id FROM content_image WHERE digest = ?1 UNION "
                  "SELECT file_id FROM content_blob WHERE digest = ?1 AND is_config = 1) d "
                  "CROSS JOIN content_file f ON f.id = d.file_id WHERE f.path NOT NULL LIMIT 100",
                  digest);
    while (sql_row(q)) {
        const json_t *repo = json_object_get(image_repositories(l->search), sql_str(q, 0, NULL));
        const char *path = sql_str(q, 1, l->arena);
        struct image_place place = place_in(repo, image_reference_at(l->arena, path).package);
        place.manifest = path;
        if (repo && place.name)
            place_add(l->arena, is_reached(l, &place) ? &reached : &others, place);
    }
    sql_end(q);
    return reached.count ? reached : others;
}

/* --- deletions --- */

struct presence {
    bool is_stored, is_hosted;
    bool was_hosted; /* a hosted repository has deleted it */
};

static bool history_has(const struct locating *l, const struct image_place *place, const char *version)
{
    const char *query =
        strchr(version, ':')
            ? "SELECT 1 FROM tag_change WHERE repo_id = ? AND package = ? AND ? IN (old_digest, new_digest)"
            : "SELECT 1 FROM tag_change WHERE repo_id = ? AND package = ? AND tag = ?";
    return sql_exists(l->search->reader, query, place->repo_id, place->name, version);
}

/* A proxy that has evicted an image fetches it again, so only hosted repositories delete. */
static struct presence presence_of(const struct locating *l, const char *version, struct places found)
{
    struct presence presence = { .was_hosted = l->image->was_hosted };

    for (unsigned i = 0; i < found.count; i++) {
        const struct image_place *place = &found.list[i];
        bool is_stored = manifest_is_stored(l, place->repo_id, place->manifest);
        presence.is_stored |= is_stored;
        presence.is_hosted |= is_stored && !type_is_proxy(place->type);
        presence.was_hosted |= !type_is_proxy(place->type);
    }
    for (unsigned i = 0; !presence.is_stored && !presence.was_hosted && i < l->reached.count; i++)
        presence.was_hosted =
            !type_is_proxy(l->reached.list[i].type) && history_has(l, &l->reached.list[i], version);
    return presence;
}

/* --- the result --- */

static void place_describe(const struct locating *l, struct image_place *place)
{
    const char *const reported[] = { l->image->digest, l->image->pinned_digest, l->image->tag };

    place->versions = json_in(l->arena, json_object());
    for (size_t i = 0; i < sizeof reported / sizeof *reported; i++)
        if (*reported[i])
            json_object_set_new(place->versions, reported[i], json_null());
    if (!place->manifest)
        return;
    struct image_identity identity = image_identify(l->search, l->arena, place->repo_id, place->manifest);
    json_object_update(place->versions, identity.digests);
    json_object_update(place->versions, identity.tags);
    place->index = json_object_iter_key(json_object_iter(identity.indexes));
}

struct image_origin used_image_locate(struct workload_search *s, struct arena *a,
                                      const struct used_image *image)
{
    enum { UNKNOWN_PLACES_MAX = 4 }; /* blocks apply in all repositories, so a few stand for the rest */
    struct locating l = { .search = s, .arena = a, .image = image };
    struct image_origin origin = { 0 };

    l.reached = reached_find(&l);
    const char *pulled = *image->pinned_digest ? image->pinned_digest : image->tag;
    struct places pull_places = *image->pinned_digest ? digest_find(&l, pulled) : version_find(&l, pulled);
    struct places run_places = *image->digest ? digest_find(&l, image->digest) : pull_places;
    struct presence pull = presence_of(&l, pulled, pull_places);
    struct presence run = *image->digest ? presence_of(&l, image->digest, run_places) : pull;

    origin.is_hosted = pull.is_hosted && run.is_hosted;
    if (!run.is_stored && run.was_hosted && *image->digest)
        origin.deleted = arena_printf(a, "the image %s was deleted", image->digest);
    else if (!pull.is_stored && pull.was_hosted)
        origin.deleted =
            arena_printf(a, "the %s %s was deleted", *image->pinned_digest ? "image" : "tag", pulled);

    if (run_places.count == 0) {
        run_places = l.reached;
        run_places.count = l.reached.count < UNKNOWN_PLACES_MAX ? l.reached.count : UNKNOWN_PLACES_MAX;
    }
    for (unsigned i = 0; i < run_places.count; i++)
        place_describe(&l, &run_places.list[i]);
    origin.places = run_places.list;
    origin.count = run_places.count;
    return origin;
}
