/* SPDX-License-Identifier: Apache-2.0 */
/* The three documents that a client reads before it downloads a collection: the collection, the list of its
 * versions, and the details of one version. All come from the same releases, so the policy applies to each.
 * Every URL in them leads to the repository that the client has asked. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/undated.h"
#include "src/formats/common/fields.h"
#include "src/formats/common/semver.h"
#include "src/formats/galaxy/galaxy.h"

static const char *collection_url(const struct document_request *q)
{
    return arena_printf(q->arena, "%s/api/v3/collections/%s/", q->base,
                        galaxy_url_name(q->arena, q->package));
}

static json_t *version_url(struct arena *a, const char *collection, const char *version)
{
    return json_sprintf("%sversions/%s/", collection, percent_encode(a, version, false));
}

static const char *namespace_of(const struct document_request *q)
{
    return arena_strndup(q->arena, q->package, strcspn(q->package, "."));
}

static const char *name_of(const struct document_request *q)
{
    return strchr(q->package, '.') + 1;
}

static enum err no_valid_version(const struct document_request *q, struct why *why)
{
    return fail(why, ERR_NOT_FOUND, "the upstream lists no valid version of '%.150s'", q->package);
}

/* --- the collection --- */

/* The client keeps a list of versions for a day, unless "updated_at" changes. A block, a deletion or the end
 * of a cooldown can change the list without a newer date, so the microseconds are a hash of the list. */
static json_t *updated_at(int64_t newest_ms, uint64_t list_hash)
{
    enum { MICROSECONDS = 1000000 };
    char time[32];

    clock_rfc3339(newest_ms, time);
    return json_sprintf("%.*s.%06uZ", (int)strcspn(time, "Z"), time, (unsigned)(list_hash % MICROSECONDS));
}

static bool is_higher(const char *version, const char *highest)
{
    if (semver_is_prerelease(version) != semver_is_prerelease(highest))
        return semver_is_prerelease(highest);
    return semver_compare(version, highest) > 0;
}

static enum err collection_render(const struct document_request *q, const struct releases *all,
                                  struct buf *ret, struct document_answer *answer, struct why *why)
{
    const char *url = collection_url(q), *highest = NULL;
    int64_t oldest_ms = 0, newest_ms = 0;
    uint64_t list_hash = 0;
    char time[32];

    for (unsigned i = 0; i < all->count; i++) {
        const struct release *r = &all->list[i];
        if (!*r->entry)
            continue;
        list_hash += hash_text(r->version);
        if (!highest || is_higher(r->version, highest))
            highest = r->version;
        if (r->released_ms > newest_ms)
            newest_ms = r->released_ms;
        if (r->released_ms > 0 && (oldest_ms == 0 || r->released_ms < oldest_ms))
            oldest_ms = r->released_ms;
    }
    if (!highest)
        return no_valid_version(q, why);
    json_t *collection =
        json_pack("{s:s, s:s, s:s, s:o, s:{s:s, s:o}, s:s, s:o}", "href", url, "namespace", namespace_of(q),
                  "name", name_of(q), "versions_url", json_sprintf("%sversions/", url), "highest_version",
                  "version", highest, "href", version_url(q->arena, url, highest), "created_at",
                  clock_rfc3339(oldest_ms, time), "updated_at", updated_at(newest_ms, list_hash));
    json_object_set_new(collection, "deprecated", json_false()); /* Renovate requires the field. */
    return document_json(collection, ret, answer);
}

/* --- the list of versions: one page, with the highest version first --- */

static int by_version_descending(const void *a, const void *b)
{
    return semver_compare(((const struct release *)b)->version, ((const struct release *)a)->version);
}

static void item_write(struct arena *a, const char *collection, const struct release *r, struct buf *ret)
{
    static const char *const details[] = { "artifact", "metadata", "signatures", "download_url" };
    json_t *item = json_read(r->entry, strlen(r->entry), 0, NULL);

    for (size_t i = 0; i < sizeof details / sizeof *details; i++)
        json_object_del(item, details[i]);
    json_object_set_new(item, "href", version_url(a, collection, r->version));
    (void)json_write(ret, item, 0);
    json_decref(item);
}

