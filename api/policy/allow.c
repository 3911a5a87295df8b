/* SPDX-License-Identifier: Apache-2.0 */
/* POST /api/v1/exceptions: makes the narrowest kind of exception that covers what the caller names.
 *
 *   an advisory, or a finding        advisory
 *   one version in one repository    version, which overrides blocks only on request
 *   anything else                    package
 *
 * If the request names a group, exception_propose makes the exception in each member that needs it. */
#include <string.h>

#include "api/advice.h"
#include "api/policy/exception_targets.h"
#include "api/policy/exceptions.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/typed.h"
#include "pantera/format/policies.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/artifacts/package.h"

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
static bool body_names_version(struct http_request *req, const char *type)
{
    json_t *body = req->call->body;
    const char *version = json_string_at(body, "version");
    struct written w;

    if (single_version_read(&req->arena, type, json_get_text(body, "subject"), version, &w, NULL) != OK)
        return false;
    if (version && version_read(&req->arena, package_rules(&req->arena, type, w.name), version))
        w.versions = version; /* it may be the spelling of the index */
    if (strpbrk(w.name, "*?") || strpbrk(w.versions, "*?"))
        return false;
    json_object_update_new(body, json_pack("{s:s, s:s}", "subject", w.name, "version", w.versions));
    return true;
}

/* --- what the kinds share --- */

json_t *exception_args(struct http_request *req)
{
    const json_t *body = req->call->body, *expires = json_object_get(body, "expires");
    const char *repo = json_string_at(body, "repo"), *reason = json_get_text(body, "reason");
    int64_t until_ms;
    struct why why;

    if (!repo && !may_everywhere(req))
        return NULL;
    enum err e = api_expiry(expires, &until_ms, &why);
    if (e == OK && json_is_string(expires) && until_ms <= clock_wall_ms())
        e = fail_input(&why, "expires", "'expires' is in the past");
    if (e != OK) {
        reply_fail(req, e, &why);
        return NULL;
    }
    return json_in(&req->arena,
                   json_pack("{s:s*, s:s*, s:I, s:s}", "repo", repo, "reason", *reason ? reason : NULL,
                             "until_ms", (json_int_t)until_ms, "by", principal_of(req)->name));
}

/* Takes `ids`. */
static void created_reply(struct http_request *req, const char *kind, json_t *ids)
{
    const json_t *body = req->call->body, *id;
    struct strbuf list = strbuf_in(&req->arena);
    size_t i;

    json_array_foreach (ids, i, id)
        strbuf_printf(&list, "%s%s", i ? "," : "", json_string_value(id));
    if (json_array_size(ids) > 1)
        reply_warn(req, "each member has its own entry; to undo this, remove all of these IDs: [%s]",
                   list.text);
    exception_reply(req, json_pack("{s:O?, s:o, s:s, s:s, s:s?, s:s?}", "id", json_array_get(ids, 0), "ids",
                                   ids, "kind", kind, "subject", json_get_text(body, "subject"), "version",
                                   json_string_at(body, "version"), "repo", json_string_at(body, "repo")));
}

/* For the kinds whose operations return a number. */
static void numbered_reply(struct http_request *req, const char *kind, const json_t *made)
{
    json_t *ids = json_array(), *result;
    size_t i;

    json_array_foreach (made, i, result) {
        const struct exception e = { .kind = kind, .id = json_integer_value(json_object_get(result, "id")) };
        json_array_append_new(ids, json_string(exception_id(&req->arena, &e)));
    }
    created_reply(req, kind, ids);
}

/* --- a version --- */

enum override_limit { OVERRIDES_ALL_BLOCKS, OVERRIDES_NO_MALWARE, OVERRIDES_NO_BLOCK };

/* Reads the body's subject as a package's key and a version. */
static enum err body_version_read(struct http_request *req, const char *type, struct written *ret,
                                  struct why *why)
{
    const json_t *body = req->call->body;
    enum err e = single_version_read(&req->arena, type, json_get_text(body, "subject"),
                                     json_string_at(body, "version"), ret, why);

