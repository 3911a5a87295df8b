/* SPDX-License-Identifier: Apache-2.0 */
/* How npm repositories store their packages, and rebuild a lost index (pantera/packages/model.h).
 *
 * A package's document, the packument, keeps npm's own form. packument_read shows it to shared code as a list
 * of releases, and packument_write applies that list's changes to the document. */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/parse/folded.h"
#include "src/formats/common/clients.h"
#include "src/formats/npm/npm.h"

static bool plan(struct rebuild *r)
{
    const char *package = rebuild_between(r, ".npm/", "/packument.json");

    if (package)
        r->plan = (struct rebuild_plan){
            package,
            { arena_printf(&r->arena, "%s/-", package) },
            "deprecations, dist-tags ('latest' is now the highest stable version), added maintainers, the "
            "readme, links to attestations, and dates that were imported with the package metadata",
        };
    return package != NULL;
}

/* --- the package's document as releases --- */

static const char *text_or_null(const json_t *object, const char *name)
{
    const char *text = json_get_text(object, name);

    return *text ? text : NULL;
}

static void manifest_add(struct releases *all, const char *version, json_t *manifest)
{
    struct arena *a = all->arena;
    const char *reason = folded_get_text(a, manifest, "deprecated");
    struct release r = { .version = arena_strdup(a, version),
                         .released_ms =
                             rfc3339_ms(json_get_text(json_object_get(all->document, "time"), version)),
                         .reason = *reason ? reason : NULL,
                         .is_off_latest = npm_doc_is_off_latest(all->document, version),
                         .record = manifest,
                         .shared = all->document };
    json_t *dist = folded_get(manifest, "dist");
    bool is_attested = folded_has(dist, "attestations");

    json_decref(dist);
    r.state = r.reason ? RELEASE_DEPRECATED : RELEASE_LISTED;
    if (!all->proxied) {
        release_add_file(&r, a, &(struct release_file){ .path = npm_tarball_path(a, all->package, version) });
        release_add_file(&r, a,
                         &(struct release_file){ .path = npm_attestations_path(a, all->package, version),
                                                 .may_miss = !is_attested });
    }
    releases_add(all, &r);
}

static enum err packument_read(struct releases *all, const char *data, size_t size, struct why *why)
{
    json_t *doc = all->proxied ? json_read_foreign(data, size, 0, NULL) : NULL, *manifest;
    enum err e = doc ? OK : npm_doc_load(all->package, data, size, &doc, why);
    const char *version;

    if (e != OK)
        return e;
    all->document = json_in(all->arena, doc);
    all->tags = json_object_get(doc, "dist-tags");
    all->summary = text_or_null(doc, "description");
    if (strcmp(json_get_text(doc, "readme"), "ERROR: No README data found!") != 0) /* the client's "none" */
        all->readme = text_or_null(doc, "readme");
    json_object_foreach (json_object_get(doc, "versions"), version, manifest)
        manifest_add(all, version, manifest);
    return OK;
}

static enum err packument_write(const struct releases *all, struct buf *ret)
{
    json_t *doc = all->document, *versions = json_object_get(doc, "versions"), *manifest;
    const char *version;
    void *next;

    /* The first releases of an empty document come from another one, which is their `shared`. */
    if (all->count && !json_object_size(versions)) {
        json_object_update_missing(doc, all->list->shared); /* such as the maintainers */
        npm_doc_readme_set(doc, NULL, NULL, NULL);
        json_object_set(json_object_get(doc, "time"), "created",
                        json_object_get(json_object_get(all->list->shared, "time"), "created"));
    }
    json_object_foreach_safe (versions, next, version, manifest)
        if (!releases_find(all, version, NULL)) /* the key is freed with its version */
            (void)npm_doc_remove(doc, arena_strdup(all->arena, version), NULL);
    for (unsigned i = 0; i < all->count; i++) {
        const struct release *r = &all->list[i];
        json_object_set(versions, r->version, r->record);
        json_object_set(json_object_get(doc, "time"), r->version,
                        json_object_get(json_object_get(r->shared, "time"), r->version));
    }
    json_t *stand_in = json_object_get(all->tags, "latest") ? NULL : npm_doc_stand_in(doc, NULL);
    if (stand_in)
        json_object_set_new(all->tags, "latest", stand_in);
    npm_doc_describe(doc);
    for (const struct release *r = all->list; r < all->list + all->count; r++)
        if (r->shared != doc)
            npm_doc_readme_take(doc, r->shared, r->version);
    return npm_doc_store(doc, clock_wall_ms(), ret, NULL);
}

/* --- paths --- */

void identify_npm(struct arena *a, const char *path, struct file_identity *ret)
{
    const char *name = strncmp(path, ".npm/", strlen(".npm/")) == 0 ? path + strlen(".npm/") : path;
    size_t scope = *name == '@' && strchr(name, '/') ? strcspn(name, "/") + 1 : 0;

    ret->package = arena_strndup(a, name, scope + strcspn(name + scope, "/"));
    ret->name = ret->package + scope;
    const char *stem = text_without_suffix(a, path_file_name(path), ".tgz"); /* PACKAGE/-/NAME-VERSION.tgz */
    size_t length = strlen(ret->name);
    if (!stem || !strstr(path, "/-/") || strncmp(stem, ret->name, length) != 0 || stem[length] != '-')
        return;
    ret->version = stem + length + 1;
    ret->group = scope ? arena_strndup(a, name + 1, scope - 2) : NULL;
    ret->is_prerelease = ret->version[strcspn(ret->version, "-+")] == '-';
}

static bool tarball_forget(struct releases *all, const char *path)
{
    struct file_identity file = { 0 };

    identify_npm(all->arena, path, &file);
    return file.version && npm_doc_forget(all->document, file.version);
}

const struct package_model npm_model = {
    .kind = MODEL_DOCUMENT,
    .path = npm_document_path,
    .folder = ".npm",
    .content_type = "application/json",
    .limit = NPM_DOCUMENT_LIMIT,
    .read = packument_read,
    .write = packument_write,
    .forget = tarball_forget,
    .publish = &npm_tarball,
    .plan = plan,
};
