/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the image that a user names into the digest that pods pull from Pantera. A project can run the images
 * of its own repository, of its external registries, which are proxies, and shared images
 * (auth/project.h). */
#include <string.h>

#include "api/fleet/fleet.h"
#include "api/hosting/hosting.h"
#include "pantera/auth/project.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/image.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789._-/"
#define TAG_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define ACCEPT_MANIFESTS                                                                                     \
    "Accept: application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "          \
    "application/vnd.docker.distribution.manifest.list.v2+json, "                                            \
    "application/vnd.docker.distribution.manifest.v2+json"
enum { DIGEST_DIGITS = 64, USER_BYTES_MAX = 80, PLATFORMS_MAX = 32, CHECK_TOKEN_MS = 5 * 60 * 1000 };

const char *registry_url(const struct flow *f)
{
    return f->config->registry_url;
}

const char *registry_host(const struct flow *f)
{
    return url_after_scheme(registry_url(f));
}

/* --- references --- */

struct reference {
    const char *name;    /* REPOSITORY/IMAGE */
    const char *version; /* a tag or a digest */
    const char *tag;     /* or "" */
};

static bool is_digest(const char *text)
{
    const char *digits = strncmp(text, "sha256:", 7) == 0 ? text + 7 : "";

    return strlen(digits) == DIGEST_DIGITS && strspn(digits, "0123456789abcdef") == DIGEST_DIGITS;
}

/* Returns `text` without `prefix` and a slash, or NULL if it does not begin with them. */
static const char *below(const char *text, const char *prefix)
{
    size_t length = strlen(prefix);

    return length && strncmp(text, prefix, length) == 0 && text[length] == '/' ? text + length + 1 : NULL;
}

static const char *tag_of(struct flow *f, const char *image)
{
    const char *leaf = path_file_name(image), *end = leaf + strcspn(leaf, ":@");

    if (*end == ':')
        return arena_strndup(&f->scratch, end + 1, strspn(end + 1, TAG_CHARACTERS));
    return *end ? "" : "latest";
}

const char *image_with_tag(struct flow *f, const char *pinned, const char *named)
{
    const char *tag = tag_of(f, named), *at = strchr(pinned, '@');

    return *tag && at ? flow_printf(f, "%.*s:%s%s", (int)(at - pinned), pinned, tag, at) : pinned;
}

static struct reference reference_parse(struct flow *f, const char *image)
{
    const char *after_host = below(image, registry_host(f)), *text = after_host ? after_host : image;
    size_t length = strspn(text, NAME_CHARACTERS);
    const char *name = arena_strndup(&f->scratch, text, length), *rest = text + length, *version = "latest";
    const char *segments = flow_printf(f, "/%s/", name);

    if (*rest == ':') {
        length = strspn(++rest, TAG_CHARACTERS);
        version = arena_strndup(&f->scratch, rest, length);
        rest += length;
    }
    if (*rest == '@' && is_digest(rest + 1)) {
        version = rest + 1;
        rest = "";
    }
    if (*rest || !*version || *version == '.' || strstr(segments, "//") || strstr(segments, "/."))
        flow_error(f, ERR_BAD_REQUEST, "'%.100s' is not a valid image; use %s/IMAGE:TAG", image, f->project);
    return (struct reference){ name, version, tag_of(f, image) };
}

/* The host of a project's external registry, or "". */
static const char *endpoint_of(struct flow *f, const char *registry)
{
    struct repository_row row;

    if (repository_get(f->worker->reader, &f->scratch, registry, &row) != OK)
        return "";
    json_t *config = flow_json(f, json_read(row.config, strlen(row.config), 0, NULL));
    const char *url = text_at(json_array_get(value_at(config, "repo.remotes"), 0), "url");
    const char *endpoint = url_after_scheme(url);
    return endpoint ? endpoint : "";
}

static bool is_readable(struct flow *f, const char *image)
{
    char *name = arena_strndup(&f->scratch, image, strspn(image, NAME_CHARACTERS));
    const char *repo = strsep(&name, "/");

    return name && registry_repo(f->worker->registry, repo) &&
           project_may_pull(f->worker->auth, f->project, repo, name);
}

/* Returns the image's name in Pantera, or NULL if the project cannot pull it. */
static const char *image_locate(struct flow *f, const char *image)
{
    const char *after_host = below(image, registry_host(f)), *local = after_host ? after_host : image;
    unsigned count;
    const char **registries = project_repositories(f->worker->reader, &f->scratch, f->project, &count);

    if (below(local, f->project))
        return local;
    for (unsigned i = 0; i < count; i++) {
        const char *upstream_name = below(image, endpoint_of(f, registries[i]));

        if (below(local, registries[i]))
            return local;
        if (upstream_name)
            return flow_printf(f, "%s/%s", registries[i], upstream_name);
    }
    return is_readable(f, local) ? local : NULL;
}

const char *image_of_source(struct flow *f, const json_t *source)
{
    const char *registry = text_at(source, "registry_id");
    const char *named = *registry ? flow_printf(f, "%s/%s", registry, text_at(source, "image_ref"))
                                  : text_at(source, "image");
    const char *image = image_locate(f, named);

    if (!image) {
        flow_error(
            f, ERR_BAD_REQUEST,
            "the image '%.60s' is not in this project; push it as %s/IMAGE:TAG, add its registry to the "
            "project, or give the service account '" PROJECT_ACCOUNT "%s' read access to it",
            named, f->project, f->project);
        return "";
    }
    reference_parse(f, image);
    return image;
}

