/* SPDX-License-Identifier: Apache-2.0 */
/* Signs in to ECR and CodeArtifact: trades the node's AWS credentials for a registry's token, and renews it.
 *
 * A token opens all that the node's role may read. So only the operator's list decides which servers get one,
 * and only the node's environment decides where AWS is. A remote chooses neither.
 *
 * A login holds one registry's token on one worker. Requests that need the token share one attempt:
 *
 *     aws_begin -> attempt_start -> on_credentials -> token_request -> on_token_answer -> attempt_end */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/blob/credentials.h"
#include "private.h"

enum {
    LIFE_MIN_MS = 1000,
    LIFE_MAX_MS = 12 * 3600 * 1000,
    RETRY_MS = 2000,         /* after a failure of AWS */
    DISTRUST_MS = 60 * 1000, /* a registry's refusals replace the token at most so often */
    ANSWER_MS = 10000,
    ACCOUNT_DIGITS = 12,
};

struct aws_registry {
    const char *origin, *region;
    const char *domain, *owner; /* of CodeArtifact; NULL: ECR */
};

/* One registry's token on one worker. All times are monotonic. */
struct aws_login {
    struct aws_login *next;
    struct upstream *upstream;
    struct arena arena;
    struct aws_registry registry;
    struct credentials *credentials;
    char *token;
    uint64_t expires_ms, renew_at_ms, distrust_at_ms;
    /* the current or last attempt */
    bool is_fetching;
    struct arena attempt;
    struct credentials_wait wait;
    struct client_request call;
    struct buf answer;
    int status;       /* of a failure; 0: AWS has not answered */
    int64_t pause_ms; /* its Retry-After */
};

/* --- the operator's list --- */

static const char *const *allowed_urls;

/* Reads ACCOUNT.dkr.ecr.REGION.* and DOMAIN-ACCOUNT.d.codeartifact.REGION.*, also with FIPS or dual stack. */
static bool registry_parse(struct arena *a, const char *text, struct aws_registry *ret)
{
    static const struct {
        const char *labels;
        bool has_domain;
    } services[] = { { ".dkr.ecr.", false },      { ".dkr.ecr-fips.", false },  { ".dkr-ecr.", false },
                     { ".dkr-ecr-fips.", false }, { ".d.codeartifact.", true }, { ".codeartifact.", true } };
    struct client_url url;

    if (client_url(a, NULL, text, &url, NULL) != OK ||
        !(url.secure || text_has_suffix(url.host, ".localhost")))
        return false;
    if (strcmp(url.text, client_url_join(a, url.text, "/")) != 0)
        return false; /* a path would look like a limit, but a token is for the whole server */
    size_t first = strcspn(url.host, ".");
    for (size_t i = 0; i < sizeof services / sizeof *services; i++) {
        if (strncmp(url.host + first, services[i].labels, strlen(services[i].labels)) != 0)
            continue;
        const char *region = url.host + first + strlen(services[i].labels);
        *ret = (struct aws_registry){ .origin = url.origin,
                                      .region = arena_strndup(a, region, strcspn(region, ".")) };
        if (!services[i].has_domain)
            return first == ACCOUNT_DIGITS;
        if (first <= ACCOUNT_DIGITS + 1)
            return false;
        ret->domain = arena_strndup(a, url.host, first - ACCOUNT_DIGITS - 1);
        ret->owner = arena_strndup(a, url.host + first - ACCOUNT_DIGITS, ACCOUNT_DIGITS);
        return true;
    }
    return false;
}

enum err upstream_allow_aws(const char *const *urls, struct why *why)
{
    struct aws_registry registry;
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    for (const char *const *url = urls; url && *url && e == OK; url++)
        if (!registry_parse(&a, *url, &registry))
            e = fail_input(
                why, *url,
                "'%.120s' must be the https:// URL of an ECR or CodeArtifact registry, without a path", *url);
    arena_release(&a);
    allowed_urls = urls;
    return e;
}

/* NULL: the operator has not listed `origin`. */
static struct aws_login *login_find(struct upstream *u, const char *origin)
{
    struct aws_login *login = u->aws_logins;

    if (!login) {
        for (const char *const *url = allowed_urls; url && *url; url++) {
            login = calloc(1, sizeof *login);
            check(login != NULL);
            arena_init(&login->arena);
            arena_init(&login->attempt);
            check(registry_parse(&login->arena, *url, &login->registry));
            login->credentials = credentials_new(u->loop, u->client, NULL, login->registry.region);
            login->upstream = u;
            login->next = u->aws_logins;
            u->aws_logins = login;
        }
    }
    while (login && strcmp(login->registry.origin, origin) != 0)
        login = login->next;
    return login;
}

void aws_logins_free(struct upstream *u)
{
    while (u->aws_logins) {
        struct aws_login *login = u->aws_logins;
        u->aws_logins = login->next;
        credentials_cancel(login->credentials, &login->wait);
        credentials_free(login->credentials);
        arena_release(&login->arena);
        arena_release(&login->attempt);
        buf_free(&login->answer);
        free(login->token);
        free(login);
    }
}

