/* SPDX-License-Identifier: Apache-2.0 */
/* Signs in to a remote by Basic, a configured token, or a registry's token flow: a 401 with a
 * Bearer challenge names a token service (realm), which gives a token for the remote's Basic
 * credentials, or without any. The challenge is remembered, so that requests for neighbouring paths
 * send the right token at once. */
#include <string.h>

#include "pantera/base/url.h"
#include "private.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"

enum { SIGN_INS = 3, HINT_LIFE_MS = 3600 * 1000, WARN_EVERY_MS = 60 * 1000, TOKEN_HEADER_BASIC = 2 };

/* --- remembered challenges --- */

/* A token is for one name. In registries' paths that is all but the last two segments
 * (NAME/manifests/TAG, NAME/blobs/DIGEST). This is only a guess: a wrong one costs a 401. */
static const char *place_of(struct arena *a, const char *path)
{
    size_t n = strcspn(path, "?");
    for (unsigned segments = 0; segments < 2; segments++) {
        while (n && path[n - 1] != '/')
            n--;
        n -= n > 0;
    }
    return arena_strndup(a, path, n);
}

/* The key under which tokens.c remembers that the remote has refused the configured token after Bearer. */
static const char *bare_key(struct upstream_private *p)
{
    return arena_printf(&p->arena, "bare\n%s", p->identity);
}

void signin_prepare(struct upstream_private *p)
{
    const struct upstream_request *r = p->request;
    const struct upstream_remote *remote = r->remote;
    struct arena *a = &p->arena;
    bool ours = strcmp(p->asked_origin, p->origin) == 0;
    const char *password = ours && remote->password ? remote->password : "";
    p->token = ours && remote->token ? arena_strdup(a, remote->token) : NULL;
    p->username = ours && remote->username ? arena_strdup(a, remote->username) : NULL;
    p->password = arena_strdup(a, password);
    p->uses_aws = ours && remote->aws;
    if (p->username) {
        const char *pair = arena_printf(a, "%s:%s", remote->username, password);
        p->basic = arena_printf(a, "Authorization: Basic %s", base64_encode(a, pair, strlen(pair)));
    }
    p->auth_host = remote->auth_host ? arena_strdup(a, remote->auth_host) : NULL;
    p->refuses_unknown = remote->refuses_unknown;
    p->identity = arena_printf(a, "%s\n%s\n%s", ours ? remote->url : p->asked_origin,
                               p->username ? p->username : "", password);
    p->hint = r->scope ? arena_printf(a, "hint\n%s\nscope %s", p->identity, r->scope)
                       : arena_printf(a, "hint\n%s\n%s", p->identity, place_of(a, r->path));
    p->challenge.scope = r->scope ? arena_strdup(a, r->scope) : NULL;
    const char *unused;
    p->token_prefix = remote->token_prefix;
    p->other_form = p->token && p->token_prefix;
    p->bare = p->other_form && tokens_get(a, bare_key(p), &unused);
}

static const char *token_key(struct upstream_private *p)
{
    return arena_printf(&p->arena, "token\n%s\n%s\n%s\n%s", p->identity, p->challenge.realm,
                        p->challenge.service, p->challenge.scope);
}

static const char *realm_key(struct upstream_private *p)
{
    return arena_printf(&p->arena, "realm\n%s", p->identity);
}

/* "realm\nservice" and perhaps "\nscope". */
static bool challenge_read(struct upstream_private *p, const char *text)
{
    size_t n = strcspn(text, "\n");
    if (!text[n])
        return false;
    const char *service = text + n + 1, *scope = service + strcspn(service, "\n");
    p->challenge.realm = arena_strndup(&p->arena, text, n);
    p->challenge.service = arena_strndup(&p->arena, service, (size_t)(scope - service));
    if (*scope)
        p->challenge.scope = scope + 1;
    return true;
}

static void challenge_keep(struct upstream_private *p)
{
    const struct challenge *c = &p->challenge;
    const char *realm = arena_printf(&p->arena, "%s\n%s", c->realm, c->service);
    tokens_put(realm_key(p), realm, HINT_LIFE_MS);
    tokens_put(p->hint, arena_printf(&p->arena, "%s\n%s", realm, c->scope), HINT_LIFE_MS);
}

static bool challenge_known(struct upstream_private *p)
{
    const char *text;
    if (tokens_get(&p->arena, p->hint, &text))
        return challenge_read(p, text);
    return p->challenge.scope && tokens_get(&p->arena, realm_key(p), &text) && challenge_read(p, text);
}

