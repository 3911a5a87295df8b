/* SPDX-License-Identifier: Apache-2.0 */
/* Turns manifests and configurations into what people want to know about an image: platforms, sizes, layers,
 * labels, and the artifacts that refer to it (OCI image specification 1.1). Nothing here validates. Pure.
 *
 * It reads no file itself. file_get marks a file that is not loaded yet as needed, and the description goes
 * on without it. images_describe then returns NULL, and load.c calls it again after loading those files. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "src/formats/docker/image/image.h"

enum { PLATFORMS_MAX = 64, LAYERS_MAX = 256, REFERRERS_MAX = 100 };

struct describing {
    struct image_files *f;
    json_t *parts;      /* the digests that are shown as a part or a referrer of another image */
    json_t *blob_sizes; /* {digest: bytes} for the current image, whose platforms can share layers */
    bool waits;         /* it has marked a file as needed */
};

/* The parsed file, or NULL if it is not stored or not loaded yet. */
static json_t *file_get(struct describing *d, const char *path)
{
    json_t *file = json_object_get(d->f->files, path);

    if (!file) {
        json_object_set_new(d->f->files, path, json_false());
        d->waits = true;
    } else if (json_is_string(file)) {
        file = json_read_foreign(json_string_value(file), json_string_length(file), 0, NULL);
        file = file ? file : json_null();
        json_object_set_new(d->f->files, path, file);
    }
    return json_is_object(file) ? file : NULL;
}

typedef const char *path_of_digest(struct arena *a, const char *image, const struct oci_digest *digest);

static json_t *file_of(struct describing *d, path_of_digest *path, const char *text)
{
    struct oci_digest digest;

    return oci_digest_parse(text, &digest) ? file_get(d, path(&d->f->arena, d->f->name, &digest)) : NULL;
}

/* Copies a member if it has the expected type. */
static void member_copy(json_t *to, const char *name, const json_t *from, const char *key, json_type type)
{
    json_t *value = json_object_get(from, key);

    if (value && json_typeof(value) == type)
        json_object_set(to, name, value);
}

/* --- one platform --- */

/* A build cache can be an index that lists layers. */
static struct oci_list layers_of(const json_t *manifest)
{
    struct oci_parts parts = oci_parts_of(manifest);

    return parts.members.json && oci_kind_of(manifest) == OCI_KIND_CACHE ? parts.members : parts.layers;
}

/* The history has an entry for each step of the build, also for steps that made no layer. */
static json_t *layers_describe(struct oci_list layers, const json_t *history)
{
    json_t *list = json_array();
    size_t step = 0;

    for (size_t i = 0; i < layers.count && i < LAYERS_MAX; i++) {
        struct oci_descriptor layer = oci_list_at(layers, i);
        while (json_is_true(json_object_get(json_array_get(history, step), "empty_layer")))
            step++;
        json_t *item = json_pack("{s:s, s:I}", "digest", layer.digest, "size", (json_int_t)layer.size);
        member_copy(item, "media_type", layer.json, "mediaType", JSON_STRING);
        member_copy(item, "command", json_array_get(history, step++), "created_by", JSON_STRING);
        member_copy(item, "title", layer.annotations, "org.opencontainers.image.title", JSON_STRING);
        json_array_append_new(list, item);
    }
    return list;
}

/* Returns the blob's size. */
static int64_t blob_note(struct describing *d, struct oci_descriptor blob)
{
    json_object_set_new(d->blob_sizes, blob.digest, json_integer(blob.size));
    return blob.size;
}

/* `manifest` NULL: it is not stored. `named`: the platform as an index names it, or NULL. */
static json_t *platform_describe(struct describing *d, const char *digest, const json_t *manifest,
                                 const json_t *named)
{
    struct oci_descriptor descriptor = oci_parts_of(manifest).config;
    const json_t *config = NULL;

    if (oci_type_is_config(descriptor.media_type) && (d->f->detailed || !named))
        config = file_of(d, blob_path, descriptor.digest);
    const char *name = oci_platform_name(&d->f->arena, named ? named : config);
    json_t *item = json_pack("{s:s, s:s*}", "digest", digest, "platform", name);
    if (!manifest)
        return item;
    struct oci_list layers = layers_of(manifest);
    int64_t size = blob_note(d, descriptor);
    for (size_t i = 0; i < layers.count && i < REFERENCES_LIMIT; i++)
        size += blob_note(d, oci_list_at(layers, i));
    json_object_set_new(item, "size", json_integer(size));
    if (!d->f->detailed)
        return item;
    const json_t *run = json_object_get(config, "config");
    json_object_set_new(item, "layers", layers_describe(layers, json_object_get(config, "history")));
    member_copy(item, "created", config, "created", JSON_STRING);
    member_copy(item, "labels", run, "Labels", JSON_OBJECT);
    member_copy(item, "entrypoint", run, "Entrypoint", JSON_ARRAY);
    member_copy(item, "command", run, "Cmd", JSON_ARRAY);
    member_copy(item, "user", run, "User", JSON_STRING);
    return item;
}

/* --- referrers --- */

static const char *kind_of(const char *type)
{
    static const struct {
        const char *word, *kind;
    } kinds[] = { { "spdx", "sbom" },           { "cyclonedx", "sbom" },   { "sbom", "sbom" },
                  { "in-toto", "attestation" }, { "dsse", "attestation" }, { "sigstore", "signature" },
                  { "signature", "signature" }, { "cosign", "signature" } };

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strstr(type, kinds[i].word))
            return kinds[i].kind;
    return "other";
}