/* --- requests that need the token --- */

/* CodeArtifact's token is the password of the user "aws". ECR's token is a pair in base64 already. */
static const char *authorization_of(struct upstream_private *p)
{
    struct arena *a = &p->arena;
    const char *token = p->aws_login->token, *pair = arena_printf(a, "aws:%s", token);

    if (p->aws_login->registry.domain)
        token = base64_encode(a, pair, strlen(pair));
    return arena_printf(a, "Authorization: Basic %s", token);
}

/* False: there is no valid token, and the request has ended. */
static bool token_take(struct upstream_private *p)
{
    const struct aws_login *login = p->aws_login;

    if (clock_mono_ms() < login->expires_ms) {
        p->basic = authorization_of(p);
        p->password = arena_strdup(&p->arena, login->token);
        return true;
    }
    if (login->status == 429 || login->status >= 500) {
        request_service_failed(p, "AWS", login->status, login->pause_ms);
    } else if (login->status >= 400) {
        p->credentials_status = login->status;
        request_end(p, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED,
                    "AWS denied this node's token request; see the server log for the reason");
    } else {
        request_end(p, UPSTREAM_FAILED, ERR_UPSTREAM,
                    "this node could not get a token from AWS; see the server log for the reason");
    }
    return false;
}

/* A request's callbacks can change the list of requests, so each search begins at its head. */
static void attempt_end(struct aws_login *login)
{
    login->is_fetching = false;
    while (!login->is_fetching) {
        struct upstream_private *p = login->upstream->all;
        while (p && !(p->waits_for_aws && p->aws_login == login && !p->posted))
            p = p->next;
        if (!p)
            return;
        p->waits_for_aws = false;
        if (token_take(p))
            request_hop(p);
    }
}

/* --- GetAuthorizationToken --- */

/* AWS names accounts and roles in its reasons, so only the log gets them. */
static void attempt_fail(struct aws_login *login, const char *reason)
{
    log_event(LOG_WARN, "upstream", "cannot get a token from AWS", "remote", "s", login->registry.origin,
              "reason", "s", reason, NULL);
    login->renew_at_ms = clock_mono_ms() + (uint64_t)(login->pause_ms ? login->pause_ms : RETRY_MS);
    attempt_end(login);
}

static bool token_keep(struct aws_login *login, const json_t *answer)
{
    const json_t *data =
        login->registry.domain ? answer : json_array_get(json_object_get(answer, "authorizationData"), 0);
    const json_t *expiry = json_object_get(data, login->registry.domain ? "expiration" : "expiresAt");
    const char *token = json_get_text(data, "authorizationToken");
    double life_ms = json_number_value(expiry) * 1000 - (double)clock_wall_ms();

    if (!*token || !header_text(token))
        return false;
    if (!json_is_number(expiry) || life_ms > LIFE_MAX_MS)
        life_ms = LIFE_MAX_MS;
    if (life_ms < LIFE_MIN_MS)
        life_ms = LIFE_MIN_MS;
    free(login->token);
    login->token = strdup(token);
    check(login->token != NULL);
    login->expires_ms = clock_mono_ms() + (uint64_t)life_ms;
    login->renew_at_ms = clock_mono_ms() + (uint64_t)life_ms / 2;
    return true;
}

static bool on_token_data(struct client_request *call, const void *data, size_t size)
{
    struct aws_login *login = call->arg;

    buf_add(&login->answer, data, size);
    return true;
}

static void on_token_answer(struct client_request *call)
{
    struct aws_login *login = call->arg;
    struct arena *a = &login->attempt;
    const json_t *answer =
        json_in(a, json_read(login->answer.data ? login->answer.data : "", login->answer.length, 0, NULL));
    const char *type = json_get_text(answer, "__type");

    if (call->err == ERR_CANCELED)
        return; /* the worker ends, and upstream_free ends the waiting requests */
    if (call->err != OK) {
        attempt_fail(login, why_text(&call->why, call->err));
    } else if (call->status == 200 && token_keep(login, answer)) {
        attempt_end(login);
    } else {
        login->status = strstr(type, "Throttl") ? 429 : call->status; /* ECR throttles with 400 */
        login->pause_ms = retry_after_parse(client_header(call, "retry-after"), clock_wall_ms());
        /* Later lines can quote our request, with the session's token. */
        const char *message =
            json_get_text(answer, json_object_get(answer, "Message") ? "Message" : "message");
        attempt_fail(login, arena_printf(a, "%d %.80s %.400s", call->status, type,
                                         arena_strndup(a, message, strcspn(message, "\n"))));
    }
}