bool signin_conceals(const struct upstream_private *p, bool accepted)
{
    return (p->call.status == 401 || p->call.status == 403) && strcmp(p->url.origin, p->asked_origin) == 0 &&
           !p->dropped_credentials && (accepted || p->refuses_unknown || (!p->basic && !p->token));
}

/* The reason in a registry's JSON, or "". A server might repeat the secret in it. */
static const char *refusal_reason(struct upstream_private *p)
{
    struct arena *a = &p->arena;
    const json_t *body =
        json_in(a, json_read(p->answer.data ? p->answer.data : "", p->answer.length, 0, NULL));
    const json_t *first = json_array_get(json_object_get(body, "errors"), 0);
    const char *reason = json_string_at(first ? first : body, "message");
    const char *secrets[] = { p->basic ? strrchr(p->basic, ' ') + 1 : NULL, p->token, p->bearer,
                              p->password };

    if (!reason)
        reason = json_get_text(body, "error");
    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++)
        if (secrets[i] && *secrets[i])
            reason = text_replace(a, reason, secrets[i], "***");
    return arena_printf(a, "%.300s", reason);
}

/* Cached files hide expired credentials from clients, so the operator must hear of them. */
void signin_refused(struct upstream_private *p)
{
    const char *key = arena_printf(&p->arena, "warned\n%s", p->identity), *unused;
    bool were_sent = (p->basic || p->token) && strcmp(p->url.origin, p->asked_origin) == 0;
    bool were_accepted = p->bearer && !p->for_token;
    if (!were_sent || were_accepted)
        return;
    p->credentials_status = p->call.status;
    if (p->concealed || tokens_get(&p->arena, key, &unused))
        return;
    tokens_put(key, "yes", WARN_EVERY_MS);
    log_event(LOG_WARN, "upstream", "a remote rejected the configured credentials", "remote", "s",
              url_mask(&p->arena, p->remote_url), "reason", "s", refusal_reason(p), NULL);
}

/* --- the token service --- */

static void param(struct arena *a, const char **url, const char *name, const char *value)
{
    *url = arena_printf(a, "%s%c%s=%s", *url, strchr(*url, '?') ? '&' : '?', name,
                        percent_encode(a, value, false));
}

static const char *service_url(struct upstream_private *p)
{
    struct arena *a = &p->arena;
    const char *url = p->challenge.realm, *scope = p->challenge.scope;
    if (*p->challenge.service)
        param(a, &url, "service", p->challenge.service);
    while (*(scope += strspn(scope, " "))) { /* one parameter for each scope */
        size_t n = strcspn(scope, " ");
        param(a, &url, "scope", arena_strndup(a, scope, n));
        scope += n;
    }
    if (p->username)
        param(a, &url, "account", p->username);
    return url;
}

/* The remote chooses the realm: credentials go to another host only if it is configured. */
static bool may_sign_in(const struct upstream_private *p, const char *host)
{
    return !p->basic || strcmp(host, p->remote_host) == 0 ||
           (p->auth_host && strcmp(host, p->auth_host) == 0);
}

static bool on_data(struct client_request *call, const void *data, size_t size)
{
    struct upstream_private *p = call->arg;
    if (buf_add(&p->answer, data, size) != OK && !p->enough) {
        p->enough = true;
        client_cancel(call);
    }
    return true;
}

static void on_done(struct client_request *call);

static void token_ask(struct upstream_private *p, const char *basic)
{
    const char **headers = arena_alloc(&p->arena, 4 * sizeof *headers);
    headers[0] = "User-Agent: pantera/" PANTERA_VERSION;
    headers[1] = "Accept: application/json";
    headers[TOKEN_HEADER_BASIC] = basic;
    p->for_token = true;
    request_send(p, "GET", &p->token_url, headers,
                 &(struct request_hooks){ .on_data = on_data, .on_done = on_done });
}

void signin_fetch(struct upstream_private *p)
{
    struct client_url url;
    bool secure = strncmp(p->asked_origin, "https:", 6) == 0;
    if (client_url(&p->arena, NULL, service_url(p), &url, NULL) || (secure && !url.secure)) {
        request_end(p, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED,
                    "the URL of its token service is invalid or insecure");
        return;
    }
    if (!may_sign_in(p, url.host)) {
        request_end(
            p, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED,
            arena_printf(
                &p->arena,
                "the upstream asks for the username and password to be sent to %.100s; to allow that, "
                "set the remote's auth_host (--remote-auth-host) to that host",
                url.host));
        return;
    }
    p->token_fetched = true;
    p->token_url = url;
    token_ask(p, p->basic);
}

