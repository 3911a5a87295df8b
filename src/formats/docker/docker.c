/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/docker.c: finds the repository of a request under /v2/, checks permissions and
 * formats errors. The other files handle the requests (docker.h). */
#include "src/formats/docker/docker.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/sign/cosign.h"
#include "pantera/http/agent.h"
#include "pantera/worker.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"
#include "src/formats/docker/push_probe.h"

/* --- answers --- */

static json_t *errors(const char *code, json_t *message)
{
    return json_pack("{s:[{s:s, s:o}]}", "errors", "code", code, "message", message);
}

/* spec: error codes, and older ones that clients still know. */
static const char *error_code(int status)
{
    switch (status) {
    case 401: return "UNAUTHORIZED";
    case 403: return "DENIED";
    case 404: return "NAME_UNKNOWN";
    case 405:
    case 406:
    case 415:
    case 501: return "UNSUPPORTED";
    case 411:
    case 413: return "SIZE_INVALID";
    case 416: return "BLOB_UPLOAD_INVALID";
    case 422: return "DIGEST_INVALID";
    case 429: return "TOOMANYREQUESTS";
    case 503: return "UNAVAILABLE";
    default: return status < 500 ? "NAME_INVALID" : "UNKNOWN";
    }
}

/* Docker prints the message of a 4xx at once. After a 5xx it repeats the whole upload five times, and then
 * prints only the status line. */
static void oci_error(struct http_request *req, struct reply_error *e)
{
    if (e->cause == CAUSE_QUOTA)
        e->status = 403;
    e->reason = e->status >= 500;
    reply_error_body(req, e, errors(error_code(e->status), reply_error_message(e)));
    e->challenged = true;
    if (e->status == 401)
        oci_challenge(req);
}

void oci_fail(struct http_request *req, int status, const char *code, const char *fmt, ...)
{
    struct why why = { "" };
    va_list args;

    va_start(args, fmt);
    vsnprintf(why.text, sizeof why.text, fmt, args);
    va_end(args);
    json_t *message = json_string(why.text);
    reply_json(req, status, errors(code, message ? message : json_string("refused")));
}

void oci_fail_as(struct http_request *req, enum err e, const struct why *why, const char *missing)
{
    if (http_reply_started(req))
        reply_fail(req, e, why);
    else if (e == ERR_NOT_FOUND)
        oci_fail(req, 404, missing, "%s", why_text(why, e));
    else if (e == ERR_DIGEST_MISMATCH)
        oci_fail(req, 400, "DIGEST_INVALID", "%s", why_text(why, e));
    else
        reply_fail(req, e, why);
}

void oci_not_allowed(struct http_request *req, const char *allow)
{
    http_set_header(req, "Allow", allow);
    reply_fail(req, ERR_METHOD, NULL);
}

void oci_location(struct oci_call *c, const char *kind, const char *reference)
{
    http_set_header(c->req, "Location",
                    arena_printf(&c->req->arena, "%s/%s/%s/%s", c->base, c->name, kind, reference));
}

void oci_json(struct http_request *req, const char *type, json_t *body)
{
    const char *text = json_text(&req->arena, body);

    if (request_current(req))
        http_reply(req, 200, type, text, strlen(text));
    else
        reply_fail(req, ERR_NOT_CURRENT, NULL);
}

/* --- repository and permissions --- */

static enum image_action image_action(enum oci_action action)
{
    switch (action) {
    case OCI_PULL: return IMAGE_PULL;
    case OCI_PUSH: return IMAGE_PUSH;
    case OCI_OVERWRITE: return IMAGE_OVERWRITE;
    case OCI_DELETE: break;
    }
    return IMAGE_DELETE;
}

bool oci_may(const struct http_request *req, const char *repo, const char *image, enum oci_action action)
{
    return may_image(req->principal, repo, image, image_action(action));
}

struct principal oci_user(const struct http_request *req)
{
    struct principal user = *(const struct principal *)req->principal;

    if (!scope_names_repositories(&user)) /* a client can't ask for more with such a token */
        user.scope = NULL;
    return user;
}

/* The name of an image as the client writes it. */
static const char *client_name(struct http_request *req, const struct repo *repo, const char *image)
{
    return oci_root_of(req).repo ? image : arena_printf(&req->arena, "%s/%s", repo->name, image);
}

/* If only the token's scope is too narrow, the reply says which scope to request. `target`: the repository
 * whose permissions count for this request to `repo`. */
