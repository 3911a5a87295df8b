/* SPDX-License-Identifier: Apache-2.0 */
/* GET /api/v1/explain: why a URL is answered as it is, and what the caller can do about it.
 *
 *   the URL → this request, as if its client had sent it → the repository port's handler, rehearsed
 *          → each layer notes its step (explain.h) → the reply is dropped, and its status explained
 *
 * The caller sees steps only of repositories on which he has a right; everything else is what the real reply
 * would tell him too. Only files are not fetched from upstream, which is asked with HEAD. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "api/repository_port/explain_policy.h"
#include "api/repository_port/explain_question.h"
#include "api/repository_port/explain_summary.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/base/url_mask.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/document.h"
#include "pantera/registry/pull_gate.h"
#include "pantera/registry/reach.h"
#include "pantera/reply/explain.h"
#include "pantera/worker/address.h"

struct asked { /* the request as it came, and the explained one */
    const char *target, *query, *url;
    const struct http_header *headers;
    unsigned header_count;
    struct explanation explanation;
    const char *repository, *package; /* NULL: the question was a URL */
    const char *method;               /* of a change; NULL: GET */
    const char *user, *token;         /* for whom the caller asks, or NULL */
    struct principal *caller;
    const char *proof;         /* describes `token` */
    const char *missing_right; /* can be the reason for a 404; or NULL */
    struct policy_outcome policy;
};

/* --- what would help --- */

static json_t *fix(const char *text, const char *method, const char *path, json_t *body)
{
    return json_pack("{s:s, s:s, s:s, s:o*}", "text", text, "method", method, "path", path, "body", body);
}

/* Returns the API request that repairs what a step has found, or NULL if no request can or the caller may not
 * send it. */
static json_t *fix_of(struct http_request *req, const struct explanation *e, const struct explain_step *s)
{
    const struct principal *p = principal_of(req);
    struct arena *a = &req->arena;
    const char *repo =
        s->repo ? arena_printf(a, "/repositories/%s", percent_encode(a, s->repo, false)) : NULL;

    if (!repo)
        return NULL;
    if (strcmp(s->name, "policy") == 0 && s->verdict == EXPLAIN_REFUSED && e->package && e->version &&
        !strstr(s->text, REASON_VULNERABLE) && may(p, PERM_COOLDOWN_WRITE))
        return fix("allow this version", "POST", "/exceptions",
                   json_pack("{s:s, s:s, s:s, s:s}", "subject", e->package, "version", e->version, "repo",
                             s->repo, "reason", "suggested by explain"));
    if (strcmp(s->name, "negative cache") == 0 && e->path && may(p, PERM_REPO_REMOVE) &&
        may_repo(p, s->repo, REPO_DELETE))
        return fix("request this file from the upstream again", "DELETE",
                   arena_printf(a, "%s/cache?path=%s", repo, percent_encode(a, e->path, false)), NULL);
    return NULL;
}

/* --- the answer --- */

/* JSON has only valid UTF-8. A text may have been cut inside a character, and the URL is anything. */
static const char *readable(struct arena *a, const char *text)
{
    char *copy = text ? arena_strdup(a, text) : NULL;

    for (char *c = copy; c && *c;) {
        size_t n = utf8_sequence(c, strlen(c));
        if (!n)
            *c = '?';
        c += n ? n : 1;
    }
    return copy;
}

static json_t *step_json(const char *name, enum explain_verdict verdict, const char *repo, const char *text,
                         json_t *fix)
{
    static const char *const words[] = {
        [EXPLAIN_PASSED] = "passed", [EXPLAIN_SKIPPED] = "skipped", [EXPLAIN_REFUSED] = "refused"
    };
    return json_pack("{s:s, s:s, s:s*, s:s, s:o*}", "step", name, "verdict", words[verdict], "repository",
                     repo, "text", text, "fix", fix);
}