/* "https://host", from the variables that the tools of AWS read too. */
static const char *endpoint_of(struct arena *a, const struct aws_registry *registry)
{
    const char *url = getenv(registry->domain ? "AWS_ENDPOINT_URL_CODEARTIFACT" : "AWS_ENDPOINT_URL_ECR");

    if (url && *url)
        return arena_strndup(a, url, strlen(url) - (text_has_suffix(url, "/") ? 1 : 0));
    return arena_printf(a, "https://%s",
                        aws_host(a, registry->domain ? "codeartifact" : "api.ecr", registry->region));
}

static const char *const *headers_sign(struct arena *a, struct sigv4_request request, const char *body,
                                       const struct sigv4_keys *keys)
{
    enum { HEADERS_MAX = 7 };
    const char **headers = arena_alloc(a, (HEADERS_MAX + 1) * sizeof *headers), **next = headers;
    unsigned char digest[32];
    char hash[65], date[17];

    sha256(body, strlen(body), digest);
    hex_encode(digest, sizeof digest, hash);
    request.payload_hash = hash;
    request.wall_ms = clock_wall_ms();
    sigv4_date(request.wall_ms, date);
    for (const char *const *header = request.headers; header && *header; header++)
        *next++ = *header;
    *next++ = arena_printf(a, "Host: %s", request.host);
    *next++ = arena_printf(a, "x-amz-content-sha256: %s", hash);
    *next++ = arena_printf(a, "x-amz-date: %s", date);
    *next++ = arena_printf(a, "Authorization: %s", sigv4_authorization(a, &request, keys));
    if (keys->token)
        *next = arena_printf(a, "x-amz-security-token: %s", keys->token);
    return headers;
}

static void token_request(struct aws_login *login, const struct sigv4_keys *keys)
{
    static const char *const ecr_headers[] = {
        "content-type:application/x-amz-json-1.1",
        "x-amz-target:AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken", NULL
    };
    struct arena *a = &login->attempt;
    const struct aws_registry *registry = &login->registry;
    const char *endpoint = endpoint_of(a, registry), *body = registry->domain ? "" : "{}";
    struct sigv4_request request = { .method = "POST",
                                     .host = path_file_name(endpoint),
                                     .region = registry->region };
    struct why why = { "" };

    if (registry->domain) {
        request.service = "codeartifact";
        request.path = "/v1/authorization-token";
        request.query = arena_printf(a, "domain=%s&domain-owner=%s", registry->domain, registry->owner);
    } else {
        request.service = "ecr";
        request.path = "/";
        request.query = "";
        request.headers = ecr_headers;
    }
    login->call = (struct client_request){
        .method = request.method,
        .url = arena_printf(a, "%s%s%s%s", endpoint, request.path, *request.query ? "?" : "", request.query),
        .headers = headers_sign(a, request, body, keys),
        .body = body,
        .body_size = strlen(body),
        .total_timeout_ms = ANSWER_MS,
        .on_data = on_token_data,
        .on_done = on_token_answer,
        .arg = login,
    };
    if (client_submit(login->upstream->client, &login->call, &why) != OK)
        attempt_fail(login, why.text);
}

static void on_credentials(struct credentials_wait *wait, enum err e, const struct why *why)
{
    struct aws_login *login = container_of(wait, struct aws_login, wait);
    struct sigv4_keys keys;

    if (e != OK)
        attempt_fail(login, why_text(why, e));
    else if (credentials_now(login->credentials, &keys))
        token_request(login, &keys);
    else
        attempt_fail(login, "the node's AWS credentials have expired");
}

static void attempt_start(struct aws_login *login)
{
    login->is_fetching = true;
    login->status = 0;
    login->pause_ms = 0;
    arena_reset(&login->attempt);
    buf_free(&login->answer);
    buf_init(&login->answer, TOKEN_TEXT_MOST);
    login->wait.on_ready = on_credentials;
    credentials_wait(login->credentials, &login->wait);
}

bool aws_begin(struct upstream_private *p)
{
    struct aws_login *login = login_find(p->owner, p->origin);
    uint64_t now_ms = clock_mono_ms();

    if (!login) {
        request_end(p, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED,
                    "AWS authentication is not allowed until an operator adds this upstream to "
                    "meta.http_client.aws_upstreams on each node");
        return false;
    }
    if (!login->is_fetching && now_ms >= login->renew_at_ms)
        attempt_start(login);
    p->aws_login = login;
    /* A valid token serves during its renewal, except for a request that the registry has just refused. */
    p->waits_for_aws = login->is_fetching && (p->sign_ins || now_ms >= login->expires_ms);
    return !p->waits_for_aws && token_take(p);
}

bool aws_renews(struct upstream_private *p)
{
    struct aws_login *login = p->aws_login;

    if (login->is_fetching || strcmp(p->password, login->token) != 0)
        return true;
    if (clock_mono_ms() < login->distrust_at_ms)
        return false;
    login->distrust_at_ms = clock_mono_ms() + DISTRUST_MS;
    attempt_start(login);
    return true;
}
