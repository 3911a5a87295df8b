/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a container image from a registry or a folder. Requests block, and go in *rounds*, several at a time.
 *
 * manifests_read follows each tag to its manifest, and from there to the platforms of an index and to
 * *referrers*, such as signatures. Manifests are kept in memory; of blobs, only the digests and sizes. A
 * manifest that the source's policy refuses is *withheld*, and so is an index that lists it. */
#include "src/cli/migrate/images.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/scan_report.h"
#include "pantera/base/text.h"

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

const char *registry_authorization(struct registry_end *r, struct arena *a)
{
    if (r->token && clock_mono_ms() > r->token_ms + TOKEN_MS)
        (void)token_get(r, a); /* with the old token the download reports the error */
    return r->token ? r->token : r->credentials;
}

/* Returns `got`, unless that says that the request must be repeated with other headers. */
static struct answer answer_settle(struct registry_end *r, struct arena *a, struct question q,
                                   struct answer got)
{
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

static void round_ask(struct registry_end *r, struct arena *a, struct question *list, size_t count,
                      struct answer *ret)
{
    for (size_t i = 0; i < count; i++) {
        list[i].ours = r->ours;
        list[i].authorization = r->token ? r->token : r->credentials;
    }
    ask_together(r->cli, a, list, count, ret);
    for (size_t i = 0; i < count; i++)
        ret[i] = answer_settle(r, a, list[i], ret[i]);
}

static struct answer url_ask(struct registry_end *r, struct arena *a, struct question q)
{
    struct answer got;

    round_ask(r, a, &q, 1, &got);
    return got;
}

struct question registry_question(const struct registry_end *r, struct arena *a, const char *path,
                                  struct question q)
{
    q.url = arena_printf(a, "%s%s", r->url, path);
    q.header = q.header ? q.header : ACCEPT_MANIFESTS;
    return q;
}

struct answer registry_ask(struct registry_end *r, struct arena *a, const char *path, struct question q)
{
    return url_ask(r, a, registry_question(r, a, path, q));
}

struct answer *registry_ask_all(struct registry_end *r, struct arena *a, struct question *list, size_t count)
{
    struct answer *answers = arena_alloc(a, count * sizeof *answers);