static json_t *identity(struct http_request *req, const struct asked *asked, int status)
{
    const struct principal *p = principal_of(req);
    static const char *const ways[] = { [TOKEN_NONE] = "a password",
                                        [TOKEN_ACCESS] = "a session",
                                        [TOKEN_REFRESH] = "a session",
                                        [TOKEN_API] = "an API token" };

    if (asked->user)
        return step_json("identity", status == 401 ? EXPLAIN_REFUSED : EXPLAIN_PASSED, NULL,
                         readable(&req->arena, arena_printf(&req->arena, "the request is from '%s'%s",
                                                            asked->user, asked->proof)),
                         NULL);
    return step_json("identity", EXPLAIN_PASSED, NULL,
                     arena_printf(&req->arena, "you are '%s', signed in with %s%s%s", p->name, ways[p->via],
                                  p->scope ? " that is limited to " : "", p->scope ? p->scope : ""),
                     NULL);
}

/* One request can read many documents of the same member. Takes `step`. */
static void step_add_once(json_t *steps, json_t *step)
{
    for (size_t i = 0; i < json_array_size(steps); i++) {
        if (json_equal(json_array_get(steps, i), step)) {
            json_decref(step);
            return;
        }
    }
    json_array_append_new(steps, step);
}

/* The registry notes steps only after the format has checked the permission. So without a step, a 401 or
 * 403 is about the permission; later it is about a policy. */
static json_t *steps_json(struct http_request *req, const struct asked *asked, int status, const char *text)
{
    const struct explanation *e = &asked->explanation;
    const struct principal *p = principal_of(req);
    json_t *steps = json_array();
    bool refused = false;

    json_array_append_new(steps, identity(req, asked, status));
    if (asked->missing_right)
        json_array_append_new(steps,
                              step_json("permission", EXPLAIN_REFUSED, NULL, asked->missing_right, NULL));
    if (e->count && !asked->method)
        json_array_append_new(steps,
                              step_json("permission", EXPLAIN_PASSED, NULL,
                                        asked->user ? "the roles allow it" : "your roles allow it", NULL));
    for (size_t i = 0; i < e->count; i++) {
        const struct explain_step *s = &e->steps[i];
        refused = refused || s->verdict == EXPLAIN_REFUSED;
        if (!s->repo || may_see(p, s->repo))
            step_add_once(steps, step_json(s->name, s->verdict, s->repo, readable(&req->arena, s->text),
                                           fix_of(req, e, s)));
    }
    if (status >= 400 && !refused && (!e->count || status != 404))
        json_array_append_new(steps, step_json(status != 401 && status != 403 ? "repository"
                                               : e->count                     ? "policy"
                                                                              : "permission",
                                               EXPLAIN_REFUSED, NULL, text, NULL));
    return steps;
}

static bool has_step(const json_t *steps, const json_t *step)
{
    for (size_t i = 0; i < json_array_size(steps); i++)
        if (json_equal(json_array_get(steps, i), step))
            return true;
    return false;
}

static bool may_read_package(struct http_request *req, const struct repo *repo, const char *package)
{
    struct arena *a = &req->arena;
    const struct reach *reach = reach_of(a, req->principal, repo->name, repo->type, REPO_READ);

    return artifacts_reach_has_name(a, reach, repo, package_split(a, repo->type, package).name);
}

/* An index that leaves versions out is answered with 200, so the rehearsal does not show the policy. */
static void policy_steps_add(struct http_request *req, struct asked *asked, json_t *steps)
{
    const struct explanation *e = &asked->explanation;
    const struct repo *repo = registry_repo(worker_of(req)->registry, asked->repository);
    size_t first = e->count;

    if (repo && may_read_package(req, repo, asked->package))
        asked->policy = explain_policy(req, repo, asked->package);
    for (size_t i = first; i < e->count; i++) {
        const struct explain_step *s = &e->steps[i];
        bool seen = may_see(principal_of(req), s->repo);
        if (!seen && s->verdict != EXPLAIN_REFUSED) /* a download would give the reason too */
            continue;
        json_t *step = step_json(s->name, s->verdict, seen ? s->repo : NULL, readable(&req->arena, s->text),
                                 seen ? fix_of(req, e, s) : NULL);
        if (!has_step(steps, step)) /* one line for each hidden member would count them */
            json_array_append(steps, step);
        json_decref(step);
    }
}