static void refuse(struct http_request *req, const struct repo *repo, const struct repo *target,
                   const char *image, enum oci_action action)
{
    static const char *const words[] = {
        [OCI_PULL] = "pull", [OCI_PUSH] = "push", [OCI_OVERWRITE] = "overwrite", [OCI_DELETE] = "delete"
    };
    struct principal user = oci_user(req), unlimited = user;
    struct why why;

    unlimited.scope = NULL;
    bool roles_allow = may_image(&unlimited, target->name, image, image_action(action));
    if (may_image(&user, target->name, image, image_action(action)))
        oci_narrow(req, client_name(req, repo, image), action, target != repo);
    else if (user.anonymous)
        reply_fail(req, refusal(&user, PERM_SCOPED, &why), &why);
    else
        oci_fail(req, 403, "DENIED", "no permission to %s '%.100s/%.100s': %s '%s' on %s", words[action],
                 repo->name, image, roles_allow ? "this token does not allow" : "your roles don't grant",
                 words[action], target == repo ? "it" : "the member that receives the group's uploads");
}

const struct repo *oci_repo(struct oci_call *c)
{
    const struct repo *repo = repo_ref_get(worker_of(c->req)->registry, &c->repo);

    if (repo)
        return repo;
    oci_fail(c->req, 404, "NAME_UNKNOWN", "repository '%.100s' not found", c->repo.name);
    return NULL;
}

static enum oci_action action_of(const struct http_request *req, enum oci_what what)
{
    if (req->method & (HTTP_M_GET | HTTP_M_HEAD) && what != OCI_UPLOAD)
        return OCI_PULL;
    return req->method == HTTP_M_DELETE && what != OCI_UPLOAD ? OCI_DELETE : OCI_PUSH;
}

/* Pulls also begin with the HEAD of a manifest, so only the token's scope tells a push. oras and notation
 * use such a token to look for the image that they sign, which may be upstream's. */
static bool announces_push(const struct http_request *req)
{
    const struct principal *user = req->principal;

    if (agent_has(req, AGENT_READS_WITH_PUSH_TOKEN))
        return false;
    return user->scope && !scope_names_repositories(user) && strstr(user->scope, "push");
}

/* Before a push, clients ask with HEAD for each blob and manifest, and skip those that exist. So in a group
 * the member answers that will need them, and not a proxy that has them too. */
static const struct repo *target_of(struct oci_call *c, const struct repo *repo, enum oci_what what)
{
    struct http_request *req = c->req;
    const struct repo *member = format_target(req, repo, REPO_WRITE);

    if (action_of(req, what) != OCI_PULL)
        return member;
    if (member == repo || !oci_is_push_probe(c, member))
        return repo;
    return what == OCI_BLOB || (what == OCI_MANIFEST && announces_push(req)) ? member : repo;
}

/* `path`: "<image>/manifests/latest". */
static void call(struct http_request *req, const struct repo *repo, const char *base, const char *path)
{
    static void (*const verbs[])(struct oci_call *, const struct repo *) = {
        [OCI_MANIFEST] = oci_manifest, [OCI_BLOB] = oci_blob, [OCI_UPLOADS] = oci_uploads,
        [OCI_UPLOAD] = oci_upload,     [OCI_TAGS] = oci_tags, [OCI_REFERRERS] = oci_referrers,
    };
    struct oci_call *c = arena_alloc(&req->arena, sizeof *c);
    enum oci_what what = oci_path_parse(&req->arena, path, &c->image, &c->reference);
    enum oci_action action = action_of(req, what);
    struct why why;
    enum err e;

    if (what == OCI_NOTHING) {
        oci_fail(req, 404, "NAME_UNKNOWN",
                 "'%.100s' is not a valid registry path; expected IMAGE/manifests/, IMAGE/blobs/, "
                 "IMAGE/tags/list or IMAGE/referrers/",
                 path);
        return;
    }
    if (!oci_name_valid(c->image)) {
        oci_fail(req, what == OCI_UPLOADS || req->method & (HTTP_M_PUT | HTTP_M_POST) ? 400 : 404,
                 "NAME_INVALID",
                 "'%.100s' is not a valid image name; use lowercase letters and digits, separated by '.', "
                 "'_' or '-'",
                 c->image);
        return;
    }
    c->req = req;
    const struct repo *target = target_of(c, repo, what), *judged = action == OCI_PULL ? repo : target;
    if (!oci_may(req, judged->name, c->image, action)) {
        if (!announces_push(req) || !push_probe_answer_unknown(c, target, what))
            refuse(req, repo, judged, c->image, action);
        return;
    }
    if (judged != repo && (e = registry_group_writable(worker_of(req)->registry, repo, &why))) {
        reply_fail(req, e, &why);
        return;
    }
    if (repository_kind(target) != REPO_LOCAL && !(req->method & (HTTP_M_GET | HTTP_M_HEAD))) {
        http_set_header(req, "Allow", "GET, HEAD");
        oci_fail(req, 405, "UNSUPPORTED", "'%.100s' is a %s; push to a hosted repository%s", repo->name,
                 repository_kind(repo) == REPO_PROXY ? "proxy" : "group", format_upload_advice(repo));
        return;
    }
    c->base = base;
    c->repo = repo_ref_of(target);
    c->name = client_name(req, repo, c->image);
    bool may_precede_push = announces_push(req) || (what == OCI_BLOB && oci_is_push_probe(c, target));
    if (action == OCI_PULL && !may_precede_push)
        c->image = library_name(c, target);
    verbs[what](c, target);
}

