/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/registration.c: the two indexes of a package: the registration index, and the list of
 * versions of the "package content" resource. Both come from the same releases. An upstream names the URL of
 * its registration indexes in its service index, and splits those of packages with many versions into
 * pages. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/undated.h"
#include "src/formats/common/fields.h"
#include "src/formats/nuget/nuget.h"

/* --- where upstream's indexes are --- */

/* The registrations of all versions; older servers only have the plain type. */
static const char *registration_find(const struct document_source *root, const struct document *d,
                                     struct arena *a)
{
    static const char *const types[] = { "RegistrationsBaseUrl/3.6.0", "RegistrationsBaseUrl/Versioned",
                                         "RegistrationsBaseUrl/3.4.0", "RegistrationsBaseUrl", NULL };
    const char *base = nuget_resource(root, types, a);

    return base
               ? arena_printf(a, "%s%s%s/index.json", base, text_has_suffix(base, "/") ? "" : "/", d->package)
               : NULL;
}

static const struct document_link registration_link = { &nuget_upstream_service, registration_find };

struct document nuget_document(struct arena *a, const struct document_kind *kind, const char *lower_id,
                               const char *variant)
{
    const char *path = arena_printf(a, ".index/%s.json", lower_id);

    if (strcmp(path, nuget_upstream_service.path) == 0) /* a package with the id "Service" */
        path = arena_printf(a, ".index/%s/index.json", lower_id);
    return (struct document){
        .kind = kind, .path = path, .package = lower_id, .link = &registration_link, .variant = variant
    };
}

static const char *content_find(const struct document_source *root, const struct document *d, struct arena *a)
{
    static const char *const types[] = { "PackageBaseAddress/3.0.0", NULL };
    const char *base = nuget_resource(root, types, a);

    return base
               ? arena_printf(a, "%s%s%s/index.json", base, text_has_suffix(base, "/") ? "" : "/", d->package)
               : NULL;
}

/* The last form of a document is the one that cache.keep_vanished keeps. */
static bool registration_instead(const struct document *d, struct arena *a, struct document *ret)
{
    *ret = nuget_document(a, &nuget_registration, d->package, d->variant);
    return true;
}

static enum err registration_parse(const struct document_source *s, const struct document_request *q,
                                   struct releases *ret, struct why *why);

static const struct document_kind content_kind = {
    .name = "nuget-content",
    .limit = MIB(32),
    .instead = registration_instead,
    .parse = registration_parse,
    PACKAGE_DATES(package_locate),
};

/* A restore needs only the list of the "package content" resource, and some upstreams have no more. */
static bool content_instead(const struct document *d, struct arena *a, struct document *ret)
{
    static const struct document_link content_link = { &nuget_upstream_service, content_find };

    *ret = (struct document){ .kind = &content_kind,
                              .path = arena_printf(a, ".index/%s/versions.json", d->package),
                              .package = d->package,
                              .link = &content_link };
    return true;
}

/* --- reading upstream's --- */

/* An unlisted version has a date of 1900. Then the time of its catalog entry counts. */
static int64_t released_ms(const json_t *item, const json_t *entry)
{
    int64_t published = rfc3339_ms(nuget_text(entry, "published"));

    return published > 0 ? published : rfc3339_ms(nuget_text(item, "commitTimeStamp"));
}

/* The protocol requires the digest only in the catalog, but some servers repeat it here. */
static void digest_read(struct arena *a, const json_t *entry, struct release_file *file)
{
    const char *text = nuget_text(entry, "packageHash");
    size_t size = 0;
    const void *digest = base64_decode(a, text, strlen(text), &size);

    if (digest && size == sizeof file->digests.sha512 &&
        strcasecmp(nuget_text(entry, "packageHashAlgorithm"), "SHA512") == 0) {
        memcpy(file->digests.sha512, digest, size);
        file->digests.kinds = DIGEST_SHA512;
    }
}

static void item_parse(struct releases *ret, const char *lower_id, const json_t *item)
{
    struct arena *a = ret->arena;
    const json_t *entry = json_object_get(item, "catalogEntry");
    const char *key = nuget_version_key(a, nuget_text(entry, "version")),
               *url = nuget_text(item, "packageContent");
    const char *slash = strrchr(url, '/');

    if (budget_spent() || (key && !slash))
        return;
    if (!key) { /* `render` reports it */
        releases_add(
            ret, &(struct release){ .version = arena_strdup(a, nuget_text(entry, "version")), .entry = "" });
        return;
    }
    struct release r = { .version = key,
                         .released_ms = released_ms(item, entry),
                         .entry = entry ? json_text(a, json_incref((json_t *)entry)) : "{}" };
    struct release_file package = { .path =
                                        arena_printf(a, "%s/%s/%s.%s.nupkg", lower_id, key, lower_id, key),
                                    .url = arena_strdup(a, url),
                                    .size = -1 };
    struct release_file spec = { .path = arena_printf(a, "%s/%s/%s.nuspec", lower_id, key, lower_id),
                                 .url = arena_printf(a, "%.*s/%s.nuspec", (int)(slash - url), url, lower_id),
                                 .size = -1 };
    digest_read(a, entry, &package);
    release_add_file(&r, a, &package);
    release_add_file(&r, a, &spec);
    releases_add(ret, &r);
}