static json_t *waiting_json(const struct waiting_target *waiting)
{
    if (!waiting)
        return NULL;
    return json_pack("{s:s, s:s, s:s}", "name", waiting->name, "served", waiting->served, "newest",
                     waiting->newest);
}

/* Formats such as apk and rpm have one index for all packages of a folder. A name does not tell the folder,
 * so the lack of the default index says nothing about the package. */
static bool has_shared_index(struct http_request *req, const char *repository)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, repository);

    return repo && strcmp(format_index(&req->arena, repo->format, repository, "one"),
                          format_index(&req->arena, repo->format, repository, "another")) == 0;
}

/* See http_instead_cb. */
static void explained(struct http_request *req, int status, const void *body, size_t size, void *arg)
{
    struct asked *asked = arg;
    const struct explanation *e = &asked->explanation;
    const char *text = status < 400 ? NULL
                       : e->error   ? e->error
                                    : arena_strndup(&req->arena, body ? body : "", size < 500 ? size : 500);

    bool may_read =
        asked->package && !asked->method && status != 401 && may_see(principal_of(req), asked->repository);

    req->principal = asked->caller;
    if (asked->method && status < 400)
        status = 0;
    if (status >= 400)
        explain_waiting(req, NULL);
    if (status != 404 || e->count) /* a step shows that the permission was enough */
        asked->missing_right = NULL;
    json_t *steps = steps_json(req, asked, status, readable(&req->arena, text));
    if (may_read)
        policy_steps_add(req, asked, steps);
    bool lacks_index = may_read && status == 404 && has_shared_index(req, asked->repository);
    const char *summary =
        readable(&req->arena, explain_summary(req, status, text, lacks_index, &asked->policy));
    if (asked->missing_right)
        summary = arena_printf(&req->arena, "The request returns 404, and %s.", asked->missing_right);
    req->explanation = NULL;
    reach_lift(req);
    req->error_form = NULL;
    req->target = asked->target;
    req->query = asked->query;
    req->headers = asked->headers;
    req->header_count = asked->header_count;
    text = readable(&req->arena, text);
    reply_json(req, 200,
               json_pack("{s:s, s:s*, s:s, s:i, s:s*, s:s*, s:s*, s:o*, s:o}", "summary", summary, "method",
                         asked->method, "url", readable(&req->arena, asked->url), "status", status, "error",
                         text, "package", readable(&req->arena, e->package), "version",
                         readable(&req->arena, e->version), "waiting", waiting_json(e->waiting), "steps",
                         steps));
}

/* The path and query of a URL; also of one without scheme and host. */
static const char *path_of(struct http_request *req, const char *url)
{
    const char *sub_path = public_address(req, PUBLIC_REPOSITORIES).path;
    struct url_parts parts = url_parts(&req->arena, url_without_credentials(&req->arena, url, NULL));

    if (parts.is_valid) {
        url = parts.rest;
        if (strncmp(url, sub_path, strlen(sub_path)) == 0 && url[strlen(sub_path)] == '/')
            url += strlen(sub_path);
    }
    return arena_printf(&req->arena, "%s%.*s", *url == '/' ? "" : "/", (int)strcspn(url, "#"), url);
}

/* A package's name does not tell its suite. Chooses the first one that clients have fetched through a proxy,
 * or else the default suite. */