    if (e == OK)
        ret->name = package_key(&req->arena, type, ret->name);
    return e;
}

struct member_search {
    const struct repo *member;
    bool is_found;
};

static void stored_note(const struct package_stored *stored, void *search)
{
    struct member_search *s = search;

    s->is_found |= stored->repo_id == s->member->id;
}

/* A proxy may get the package at any time, but a hosted member matters only if it has it. */
static bool version_is_needed(struct http_request *req, const struct repo *repo, const json_t *args)
{
    struct member_search s = { .member = repo };
    struct written w;

    if (repository_kind(repo) != REPO_LOCAL)
        return repository_kind(repo) == REPO_PROXY;
    if (body_version_read(req, repo->type, &w, NULL) == OK)
        package_find(worker_of(req)->reader, &req->arena, repo->type, w.name, stored_note, &s);
    return s.is_found;
}

/* Fails with CONFLICT if the version is blocked as malware, or has any block that `limit` forbids. */
static enum err override_check(struct http_request *req, const struct repo *repo, enum override_limit limit,
                               struct why *why)
{
    struct version_block *blocks;
    struct written w;
    enum err e = body_version_read(req, repo->type, &w, why);

    if (e != OK)
        return e;
    unsigned count = version_blocks(req, repo, w.name, w.versions, &blocks);
    for (unsigned i = 0; i < count; i++)
        if (blocks[i].is_malware)
            return fail_because(
                why, ERR_CONFLICT, CAUSE_MALWARE,
                "this version is blocked as malware (%.100s), so allowing it requires confirmation",
                blocks[i].reason);
    if (count > 0 && limit == OVERRIDES_NO_BLOCK)
        return fail_because(
            why, ERR_CONFLICT, CAUSE_BLOCKED,
            "block %lld applies to this version (%.100s), so allowing it requires confirmation",
            (long long)blocks->id, blocks->reason);
    return OK;
}

/* Checks each repository in which the exception would be made. */
static enum err targets_override_check(struct http_request *req, const char *name, enum override_limit limit,
                                       struct why *why)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo *repo = registry_repo(r, name);
    enum err e = OK;

    if (!repo)
        return fail(why, ERR_NOT_FOUND, "'%.100s' was deleted", name);
    for (const struct repo **m = registry_members(r, &req->arena, repo, REPO_GROUP); *m && e == OK; m++)
        if (*m == repo || version_is_needed(req, *m, NULL))
            e = override_check(req, *m, limit, why);
    return e;
}

static void version_allow(struct http_request *req, enum override_limit limit, exception_made_fn *then)
{
    const json_t *body = req->call->body;
    const char *package = json_get_text(body, "subject");
    json_t *args = exception_args(req);
    struct why why;
    enum err e = OK;

    if (!args)
        return;
    if (limit != OVERRIDES_ALL_BLOCKS)
        e = targets_override_check(req, json_get_text(body, "repo"), limit, &why);
    if (e != OK) {
        reply_refuse(req, e, &why);
        return;
    }
    json_object_update_new(
        args, json_pack("{s:s, s:s*}", "package", package, "version", json_string_at(body, "version")));
    exception_propose(req, "cooldown.unblock", args, (struct exception_scope){ version_is_needed, package },
                      then);
}

/* Vulnerabilities and blocks of digests outrank the exception, and the caller should not learn that from the
 * next build. */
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

/* Removing one spelling of a version removes all, so one ID for each repository is enough. */
static void version_id_add(struct http_request *req, const struct repo *repo, json_t *ids)
{
    struct written w;

    if (body_version_read(req, repo->type, &w, NULL) != OK)
        return;
    struct exceptions all = exceptions_of_versions(worker_of(req)->reader, &req->arena, repo->id, w.name);
    for (unsigned i = 0; i < all.count; i++)
        if (version_is(type_rules(repo->type), all.items[i].version, w.versions)) {
            json_array_append_new(ids, json_string(exception_id(&req->arena, &all.items[i])));
            return;
        }
}

