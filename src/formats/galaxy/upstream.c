/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the releases of a collection from an upstream, which has them in several documents:
 *
 *     …/versions/         → a page of versions with their dates, and the link to the next page
 *     …/versions/VERSION/ → the details of one version: dependencies, digest and the URL of its archive
 *
 * Each page is a part of the one before it. Details are read only for the version that a client asks for. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/common/validate.h"
#include "src/formats/galaxy/galaxy.h"

/* The variant of a page is its number. */
static const struct document_kind page_kind = {
    .name = "galaxy-page", .limit = GALAXY_INDEX_BYTES_MAX, .compose = document_pass, .parts = galaxy_parts
};
DOCUMENT_NAMED(page_kind);

static const struct document_kind details_kind = { .name = "galaxy-details",
                                                   .limit = GALAXY_INDEX_BYTES_MAX,
                                                   .compose = document_pass };
DOCUMENT_NAMED(details_kind);

static json_t *source_json(struct arena *a, const struct document_source *s)
{
    return json_in(a, json_read_foreign(s->data, s->size, 0, NULL));
}

static const struct document_source *part_of_kind(const struct document_source *s,
                                                  const struct document_kind *kind)
{
    for (unsigned i = 0; i < s->part_count; i++)
        if (!s->parts[i].is_absent && s->parts[i].kind == kind)
            return &s->parts[i];
    return NULL;
}

/* --- pages. Galaxy has "data" and "links.next", and a plain Pulp server has "results" and "next" --- */

/* NULL: the document is not a page. */
static json_t *page_items(const json_t *page)
{
    json_t *items = json_object_get(page, json_object_get(page, "data") ? "data" : "results");

    return json_is_array(items) ? items : NULL;
}

/* "" on the last page. */
static const char *page_next(const json_t *page)
{
    const json_t *links = json_object_get(page, "links");

    return json_get_text(links ? links : page, "next");
}

/* The path depends on the bytes of the page before, so pages of different lists are never combined. */
static bool next_page_find(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret)
{
    const char *next = page_next(source_json(a, s)), *own_url = s->url ? s->url : "";
    const char *url = url_resolve(a, own_url, next);
    unsigned long number = d->kind == &page_kind ? strtoul(d->variant, NULL, 10) + 1 : 2;

    if (!*next || number > DOCUMENT_PAGES || strcmp(url, own_url) == 0)
        return false;
    *ret = (struct document){
        .kind = &page_kind,
        .path = arena_printf(a, ".index/%s/pages/%lu-%016llx.json", d->package, number,
                             (unsigned long long)hash_bytes(s->data, s->size)),
        .package = d->package,
        .url_path = url,
        .variant = arena_printf(a, "%lu", number),
    };
    return true;
}

/* The list may have been redirected, so the URL is relative to its final one. */
static struct document details_document(struct arena *a, const struct document_source *list,
                                        const char *package, const char *version)
{
    const char *relative = arena_printf(a, "%s/", percent_encode(a, version, false));

    return (struct document){ .kind = &details_kind,
                              .path = arena_printf(a, ".index/%s/versions/%s.json", package, version),
                              .package = package,
                              .url_path = url_resolve(a, list->url ? list->url : "", relative) };
}

unsigned galaxy_parts(const struct document_source *s, const struct document *d, struct arena *a,
                      struct document *ret, unsigned room)
{
    unsigned count = 0;

    if (!s->proxied || room < 2)
        return 0;
    if (next_page_find(s, d, a, &ret[count]))
        count++;
    if (d->kind == &galaxy_version) {
        ret[count] = details_document(a, s, d->package, d->variant);
        ret[count++].optional = true; /* This upstream may not have the version. */
    }
    return count;
}

/* --- releases --- */

/* An invalid version gets an empty entry, so that `render` can report it. */
static void item_parse(struct releases *ret, const char *package, json_t *item)
{
    struct arena *a = ret->arena;
    struct release r = { .version = arena_strdup(a, json_get_text(item, "version")),
                         .released_ms = rfc3339_ms(json_get_text(item, "created_at")),
                         .entry = "" };

    if (galaxy_version_valid(r.version)) {
        const struct release_file file = { .path = galaxy_archive_path(a, package, r.version), .size = -1 };
        release_add_file(&r, a, &file);
        r.entry = json_text(a, json_incref(item));
    }
    if (*r.version)
        releases_add(ret, &r);
}