static const char *suite_choose(struct http_request *req, const struct repo *repo)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;
    const char *configured = repo->settings->suite;

    for (const struct repo **m = registry_members(r, a, repo, REPO_GROUP); *m; m++) {
        struct registry_entry *suites;
        unsigned count;
        bool more;
        if (repository_kind(*m) == REPO_PROXY &&
            !registry_list(r, a, *m, "dists", NULL, 1, &suites, &count, &more) && count)
            return suites->name;
    }
    return configured ? configured : repo->name;
}

static bool proxy_has_image(struct http_request *req, const struct repo *repo, struct written image)
{
    struct registry *r = worker_of(req)->registry;
    const char *path = image_reference_path(&req->arena, image.name, image.versions);
    struct registry_stat copy;

    for (const struct repo **m = registry_members(r, &req->arena, repo, REPO_PROXY); *m; m++)
        if (registry_stat(r, &req->arena, *m, path, &copy) == OK)
            return true;
    return false;
}

/* The URL of the index of `package`. What the caller may not see looks like a repository that does not exist:
 * its format must not show. */
static const char *index_url(struct http_request *req, const char *repository, const char *package)
{
    const struct repo *repo =
        may_see(principal_of(req), repository) ? registry_repo(worker_of(req)->registry, repository) : NULL;

    if (!repo)
        return format_index(&req->arena, "", repository, package);
    struct written w = explain_package(req, repo, package);
    const char *url = format_index(&req->arena, repo->format, repository, w.name);
    /* Only a manifest shows what the rule for pulls decides, and which image a proxy's tag resolves to. */
    if (w.versions && (registry_gates_pulls(repo) || proxy_has_image(req, repo, w)))
        return text_replace(&req->arena, url, "/tags/list",
                            arena_printf(&req->arena, "/manifests/%s", w.versions));
    if (!strstr(url, "{suite}"))
        return url;
    const char *suite = percent_encode(&req->arena, suite_choose(req, repo), true);
    return text_replace(&req->arena, url, "{suite}", suite);
}

/* Lists show names that no URL has: "org.acme.lib" for "org.acme:lib", and a generic file without its folder.
 * The newest stored file with such a name tells what it stands for. */
static const char *listed_name_resolve(struct http_request *req, const char *repository, const char *name)
{
    struct worker *w = worker_of(req);
    struct arena *a = &req->arena;
    const struct repo *repo = registry_repo(w->registry, repository);
    struct registry_stat stat;

    if (!repo || !may_repo(principal_of(req), repository, REPO_READ))
        return name;
    const struct meta_format *rules = package_rules(a, repo->type, name);
    /* A file at this very path comes first, and a proxy's upstream could have any path. */
    bool is_file_name = !rules->notation && repository_kind(repo) == REPO_LOCAL &&
                        registry_stat(w->registry, a, repo, name, &stat) != OK;
    if (!is_file_name && !rules->has_namesakes)
        return name;
    for (const struct repo **m = registry_members(w->registry, a, repo, REPO_GROUP); *m; m++) {
        const char *stored = name, *version = is_file_name ? "" : NULL;
        struct package_file_row file;
        if (package_files(w->reader, a, (*m)->id, (*m)->type, &stored, &version, 1, &file) == 1)
            return is_file_name ? file.path : package_title(a, repo->type, name, file.path);
    }
    return name;
}

/* Limits the request's principal as the token does. */
static enum err token_assume(struct http_request *req, struct asked *asked, struct why *why)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct token_use use = { 0 };
    struct token token;

    if (token_get(r, a, asked->user, asked->token, &token, why) != OK)
        return fail(why, ERR_UNAUTHORIZED, "token not found for this user");
    if (token.revoked || (token.expires_ms && token.expires_ms <= clock_wall_ms()))
        return fail(why, ERR_UNAUTHORIZED, "the token %s", token.revoked ? "is revoked" : "has expired");
    token_use_get(r, a, asked->user, asked->token, &use);
    struct principal *p = arena_alloc(a, sizeof *p);
    *p = *principal_of(req);
    p->via = TOKEN_API;
    p->scope = use.scope && *use.scope ? use.scope : NULL;
    req->principal = p;
    asked->proof = use.scope ? ", with a token" : ", with a token whose limits are not recorded";
    if (p->scope)
        asked->proof = arena_printf(a, ", with a token that is limited to %s", p->scope);
    return OK;
}