static void on_version_allowed(struct http_request *req, json_t *made)
{
    struct registry *r = worker_of(req)->registry;
    const json_t *body = req->call->body;
    const struct repo *repo = registry_repo(r, json_get_text(body, "repo"));
    json_t *ids = json_array(), *result;
    size_t i;

    if (repo)
        for (const struct repo **m = exception_members(req, repo, json_get_text(body, "subject")); *m; m++)
            rejection_warn(req, *m);
    json_array_foreach (made, i, result) {
        const struct repo *target = registry_repo(r, json_get_text(result, "repo"));
        if (target)
            version_id_add(req, target, ids);
    }
    created_reply(req, EXCEPTION_VERSION, ids);
}

/* --- a package --- */

struct format_search {
    struct arena *arena;
    const struct exception *exception;
    bool is_usable;
};

static void format_try(const char *type, void *arg)
{
    struct format_search *s = arg;

    if (package_rules(s->arena, type, "")->version_compare &&
        exception_usable(s->arena, type, s->exception, NULL) == OK)
        s->is_usable = true;
}

/* An exception for all proxies must make sense in at least one format. */
static enum err package_check(struct http_request *req, const struct exception *e, struct why *why)
{
    const char *type = api_repository_type(req, e->repo);
    struct format_search s = { &req->arena, e, false };

    if (!type)
        type = json_string_at(json_object_get(req->call->assumed, "repository"), e->repo);
    if (type)
        return exception_usable(&req->arena, type, e, why);
    format_each_type(format_try, &s);
    if (s.is_usable)
        return OK;
    return fail_input(
        why, e->subject,
        "package '%.60s' with version range '%.60s' is not valid in any format; use a range like "
        "1.2.3, 1.* or >=1.2 <1.4.7",
        e->subject, e->version);
}

static void on_package_allowed(struct http_request *req, json_t *made)
{
    numbered_reply(req, EXCEPTION_PACKAGE, made);
}

static void package_allow(struct http_request *req)
{
    const json_t *body = req->call->body;
    const char *version = json_string_at(body, "version");
    const struct exception e = { .repo = json_string_at(body, "repo"),
                                 .subject = json_get_text(body, "subject"),
                                 .version = version ? version : "*" };
    json_t *args = exception_args(req);
    struct why why;

    if (!args)
        return;
    if (package_check(req, &e, &why) != OK) {
        reply_refuse(req, ERR_BAD_REQUEST, &why);
        return;
    }
    advise_exemption(req, e.repo, e.subject);
    json_object_update_new(args, json_pack("{s:s, s:s}", "package", e.subject, "version", e.version));
    exception_propose(req, "cooldown.exempt", args,
                      (struct exception_scope){ exception_needs_cooldown, e.subject }, on_package_allowed);
}

/* --- an advisory --- */

static bool advisory_is_needed(struct http_request *req, const struct repo *repo, const json_t *args)
{
    if (repository_kind(repo) == REPO_PROXY && format_enforces(repo->type, FORMAT_ADVISORIES))
        return true;
    return json_get_nested(repo->config, "repo.advisories") || json_get_nested(repo->config, "repo.pulls");
}

/* Itself, or in one of its members. */
static bool has_advisory_rule(struct http_request *req, const char *name)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo *repo = registry_repo(r, name);

    if (!repo)
        return false;
    for (const struct repo **member = registry_members(r, &req->arena, repo, REPO_GROUP); *member; member++)
        if (advisory_is_needed(req, *member, NULL))
            return true;
    return advisory_is_needed(req, repo, NULL);
}

static void on_advisory_allowed(struct http_request *req, json_t *made)
{
    const char *id = json_get_text(req->call->body, "subject");

    if (!json_flag_at(req->call->body, "finding") &&
        findings_of_advisory(worker_of(req)->reader, &req->arena, id).count == 0)
        reply_warn(req, "no advisory has the ID '%s' yet", id);
    numbered_reply(req, EXCEPTION_ADVISORY, made);
}