/* --- the check before a rollout --- */

static void refusal_report(struct flow *f, const char *image, const json_t *response)
{
    const char *message = text_at(json_array_get(value_at(response, "json.errors"), 0), "message");
    int status = (int)number_at(response, "status");

    if (status == 404)
        flow_error(f, ERR_NOT_FOUND, "the image '%.150s' does not exist", image);
    else if (status == 400)
        flow_error(f, ERR_BAD_REQUEST, "'%.100s' is not a valid image: %s", image, message);
    else if (status == 403)
        flow_error(f, ERR_FORBIDDEN, "the image is not allowed: %s", message);
    else
        flow_error(f, ERR_UPSTREAM, "the image could not be checked: %s returned %d %s", registry_url(f),
                   status, message);
}

/* `kind` is "manifests" or "blobs". */
static const json_t *registry_request(struct flow *f, const char *kind, struct reference reference)
{
    const char *headers[] = { flow_printf(f, "Authorization: Bearer %s", token_for_pulls(f, CHECK_TOKEN_MS)),
                              ACCEPT_MANIFESTS, NULL };
    const char *url =
        flow_printf(f, "%s/v2/%s/%s/%s", registry_url(f), reference.name, kind, reference.version);

    if (flow_is_stopped(f))
        return NULL;
    const json_t *response = fetch_from_registry(f, url, headers);
    const char *unreachable = flow_catch(f, ERR_UPSTREAM);

    if (unreachable)
        flow_error(f, ERR_UPSTREAM, "the image could not be checked at meta.hosting.registry_url: %s",
                   unreachable);
    return response;
}

/* A pull by digest passes the blocks of the image's tags, so these are looked up as for a running image. */
struct block_search {
    struct work work;
    struct flow_result *result;
    struct used_image image;
};

static void block_search_run(struct work *work)
{
    struct block_search *s = container_of(work, struct block_search, work);
    struct flow_result *result = s->result;
    struct meta_reader *reader =
        meta_reader_open(cluster_data_dir(result->flow->worker->cluster), &result->why);
    struct arena a;

    if (!reader) {
        result->err = ERR_UNAVAILABLE;
        return;
    }
    arena_init(&a);
    const char *reason = used_image_block(reader, &a, &s->image);
    if (reason)
        result->err = fail(&result->why, ERR_FORBIDDEN, "the image is not allowed: %s", reason);
    arena_release(&a);
    meta_reader_close(reader);
}

static void on_block_searched(struct work *work)
{
    flow_resume(container_of(work, struct block_search, work)->result);
}

static void block_search_start(struct flow_result *result, const void *pinned)
{
    const struct reference *reference = pinned;
    struct arena *a = &result->flow->arena;
    struct block_search *s = arena_alloc(a, sizeof *s);

    s->result = result;
    s->image = (struct used_image){ .reference = result->key,
                                    .path = arena_strdup(a, reference->name),
                                    .pinned_digest = arena_strdup(a, reference->version),
                                    .digest = "",
                                    .tag = arena_strdup(a, reference->tag) };
    work_submit(&s->work, &result->flow->worker->loop, block_search_run, on_block_searched);
}

const char *image_pin(struct flow *f, const char *image)
{
    struct reference reference = reference_parse(f, image);
    const json_t *response = registry_request(f, "manifests", reference);

    reference.version = text_at(response, "digest");
    if (number_at(response, "status") != 200 || !is_digest(reference.version))
        refusal_report(f, image, response);
    const char *pinned = flow_printf(f, "%s/%s@%s", registry_host(f), reference.name, reference.version);
    flow_await(f, image_with_tag(f, pinned, image), block_search_start, &reference);
    return flow_is_stopped(f) ? "" : pinned;
}

/* --- the image's user --- */

/* NULL if the part is missing or refused, because the cluster may run another platform. */
static const json_t *part_get(struct flow *f, const char *kind, const char *name, const char *digest)
{
    if (!is_digest(digest))
        return NULL;
    const json_t *response = registry_request(f, kind, (struct reference){ name, digest });
    int64_t status = number_at(response, "status");

    if (status != 200 && status != 403 && status != 404)
        refusal_report(f, name, response);
    return status == 200 ? value_at(response, "json") : NULL;
}

static const json_t *config_get(struct flow *f, const char *name, const char *manifest_digest)
{
    return part_get(f, "blobs", name,
                    oci_parts_of(part_get(f, "manifests", name, manifest_digest)).config.digest);
}

/* The platforms of an index come from one Dockerfile, so any of them stands for all. While an upstream is
 * down, only those that have been pulled are available. */
const char *image_user(struct flow *f, const char *pinned, const json_t *settings)
{
    if (number_at(settings, "run_as_user") || flow_is_stopped(f))
        return "";
    struct reference image = reference_parse(f, pinned);
    struct oci_list members = oci_parts_of(part_get(f, "manifests", image.name, image.version)).members;
    const json_t *config = config_get(f, image.name, image.version);

    for (size_t i = 0; !config && i < members.count && i < PLATFORMS_MAX; i++) {
        struct oci_descriptor member = oci_list_at(members, i);
        if (strcmp(text_at(member.platform, "os"), "linux") != 0)
            continue;
        flow_catch(f, ERR_UPSTREAM);
        config = config_get(f, image.name, member.digest);
    }
    const char *user = text_at(config, "config.User");
    return strlen(user) <= USER_BYTES_MAX ? user : "";
}