static enum err versions_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                                struct document_answer *answer, struct why *why)
{
    const char *url = collection_url(q);
    const char *page = json_text(q->arena, json_sprintf("%sversions/", url));
    unsigned count = 0;

    qsort(all->list, all->count, sizeof *all->list, by_version_descending);
    (void)buf_puts(ret, "{\"data\":[");
    for (unsigned i = 0; i < all->count && !budget_spent(); i++) {
        const struct release *r = &all->list[i];
        if (!*r->entry) {
            package_left_out(q, answer, r->version);
            continue;
        }
        if (count++ > 0)
            (void)buf_puts(ret, ",");
        item_write(q->arena, url, r, ret);
    }
    if (count == 0)
        return no_valid_version(q, why);
    answer->content_type = "application/json";
    return buf_printf(
        ret,
        "],\"meta\":{\"count\":%u},\"links\":{\"first\":%s,\"previous\":null,\"next\":null,\"last\":%s}}",
        count, page, page);
}

static void fields_read(struct unknown_fields *u, const struct document_source *s)
{
    static const char *const known[] = {
        "data", "meta", "links", "results", "count", "next", "previous", NULL
    };

    json_fields_read(u, s, known);
}

/* --- one version --- */

static json_t *object_at(json_t *parent, const char *key)
{
    if (!json_is_object(json_object_get(parent, key)))
        json_object_set_new(parent, key, json_object());
    return json_object_get(parent, key);
}

static enum err version_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                               struct document_answer *answer, struct why *why)
{
    struct arena *a = q->arena;
    const struct release *r = releases_find(all, q->variant, NULL);

    if (!r)
        return fail(why, ERR_NOT_FOUND, "version %.80s of '%.130s' does not exist or is blocked", q->variant,
                    q->package);
    json_t *details = json_in(a, json_read(r->entry, strlen(r->entry), 0, NULL));
    if (!json_object_get(details, "artifact"))
        return fail(why, ERR_NOT_FOUND,
                    "the upstream lists version %.80s of '%.100s', but has no details for it", q->variant,
                    q->package);

    const char *url = collection_url(q);
    const char *file = percent_encode(a, galaxy_archive_name(a, q->package, r->version), false);
    json_t *collection = object_at(details, "collection");
    json_object_set_new(collection, "name", json_string(name_of(q)));
    json_object_set_new(collection, "href", json_string(url));
    json_object_set_new(object_at(details, "namespace"), "name", json_string(namespace_of(q)));
    json_object_set_new(details, "name", json_string(name_of(q)));
    json_object_set_new(details, "href", version_url(a, url, r->version));
    json_object_set_new(details, "download_url",
                        json_sprintf("%s/" GALAXY_CONTENT "/artifacts/%s", q->base, file));
    return document_json(json_incref(details), ret, answer);
}

/* --- the documents --- */

#define INDEX(name)                                                                                          \
    PACKAGE_INDEX(name, GALAXY_INDEX_BYTES_MAX), .parts = galaxy_parts, .content = &galaxy_versions,         \
                                                 .parse = galaxy_parse, PACKAGE_DATES(galaxy_locate)
const struct document_kind galaxy_collection = { INDEX("galaxy-collection"), .render = collection_render };
const struct document_kind galaxy_version = { INDEX("galaxy-version"), .render = version_render };
const struct document_kind galaxy_listing = { INDEX("galaxy-listing"), .render = versions_render };
const struct document_kind galaxy_versions = {
    INDEX("galaxy-versions"),
    .render = versions_render,
    .read_fields = fields_read,
};

struct document galaxy_document(struct arena *a, const struct document_kind *kind, const char *package,
                                const char *version)
{
    struct document d = {
        .kind = &galaxy_listing,
        .path = arena_printf(a, ".index/%s/versions.json", package),
        .package = package,
        .url_path = arena_printf(a, "v3/collections/%s/versions/?limit=100", galaxy_url_name(a, package)),
        .accept = "application/json",
    };

    if (version)
        d.version_list = arena_memdup(a, &d, sizeof d);
    d.kind = kind;
    d.variant = version;
    return d;
}