static void page_parse(struct releases *ret, const char *lower_id, const json_t *page)
{
    const json_t *item;
    size_t i;

    json_array_foreach (json_object_get(page, "items"), i, item)
        item_parse(ret, lower_id, item);
}

static void content_parse(struct releases *ret, const char *lower_id, const char *url, const json_t *versions)
{
    struct arena *a = ret->arena;
    const json_t *version;
    size_t i;

    json_array_foreach (versions, i, version) {
        const char *key = json_is_string(version) && !budget_spent()
                              ? nuget_version_key(a, json_string_value(version))
                              : NULL;
        if (!key)
            continue;
        const char *file = url_resolve(a, url, arena_printf(a, "%s/%s.%s.nupkg", key, lower_id, key));
        json_t *item = json_pack("{s:s, s:{s:s}}", "packageContent", file, "catalogEntry", "version", key);
        item_parse(ret, lower_id, item);
        json_decref(item);
    }
}

static enum err registration_parse(const struct document_source *s, const struct document_request *q,
                                   struct releases *ret, struct why *why)
{
    json_t *json = json_read_foreign(s->data, s->size, 0, NULL);
    const json_t *pages = json_object_get(json, "items"), *page;
    size_t i;

    if (s->kind == &content_kind && json_is_array(json_object_get(json, "versions"))) {
        content_parse(ret, q->package, s->url ? s->url : "", json_object_get(json, "versions"));
    } else if (!json_is_array(pages)) {
        json_decref(json);
        return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid registration index for '%.100s'", s->repo,
                    q->package);
    }
    json_array_foreach (pages, i, page)
        page_parse(ret, q->package, page);
    json_decref(json);
    for (unsigned p = 0; p < s->part_count; p++) {
        json = json_read_foreign(s->parts[p].data, s->parts[p].size, 0, NULL);
        bool is_page = json_is_array(json_object_get(json, "items"));
        page_parse(ret, q->package, json);
        json_decref(json);
        if (!is_page)
            return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid registration page for '%.100s'",
                        s->repo, q->package);
    }
    return OK;
}

/* Pages without their items are documents of their own. */
static unsigned registration_parts(const struct document_source *s, const struct document *d, struct arena *a,
                                   struct document *ret, unsigned room)
{
    json_t *json = json_read_foreign(s->data, s->size, 0, NULL);
    const json_t *page;
    unsigned count = 0;
    size_t i;

    json_array_foreach (json_object_get(json, "items"), i, page) {
        const char *url = nuget_text(page, "@id");
        if (json_object_get(page, "items") || !*url || count == room)
            continue;
        ret[count++] = nuget_page(a, s, d->package, url, nuget_text(page, "commitTimeStamp"));
    }
    json_decref(json);
    return count;
}

/* --- writing ours --- */

static int by_version(const void *x, const void *y)
{
    return nuget_version_compare(((const struct release *)x)->version, ((const struct release *)y)->version);
}

/* The client fails on a whole registration if it cannot parse one range. In a .nuspec it takes such a range
 * for any version, so the registration says the same. */
static void dependencies_mend(struct arena *a, json_t *entry)
{
    json_t *group;
    size_t g;

    json_array_foreach (json_object_get(entry, "dependencyGroups"), g, group) {
        json_t *list = json_object_get(group, "dependencies"), *kept = json_array(), *dependency;
        size_t d;
        json_array_foreach (list, d, dependency) {
            if (!json_is_string(json_object_get(dependency, "range")) ||
                !nuget_range_valid(a, nuget_text(dependency, "range")))
                json_object_del(dependency, "range");
            if (strlen(nuget_text(dependency, "range")) == 1 && *nuget_text(dependency, "range") != '*')
                json_object_set_new(dependency, "range", /* NuGet 5 cannot parse a single digit */
                                    json_sprintf("%s.0.0", nuget_text(dependency, "range")));
            if (*nuget_text(dependency, "id"))
                json_array_append(kept, dependency);
        }
        if (list)
            json_object_set(group, "dependencies", kept);
        json_decref(kept);
    }
}

/* The catalog entry with our URLs. NULL: the client cannot parse its version. */
static json_t *entry_render(const struct document_request *q, const struct release *r)
{
    const char *id = q->package, *key = r->version;
    json_t *entry = json_read(r->entry, strlen(r->entry), 0, NULL);

    if (!nuget_version_valid(nuget_text(entry, "version"))) {
        json_decref(entry);
        return NULL;
    }
    dependencies_mend(q->arena, entry);
    json_object_set_new(entry, "@id", json_sprintf("%s/registrations/%s/%s.json", q->base, id, key));
    json_object_set_new(entry, "packageContent",
                        json_sprintf("%s/content/%s/%s/%s.%s.nupkg", q->base, id, key, id, key));
    return entry;
}

