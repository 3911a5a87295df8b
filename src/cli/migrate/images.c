/* SPDX-License-Identifier: Apache-2.0 */
/* Copies a container image in two steps. All requests block.
 *
 *   image_read   fills a struct image from a registry or a folder. manifest_read follows each tag to its
 *                manifest, and from there to the platforms of an index and to *referrers*, such as
 *                signatures. Manifests are kept in memory; of blobs, only the digests and sizes. A manifest
 *                that the source's policy refuses is *withheld*, and so is an index that lists it.
 *   image_push   sends what the target lacks: blobs, then manifests, then tags. So each part arrives before
 *                the manifest that refers to it. */
#include "src/cli/migrate/images.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/scan_report.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/export_intake.h"

#define ACCEPT_MANIFESTS                                                                                     \
    "Accept: " TYPE_OCI_INDEX ", " TYPE_OCI_MANIFEST ", " TYPE_DOCKER_LIST ", " TYPE_DOCKER_MANIFEST
enum { DEPTH_MAX = 16, TOKEN_MS = 30000 }; /* a registry's token lasts at least 60 seconds */

/* --- requests --- */

struct registry_end our_registry(struct cli *cli, const char *repo)
{
    return (struct registry_end){ .cli = cli,
                                  .url = arena_printf(&cli->arena, "%s/v2/%s/", import_repo_url(cli), repo),
                                  .ours = true };
}

static const char *challenge_value(struct arena *a, const char *challenge, const char *key)
{
    const char *start = arena_printf(a, "%s=\"", key), *at = strstr(challenge, start);

    return at ? arena_strndup(a, at + strlen(start), strcspn(at + strlen(start), "\"")) : "";
}

static bool token_get(struct registry_end *r, struct arena *a)
{
    struct client_url realm, own;

    if (client_url(a, r->url, challenge_value(a, r->challenge, "realm"), &realm, NULL) ||
        client_url(a, NULL, r->url, &own, NULL))
        return false;
    bool trusted =
        (strcmp(realm.host, own.host) == 0 || (r->auth_host && strcmp(realm.host, r->auth_host) == 0)) &&
        (realm.secure || !own.secure);
    const char *url =
        arena_printf(a, "%s%cservice=%s&scope=%s", realm.text, strchr(realm.text, '?') ? '&' : '?',
                     percent_encode(a, challenge_value(a, r->challenge, "service"), false),
                     percent_encode(a, challenge_value(a, r->challenge, "scope"), false));
    struct answer got =
        ask(r->cli, a, (struct question){ .url = url, .authorization = trusted ? r->credentials : NULL });
    const json_t *body = answer_json(a, &got);
    const char *token = json_get_text(body, *json_get_text(body, "token") ? "token" : "access_token");
    if (!*token || strpbrk(token, "\r\n"))
        return false;
    r->token = arena_printf(&r->cli->arena, "Authorization: Bearer %s", token);
    r->token_ms = clock_mono_ms();
    return true;
}

static struct answer url_ask(struct registry_end *r, struct arena *a, struct question q)
{
    q.ours = r->ours;
    q.authorization = r->token ? r->token : r->credentials;
    struct answer got = ask(r->cli, a, q);
    if (r->ours && !r->is_cache && got.status == 403 && !q.method && !q.to) {
        /* An export and a comparison need the manifests that a rule for pulls refuses too. */
        q.header = SCAN_PURPOSE_HEADER;
        return ask(r->cli, a, q);
    }
    if (r->ours || got.status != 401 || !got.challenge || strncasecmp(got.challenge, "Bearer ", 7) != 0)
        return got;
    r->challenge = arena_strdup(&r->cli->arena, got.challenge);
    if (!token_get(r, a))
        return got;
    q.authorization = r->token;
    return ask(r->cli, a, q);
}

struct answer registry_ask(struct registry_end *r, struct arena *a, const char *path, struct question q)
{
    q.url = arena_printf(a, "%s%s", r->url, path);
    q.header = q.header ? q.header : ACCEPT_MANIFESTS;
    return url_ask(r, a, q);
}

/* Follows the Link headers. Returns the status of the last page, or 0 if the list is not complete. */
static int pages_read(struct registry_end *r, struct arena *a, const char *path, const char *member,
                      json_t *to, const char **ret_error)
{
    struct client_url page, next;

    *ret_error = "the link to the next page leads to another server or in a circle";
    if (client_url(a, NULL, arena_printf(a, "%s%s", r->url, path), &page, NULL))
        return 0;
    for (;; page = next) {
        struct answer got = url_ask(r, a, (struct question){ .url = page.text });
        json_t *body = answer_json(a, &got);
        if (!body) {
            *ret_error = answer_error(a, &got);
            return got.status == 200 ? 0 : got.status;
        }
        json_array_extend(to, json_object_get(body, member));
        if (!got.link || *got.link != '<' || !strstr(got.link, "next"))
            return 200;
        if (client_url(a, page.text, arena_strndup(a, got.link + 1, strcspn(got.link + 1, ">")), &next,
                       NULL) ||
            strcmp(next.origin, page.origin) != 0 || strcmp(next.text, page.text) == 0)
            return 0;
    }
}