    for (size_t first = 0; first < count; first += QUESTIONS_AT_ONCE)
        round_ask(r, a, list + first, round_size(count - first), answers + first);
    return answers;
}

/* Follows the Link headers from `got`, the response for `url`. Returns the status of the last page, or 0 if
 * the list is not complete. */
static int pages_follow(struct registry_end *r, struct arena *a, const char *url, struct answer got,
                        const char *member, json_t *to, const char **ret_error)
{
    struct client_url page, next;

    *ret_error = "the link to the next page leads to another server or in a circle";
    if (client_url(a, NULL, url, &page, NULL))
        return 0;
    for (;; page = next) {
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
        got = url_ask(r, a, (struct question){ .url = next.text });
    }
}

static int pages_read(struct registry_end *r, struct arena *a, const char *path, const char *member,
                      json_t *to, const char **ret_error)
{
    const struct question first = { .url = arena_printf(a, "%s%s", r->url, path) };

    return pages_follow(r, a, first.url, url_ask(r, a, first), member, to, ret_error);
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

struct manifest_round { /* manifests that are read together */
    struct image *image;
    unsigned depth;
    const char *references[QUESTIONS_AT_ONCE];
    const char *types[QUESTIONS_AT_ONCE]; /* to use if neither the manifest nor the response has one */
    size_t count;
};

static void manifests_read(struct manifest_round *round);

/* Reads the round if it is full. The caller reads the last one. */
static void round_add(struct manifest_round *round, const char *reference, const char *type)
{
    if (json_object_get(round->image->manifests, reference))
        return;
    round->references[round->count] = reference;
    round->types[round->count++] = type;
    if (round->count == QUESTIONS_AT_ONCE)
        manifests_read(round);
}

static void descriptors_read(struct image *image, struct oci_list manifests, unsigned depth)
{
    struct manifest_round round = { .image = image, .depth = depth + 1 };

    for (size_t i = 0; i < manifests.count; i++) {
        const struct oci_descriptor manifest = oci_list_at(manifests, i);
        if (image_digest_valid(manifest.digest))
            round_add(&round, manifest.digest, manifest.media_type);
        else
            image_error(image, manifest.digest, "only SHA-256 digests can be copied");
    }
    manifests_read(&round);
}

/* Registries without this API keep signatures under tags like "sha256-...", which are copied like others. */
static void referrers_read(struct image *image, const char *const *digests, size_t count, unsigned depth)
{
    struct arena *a = image->arena;
    struct question questions[QUESTIONS_AT_ONCE];
    struct answer answers[QUESTIONS_AT_ONCE];
    const char *error;

    if (image->from->folder || image->no_referrers)
        return;
    json_t *referrers = json_in(a, json_array());
    for (size_t i = 0; i < count; i++)
        questions[i] = (struct question){ .url = arena_printf(a, "%s%s/referrers/%s", image->from->url,
                                                              image->name, digests[i]) };
    round_ask(image->from, a, questions, count, answers);
    for (size_t i = 0; i < count && !image->no_referrers; i++) {
        int status =
            pages_follow(image->from, a, questions[i].url, answers[i], "manifests", referrers, &error);
        image->no_referrers =
            status == 404 || status == 400 || status == 405 || status == 406 || status == 501;
        if (status != 200 && !image->no_referrers)
            image_error(image, digests[i], arena_printf(a, "its signatures cannot be listed: %s", error));
    }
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
    struct arena *a = image->arena;
    struct question *probes = arena_alloc(a, layers.count * sizeof *probes);
    size_t count = 0;

    for (size_t i = 0; i < layers.count; i++) {
        const char *digest = oci_list_at(layers, i).digest;
        const char *path = arena_printf(a, "%s/blobs/%s", image->name, digest);
        if (image_digest_valid(digest))
            probes[count++] = registry_question(image->from, a, path, (struct question){ .method = "HEAD" });
    }
    const struct answer *answers = registry_ask_all(image->from, a, probes, count);
    for (size_t i = 0; i < count; i++)
        if (answers[i].status == 403)
            return true;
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

/* Adds the manifest that came for `reference`, and its parts. Returns its digest if it is new, or NULL. */
static const char *manifest_take(struct image *image, const char *reference, const char *type,
                                 struct answer got, unsigned depth)
{
    struct arena *a = image->arena;
    char digest[72] = "sha256:";
    unsigned char raw[32];
    bool is_tag = !image_digest_valid(reference);

    if (json_object_get(image->manifests, reference)) /* An earlier one of its round has led to it. */
        return NULL;
    /* A group hides a cached image if a hosted member has its name. */
    if (image->from->obeys_policy &&
        (got.status == 403 || (got.status == 404 && depth == 0 && image->from->is_cache))) {
        json_object_set_new(image->withheld, reference, json_string(answer_error(a, &got)));
        return NULL;
    }
    const json_t *manifest = answer_json(a, &got);
    sha256(got.body, got.size, raw);
    hex_encode(raw, sizeof raw, digest + 7);
    const char *error =
        manifest ? manifest_problem(manifest, reference, digest, depth) : answer_error(a, &got);
    if (error) {
        image_error(image, reference, error);
        return NULL;
    }
    if (image->from->obeys_policy && has_blocked_layer(image, manifest)) {
        json_object_set_new(image->withheld, reference, json_string("one of its layers is blocked"));
        return NULL;
    }
    if (is_tag)
        json_object_set_new(image->tags, reference, json_string(digest));
    image->stale_tags += is_tag && got.is_stale;
    if (json_object_get(image->manifests, digest))
        return NULL;
    parts_read(image, manifest, depth);
    if (lists_withheld_manifest(image, manifest)) { /* Without that platform, it would have another digest. */
        json_object_del(image->tags, reference);
        json_object_set_new(image->withheld, reference, json_string("one of its platforms was left out"));
        return NULL;
    }
    if (*json_get_text(manifest, "mediaType"))
        type = json_get_text(manifest, "mediaType");
    else if (got.type)
        type = got.type;
    json_object_set_new(
        image->manifests, digest,
        json_pack("{s:s%, s:s%}", "type", type, strcspn(type, ";\r\n"), "text", got.body, got.size));
    return arena_strdup(a, digest);
}

static const char *manifest_url_path(const struct image *image, const char *reference)
{
    return arena_printf(image->arena, "%s/manifests/%s", image->name,
                        image_digest_valid(reference) ? reference
                                                      : percent_encode(image->arena, reference, false));
}

struct question manifest_question(const struct registry_end *r, const struct image *image,
                                  const char *reference, struct question q)
{
    return registry_question(r, image->arena, manifest_url_path(image, reference), q);
}

static void manifests_fetch(const struct manifest_round *round, struct answer *ret)
{
    const struct image *image = round->image;
    struct arena *a = image->arena;
    struct question questions[QUESTIONS_AT_ONCE];

    if (image->from->folder) {
        for (size_t i = 0; i < round->count; i++)
            ret[i] = layout_file(a, layout_blob_path(a, image->from->folder, round->references[i]));
        return;
    }
    for (size_t i = 0; i < round->count; i++)
        questions[i] = manifest_question(image->from, image, round->references[i], (struct question){ 0 });
    round_ask(image->from, a, questions, round->count, ret);
}

/* Empties the round. */
static void manifests_read(struct manifest_round *round)
{
    struct answer answers[QUESTIONS_AT_ONCE];
    const char *added[QUESTIONS_AT_ONCE];
    size_t added_count = 0;

    if (round->count == 0)
        return;
    manifests_fetch(round, answers);
    for (size_t i = 0; i < round->count; i++) {
        const char *digest =
            manifest_take(round->image, round->references[i], round->types[i], answers[i], round->depth);
        if (digest)
            added[added_count++] = digest;
    }
    round->count = 0;
    referrers_read(round->image, added, added_count, round->depth);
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

static void reference_add(struct manifest_round *round, const char *reference, const char *type)
{
    struct image *image = round->image;

    if (!reference || ((image->from->folder || strchr(reference, ':')) && !image_digest_valid(reference)))
        image_error(image, reference ? reference : "", "only SHA-256 digests can be copied");
    else
        round_add(round, reference, type);
}

void image_add(struct image *image, const char *reference, const char *type)
{
    struct manifest_round round = { .image = image };

    reference_add(&round, reference, type);
    manifests_read(&round);
}

void image_add_all(struct image *image, const json_t *references)
{
    struct manifest_round round = { .image = image };

    for (size_t i = 0; i < json_array_size(references); i++)
        reference_add(&round, json_string_value(json_array_get(references, i)), "");
    manifests_read(&round);
}

struct image image_read(struct registry_end *from, struct arena *a, const char *name, const json_t *untagged)
{
    struct image image = image_new(from, a, name);
    json_t *tags = json_in(a, json_array());
    const char *error = "the name has characters that an image's name cannot have";
    int status = 0;

    if (strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-/") == strlen(name) && !strstr(name, ".."))
        status = pages_read(from, a, arena_printf(a, "%s/tags/list", name), "tags", tags, &error);
    if (status != 200 && !(status == 404 && json_array_size(untagged))) {
        json_array_append_new(image.errors, json_sprintf("%s: %s", name, error));
        return image;
    }
    image_add_all(&image, tags);
    image_add_all(&image, untagged);
    return image;
}
