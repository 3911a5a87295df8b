/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/token.c: sign-in. Basic works for every request. Clients that prefer Bearer
 * use Basic once, at /v2/token, and get a short-lived token. The token allows the part of the
 * requested `scope` that its user is allowed: pull, push or delete one image, list names. Without a
 * scope it is good only for /v2/ itself. If the user signed in with a token, the new token expires
 * no later than that one. */
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/http/agent.h"
#include "pantera/worker.h"
#include "pantera/worker/address.h"
#include "src/formats/common/verbs.h"
#include "src/formats/docker/docker.h"

#define BASIC_CHALLENGE "Basic realm=\"pantera\""
#define ANONYMOUS_TOKEN_MS (24LL * 3600 * 1000)

/* This server's URL for clients, without a slash at the end. NULL: unknown. */
static const char *place(struct http_request *req)
{
    struct public_address address = public_address(req, PUBLIC_REPOSITORIES);

    return *address.host && !strpbrk(address.host, "\"\\ ,/") ? address.url : NULL;
}

/* Distribution token spec: the scope that a token needs for an action. */
static const char *scope_text(struct arena *a, const char *name, enum oci_action action)
{
    if (!name)
        return "registry:catalog:*";
    return arena_printf(a, "repository:%s:%s", name,
                        action == OCI_PULL     ? "pull"
                        : action == OCI_DELETE ? "delete"
                                               : "pull,push");
}

/* The scope that the request needs. NULL: no particular scope. */
static const char *scope_asked(struct http_request *req)
{
    const char *at = strstr(req->target, "/v2/"), *image, *reference;
    bool reads = req->method & (HTTP_M_GET | HTTP_M_HEAD);
    enum oci_what what;

    if (!at || strcmp(at, "/v2/_catalog") == 0)
        return at ? scope_text(&req->arena, NULL, OCI_PULL) : NULL;
    what = oci_path_parse(&req->arena, at + 4, &image, &reference);
    if (what == OCI_NOTHING || strpbrk(image, "\"\\%, :"))
        return NULL;
    return scope_text(&req->arena, image,
                      what == OCI_UPLOAD || !(reads || req->method == HTTP_M_DELETE) ? OCI_PUSH
                      : reads                                                        ? OCI_PULL
                                                                                     : OCI_DELETE);
}

/* True if a proxy reports the client's scheme and host, and `place` has both. */
static bool proxy_confirms_place(const struct http_request *req)
{
    const char *scheme = http_header(req, "x-forwarded-proto"), *host = http_header(req, "x-forwarded-host");

    return scheme && host && strcmp(scheme, req->tls ? "https" : "http") == 0 && strcmp(host, req->host) == 0;
}

static bool refuses_realm(const struct http_request *req, const char *host)
{
    bool is_address = *host == '[' || host[strspn(host, "0123456789.")] == '\0';

    return is_address && agent_has(req, AGENT_REFUSES_PRIVATE_REALM);
}

/* crane and other programs with its library skip manifests that exist, so a group needs the scope of a token
 * to tell their pushes from their pulls. They keep Basic where our address of /v2/token may be wrong for
 * them, as behind a proxy that ends TLS. */
static bool needs_token(struct http_request *req)
{
    struct public_address address = public_address(req, PUBLIC_REPOSITORIES);
    const char *host = arena_strndup(&req->arena, req->host, strcspn(req->host, ":"));

    if (!agent_has(req, AGENT_PROBES_TAGS) || refuses_realm(req, host))
        return false;
    if (address.source == ADDRESS_CONFIGURED)
        return strncmp(address.host, req->host, strlen(req->host)) == 0;
    if (proxy_confirms_place(req))
        return true;
    /* nginx adds only Connection by default, which the library does not send. */
    if (http_header(req, "x-forwarded-for") || http_header(req, "x-forwarded-proto") ||
        http_header(req, "connection"))
        return false;
    return req->tls || strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0;
}