const char *registry_list_read(struct registry_end *r, struct arena *a, const char *path, const char *member,
                               json_t *to)
{
    const char *error;

    return pages_read(r, a, path, member, to, &error) == 200 ? NULL : error;
}

json_t *registry_catalog(struct migration *m, struct arena *a, const json_t *entry)
{
    struct registry_end r = old_registry(m, a, entry);
    json_t *images = json_in(a, json_object()), *names = json_object_get(entry, "image_names"), *name;
    const char *error = NULL;
    size_t i;

    if (!names)
        error = registry_list_read(&r, a, "_catalog", "repositories", names = json_in(a, json_array()));
    if (error)
        migration_fail(m, "%s_catalog: %s", r.url, error);
    json_array_foreach (names, i, name)
        json_object_set_new(images, json_string_value(name), json_array());
    return error ? NULL : images;
}

/* --- reading --- */

bool image_digest_valid(const char *digest)
{
    return strncmp(digest, "sha256:", 7) == 0 && strspn(digest + 7, "0123456789abcdef") == 64 && !digest[71];
}

const char *image_stored_path(const struct image *image, const char *reference)
{
    if (image_digest_valid(reference))
        return arena_printf(image->arena, "%s/_manifests/sha256/%s", image->name,
                            reference + strlen("sha256:"));
    return arena_printf(image->arena, "%s/_tags/%s", image->name, reference);
}

static void image_error(struct image *image, const char *reference, const char *error)
{
    json_array_append_new(image->errors, json_sprintf("%s%c%s: %s", image->name,
                                                      strchr(reference, ':') ? '@' : ':', reference, error));
}

/* A layer with `urls` may be on another server, but registries in closed networks hold it themselves. */
static bool is_elsewhere(const struct image *image, const char *digest)
{
    struct arena *a = image->arena;

    if (!image_digest_valid(digest))
        return true;
    if (image->from->folder)
        return access(layout_blob_path(a, image->from->folder, digest), F_OK) != 0;
    return registry_ask(image->from, a, arena_printf(a, "%s/blobs/%s", image->name, digest),
                        (struct question){ .method = "HEAD" })
               .status == 404;
}

static void blob_add(struct image *image, struct oci_descriptor blob)
{
    if (!blob.json ||
        (json_array_size(json_object_get(blob.json, "urls")) && is_elsewhere(image, blob.digest)))
        return;
    if (image_digest_valid(blob.digest))
        json_object_set_new(image->blobs, blob.digest, json_integer(blob.size));
    else
        image_error(image, blob.digest, "only SHA-256 digests can be copied");
}

static void manifest_read(struct image *image, const char *reference, const char *type, unsigned depth);

static void descriptors_read(struct image *image, struct oci_list manifests, unsigned depth)
{
    for (size_t i = 0; i < manifests.count; i++) {
        const struct oci_descriptor manifest = oci_list_at(manifests, i);
        if (image_digest_valid(manifest.digest))
            manifest_read(image, manifest.digest, manifest.media_type, depth + 1);
        else
            image_error(image, manifest.digest, "only SHA-256 digests can be copied");
    }
}

/* Registries without this API keep signatures under tags like "sha256-...", which are copied like others. */
static void referrers_read(struct image *image, const char *digest, unsigned depth)
{
    json_t *referrers = json_in(image->arena, json_array());
    const char *error;

    if (image->from->folder || image->no_referrers)
        return;
    int status = pages_read(image->from, image->arena,
                            arena_printf(image->arena, "%s/referrers/%s", image->name, digest), "manifests",
                            referrers, &error);
    image->no_referrers = status == 404 || status == 400 || status == 405 || status == 406 || status == 501;
    if (status != 200 && !image->no_referrers)
        image_error(image, digest, arena_printf(image->arena, "its signatures cannot be listed: %s", error));
    descriptors_read(image, (struct oci_list){ referrers, json_array_size(referrers) }, depth);
}

static bool lists_withheld_manifest(const struct image *image, const json_t *index)
{
    const struct oci_list members = oci_parts_of(index).members;

    for (size_t i = 0; i < members.count; i++)
        if (json_object_get(image->withheld, oci_list_at(members, i).digest))
            return true;
    return false;
}

