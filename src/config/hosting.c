/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the settings below meta.hosting. Namespaces are what keeps projects apart, so none may be shared. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/url.h"
#include "src/config/keys.h"

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"
enum { LABEL_BYTES_MAX = 63 };

/* Kubernetes' rule for namespaces and label values, with the `characters` that are allowed inside. */
static bool is_label(const char *text, const char *characters)
{
    size_t length = strspn(text, characters);

    return length && length <= LABEL_BYTES_MAX && !text[length] && strchr(LETTERS_AND_DIGITS, *text) &&
           strchr(LETTERS_AND_DIGITS, text[length - 1]);
}

static bool is_namespace(const char *text)
{
    return is_label(text, LETTERS_AND_DIGITS "-");
}

static enum err project_add(struct build *b, const char *entry, struct why *why)
{
    struct config_hosting *h = &b->config.hosting;
    size_t length = strcspn(entry, "=");
    struct config_project project = { arena_strndup(&b->arena, entry, length),
                                      entry[length] ? entry + length + 1 : "" };

    if (!is_label(project.name, LETTERS_AND_DIGITS "-_.") || !is_namespace(project.namespace))
        return fail(why, ERR_BAD_REQUEST,
                    "meta.hosting.projects: expected lowercase PROJECT=NAMESPACE, not '%.100s'", entry);
    bool is_repeated = strcmp(project.namespace, h->build_namespace) == 0;
    for (unsigned i = 0; i < h->project_count; i++)
        is_repeated = is_repeated || strcmp(h->projects[i].name, project.name) == 0 ||
                      strcmp(h->projects[i].namespace, project.namespace) == 0;
    if (is_repeated)
        return fail(why, ERR_BAD_REQUEST,
                    "meta.hosting.projects: duplicate project or namespace in '%s'; each project needs its "
                    "own namespace, which cannot be the build namespace",
                    entry);
    h->projects = arena_grow(&b->arena, h->projects, h->project_count, sizeof *h->projects);
    h->projects[h->project_count++] = project;
    return OK;
}

static enum err domain_check(const struct config_hosting *h, const char *entry, struct why *why)
{
    size_t length = strcspn(entry, "=");
    const char *domain = entry[length] ? entry + length + 1 : "";
    bool is_valid = strspn(domain, LETTERS_AND_DIGITS) && !domain[strspn(domain, LETTERS_AND_DIGITS "-.")];

    for (unsigned i = 0; is_valid && i < h->project_count; i++)
        if (strlen(h->projects[i].name) == length && strncmp(h->projects[i].name, entry, length) == 0)
            return OK;
    return fail(
        why, ERR_BAD_REQUEST,
        "meta.hosting.domains: expected PROJECT=DOMAIN with a project from meta.hosting.projects and a "
        "lowercase domain without a wildcard, not '%.80s'",
        entry);
}

enum err hosting_complete(struct build *b, struct why *why)
{
    struct config_hosting *h = &b->config.hosting;
    enum err e = OK;

    if (!h->project_entries || !*h->project_entries)
        return OK;
    if (!h->registry_url)
        h->registry_url = b->config.base_url;
    if (!h->build_namespace || !is_namespace(h->build_namespace))
        return fail(why, ERR_BAD_REQUEST,
                    "hosting requires a valid namespace name in meta.hosting.build_namespace");
    if (h->access_log_namespace && !is_namespace(h->access_log_namespace))
        return fail(why, ERR_BAD_REQUEST, "meta.hosting.access_log_namespace is not a valid namespace name");
    if (!h->registry_url || *url_parts(&b->arena, h->registry_url).path)
        return fail(why, ERR_BAD_REQUEST,
                    "hosting requires meta.hosting.registry_url, the URL that kubelets pull images from; it "
                    "must not include a path");
    if (h->builder_image && !h->api_url)
        return fail(why, ERR_BAD_REQUEST, "meta.hosting.builder_image also requires meta.hosting.api_url");
    if (!h->kubernetes_url && !getenv("KUBERNETES_SERVICE_HOST"))
        return fail(why, ERR_BAD_REQUEST,
                    "hosting requires meta.hosting.kubernetes_url when Pantera runs outside a pod");
    for (const char **entry = h->project_entries; *entry && e == OK; entry++)
        e = project_add(b, *entry, why);
    for (const char **entry = h->domains; entry && *entry && e == OK; entry++)
        e = domain_check(h, *entry, why);
    return e;
}