/* See auth_guard_cb. */
static void rehearse(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    struct asked *asked = arg;
    struct why reason = { "" };

    req->user = asked->caller->name; /* for the access log */
    if (e != OK) {
        req->principal = asked->caller;
        reply_fail(req, e, why);
        return;
    }
    if (asked->token)
        e = token_assume(req, asked, &reason);
    if (e == OK && asked->user)
        asked->missing_right = readable(&req->arena, explain_missing_right(req, asked->caller));
    if (e == OK && asked->method)
        e = explain_change(req, strcmp(asked->method, "DELETE") == 0, &reason);
    if (e != OK)
        reply_fail(req, e, &reason);
    else if (asked->method)
        http_reply(req, 204, NULL, "", 0);
    else
        api_repository_rehearse(req);
}

void explain_get(struct http_request *req)
{
    struct arena *a = &req->arena;
    const char *user = query_get(a, req->query, "user"), *token = query_get(a, req->query, "token_id");
    struct explain_question q = { .method = json_string_at(req->call->query, "method"),
                                  .url = query_get(a, req->query, "url"),
                                  .repository = query_get(a, req->query, "repository"),
                                  .package = query_get(a, req->query, "package") };
    struct asked *asked;
    struct why why;
    size_t n;

    enum err e = explain_question_read(a, &q, &why);
    if (token && !user)
        user = principal_of(req)->name;
    bool is_other_user = user && strcmp(user, principal_of(req)->name) != 0;
    if (user && principal_of(req)->scope)
        e = fail(&why, ERR_FORBIDDEN,
                 "permission denied: a limited token can only be used to explain its own requests");
    else if (is_other_user && !may_everything(principal_of(req)))
        e = fail(&why, ERR_FORBIDDEN,
                 "permission denied: only an administrator can explain another user's requests");
    if (e != OK) {
        reply_refuse(req, e, &why);
        return;
    }
    const char *url = q.url, *repository = q.repository, *package = q.package;
    bool is_read = !q.method || strcmp(q.method, "GET") == 0 || strcmp(q.method, "HEAD") == 0;
    bool by_name = !url && repository && *repository && package && *package;
    if (by_name && is_read)
        package = listed_name_resolve(req, repository, package);
    if (by_name)
        url = index_url(req, repository, package);
    if (!url || !*url || strlen(url) > LIMIT_PATH * 3) {
        reply_fail_text(req, ERR_BAD_REQUEST, "specify either 'url' or both 'repository' and 'package'");
        return;
    }
    asked = arena_alloc(&req->arena, sizeof *asked);
    *asked = (struct asked){ .target = req->target,
                             .query = req->query,
                             .url = path_of(req, url),
                             .headers = req->headers,
                             .header_count = req->header_count,
                             .repository = by_name ? repository : NULL,
                             .package = by_name ? package : NULL,
                             .method = is_read ? NULL : q.method,
                             .user = user,
                             .token = token,
                             .caller = req->principal,
                             .proof = "" };
    n = strcspn(asked->url, "?");
    req->target = arena_strndup(&req->arena, asked->url, n);
    req->query = asked->url[n] ? asked->url + n + 1 : "";
    req->header_count = 0; /* they are of this request, not of the explained one */
    auth_hide_keys(req);
    asked->url = req->target;
    req->explanation = &asked->explanation;
    http_rehearse(req, explained, asked);
    if (is_other_user)
        auth_as(worker_of(req)->auth, req, user, PERM_SCOPED, rehearse, asked);
    else
        rehearse(req, OK, NULL, asked);
}