/* --- entry points --- */

/* Handles paths below /v2/. Their first segment is a repository, unless the request has a root. */
static void docker_root(struct http_request *req, const char *base, const char *path)
{
    const char *full = oci_full_name(&req->arena, oci_root_of(req), path);
    size_t n = strcspn(full, "/");
    const char *name = arena_strndup(&req->arena, full, n);
    const struct principal *user = req->principal;
    const struct repo *repo;
    struct why why;

    http_set_header(req, "Docker-Distribution-API-Version", "registry/2.0");
    if (!*path && user->anonymous && !user->scope) {
        /* Clients learn from this challenge how to sign in, and may need that later for a push. So
         * send it even if anonymous users can read. */
        reply_fail(req, refusal(user, PERM_ANYONE, &why), &why);
    } else if ((!*path || strcmp(path, "_catalog") == 0) && !may_see(req->principal, NULL)) {
        reply_fail(req, refusal(req->principal, PERM_READER, &why), &why);
    } else if (!*path) {
        oci_ping(req);
    } else if (strcmp(path, "_catalog") == 0) {
        oci_catalog(req, base);
    } else if (!(repo = registry_repo(worker_of(req)->registry, name)) ||
               strcmp(repo->format, "docker") != 0 ||
               !may_see(req->principal, name)) { /* same reply as for a missing repository */
        oci_fail_as(req, refusal_repo(req->principal, name, false, REPO_READ, &why), &why, "NAME_UNKNOWN");
    } else {
        registry_count(req, repo);
        call(req, repo, base, full[n] ? full + n + 1 : "");
    }
}

/* Handles /<repository>/<path>. Images are not served there. */
static void docker_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    (void)repo;
    oci_fail(req, 404, "NAME_UNKNOWN", "'%.100s': images are served under /v2/", path);
}

static const char *const docker_aliases[] = { "docker", NULL };

/* Refuses file imports: the files of another registry are not an image. Only a push checks that all
 * parts of an image exist. */
static enum err oci_importable(const struct repo *repo, const char *path, struct why *why)
{
    (void)path;
    return fail(why, ERR_BAD_REQUEST,
                "'%.100s' is a docker repository, and images cannot be imported file by file; copy them with "
                "skopeo, crane or oras (docs/formats/docker.md)",
                repo->name);
}

static const struct account_route account_routes[] = {
#include "src/formats/docker/routes.def"
    { 0 },
};

/* The files of an image are in folders whose names begin with "_", which no image's name can. */
static const char *image_at(struct arena *a, const char *path)
{
    const char *end = strstr(path, "/_");

    return text_lower(a, end ? arena_strndup(a, path, (size_t)(end - path)) : path);
}

const struct format docker_format = {
    .name = "docker",
    .clients = &docker_clients,
    .rules.identify = identify_docker,
    .rules.model = &docker_model,
    .rules.validate = validate_json_format,
    .rules.notation = &docker_notation,
    .rules.package_key = lower_case_key,
    .rules.pattern_subject = PATTERNS_NAME_FOLDERS,
    .rules.pattern_name = image_at,
    .rules.repo_name_valid = oci_name_valid,
    .aliases = docker_aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .error = oci_error,
    .handle = docker_handle,
    .check = trusted_keys_check,
    .account_routes = account_routes,
    .remove = oci_remove,
    .copy = oci_copy,
    .restore = oci_restore,
    .needs = oci_needs,
    .rules.versions = "/_tags/",
    .rules.is_its_files = true,
    .importable = oci_importable,
    .component = "oci",
    .root = "v2",
    .handle_root = docker_root,
};