static bool has_blocked_layer(const struct image *image, const json_t *manifest)
{
    const struct oci_list layers = oci_parts_of(manifest).layers;

    for (size_t i = 0; i < layers.count; i++) {
        const char *digest = oci_list_at(layers, i).digest;
        const char *path = arena_printf(image->arena, "%s/blobs/%s", image->name, digest);
        if (image_digest_valid(digest) &&
            registry_ask(image->from, image->arena, path, (struct question){ .method = "HEAD" }).status ==
                403)
            return true;
    }
    return false;
}

static void parts_read(struct image *image, const json_t *manifest, unsigned depth)
{
    const struct oci_parts parts = oci_parts_of(manifest);

    descriptors_read(image, parts.members, depth);
    blob_add(image, parts.config);
    for (size_t i = 0; i < parts.layers.count; i++)
        blob_add(image, oci_list_at(parts.layers, i));
}

/* `digest` is that of the bytes which came for `reference`. NULL: the manifest can be copied. */
static const char *manifest_problem(const json_t *manifest, const char *reference, const char *digest,
                                    unsigned depth)
{
    if (image_digest_valid(reference) && strcmp(digest, reference) != 0)
        return "the manifest does not have this digest";
    if (json_integer_value(json_object_get(manifest, "schemaVersion")) != 2)
        return "manifests of schema 1 are obsolete; pull the image and push it again";
    return depth > DEPTH_MAX ? "the manifests are nested too deeply" : NULL;
}

/* `type` is the media type to use if neither the manifest nor the response has one. */
static void manifest_read(struct image *image, const char *reference, const char *type, unsigned depth)
{
    struct arena *a = image->arena;
    char digest[72] = "sha256:";
    unsigned char raw[32];
    bool is_tag = !image_digest_valid(reference);

    if (json_object_get(image->manifests, reference))
        return;
    struct answer got =
        image->from->folder
            ? layout_file(a, layout_blob_path(a, image->from->folder, reference))
            : registry_ask(image->from, a,
                           arena_printf(a, "%s/manifests/%s", image->name,
                                        is_tag ? percent_encode(a, reference, false) : reference),
                           (struct question){ .method = NULL });
    /* A group hides a cached image if a hosted member has its name. */
    if (image->from->obeys_policy &&
        (got.status == 403 || (got.status == 404 && depth == 0 && image->from->is_cache))) {
        json_object_set_new(image->withheld, reference, json_string(answer_error(a, &got)));
        return;
    }
    const json_t *manifest = answer_json(a, &got);
    sha256(got.body, got.size, raw);
    hex_encode(raw, sizeof raw, digest + 7);
    const char *error =
        manifest ? manifest_problem(manifest, reference, digest, depth) : answer_error(a, &got);
    if (error) {
        image_error(image, reference, error);
        return;
    }
    if (image->from->obeys_policy && has_blocked_layer(image, manifest)) {
        json_object_set_new(image->withheld, reference, json_string("one of its layers is blocked"));
        return;
    }
    if (is_tag)
        json_object_set_new(image->tags, reference, json_string(digest));
    image->stale_tags += is_tag && got.is_stale;
    if (json_object_get(image->manifests, digest))
        return;
    parts_read(image, manifest, depth);
    if (lists_withheld_manifest(image, manifest)) { /* Without that platform, it would have another digest. */
        json_object_del(image->tags, reference);
        json_object_set_new(image->withheld, reference, json_string("one of its platforms was left out"));
        return;
    }
    if (*json_get_text(manifest, "mediaType"))
        type = json_get_text(manifest, "mediaType");
    else if (got.type)
        type = got.type;
    json_object_set_new(
        image->manifests, digest,
        json_pack("{s:s%, s:s%}", "type", type, strcspn(type, ";\r\n"), "text", got.body, got.size));
    referrers_read(image, digest, depth);
}

struct image image_new(struct registry_end *from, struct arena *a, const char *name)
{
    return (struct image){ .from = from,
                           .arena = a,
                           .name = name,
                           .tags = json_in(a, json_object()),
                           .manifests = json_in(a, json_object()),
                           .blobs = json_in(a, json_object()),
                           .dates = json_in(a, json_object()),
                           .withheld = json_in(a, json_object()),
                           .errors = json_in(a, json_array()) };
}

void image_add(struct image *image, const char *reference, const char *type)
{
    if (!reference || ((image->from->folder || strchr(reference, ':')) && !image_digest_valid(reference)))
        image_error(image, reference ? reference : "", "only SHA-256 digests can be copied");
    else
        manifest_read(image, reference, type, 0);
}

