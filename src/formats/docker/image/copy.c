/* SPDX-License-Identifier: Apache-2.0 */
/* Completes the copy of a tag or digest (format.copy): its manifest, the manifests of its platforms, their
 * layers, and the signatures, attestations and other referrers of each manifest. A move takes only the tag
 * from the source, as deleting the tag would, because other tags may need the rest.
 *
 * The plan grows as it is read. oci_copy sets up the named file, and the engine calls each item's `follow`
 * with that file's bytes:
 *
 *   tag_follow → manifest_follow → its parts, and companions_add → referrers_follow → manifest_follow … */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/format.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/packages/copy.h"
#include "src/formats/docker/docker.h"
#include "src/formats/docker/image/signatures.h"

/* The list of referrers in the target gets the entries of the source's list. */
static enum err referrers_merge(struct upload *u, const char *data, size_t size, struct buf *ret,
                                struct why *why)
{
    const struct package_restoring *r = u->format;
    const struct document_source lists[] = { { .data = data, .size = size },
                                             { .data = r->before, .size = r->before_size } };

    return referrers_join(lists, 2, NULL, ret, why);
}

static const struct package_document referrers = { TYPE_OCI_INDEX, REFERRERS_LIMIT, referrers_merge };

static void manifest_follow(struct copy_plan *plan, const struct copy_item *item, const char *data,
                            size_t size);
static void tag_follow(struct copy_plan *plan, const struct copy_item *item, const char *data, size_t size);

/* Adds a file below the image's folder that other tags may need too. */
static void part_add(struct copy_plan *plan, struct copy_item part)
{
    part.to =
        arena_printf(plan->arena, "%s%s", plan->order.to_package, part.path + strlen(plan->order.package));
    part.name = strstr(part.path, "/_blobs/") ? NULL : plan->order.to_package;
    part.shared = true;
    copy_add(plan, &part);
}

static void manifest_add(struct copy_plan *plan, const struct oci_digest *digest, bool optional)
{
    part_add(plan, (struct copy_item){ .path = manifest_path(plan->arena, plan->order.package, digest),
                                       .optional = optional,
                                       .follow = manifest_follow });
}

/* An image is copied whole, so the source must have all that a push of the manifest would need. */
static void required_parts_add(struct copy_plan *plan, const struct oci_manifest *m)
{
    for (unsigned i = 0; i < m->reference_count; i++) {
        const struct oci_reference *r = &m->references[i];
        if (r->manifest)
            manifest_add(plan, &r->digest, r->either);
        else
            part_add(plan,
                     (struct copy_item){ .path = blob_path(plan->arena, plan->order.package, &r->digest),
                                         .optional = r->either });
    }
}

static void referrers_follow(struct copy_plan *plan, const struct copy_item *item, const char *data,
                             size_t size)
{
    json_t *list = json_read(data, size, 0, NULL);
    struct oci_list entries = oci_parts_of(list).members;
    struct oci_digest digest;

    for (size_t i = 0; i < entries.count; i++)
        if (oci_digest_parse(oci_list_at(entries, i).digest, &digest))
            manifest_add(plan, &digest, true);
    json_decref(list);
}

/* cosign adds each signature as a layer. The tag that stands in for the referrers API is an index. */
static const json_t *entries_read(struct arena *a, const char *text)
{
    struct oci_parts parts = oci_parts_of(json_in(a, json_read(text, strlen(text), 0, NULL)));

    return parts.members.json ? parts.members.json : parts.layers.json;
}

/* True if the manifest `whole` has every signature that the manifest `part` has. Both are JSON texts. */
static bool signatures_include(const char *whole, const char *part)
{
    struct arena a;
    const json_t *entry;
    size_t i, found = 0;

    arena_init(&a);
    const json_t *offered = entries_read(&a, whole), *wanted = entries_read(&a, part);
    json_t *known = json_in(&a, json_object());
    json_array_foreach (offered, i, entry)
        json_object_set_new(known, json_text(&a, json_incref((json_t *)entry)), json_true());
    json_array_foreach (wanted, i, entry)
        found += json_object_get(known, json_text(&a, json_incref((json_t *)entry))) != NULL;
    bool has_all = json_is_array(wanted) && found == json_array_size(wanted);
    arena_release(&a);
    return has_all;
}

