/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves short image names. Some registries keep an image such as "nginx" (the *short* name) as
 * "library/nginx" (the *full* name), and clients add that prefix only for their default registry.
 *
 * A proxy or group tries the short name first. If that fails, remote_failed repeats the request with the full
 * name, and keeps the first name and its error in the call's `short_*` fields. The image is then cached and
 * judged under its full name.
 *
 * A third-party repository has its images under the full name too. library_name finds that from the rows. */
#include <string.h>

#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/denied.h"
#include "pantera/registry/findings.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"
#include "src/formats/docker/push_probe.h"

static bool is_cached(struct oci_call *c, const struct repo *const *proxies, const char *image)
{
    struct registry_entry *entries;
    unsigned count;
    bool more;

    for (; *proxies; proxies++)
        if (!registry_list(worker_of(c->req)->registry, &c->req->arena, *proxies, image, NULL, 1, &entries,
                           &count, &more))
            return true;
    return false;
}

/* Without proxies, the rows show at once which of the two names the repository has. */
const char *library_name(struct oci_call *c, const struct repo *repo)
{
    struct registry *r = worker_of(c->req)->registry;
    struct arena *a = &c->req->arena;
    bool has_full_name = false;

    if (strchr(c->image, '/') || !registry_has_third_party(c->req, repo) ||
        *registry_members(r, a, repo, REPO_PROXY))
        return c->image;
    if (repository_kind(repo) == REPO_GROUP && !registry_may_reveal_name(r, a, repo, c->image, remote_owns))
        return c->image;
    const char *full = package_synonym(a, repo->type, c->image);
    for (const struct repo **member = registry_members(r, a, repo, REPO_LOCAL); *member; member++) {
        if (remote_owns(r, a, *member, c->image))
            return c->image;
        has_full_name |= (*member)->settings->third_party && remote_owns(r, a, *member, full);
    }
    return has_full_name && oci_may(c->req, repo->name, full, OCI_PULL) ? full : c->image;
}

/* True if a proxy is limited to names that include the short one, but not the full one. The failing member
 * may be that proxy, and it would have no say in the second attempt. */
static bool is_reserved(struct oci_call *c, const struct repo *const *proxies, const char *full)
{
    struct registry *r = worker_of(c->req)->registry;
    struct arena *a = &c->req->arena;

    for (; *proxies; proxies++)
        if (json_array_size((*proxies)->settings->only_upstream) &&
            registry_asks_upstream(r, a, *proxies, c->image, NULL) &&
            !registry_asks_upstream(r, a, *proxies, full, NULL))
            return true;
    return false;
}

/* Some registries respond with 401 for a name that they do not have. */
static bool means_unknown_name(enum err e)
{
    return e == ERR_NOT_FOUND || e == ERR_UPSTREAM_REFUSED;
}

bool library_name_is_certain(const struct oci_call *c)
{
    return c->short_image && means_unknown_name(c->short_err);
}

/* True if a second attempt with the full name could succeed after the error `e`. */
static bool full_name_may_help(struct oci_call *c, const struct repo *repo, enum err e, const struct why *why,
                               const char *full)
{
    struct registry *r = worker_of(c->req)->registry;
    const struct repo **proxies = registry_members(r, &c->req->arena, repo, REPO_PROXY);

    if (!*proxies || !registry_may_reveal_name(r, &c->req->arena, repo, c->image, remote_owns))
        return false;
    if (why_cause(why) == CAUSE_PRIVATE_NAME ||
        registry_name_has_source(r, &c->req->arena, repo, c->image, remote_owns))
        return false;
    if (means_unknown_name(e))
        return true;
    if (!err_is_outage(e))
        return false;
    /* A digest has the same bytes under each name, and another member may be able to fetch them. */
    if (c->reference && strchr(c->reference, ':') && proxies[1])
        return true;
    return is_cached(c, proxies, full) && !is_reserved(c, proxies, full);
}

void remote_failed(struct oci_call *c, enum err e, const struct why *why, const char *missing,
                   void (*again)(struct oci_call *c, const struct repo *repo))
{
    const struct repo *repo = repo_ref_get(worker_of(c->req)->registry, &c->repo);
    const char *full = arena_printf(&c->req->arena, "library/%s", c->image);
    /* An allowlist needs the full name, so only the error for that name gives the right advice. */
    bool meets_allowlist =
        why_cause(why) == CAUSE_NOT_APPROVED || why_cause(&c->short_why) == CAUSE_NOT_APPROVED;

    if (repo && !strchr(c->image, '/') && full_name_may_help(c, repo, e, why, full)) {
        c->short_image = c->image;
        c->short_err = e;
        c->short_why = why ? *why : (struct why){ "" };
        c->image = full;
        again(c, repo);
    } else if (repo && again == remote_manifest && err_is_outage(e) && push_probe_answer(c, repo)) {
        return; /* push_probe_answer has had a hosted member answer. */
    } else if (c->short_image && !meets_allowlist && means_unknown_name(e)) {
        /* The full name is unknown too, so the client gets the error for the name that it asked for. */
        oci_fail_as(c->req, c->short_err, &c->short_why, missing);
    } else {
        oci_fail_as(c->req, e, why, missing);
    }
}
