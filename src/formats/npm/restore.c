/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/restore.c: copies restored versions from the document before their deletion, with their
 * dates, deprecations and attestations. A version gets a tag back only if no other version has it now.
 * A copy from another repository also moves tags forwards, as a publication would. */
#include "pantera/packages/package_restore.h"

#include "pantera/base/clock.h"
#include "src/formats/common/semver.h"
#include "src/formats/npm/npm.h"

static json_t *member(const json_t *doc, const char *object, const char *key)
{
    return json_object_get(json_object_get(doc, object), key);
}

static void tag_offer(json_t *doc, const char *tag, const char *version, bool advances)
{
    const char *now = json_string_value(member(doc, "dist-tags", tag));

    if (!now || (advances && semver_compare(version, now) > 0))
        json_object_set_new(json_object_get(doc, "dist-tags"), tag, json_string(version));
}

static void version_copy(struct upload *u, json_t *doc, const json_t *before, const char *version)
{
    const struct package_restoring *r = u->format;
    json_t *manifest = member(before, "versions", version), *tagged;
    const char *tag;

    json_object_set(json_object_get(doc, "versions"), version, manifest);
    json_object_set(json_object_get(doc, "time"), version, member(before, "time", version));
    json_object_foreach (json_object_get(before, "dist-tags"), tag, tagged)
        if (json_object_get(json_object_get(before, "versions"), json_string_value(tagged)) == manifest)
            tag_offer(doc, tag, version, r->copied_version != NULL);
    if (r->copied_version && !semver_is_prerelease(version))
        tag_offer(doc, "latest", version, true);
    if (member(manifest, "dist", "attestations"))
        upload_restore(u, npm_attestations_path(&u->arena, r->package, version));
}

static void versions_copy(struct upload *u, json_t *doc, json_t *before)
{
    const struct package_restoring *r = u->format;
    const char *version;
    json_t *manifest;

    if (!json_object_size(json_object_get(doc, "versions")))
        json_object_update_missing(doc, before); /* the description and the readme */
    json_object_foreach (json_object_get(before, "versions"), version, manifest)
        if (!member(doc, "versions", version) &&
            package_restores(r, npm_tarball_path(&u->arena, r->package, version)))
            version_copy(u, doc, before, version);
    if (!member(doc, "dist-tags", "latest") && (version = npm_doc_newest(doc, NULL)))
        json_object_set_new(json_object_get(doc, "dist-tags"), "latest", json_string(version));
}

static enum err restore_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                               struct why *why)
{
    const struct package_restoring *r = u->format;
    json_t *doc = NULL, *before = NULL;
    enum err e = npm_doc_load(r->package, data, size, &doc, why);

    if (!e)
        e = npm_doc_load(r->package, r->before, r->before_size, &before, why);
    if (!e) {
        versions_copy(u, doc, before);
        e = npm_doc_store(doc, clock_wall_ms(), ret, why);
    }
    json_decref(before);
    json_decref(doc);
    return e;
}

const struct package_restore_kind npm_restore = { npm_document_path,
                                                  { "application/json", NPM_DOCUMENT_LIMIT, restore_change },
                                                  &npm_removal };