static enum err page_parse(const struct document_source *s, const char *package, struct releases *ret,
                           struct why *why)
{
    json_t *page = json_read_foreign(s->data, s->size, 0, NULL), *items = page_items(page);
    enum err e = OK;

    if (!items)
        e = fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid version list for '%.100s'", s->repo,
                 package);
    else if (*page_next(page) && !part_of_kind(s, &page_kind))
        e = fail(why, ERR_UPSTREAM,
                 "the version list of '%.100s' from '%.60s' repeats a page, or has more than %d pages",
                 package, s->repo, DOCUMENT_PAGES);
    for (size_t i = 0; e == OK && i < json_array_size(items) && !budget_spent(); i++)
        item_parse(ret, package, json_array_get(items, i));
    json_decref(page);
    return e;
}

static bool details_are_valid(const json_t *details)
{
    return *json_get_text(details, "download_url") && json_is_object(json_object_get(details, "artifact")) &&
           json_is_object(json_get_nested(details, "metadata.dependencies"));
}

static enum err details_read(struct arena *a, const struct document_source *s, const char *version,
                             json_t **ret, struct why *why)
{
    *ret = source_json(a, s);
    if (details_are_valid(*ret) && strcmp(json_get_text(*ret, "version"), version) == 0)
        return OK;
    return fail(why, ERR_UPSTREAM, "'%.60s' returned invalid details for version %.100s", s->repo, version);
}

static struct digest_values details_digests(const json_t *details)
{
    return digests_of_sha256(json_get_text(json_object_get(details, "artifact"), "sha256"));
}

enum err galaxy_parse(const struct document_source *s, const struct document_request *q, struct releases *ret,
                      struct why *why)
{
    const struct document_source *part = part_of_kind(s, &details_kind);
    json_t *details = NULL;
    enum err e = OK;

    for (const struct document_source *page = s; e == OK && page; page = part_of_kind(page, &page_kind))
        e = page_parse(page, q->package, ret, why);
    struct release *r = e == OK && part ? releases_find(ret, q->variant, NULL) : NULL;
    if (!r)
        return e;
    e = details_read(ret->arena, part, r->version, &details, why);
    if (e != OK)
        return e;
    r->entry = json_text(ret->arena, json_incref(details));
    r->files->digests = details_digests(details);
    return OK;
}

/* The list has the archive's date, and leads to the details. */
enum err galaxy_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                       struct file_facts *ret, struct why *why)
{
    struct galaxy_release release;
    json_t *details;

    if (want->index->kind == &galaxy_listing)
        return package_locate(index, want, a, ret, why);
    if (!galaxy_archive_name_parse(a, path_file_name(want->path), &release))
        return fail(why, ERR_NOT_FOUND, "'%.200s' is not the archive of a collection", want->path);
    if (want->index->kind != &details_kind) {
        const struct document next = details_document(a, index, release.package, release.version);
        enum err e = package_locate(index, want, a, ret, why);
        ret->next = arena_memdup(a, &next, sizeof next);
        return e;
    }
    enum err e = details_read(a, index, release.version, &details, why);
    if (e != OK)
        return e;
    ret->url = json_get_text(details, "download_url");
    ret->digests = details_digests(details);
    return OK;
}

/* Other JSON must not replace a proxy's good copy. For a collection that it does not have, galaxy_ng returns
 * an empty list. */
enum err galaxy_validate(const struct response *r, struct why *why)
{
    enum err e = validate_json_format(r, why);

    if (e != OK || !r->body.kind)
        return e;
    const json_t *json = source_json(r->arena, &r->body);
    if (r->body.kind == &details_kind)
        return details_are_valid(json) ? OK : response_reject(r, "it does not describe a version", why);
    if (!page_items(json))
        return response_reject(r, "it is not a list of versions", why);
    if (r->body.kind != &page_kind && json_array_size(page_items(json)) == 0 && !*page_next(json))
        return fail(why, ERR_NOT_FOUND, "'%.150s' not found", r->package);
    return OK;
}
