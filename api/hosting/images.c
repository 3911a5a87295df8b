/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the image that a user names into the digest that pods pull from Pantera. A project can run the images
 * of its own repository and of its external registries, which are proxies. */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/text.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789._-/"
#define TAG_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define ACCEPT_MANIFESTS                                                                                     \
    "Accept: application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "          \
    "application/vnd.docker.distribution.manifest.list.v2+json, "                                            \
    "application/vnd.docker.distribution.manifest.v2+json"
enum { DIGEST_DIGITS = 64, CHECK_TOKEN_MS = 5 * 60 * 1000 };

const char *registry_url(const struct flow *f)
{
    return f->config->registry_url;
}

const char *registry_host(const struct flow *f)
{
    return strstr(registry_url(f), "://") + strlen("://");
}

/* --- references --- */

struct reference {
    const char *name;    /* REPOSITORY/IMAGE */
    const char *version; /* a tag or a digest */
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
    return (struct reference){ name, version };
}

/* The host of a project's external registry, or "". */
static const char *endpoint_of(struct flow *f, const char *registry)
{
    struct repository_row row;

    if (repository_get(f->worker->reader, &f->scratch, registry, &row) != OK)
        return "";
    json_t *config = flow_json(f, json_read(row.config, strlen(row.config), 0, NULL));
    const char *url = text_at(json_array_get(value_at(config, "repo.remotes"), 0), "url");
    return strstr(url, "://") ? strstr(url, "://") + strlen("://") : "";
}

/* Returns the image's name in Pantera, or NULL if it is in none of the project's repositories. */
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
    return NULL;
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
            "the image '%.80s' is not in this project; push it as %s/IMAGE:TAG, or add its registry to "
            "the project and set 'registry_id' and 'image_ref'",
            named, f->project);
        return "";
    }
    reference_parse(f, image);
    return image;
}

/* --- the check before a rollout --- */

static void refusal_report(struct flow *f, const char *image, const json_t *response)
{
    const char *body = text_at(response, "body");
    const json_t *errors = value_at(flow_json(f, json_read(body, strlen(body), 0, NULL)), "errors");
    const char *message = text_at(json_array_get(errors, 0), "message");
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

const char *image_pin(struct flow *f, const char *image)
{
    struct reference reference = reference_parse(f, image);
    const char *headers[] = { flow_printf(f, "Authorization: Bearer %s", token_for_pulls(f, CHECK_TOKEN_MS)),
                              ACCEPT_MANIFESTS, NULL };
    const char *url =
        flow_printf(f, "%s/v2/%s/manifests/%s", registry_url(f), reference.name, reference.version);

    if (flow_is_stopped(f))
        return "";
    const json_t *response = fetch_from_registry(f, url, headers);
    const char *unreachable = flow_catch(f, ERR_UPSTREAM);

    if (unreachable)
        flow_error(f, ERR_UPSTREAM, "the image could not be checked at meta.hosting.registry_url: %s",
                   unreachable);
    if (number_at(response, "status") != 200 || !is_digest(text_at(response, "digest")))
        refusal_report(f, image, response);
    return flow_is_stopped(f)
               ? ""
               : flow_printf(f, "%s/%s@%s", registry_host(f), reference.name, text_at(response, "digest"));
}