static void challenge(struct http_request *req, const char *scope, const char *error)
{
    const char *at = place(req);

    http_set_header(req, "Docker-Distribution-API-Version", "registry/2.0");
    /* Basic comes first, because some clients use only the first challenge, and Basic saves them a
     * request. But clients without credentials give up at a Basic challenge. So if anonymous users
     * can read something, send only the Bearer challenge. */
    if (!error && !(at && (auth_anonymous(worker_of(req)->auth) || needs_token(req))))
        http_set_header(req, "WWW-Authenticate", BASIC_CHALLENGE);
    if (at)
        http_set_header(req, "WWW-Authenticate",
                        arena_printf(&req->arena,
                                     "Bearer realm=\"%s/v2/token%s\",service=\"pantera\"%s%s%s%s", at,
                                     oci_root_of(req).query, scope ? ",scope=\"" : "", scope ? scope : "",
                                     scope ? "\"" : "", error ? error : ""));
}

static bool token_was_rejected(const struct http_request *req)
{
    const char *credentials = http_header(req, "authorization");

    return !req->principal && credentials && strncasecmp(credentials, "Bearer ", 7) == 0;
}

/* containerd 1.7 fetches a new token only if the challenge has an error (RFC 6750 §3.1). Earlier versions
 * never do, but they switch to the password if nothing else is offered. */
void oci_challenge(struct http_request *req)
{
    if (!token_was_rejected(req))
        challenge(req, scope_asked(req), NULL);
    else if (req->record.token_owner && agent_has(req, AGENT_KEEPS_EXPIRED_TOKEN))
        http_set_header(req, "WWW-Authenticate", BASIC_CHALLENGE);
    else
        challenge(req, scope_asked(req), ",error=\"invalid_token\"");
}

/* Clients ask for the scope by themselves, so people see this message when the limits of their own token
 * withhold it. The status is 401 even then, because another trust rule of a job may grant the scope. */
void oci_narrow(struct http_request *req, const char *name, enum oci_action action, bool needs_member)
{
    static const char *const rights[] = {
        [OCI_PULL] = "read", [OCI_PUSH] = "write", [OCI_OVERWRITE] = "write", [OCI_DELETE] = "delete"
    };
    const char *repository =
        needs_member ? "the member that receives the group's uploads" : "this repository";
    const char *advice = "cannot list the catalog";

    if (name)
        advice = arena_printf(&req->arena, "needs '%s' on %s", rights[action], repository);
    challenge(req, scope_text(&req->arena, name, action), ",error=\"insufficient_scope\"");
    oci_fail(req, 401, "UNAUTHORIZED",
             "this token's scope does not allow the request; a token limited to specific repositories %s",
             advice);
}

void oci_ping(struct http_request *req)
{
    if (req->method & (HTTP_M_GET | HTTP_M_HEAD))
        http_reply(req, 200, "application/json", "{}", 2);
    else
        oci_not_allowed(req, "GET, HEAD");
}

static void reply_token(struct http_request *req, const struct token_order *order)
{
    int64_t left_ms = order->expires_ms - order->issued_ms;
    char issued[32];

    http_set_header(req, "Cache-Control", "no-store");
    reply_done(req, 200,
               json_pack("{s:s, s:s, s:I, s:s, s:s}", "token", order->token, "access_token", order->token,
                         "expires_in", (json_int_t)((left_ms + 999) / 1000), "issued_at",
                         clock_rfc3339(order->issued_ms, issued), "scope", order->scope));
}

static void on_issued(struct http_request *req, enum err e, const struct why *why, struct token_order *orders,
                      void *arg)
{
    (void)arg;
    if (e)
        reply_fail(req, e, why);
    else
        reply_token(req, &orders[0]);
}

/* --- scopes: grants the allowed part of the requested scope --- */

enum { SCOPES_MOST = 50, SCOPE_BYTES = 4096 };

static bool is_asked(const char *actions, const char *word)
{
    size_t n = strlen(word);

    for (const char *at = actions; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL)
        if ((strncmp(at, word, n) == 0 && (at[n] == ',' || !at[n])) || strcmp(at, "*") == 0)
            return true;
    return false;
}

/* Splits "images/team/app" into repository and image. False: not an image's name. */
static bool image_of(struct arena *a, const char *name, const char **ret_repo, const char **ret_image)
{
    const char *slash = strchr(name, '/');

    *ret_repo = slash ? arena_strndup(a, name, (size_t)(slash - name)) : name;
    *ret_image = slash ? slash + 1 : "";
    return slash && oci_name_valid(*ret_image) && !strpbrk(*ret_repo, " ,:");
}