/* Takes `entry`. */
static json_t *item_render(const struct document_request *q, json_t *entry)
{
    return json_pack("{s:s, s:s, s:o, s:o}", "@id", nuget_text(entry, "@id"), "packageContent",
                     nuget_text(entry, "packageContent"), "registration",
                     json_sprintf("%s/registrations/%s/index.json", q->base, q->package), "catalogEntry",
                     entry);
}

static enum err registration_render(const struct document_request *q, const struct releases *all,
                                    struct buf *ret, struct document_answer *answer, struct why *why)
{
    const char *url = arena_printf(q->arena, "%s/registrations/%s/index.json", q->base, q->package);
    const struct release *first = NULL, *last = NULL;
    bool old_client = q->variant != NULL; /* "semver1" */
    json_t *items = json_array();

    qsort(all->list, all->count, sizeof *all->list, by_version);
    for (unsigned i = 0; i < all->count && !budget_spent(); i++) {
        json_t *entry = entry_render(q, &all->list[i]);
        if (!entry)
            package_left_out(q, answer, all->list[i].version);
        if (!entry || (old_client && nuget_needs_semver2(nuget_text(entry, "version")))) {
            json_decref(entry);
            continue;
        }
        json_array_append_new(items, item_render(q, entry));
        first = first ? first : &all->list[i];
        last = &all->list[i];
    }
    if (!first) {
        json_decref(items);
        return fail(why, ERR_NOT_FOUND, "'%.100s' has no versions that this client supports", q->package);
    }
    return document_json(json_pack("{s:s, s:i, s:[{s:s, s:i, s:s, s:s, s:o}]}", "@id", url, "count", 1,
                                   "items", "@id", arena_printf(q->arena, "%s#page", url), "count",
                                   (int)json_array_size(items), "lower", first->version, "upper",
                                   last->version, "items", items),
                         ret, answer);
}

static enum err leaf_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                            struct document_answer *answer, struct why *why)
{
    const struct release *r = releases_find(all, q->variant, NULL);
    json_t *entry = r ? entry_render(q, r) : NULL;

    if (!entry)
        return fail(why, ERR_NOT_FOUND, "'%.100s' has no version %.80s", q->package, q->variant);
    json_t *leaf = item_render(q, entry);
    json_object_set_new(leaf, "listed", json_boolean(!json_is_false(json_object_get(entry, "listed"))));
    json_object_set(leaf, "published", json_object_get(entry, "published"));
    json_object_del(leaf, "catalogEntry"); /* in a leaf it would be a URL in the catalog, which we lack */
    return document_json(leaf, ret, answer);
}

static enum err versions_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                                struct document_answer *answer, struct why *why)
{
    json_t *versions = json_array();

    (void)why;
    qsort(all->list, all->count, sizeof *all->list, by_version);
    for (unsigned i = 0; i < all->count; i++)
        if (nuget_version_valid(all->list[i].version))
            json_array_append_new(versions, json_string(all->list[i].version));
        else
            package_left_out(q, answer, all->list[i].version);
    return document_json(json_pack("{s:o}", "versions", versions), ret, answer);
}

static void fields_read(struct unknown_fields *u, const struct document_source *s)
{
    static const char *const known[] = { "@id",   "@type", "@context", "commitId", "commitTimeStamp",
                                         "count", "items", NULL };

    json_fields_read(u, s, known);
}

const struct document_kind nuget_registration = {
    PACKAGE_INDEX("nuget-registration", MIB(32)),
    .parts = registration_parts,
    .content = &nuget_registration,
    .parse = registration_parse,
    .render = registration_render,
    .read_fields = fields_read,
    PACKAGE_DATES(package_locate),
};
const struct document_kind nuget_leaf = {
    PACKAGE_INDEX("nuget-leaf", MIB(32)), .parts = registration_parts, .content = &nuget_registration,
    .parse = registration_parse,          .render = leaf_render,       PACKAGE_DATES(package_locate),
};
const struct document_kind nuget_versions = {
    PACKAGE_INDEX("nuget-versions", MIB(32)),
    .parts = registration_parts,
    .content = &nuget_registration,
    .parse = registration_parse,
    .render = versions_render,
    .instead = content_instead,
    PACKAGE_DATES(package_locate),
};

enum err nuget_amend(struct release *r, struct arena *a, struct why *why)
{
    json_t *entry = json_loads(r->entry, 0, NULL);

    if (!entry)
        return fail(why, ERR_INTERNAL, "the stored metadata for version %.60s is damaged", r->version);
    json_object_set_new(entry, "listed", json_boolean(r->state == RELEASE_LISTED));
    r->entry = json_text(a, entry);
    return OK;
}