/* As for files, credentials follow a redirect only within one server. */
static void token_follow(struct upstream_private *p)
{
    const char *origin = p->token_url.origin, *basic = p->call.headers[TOKEN_HEADER_BASIC];
    near_note(p);
    if (request_follow(p, &p->token_url))
        token_ask(p, strcmp(origin, p->token_url.origin) == 0 ? basic : NULL);
}

static void on_done(struct client_request *call)
{
    struct upstream_private *p = call->arg;
    const char *token;
    int64_t life;
    p->calling = false;
    if (request_canceled(p))
        return;
    if (call->err && !p->enough) {
        request_failed(p);
    } else if (request_is_redirected(p)) {
        token_follow(p);
    } else if (call->status == 429 || call->status >= 500) {
        request_service_failed(p, "its token service", call->status,
                               retry_after_parse(client_header(call, "retry-after"), clock_wall_ms()));
    } else if (call->status >= 300) {
        p->concealed = signin_conceals(p, false);
        signin_refused(p);
        request_end(p, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED, "its token service denied the token request");
    } else if (p->enough || !token_answer_parse(&p->arena, p->answer.data ? p->answer.data : "",
                                                p->answer.length, &token, &life)) {
        request_end(p, UPSTREAM_FAILED, ERR_UPSTREAM, "its token service returned an invalid token");
    } else {
        int64_t margin = life / 5 < 30000 ? life / 5 : 30000; /* clocks differ, answers take time */
        tokens_put(token_key(p), token, life - margin);
        challenge_keep(p);
        p->bearer = token;
        request_hop(p);
    }
}

/* Finds a cached token, or fetches one. False: it is being fetched, or the request has ended. */
static bool token_find(struct upstream_private *p)
{
    const char *key = token_key(p), *cached;
    if (tokens_get(&p->arena, key, &cached)) {
        if (!p->bearer || strcmp(p->bearer, cached) != 0) {
            p->bearer = cached;
            return true;
        }
        tokens_drop(key); /* the remote has just refused it */
    }
    signin_fetch(p);
    return false;
}

bool signin_begin(struct upstream_private *p)
{
    if (p->uses_aws)
        return aws_begin(p);
    if (p->token || strcmp(p->url.origin, p->asked_origin) != 0 || !challenge_known(p))
        return true;
    return token_find(p);
}

/* A realm that is not a URL is only a label (RFC 6750), so that 401 is an ordinary refusal. */
static bool challenge_find(struct upstream_private *p)
{
    struct challenge found;
    const char *value;
    size_t at = 0;
    while (p->call.status == 401 && (value = client_header_next(&p->call, "www-authenticate", &at)))
        if (challenge_parse(&p->arena, value, &found) && url_after_scheme(found.realm)) {
            p->challenge = found;
            return true;
        }
    return false;
}

/* A redirect has led to another registry. From here on the request is an anonymous one to that registry. */
static void identity_drop(struct upstream_private *p)
{
    p->dropped_credentials = p->dropped_credentials || p->basic || p->token;
    p->basic = p->token = p->bearer = p->username = p->password = NULL;
    p->uses_aws = p->other_form = p->token_fetched = false;
    p->sign_ins = 0;
    p->asked_origin = p->url.origin;
    p->identity = arena_printf(&p->arena, "%s\n\n", p->asked_origin);
    p->hint = arena_printf(&p->arena, "hint\n%s\n%s", p->identity, place_of(&p->arena, p->url.text));
}

bool signin_challenged(struct upstream_private *p)
{
    if (p->call.status != 401 && p->call.status != 403)
        return false;
    if (strcmp(p->url.origin, p->asked_origin) != 0) {
        if (!challenge_find(p))
            return false;
        identity_drop(p);
        return true;
    }
    if (p->uses_aws)
        return !p->sign_ins && aws_renews(p);
    if (p->token)
        return p->other_form;
    if ((p->token_fetched && p->sign_ins > 0) || p->sign_ins >= SIGN_INS)
        return false; /* the remote has refused a fresh token */
    return challenge_find(p);
}

/* Sends the configured token in its other form. Later requests begin with that form. */
static void token_form_change(struct upstream_private *p)
{
    p->other_form = false;
    p->bare = !p->bare;
    if (p->bare)
        tokens_put(bare_key(p), "yes", HINT_LIFE_MS);
    else
        tokens_drop(bare_key(p));
    request_hop(p);
}

void signin_answer(struct upstream_private *p)
{
    p->sign_ins++;
    if (p->uses_aws) {
        if (aws_begin(p))
            request_hop(p);
    } else if (p->other_form) {
        token_form_change(p);
    } else if (token_find(p)) {
        challenge_keep(p);
        request_hop(p);
    }
}