/* `type` "": the referrer has no artifact type. */
static void referrer_add(struct describing *d, json_t *list, const char *digest, const char *kind,
                         const char *type)
{
    json_object_set_new(d->parts, digest, json_true());
    if (json_array_size(list) < REFERRERS_MAX)
        json_array_append_new(list, json_pack("{s:s, s:s, s:s*}", "digest", digest, "kind", kind,
                                              "artifact_type", *type ? type : NULL));
}

/* Referrers have a subject, or they have one of cosign's tags "ALGORITHM-HEX.SUFFIX". */
static void referrers_find(struct describing *d, const char *digest, json_t *list)
{
    static const char *const suffixes[][2] = { { "sig", "signature" },
                                               { "att", "attestation" },
                                               { "sbom", "sbom" } };
    struct oci_list referrers = oci_parts_of(file_of(d, referrers_path, digest)).members;

    for (size_t i = 0; i < referrers.count; i++) {
        struct oci_descriptor referrer = oci_list_at(referrers, i);
        referrer_add(d, list, referrer.digest, kind_of(referrer.artifact_type), referrer.artifact_type);
    }
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        char *tag = arena_printf(&d->f->arena, "%s.%s", digest, suffixes[i][0]);
        tag[strcspn(tag, ":")] = '-';
        if (json_object_get(d->f->tagged, tag))
            referrer_add(d, list, json_get_text(d->f->tagged, tag), suffixes[i][1], "");
    }
}

/* --- images --- */

/* BuildKit puts its attestations into the index. */
static void index_describe(struct describing *d, struct oci_list members, json_t *platforms,
                           json_t *referrers)
{
    for (size_t i = 0; i < members.count; i++) {
        struct oci_descriptor member = oci_list_at(members, i);
        const char *digest = member.digest;
        json_object_set_new(d->parts, digest, json_true());
        if (!oci_member_is_platform(&member))
            referrer_add(d, referrers, digest, "attestation", "");
        else if (json_array_size(platforms) < PLATFORMS_MAX && !budget_spent())
            json_array_append_new(
                platforms, platform_describe(d, digest, file_of(d, manifest_path, digest), member.platform));
    }
}

static void manifest_describe(struct describing *d, json_t *image, const json_t *manifest)
{
    const char *digest = json_get_text(image, "digest");
    struct oci_parts parts = oci_parts_of(manifest);
    json_t *platforms = json_array(), *referrers = json_array(), *blob_size;
    json_int_t size = 0;
    const char *blob;

    enum oci_kind kind = oci_kind_of(manifest);
    json_object_set_new(image, "kind", json_string(oci_kind_name(kind)));
    if (parts.members.json && kind != OCI_KIND_CACHE)
        index_describe(d, parts.members, platforms, referrers);
    else
        json_array_append_new(platforms, platform_describe(d, digest, manifest, NULL));
    referrers_find(d, digest, referrers);
    json_object_foreach (d->blob_sizes, blob, blob_size)
        size += json_integer_value(blob_size);
    json_object_clear(d->blob_sizes);
    json_object_set_new(image, "size", json_integer(size));
    json_object_set_new(image, "platforms", platforms);
    json_object_set_new(image, "referrers", referrers);
    member_copy(image, "media_type", manifest, "mediaType", JSON_STRING);
    if (!oci_type_is_config(parts.config.media_type))
        member_copy(image, "artifact_type", parts.config.json, "mediaType", JSON_STRING);
    member_copy(image, "artifact_type", manifest, "artifactType", JSON_STRING);
    member_copy(image, "subject", parts.subject.json, "digest", JSON_STRING);
    if (d->f->detailed)
        member_copy(image, "annotations", manifest, "annotations", JSON_OBJECT);
}

/* A part or referrer is listed by itself only if a person has tagged it. */
static bool is_listed(const struct describing *d, const json_t *image)
{
    json_t *tags = json_object_get(image, "tags"), *tag;
    size_t i;

    if (d->f->detailed)
        return true;
    if (!json_object_get(d->parts, json_get_text(image, "digest")))
        return json_array_size(tags) || json_object_get(image, "platforms");
    json_array_foreach (tags, i, tag)
        if (strncmp(json_string_value(tag), "sha256-", 7) != 0)
            return true;
    return false;
}

json_t *images_describe(struct image_files *f)
{
    struct describing d = { .f = f, .parts = json_object(), .blob_sizes = json_object() };
    json_t *all = json_array(), *listed = json_array(), *entry;
    size_t i;

    json_array_foreach (f->entries, i, entry) {
        json_t *image = json_copy(entry);
        const json_t *manifest =
            i < f->opened && !budget_spent() ? file_get(&d, json_get_text(entry, "path")) : NULL;
        json_object_del(image, "path");
        if (manifest)
            manifest_describe(&d, image, manifest);
        json_array_append_new(all, image);
    }
    json_array_foreach (all, i, entry)
        if (is_listed(&d, entry))
            json_array_append(listed, entry);
    json_decref(all);
    json_decref(d.parts);
    json_decref(d.blob_sizes);
    if (!d.waits)
        return listed;
    json_decref(listed);
    return NULL;
}