static void advisory_allow(struct http_request *req)
{
    const char *id = json_get_text(req->call->body, "subject"),
               *repo = json_string_at(req->call->body, "repo");
    const char *type = api_repository_type(req, repo);
    json_t *args = exception_args(req);

    if (!args)
        return;
    struct findings found = findings_of_advisory(worker_of(req)->reader, &req->arena, id);
    if (type && !format_enforces(type, FORMAT_ADVISORIES) && !format_enforces(type, FORMAT_PULL_RULE))
        reply_warn(req, "no advisories apply to %s repositories, so the exception has no effect", type);
    json_object_set_new(args, "advisory", json_string(id));
    if (type && !type_is_proxy(type) && !has_advisory_rule(req, repo))
        reply_fail_input(req, "repo",
                         "'repo' must be a proxy, or a repository with an advisory or pull rule");
    else if (found.count && found.items->is_malware)
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "this advisory reports malware; allow a single version instead");
    else
        exception_propose(req, "waiver.add", args, (struct exception_scope){ advisory_is_needed },
                          on_advisory_allowed);
}

/* --- the routes --- */

/* Chooses the kind, and leaves the plain subject in the body. `kind` in the body skips that. */
static enum err kind_choose(struct http_request *req, const char **ret, struct why *why)
{
    json_t *body = req->call->body;
    bool is_finding = json_flag_at(body, "finding"), has_version = json_string_at(body, "version") != NULL;

    *ret = EXCEPTION_PACKAGE;
    if (json_string_at(body, "kind"))
        return is_finding ? fail_input(why, "finding", "a finding is not a package; leave out 'kind'") : OK;
    if (req->call->is_dry_run)
        return fail_input(why, "kind", "a dry run requires \"kind\": \"package\"");
    if (is_finding && has_version)
        return fail_input(why, "version", "a finding is allowed for all versions; leave out the version");
    json_object_set_new(body, "subject",
                        json_string(typed_trim(&req->arena, json_get_text(body, "subject"))));
    if (is_finding || (!has_version && is_advisory(req, json_get_text(body, "subject")))) {
        *ret = EXCEPTION_ADVISORY;
        return OK;
    }
    enum err e = format_strip(req, api_repository_type(req, json_string_at(body, "repo")), why);
    const char *type = api_repository_type(req, json_string_at(body, "repo"));
    if (e == OK && type && body_names_version(req, type))
        *ret = EXCEPTION_VERSION;
    return e;
}

void exceptions_post(struct http_request *req)
{
    const char *repo = json_string_at(req->call->body, "repo"), *kind;
    bool overrides_blocks = json_flag_at(req->call->body, "override_blocks");
    struct repository_row row;
    struct why why;

    if (repo && !call_assumes(req, "repository", repo) && !api_repository(req, repo, &row))
        return;
    enum err e = kind_choose(req, &kind, &why);
    if (e == OK && overrides_blocks && strcmp(kind, EXCEPTION_VERSION) != 0)
        e = fail_input(&why, "override_blocks",
                       "to override a block, specify a single version and a repository");
    if (e != OK) {
        reply_fail(req, e, &why);
        return;
    }
    if (strcmp(kind, EXCEPTION_PACKAGE) == 0) {
        package_allow(req);
        return;
    }
    req->call->object = NULL; /* The other kinds are not configuration objects. */
    if (strcmp(kind, EXCEPTION_ADVISORY) == 0)
        advisory_allow(req);
    else
        version_allow(req, overrides_blocks ? OVERRIDES_ALL_BLOCKS : OVERRIDES_NO_BLOCK, on_version_allowed);
}

void cooldown_unblock_post(struct http_request *req)
{
    json_t *body = req->call->body;
    bool spares_malware = json_flag_at(body, "unless_malware");
    struct repository_row row;

    if (!api_repository(req, req->params[0], &row))
        return;
    json_object_update_new(
        body, json_pack("{s:s, s:s}", "subject", json_get_text(body, "artifact"), "repo", row.name));
    version_allow(req, spares_malware ? OVERRIDES_NO_MALWARE : OVERRIDES_ALL_BLOCKS, api_done_204);
}