struct image image_read(struct registry_end *from, struct arena *a, const char *name, const json_t *untagged)
{
    struct image image = image_new(from, a, name);
    json_t *tags = json_in(a, json_array()), *reference;
    const char *error = "the name has characters that an image's name cannot have";
    int status = 0;
    size_t i;

    if (strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-/") == strlen(name) && !strstr(name, ".."))
        status = pages_read(from, a, arena_printf(a, "%s/tags/list", name), "tags", tags, &error);
    if (status != 200 && !(status == 404 && json_array_size(untagged))) {
        json_array_append_new(image.errors, json_sprintf("%s: %s", name, error));
        return image;
    }
    json_array_foreach (tags, i, reference)
        image_add(&image, json_string_value(reference), "");
    json_array_foreach (untagged, i, reference)
        image_add(&image, json_string_value(reference), "");
    return image;
}

/* --- pushing --- */

/* The layers of one image. Renews the registry's token between them. */
struct layer_source {
    struct import_source source;
    struct import *im;
    const struct image *image;
    void *next_missing; /* an iterator over `missing` */
    json_t *missing;
};

static bool layer_next(struct import_source *source, struct import_item *ret)
{
    struct layer_source *s = container_of(source, struct layer_source, source);
    struct registry_end *from = s->image->from;
    struct arena *a = s->image->arena;

    if (!s->next_missing)
        return false;
    const char *digest = json_object_iter_key(s->next_missing), *name = s->image->name;
    s->next_missing = json_object_iter_next(s->missing, s->next_missing);
    if (from->token && !source->stopped && clock_mono_ms() > from->token_ms + TOKEN_MS)
        (void)token_get(from, a); /* with the old token the download reports the error */
    s->im->source_authorization = from->token ? from->token : from->credentials;
    *ret = (struct import_item){
        .path = strdup(arena_printf(a, "%s/%s", name, digest)),
        .from = strdup(from->folder ? layout_blob_path(a, from->folder, digest)
                                    : arena_printf(a, "%s%s/blobs/%s", from->url, name, digest)),
        .created_ms = -1,
        .sha256 = digest + 7,
        .is_blob = true,
    };
    check(ret->path && ret->from);
    return true;
}

static const char *manifest_url_path(const struct image *image, const char *reference)
{
    return arena_printf(image->arena, "%s/manifests/%s", image->name,
                        image_digest_valid(reference) ? reference
                                                      : percent_encode(image->arena, reference, false));
}

enum probe {
    PLAIN_PROBE,
    PUSH_PROBE, /* also keeps the part from being deleted during the copy, and counts as a use */
};

static bool manifest_is_present(struct registry_end *to, const struct image *image, const char *reference,
                                const char *digest, enum probe probe)
{
    struct answer got =
        registry_ask(to, image->arena, manifest_url_path(image, reference),
                     (struct question){ .method = "HEAD", .is_push_probe = probe == PUSH_PROBE });

    return got.status == 200 && got.digest && strcmp(got.digest, digest) == 0;
}

static void needed_add(json_t *needed, const struct image *image, const char *digest)
{
    const json_t *known = json_object_get(image->manifests, digest);

    if (json_object_get(needed, digest))
        return;
    json_object_set_new(needed, digest, json_true());
    if (!known)
        return;
    json_t *manifest = json_loads(json_get_text(known, "text"), 0, NULL);
    const struct oci_parts parts = oci_parts_of(manifest);
    needed_add(needed, image, parts.config.digest);
    for (size_t i = 0; i < parts.layers.count; i++)
        needed_add(needed, image, oci_list_at(parts.layers, i).digest);
    for (size_t i = 0; i < parts.members.count; i++)
        needed_add(needed, image, oci_list_at(parts.members, i).digest);
    json_decref(manifest);
}

void image_trim(struct image *image, json_t *kept)
{
    json_t *needed = json_in(image->arena, json_object()), *value;
    const char *key;
    void *next;

    json_object_foreach (image->tags, key, value)
        needed_add(needed, image, json_string_value(value));
    json_object_foreach (kept, key, value)
        needed_add(needed, image, key);
    json_object_foreach_safe (image->manifests, next, key, value)
        if (!json_object_get(needed, key))
            json_object_del(image->manifests, key);
    json_object_foreach_safe (image->blobs, next, key, value)
        if (!json_object_get(needed, key))
            json_object_del(image->blobs, key);
}

/* Returns {digest: true} for the parts of the missing tags and manifests. Only these get a PUSH_PROBE. */
static const json_t *needed_find(const struct import *im, struct registry_end *to, const struct image *image)
{
    json_t *needed = json_in(image->arena, json_object()), *value;
    const char *key;

    json_object_foreach (image->tags, key, value)
        if (!im->stop && !manifest_is_present(to, image, key, json_string_value(value), PLAIN_PROBE))
            needed_add(needed, image, json_string_value(value));
    json_object_foreach (image->manifests, key, value)
        if (!im->stop && !json_object_get(needed, key) &&
            !manifest_is_present(to, image, key, key, PLAIN_PROBE))
            needed_add(needed, image, key);
    return needed;
}

static void layers_push(struct import *im, struct registry_end *to, const struct image *image,
                        const json_t *needed)
{
    struct arena *a = image->arena;
    struct layer_source s = { .source = { .remote = !image->from->folder, .next = layer_next },
                              .im = im,
                              .image = image,
                              .missing = json_in(a, json_object()) };
    const char *digest;
    json_t *size;

    json_object_foreach (image->blobs, digest, size) {
        const char *path = arena_printf(a, "%s/blobs/%s", image->name, digest);
        const struct question probe = { .method = "HEAD",
                                        .is_push_probe = json_object_get(needed, digest) != NULL };
        if (registry_ask(to, a, path, probe).status == 200) {
            im->present++;
            continue;
        }
        if (im->intake && !export_intake_has_layer(im->intake, image, digest))
            continue;
        json_object_set(s.missing, digest, size);
        s.source.files++;
        s.source.bytes += json_integer_value(size);
    }
    s.next_missing = json_object_iter(s.missing);
    if (s.next_missing)
        import_run(im, &s.source);
}

static bool is_undated_here(struct import *im, const struct image *image, const char *reference)
{
    struct arena *a = image->arena;
    const char *path = percent_encode(a, image_stored_path(image, reference), false);
    const char *url =
        arena_printf(a, "/repositories/%s/artifact?path=%s", percent_encode(a, im->repo, false), path);
    struct answer got = api_ask(im->cli, a, "GET", url, NULL);
    const json_t *file = answer_json(a, &got);

    return json_flag_at(file, "undated") && json_string_at(file, "origin");
}

static void manifest_push(struct import *im, struct registry_end *to, const struct image *image,
                          const char *reference, const char *digest, enum probe probe)
{
    struct arena *a = image->arena;
    const json_t *manifest = json_object_get(image->manifests, digest),
                 *text = json_object_get(manifest, "text");
    bool is_tag = !image_digest_valid(reference);
    const char *shown = arena_printf(a, "%s%c%s", image->name, is_tag ? ':' : '@', reference);

    if (im->stop) {
        im->not_tried[IMPORT_FILES]++;
        return;
    }
    bool is_present = manifest_is_present(to, image, reference, digest, probe);
    bool needs_date = !is_present || is_undated_here(im, image, reference);
    int64_t published_ms = needs_date ? image_published_ms(image, reference, digest) : 0;
    if (is_present && !published_ms) {
        im->present++;
        export_intake_note_arrival(im->intake, shown);
        return;
    }
    struct answer got = registry_ask(
        to, a, manifest_url_path(image, reference),
        (struct question){ .method = "PUT",
                           .import = im,
                           .published_ms = published_ms,
                           .header = arena_printf(a, "Content-Type: %s", json_get_text(manifest, "type")),
                           .body = json_string_value(text),
                           .body_size = json_string_length(text) });
    im->created += got.status == 201;
    im->failed += got.status != 201;
    if (got.status != 201) {
        import_show(im, IMPORT_FAILED, shown, answer_error(a, &got));
        return;
    }
    import_show(im, IMPORT_CREATED, shown, NULL);
    export_intake_note_arrival(im->intake, shown);
}

void image_push(struct import *im, struct image *image)
{
    struct registry_end to = our_registry(im->cli, im->repo);
    const char *key;
    json_t *value;
    size_t i;

    json_array_foreach (image->errors, i, value) {
        char *text = arena_printf(image->arena, "%s/%s", im->repo, json_string_value(value));
        cli_tame(text);
        cli_say("%s", text);
        im->failed++;
    }
    if (!im->includes_purged)
        image_purged_drop(im, image);
    const json_t *needed = needed_find(im, &to, image);
    layers_push(im, &to, image, needed);
    json_object_foreach (image->manifests, key, value)
        manifest_push(im, &to, image, key, key, json_object_get(needed, key) ? PUSH_PROBE : PLAIN_PROBE);
    json_object_foreach (image->tags, key, value)
        manifest_push(im, &to, image, key, json_string_value(value), PLAIN_PROBE);
}