/* Signatures are referrers, or have tags that are made from the digest. */
static void companions_add(struct copy_plan *plan, const struct oci_digest *digest)
{
    static const char *const suffixes[] = { "", ".sig", ".att", ".sbom" };
    struct arena *a = plan->arena;
    bool may_overwrite = plan->items[0]->rule == FILE_REPLACE;

    copy_add(plan, &(struct copy_item){ .path = referrers_path(a, plan->order.package, digest),
                                        .to = referrers_path(a, plan->order.to_package, digest),
                                        .optional = true,
                                        .shared = true,
                                        .follow = referrers_follow,
                                        .document = &referrers });
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        const char *tag = arena_printf(a, "%s-%s%s", digest->algorithm, digest->hex, suffixes[i]);
        part_add(plan, (struct copy_item){ .path = tag_path(a, plan->order.package, tag),
                                           .rule = may_overwrite ? FILE_REPLACE : FILE_KEEP,
                                           .optional = true,
                                           .includes = signatures_include,
                                           .follow = tag_follow });
    }
}

static void manifest_follow(struct copy_plan *plan, const struct copy_item *item, const char *data,
                            size_t size)
{
    struct oci_digest digest;
    struct oci_manifest m;
    const char *image;

    if (oci_manifest_at(plan->arena, item->path, &image, &digest))
        companions_add(plan, &digest);
    if (oci_manifest_parse(plan->arena, data, size, NULL, &m, NULL))
        m = (struct oci_manifest){ 0 };
    if (!item->optional && !plan->allows_missing_parts)
        required_parts_add(plan, &m);
    /* As for retention, every digest counts, also in unknown media types. The exception is a base image,
     * which is recognized only in compact text. */
    struct format_needs needs = { 0 };
    json_t *json = json_read(data, size, 0, NULL);
    oci_digests_need(plan->arena, plan->order.package, json ? json_text(plan->arena, json) : data, &needs);
    const char *subject = m.has_subject ? manifest_path(plan->arena, image, &m.subject) : "";
    for (unsigned i = 0; i < needs.count; i++) {
        bool is_manifest = oci_manifest_at(plan->arena, needs.paths[i], &image, &digest);
        if (strcmp(needs.paths[i], subject) != 0)
            part_add(plan, (struct copy_item){ .path = needs.paths[i],
                                               .optional = true,
                                               .follow = is_manifest ? manifest_follow : NULL });
    }
}

static void tag_follow(struct copy_plan *plan, const struct copy_item *item, const char *data, size_t size)
{
    struct digest_values digests = { .kinds = DIGEST_SHA256 };

    sha256(data, size, digests.sha256);
    struct oci_digest digest = oci_digest_of(&digests, DIGEST_SHA256);
    manifest_add(plan, &digest, item->optional);
}

static bool is_sparse(const struct repo *repo)
{
    return repo->settings->sparse_manifests;
}

enum err oci_copy(struct copy_plan *plan, struct why *why)
{
    const struct copy_order *o = &plan->order;
    struct copy_item *named = plan->items[0];
    bool by_digest = !oci_tag_valid(o->version);
    bool gets_tag = !by_digest || strcmp(o->version, o->to_version) != 0;

    if (by_digest && o->move)
        return fail(why, ERR_BAD_REQUEST,
                    "an image cannot be moved by digest; move one of its tags, or copy it");
    if (!oci_name_valid(o->to_package) || (gets_tag && !oci_tag_valid(o->to_version)))
        return fail_input(why, o->to_package, "'%.100s:%.100s' is not a valid image name and tag",
                          o->to_package, o->to_version);
    if (!oci_may(plan->req, o->from, o->package, OCI_PULL) ||
        !oci_may(plan->req, o->to, o->to_package, OCI_PUSH) ||
        (o->move && !oci_may(plan->req, o->from, o->package, OCI_DELETE)))
        return fail(why, ERR_FORBIDDEN,
                    "you need permission to pull%s the source image and to push the target image",
                    o->move ? " and delete" : "");
    plan->allows_missing_parts = is_sparse(plan->from) || is_sparse(plan->to);
    plan->admit = oci_signatures_check;
    named->name = o->to_package;
    named->version = by_digest ? o->version : o->to_version;
    named->to = by_digest ? arena_printf(plan->arena, "%s%s", o->to_package, named->path + strlen(o->package))
                          : tag_path(plan->arena, o->to_package, o->to_version);
    named->follow = by_digest ? manifest_follow : tag_follow;
    named->rule = oci_may(plan->req, o->to, o->to_package, OCI_OVERWRITE) ? FILE_REPLACE : FILE_FINAL;
    if (by_digest && gets_tag)
        copy_add(plan, &(struct copy_item){ .path = named->path,
                                            .to = tag_path(plan->arena, o->to_package, o->to_version),
                                            .name = o->to_package,
                                            .version = o->to_version,
                                            .rule = named->rule,
                                            .is_alias = true });
    return OK;
}
