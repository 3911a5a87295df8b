/* SPDX-License-Identifier: Apache-2.0 */
/* The list of a package's versions ("Hosted Pub Repository Specification", version 2).
 * A release's entry is its JSON object without "archive_url" and "retracted". Both are added for each
 * response: the client sends its token only to URLs below the repository that it has asked. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/undated.h"
#include "pantera/parse/span.h"
#include "src/formats/common/fields.h"
#include "src/formats/common/semver.h"
#include "src/formats/pub/pub.h"

/* --- reading an upstream's list --- */

/* The client takes the name and the version from the pubspec, and gives up on the whole list if one entry is
 * malformed. */
static bool entry_is_usable(const json_t *entry, const char *package)
{
    const json_t *pubspec = json_object_get(entry, "pubspec");
    const char *version = json_get_text(entry, "version"), *declared = json_get_text(pubspec, "version");
    const char *digest = json_string_at(entry, "archive_sha256");

    if (!pub_version_valid(version) || !pub_version_valid(declared))
        return false;
    if (digest && !digests_of_sha256(digest).kinds)
        return false;
    if (pub_requirements_check(pubspec, &(struct why){ "" }) != OK)
        return false;
    return *json_get_text(entry, "archive_url") && strcmp(json_get_text(pubspec, "name"), package) == 0 &&
           pub_version_compare(version, declared) == 0;
}

/* An unusable release gets an empty entry, so that `render` can report it. */
static void entry_parse(struct releases *ret, const char *package, json_t *entry)
{
    struct arena *a = ret->arena;
    struct release r = { .version = arena_strdup(a, json_get_text(entry, "version")),
                         .released_ms = rfc3339_ms(json_get_text(entry, "published")),
                         .entry = "" };

    if (entry_is_usable(entry, package)) {
        const char *digest = json_get_text(entry, "archive_sha256");
        const struct release_file file = { .path = pub_archive_path(a, package, r.version),
                                           .url = arena_strdup(a, json_get_text(entry, "archive_url")),
                                           .digests = digests_of_sha256(digest),
                                           .size = -1 };
        release_add_file(&r, a, &file);
        r.key = pub_version_key(a, r.version);
        r.state = json_flag_at(entry, "retracted") ? RELEASE_YANKED : RELEASE_LISTED;
        if (!*digest)
            json_object_del(entry, "archive_sha256");
        json_object_del(entry, "archive_url");
        json_object_del(entry, "retracted");
        r.entry = json_text(a, json_incref(entry));
    }
    if (*r.version)
        releases_add(ret, &r);
}

/* The text of the array "versions", or an empty span. A tree of the whole list would need ten times its size,
 * so one is built only to repair invalid Unicode. */
static struct span versions_find(struct arena *a, const struct document_source *s)
{
    struct span root = { 0 };

    if (!span_read(s->data, s->size, &root)) {
        const char *repaired = json_text(a, json_read_foreign(s->data, s->size, 0, NULL));
        if (!span_read(repaired, strlen(repaired), &root))
            return (struct span){ 0 };
    }
    struct span versions = span_get(root, "versions");
    return versions.at && *versions.at == '[' ? versions : (struct span){ 0 };
}

static enum err index_parse(const struct document_source *s, const struct document_request *q,
                            struct releases *ret, struct why *why)
{
    struct span versions = versions_find(ret->arena, s), item;

    if (!versions.at)
        return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid version list for '%.100s'", s->repo,
                    q->package);
    for (struct span_walk walk = span_items(versions); span_next_item(&walk, &item) && !budget_spent();) {
        json_t *entry = json_read_foreign(item.at, item.size, 0, NULL);
        entry_parse(ret, q->package, entry);
        json_decref(entry);
    }
    return OK;
}

/* Others, such as "isDiscontinued" and "advisoriesUpdated", are passed on. */
static void fields_read(struct unknown_fields *u, const struct document_source *s)
{
    static const char *const known[] = { "name", "latest", "versions", NULL };

    json_fields_read(u, s, known);
}

/* --- writing ours --- */

static void entry_write(const struct document_request *q, const struct release *r, struct buf *ret)
{
    const char *name = percent_encode(q->arena, pub_archive_name(q->arena, q->package, r->version), false);
    const char *url = json_text(q->arena, json_sprintf("%s/api/archives/%s", q->base, name));

    (void)buf_add(ret, r->entry, strlen(r->entry) - strlen("}"));
    if (r->state == RELEASE_YANKED)
        (void)buf_puts(ret, ",\"retracted\":true");
    (void)buf_printf(ret, ",\"archive_url\":%s}", url);
}

/* Retracted versions come last, and prereleases before them. */
static bool is_better_latest(const struct release *r, const struct release *latest)
{
    if (r->state != latest->state)
        return latest->state == RELEASE_YANKED;
    if (semver_is_prerelease(r->version) != semver_is_prerelease(latest->version))
        return semver_is_prerelease(latest->version);
    return pub_version_compare(r->version, latest->version) > 0;
}

static int by_version(const void *a, const void *b)
{
    return pub_version_compare(((const struct release *)a)->version, ((const struct release *)b)->version);
}

/* The client sorts the versions itself, but other tools take the last one as the newest. */
static enum err list_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                            struct document_answer *answer, struct why *why)
{
    const struct release *latest = NULL;

    qsort(all->list, all->count, sizeof *all->list, by_version);
    (void)buf_printf(ret, "{\"name\":\"%s\",\"versions\":[", q->package);
    for (unsigned i = 0; i < all->count; i++) {
        const struct release *r = &all->list[i];
        if (!*r->entry) {
            package_left_out(q, answer, r->version);
            continue;
        }
        if (latest)
            (void)buf_puts(ret, ",");
        entry_write(q, r, ret);
        if (!latest || is_better_latest(r, latest))
            latest = r;
    }
    if (!latest)
        return fail(why, ERR_NOT_FOUND, "'%.100s' has no valid version", q->package);
    (void)buf_puts(ret, "],\"latest\":");
    entry_write(q, latest, ret);
    answer->content_type = PUB_JSON;
    return buf_puts(ret, "}");
}

static enum err version_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                               struct document_answer *answer, struct why *why)
{
    const struct release *r = releases_find(all, q->variant, NULL);

    if (!r || !*r->entry)
        return fail(why, ERR_NOT_FOUND, "'%.100s' has no version %.80s", q->package, q->variant);
    entry_write(q, r, ret);
    answer->content_type = PUB_JSON;
    return buf_err(ret);
}

#define INDEX(name) PACKAGE_INDEX(name, MIB(64)), .parse = index_parse, PACKAGE_DATES(package_locate)
static const struct document_kind list_kind = {
    INDEX("pub-versions"),
    .render = list_render,
    .read_fields = fields_read,
};
static const struct document_kind version_kind = { INDEX("pub-version"), .render = version_render };

struct document pub_index_document(struct arena *a, const char *package, const char *version)
{
    return (struct document){ .kind = version ? &version_kind : &list_kind,
                              .path = arena_printf(a, ".index/%s.json", package),
                              .package = package,
                              .url_path = arena_printf(a, "api/packages/%s", package),
                              .accept = PUB_JSON,
                              .variant = version };
}
