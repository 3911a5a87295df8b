/* SPDX-License-Identifier: Apache-2.0 */
/* POST /api/v1/exceptions: makes the narrowest kind of exception that covers what the caller names.
 *
 *   an advisory, or a finding        a waiver       overrides the rules about vulnerabilities
 *   one version in one repository    a release      overrides the cooldown, and blocks only on request
 *   anything else                    an exemption   overrides the cooldown */
#include <string.h>

#include "api/advice.h"
#include "api/policy/exception_targets.h"
#include "api/policy/exceptions.h"
#include "api/repositories/repositories.h"
#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "pantera/format/policies.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/notation.h"

enum { NAMES_SHOWN = 8 };
enum { LONG_AGO_MS = 1 }; /* a release date that the cooldown allows */

/* --- reading the subject --- */

static bool is_advisory(struct http_request *req, const char *subject)
{
    bool looks_like_one =
        (strncmp(subject, "CVE-", 4) == 0 || strncmp(subject, "GHSA-", 5) == 0) && !strpbrk(subject, "@:*? ");

    return looks_like_one || findings_of_advisory(worker_of(req)->reader, &req->arena, subject).count > 0;
}

struct proxy_search {
    struct http_request *req;
    const char *family;
    json_t *names; /* as keys */
};

static void proxy_note(const char *name, const char *type, void *arg)
{
    struct proxy_search *s = arg;

    if (strcmp(type_family(&s->req->arena, type), s->family) == 0 &&
        may_repo(principal_of(s->req), name, REPO_READ))
        json_object_set_new(s->names, name, json_null());
}

/* An exception for all proxies has no format, so a subject with a format needs a repository. */
static enum err only_proxy_choose(struct http_request *req, const char *family, struct why *why)
{
    struct proxy_search s = { req, family, json_in(&req->arena, json_object()) };

    repository_each(worker_of(req)->reader, "-proxy", NULL, proxy_note, &s);
    if (json_object_size(s.names) == 0)
        return fail_input(why, "repo", "there is no %s proxy; specify the repository", family);
    if (json_object_size(s.names) > 1)
        return fail_input(why, "repo", "there are several %s proxies; specify the repository (%.160s)",
                          family, json_keys_text(&req->arena, s.names, NAMES_SHOWN));
    json_object_set_new(req->call->body, "repo",
                        json_string(json_object_iter_key(json_object_iter(s.names))));
    return OK;
}

/* Such as "8", "1.22" and "27-dind", but not the packages "2to3" and "7zip". */
static bool is_numbered_tag(const char *text)
{
    size_t digits = strspn(text, "0123456789");

    return digits > 0 && (!text[digits] || strchr(".-@", text[digits]));
}

/* Removes the format from a subject such as "npm:left-pad" or a package URL, which other commands require.
 * `type` is that of the given repository, or NULL. Some images are named like a format, as "php:8" and
 * "docker:27-dind" are, and keep their names. */
static enum err format_strip(struct http_request *req, const char *type, struct why *why)
{
    struct arena *a = &req->arena;
    json_t *body = req->call->body, *named;

    if (format_written_subject(a, NULL, json_get_text(body, "subject"), &named, why) != OK)
        return OK;
    const char *family = type_family(a, json_get_text(named, "format"));
    if (type && strcmp(type_family(a, type), family) != 0)
        return OK;
    const char *after_colon = strchr(json_get_text(body, "subject"), ':') + 1;
    bool is_image = format_enforces(family, FORMAT_PULL_RULE);
    bool may_be_tag = (is_image || !type) && !json_string_at(body, "version");
    if (may_be_tag && is_numbered_tag(after_colon))
        return OK;
    if (may_be_tag && is_image && !strpbrk(after_colon, ":@/*?"))
        return fail_input(why, "subject",
                          "'%.60s' can be an image, or a tag of the image '%s'; omit the format, or "
                          "specify the tag as the version",
                          after_colon, family);
    if (json_string_at(named, "versions") && json_string_at(body, "version"))
        return fail_input(why, "version", "the package URL already includes a version; specify it only once");
    json_object_set(body, "subject", json_object_get(named, "package"));
    if (json_string_at(named, "versions"))
        json_object_set(body, "version", json_object_get(named, "versions"));
    return type ? OK : only_proxy_choose(req, family, why);
}