static void grant_actions(struct http_request *req, struct buf *b, const char *name, const char *actions)
{
    static const struct {
        const char *word;
        enum oci_action action;
    } words[] = {
        { "pull", OCI_PULL }, { "push", OCI_PUSH }, { "push", OCI_OVERWRITE }, { "delete", OCI_DELETE }
    };
    const char *repo, *image, *last = "";

    if (!image_of(&req->arena, name, &repo, &image))
        return;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (strcmp(last, words[i].word) == 0 || !is_asked(actions, words[i].word) ||
            !oci_may(req, repo, image, words[i].action))
            continue;
        (void)buf_printf(b, "%s%s",
                         *last ? ","
                               : arena_printf(&req->arena, "%srepository:%s:", b->length ? " " : "", name),
                         words[i].word);
        last = words[i].word;
    }
}

/* Clients ask for the name that they push to. If that is in a group, they need the rights to change the image
 * in the member that takes its uploads. */
static void grant_image(struct http_request *req, struct buf *b, const char *name, const char *actions)
{
    struct arena *a = &req->arena;
    const char *repo_name, *image;
    const struct repo *repo = image_of(a, name, &repo_name, &image) && may_see(req->principal, repo_name)
                                  ? registry_repo(worker_of(req)->registry, repo_name)
                                  : NULL;
    const struct repo *target = repo ? format_target(req, repo, REPO_WRITE) : NULL;

    grant_actions(req, b, name, actions);
    if (target != repo)
        grant_actions(req, b, arena_printf(a, "%s/%s", target->name, image),
                      arena_printf(a, "%s,%s", is_asked(actions, "push") ? "push" : "",
                                   is_asked(actions, "delete") ? "delete" : ""));
}

/* Grants one "type:name:actions". The type can have a class in parentheses. */
static void grant(struct http_request *req, struct buf *b, const char *asked)
{
    const char *name = strchr(asked, ':'), *actions = strrchr(asked, ':');
    size_t type = name ? strcspn(asked, "(:") : 0;

    if (!name || actions == name || strchr(asked, ' '))
        return;
    name = arena_strndup(&req->arena, name + 1, (size_t)(actions - name - 1));
    if (type == 10 && strncmp(asked, "repository", 10) == 0)
        grant_image(req, b, oci_full_name(&req->arena, oci_root_of_token(req), name), actions + 1);
    else if (type == 8 && strncmp(asked, "registry", 8) == 0 && strcmp(name, "catalog") == 0 &&
             may_catalog(req->principal, NULL))
        (void)buf_printf(b, "%sregistry:catalog:*", b->length ? " " : "");
}

/* A query can have several `scope` parameters, each with several scopes separated by spaces. */
static const char *scopes_granted(struct http_request *req)
{
    struct arena *a = &req->arena;
    unsigned left = SCOPES_MOST;
    const char *granted;
    struct buf b;

    buf_init(&b, SCOPE_BYTES);
    for (const char *at = req->query, *next; at && *at; at = next) {
        const char *end = at + strcspn(at, "&"), *value;
        next = *end ? end + 1 : NULL;
        if (strncmp(at, "scope=", 6) != 0 ||
            !(value = query_get(a, arena_strndup(a, at, (size_t)(end - at)), "scope")))
            continue;
        for (size_t n; *value && left && !buf_err(&b); value += n + (value[n] == ' '), left--)
            if ((n = strcspn(value, " ")))
                grant(req, &b, arena_strndup(a, value, n));
    }
    granted = buf_err(&b) ? "" : arena_strndup(a, b.data ? b.data : "", b.length);
    buf_free(&b);
    return granted;
}

/* An anonymous client has no password to fall back on. Its token allows only what anyone may do at the time
 * of each request, so it can outlast any pull. */
static int64_t token_lifetime_ms(struct http_request *req)
{
    const struct principal *user = req->principal;

    return user->anonymous ? ANONYMOUS_TOKEN_MS : worker_of(req)->config->image_token_s * 1000LL;
}

void oci_token(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct token_order *order;

    (void)repo, (void)values;
    http_set_header(req, "Docker-Distribution-API-Version", "registry/2.0");
    order = arena_alloc(&req->arena, sizeof *order);
    *order = (struct token_order){ .type = TOKEN_ACCESS,
                                   .lifetime_ms = token_lifetime_ms(req),
                                   .scope = scopes_granted(req) };
    auth_issue(worker_of(req)->auth, req, req->principal, order, 1, on_issued, NULL);
}