/* If the body names one version of one package, writes them as its subject and version. */
static bool single_version_read(struct http_request *req, const char *type)
{
    json_t *body = req->call->body;
    json_t *plain = json_in(&req->arena, json_pack("{s:s, s:s*}", "package", json_get_text(body, "subject"),
                                                   "version", json_string_at(body, "version")));
    struct why why;

    if (unblock_make_plain(&req->arena, type, plain, &why) != OK ||
        strpbrk(json_get_text(plain, "package"), "*?") || strpbrk(json_get_text(plain, "version"), "*?"))
        return false;
    json_object_set(body, "subject", json_object_get(plain, "package"));
    json_object_set(body, "version", json_object_get(plain, "version"));
    return true;
}

/* --- the response --- */

static void created_reply(struct http_request *req, const char *kind)
{
    const json_t *body = req->call->body;

    reply_done(req, 201,
               json_pack("{s:s, s:s, s:s?, s:s?}", "kind", kind, "subject", json_get_text(body, "subject"),
                         "version", json_string_at(body, "version"), "repo", json_string_at(body, "repo")));
}

/* Vulnerabilities and blocks of digests outrank a release, and the caller should not learn that from the next
 * build. */
static void rejection_warn(struct http_request *req, const struct repo *repo)
{
    const char *package = json_get_text(req->call->body, "subject");
    const char *version = json_get_text(req->call->body, "version");
    struct cooldown_verdict verdict;

    if (!may_repo(principal_of(req), repo->name, REPO_READ))
        return;
    cooldown_decide(worker_of(req)->registry, &req->arena, repo, package, version, LONG_AGO_MS, &verdict);
    if (!verdict.allowed)
        reply_warn(req, "'%s' still rejects %s %s: %s", repo->name, package, version, verdict.reason);
}

static void on_version_allowed(struct http_request *req, json_t *result)
{
    const json_t *body = req->call->body;
    const struct repo *repo = registry_repo(worker_of(req)->registry, json_get_text(body, "repo"));

    if (repo)
        for (const struct repo **m = exception_members(req, repo, json_get_text(body, "subject")); *m; m++)
            rejection_warn(req, *m);
    created_reply(req, "version");
}

static void on_package_allowed(struct http_request *req, json_t *result)
{
    exception_ids_warn(req, result, "p");
    created_reply(req, "package");
}

static void on_advisory_allowed(struct http_request *req, json_t *result)
{
    const char *id = json_get_text(req->call->body, "subject");

    if (!json_flag_at(req->call->body, "finding") &&
        findings_of_advisory(worker_of(req)->reader, &req->arena, id).count == 0)
        reply_warn(req, "no advisory has the ID '%s' yet", id);
    exception_ids_warn(req, result, "a");
    created_reply(req, "advisory");
}

/* --- the route --- */

/* Each kind has its own name for the subject. */
static void subject_pass_as(json_t *body, const char *key)
{
    json_object_set(body, key, json_object_get(body, "subject"));
}

void exceptions_post(struct http_request *req)
{
    json_t *body = req->call->body;
    const char *subject = typed_trim(&req->arena, json_get_text(body, "subject"));
    bool overrides_blocks = json_flag_at(body, "override_blocks");
    struct repository_row repo = { 0 };
    struct why why;

    if (json_string_at(body, "repo") && !api_repository(req, json_get_text(body, "repo"), &repo))
        return;
    json_object_set_new(body, "subject", json_string(subject));
    bool is_finding = json_flag_at(body, "finding"), has_version = json_string_at(body, "version") != NULL;
    if (is_finding && has_version) {
        reply_fail_input(req, "version", "a finding is allowed for all versions; leave out the version");
        return;
    }
    bool names_advisory = is_finding || (!has_version && is_advisory(req, json_get_text(body, "subject")));
    enum err e = names_advisory ? OK : format_strip(req, repo.type, &why);
    if (e != OK) {
        reply_fail(req, e, &why);
        return;
    }
    const char *type = api_repository_type(req, json_string_at(body, "repo"));
    if (!names_advisory && type && single_version_read(req, type)) {
        subject_pass_as(body, "artifact");
        release_create(req, json_get_text(body, "repo"),
                       overrides_blocks ? OVERRIDES_ALL_BLOCKS : OVERRIDES_NO_BLOCK, on_version_allowed);
    } else if (overrides_blocks) {
        reply_fail_input(req, "override_blocks",
                         "to override a block, specify a single version and a repository");
    } else if (names_advisory) {
        subject_pass_as(body, "advisory");
        waiver_create(req, on_advisory_allowed);
    } else {
        subject_pass_as(body, "package");
        exemption_create(req, on_package_allowed);
    }
}
