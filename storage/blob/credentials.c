/* SPDX-License-Identifier: Apache-2.0 */
/* The chain of credentials. An attempt tries the sources in AWS's order and stops at the first that
 * applies:
 *
 *   alias | env ──> web identity (token file on the pool ──> STS) ──> shared file (pool) ──>
 *   container (token file on the pool ──> agent) ──> IMDSv2 (token ──> role name ──> keys) ──> nothing found
 *
 * If that source fails, the attempt ends: using another identity would hide the failure.
 *
 * Azure and Google have no chain, only a workload identity (bearer.h) or a fixed key. */
#include "pantera/blob/credentials.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "answer.h"
#include "bearer.h"
#include "issued_keys.h"
#include "pantera/base/buf.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "store.h"

enum {
    ANSWER_BYTES = 64 << 10,
    FILE_BYTES = 256 << 10,
    REFRESH_BEFORE_MS = 5 * 60 * 1000,
    RETRY_MS = 15 * 1000,         /* wait after a failed renewal of keys that are still valid */
    FILE_GOOD_MS = 5 * 60 * 1000, /* a shared file may be rotated: look again */
    BEARER_SECONDS_MOST = 86400,
};

enum source {
    SOURCE_BASIC,
    SOURCE_DEFAULT,
    SOURCE_PROFILE,
    SOURCE_WEB_IDENTITY,
    SOURCE_CONTAINER,
    SOURCE_IMDS,
    SOURCE_BEARER
};

struct credentials {
    struct loop *loop;
    struct client *client;
    enum source source;
    const struct bearer_source *bearer; /* of SOURCE_BEARER */
    bool uses_proxy; /* the current request may; a proxy must not see the secrets of local agents */
    char *region, *profile;
    json_t *config; /* or NULL */
    const struct kind *kind;
    struct issued_keys keys;
    int64_t retry_at_ms; /* wall clock */
    bool stale;          /* the store has refused them as expired */
    /* the current attempt */
    bool fetching, freed, requesting;
    struct credentials_wait *waiters;
    struct work work;
    char *role_arn, *token_file, *shared_file, *file_text,
        *container_token; /* used by the pool while it runs */
    struct task later;
    struct client_request request;
    struct arena arena; /* of the attempt */
    struct buf answer;
    const char *imds_token;
    bool source_exists; /* the environment names the source, so its silence may pass */
    void (*on_answer)(struct credentials *c, int status);
};

/* --- results --- */

static void credentials_destroy(struct credentials *c)
{
    issued_keys_clear(&c->keys);
    free(c->region);
    json_decref(c->config);
    free(c->profile);
    free(c->role_arn);
    free(c->token_file);
    free(c->shared_file);
    free(c->file_text);
    arena_release(&c->arena);
    buf_free(&c->answer);
    free(c);
}

/* Ends an attempt and calls its waiters. This never happens inside credentials_wait, because every
 * attempt ends in a callback of the loop, the pool or the client. */
static void finish(struct credentials *c, enum err e, const struct why *why)
{
    struct credentials_wait *w = c->waiters;
    c->fetching = false;
    c->waiters = NULL;
    arena_reset(&c->arena);
    buf_clear(&c->answer);
    if (e != OK)
        c->retry_at_ms = clock_wall_ms() + RETRY_MS;
    while (w) {
        struct credentials_wait *next = w->next;
        w->on_ready(w, e, why);
        w = next;
    }
}

static void finish_failed(struct credentials *c, enum err e, const char *text)
{
    struct why why;
    finish(c, fail(&why, e, "%s: %s", c->bearer ? c->bearer->name : "AWS credentials", text), &why);
}

/* A successful response is never quoted, because it may contain keys. */
static void finish_rejected(struct credentials *c, enum err e, const char *text)
{
    int status = c->request.status;
    const char *explanation = status >= 400 ? answer_issuer_explanation(&c->arena, &c->answer) : "";
    finish_failed(
        c, e,
        arena_printf(&c->arena, "%s (HTTP %d)%s%s", text, status, *explanation ? ": " : "", explanation));
}

static void finish_keys(struct credentials *c, const char *access, const char *secret, const char *token,
                        int64_t expires_ms)
{
    if (!access || !*access || !secret || !*secret) {
        finish_failed(c, ERR_STORE_DOWN, "the credential source returned no access key or secret key");
        return;
    }
    issued_keys_set(&c->keys, access, secret, token, expires_ms);
    if (c->answer.length) /* A service has issued them. */
        issued_keys_share(c->kind, &c->keys);
    c->stale = false;
    finish(c, OK, NULL);
}

/* "2026-01-02T03:04:05Z"; an hour from now if `text` is not a time. */
static int64_t parse_time(const char *text)
{
    struct tm tm = { .tm_isdst = 0 };
    const char *end = text ? strptime(text, "%Y-%m-%dT%H:%M:%S", &tm) : NULL;
    return end ? (int64_t)timegm(&tm) * 1000 : clock_wall_ms() + 3600 * 1000;
}

/* --- asking over HTTP --- */

static bool on_data(struct client_request *r, const void *data, size_t size)
{
    struct credentials *c = r->arg;
    buf_add(&c->answer, data, size); /* too much data: on_done sees the buffer's error */
    return true;
}

static void on_done(struct client_request *r)
{
    struct credentials *c = r->arg;
    c->requesting = false;
    if (c->freed)
        credentials_destroy(c);
    else if (r->err != OK)
        finish_failed(c, c->source_exists ? ERR_AGAIN : ERR_STORE_DOWN, r->why.text);
    else if (r->status == 429 || (r->status >= 500 && r->status != 501))
        finish_rejected(c, ERR_AGAIN, "the credential source has failed");
    else if (buf_err(&c->answer) != OK)
        finish_failed(c, ERR_STORE_DOWN, "the response is too large");
    else
        c->on_answer(c, r->status);
}

static void ask(struct credentials *c, const char *method, const char *url, const char *header,
                const char *body, void (*on_answer)(struct credentials *c, int status))
{
    struct why why;
    const char **headers = arena_alloc(&c->arena, 2 * sizeof *headers);
    headers[0] = header;
    buf_clear(&c->answer);
    c->on_answer = on_answer;
    c->request = (struct client_request){
        .method = method,
        .url = url,
        .headers = headers,
        .body = body,
        .body_size = body ? strlen(body) : 0,
        .direct = !c->uses_proxy,
        .connect_timeout_ms = 2000,
        .stall_timeout_ms = 5000,
        .total_timeout_ms = 10000,
        .on_data = on_data,
        .on_done = on_done,
        .arg = c,
    };
    if (client_submit(c->client, &c->request, &why) == OK)
        c->requesting = true;
    else
        finish_failed(c, ERR_STORE_DOWN, why.text);
}

static const char *environment(const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : NULL;
}

char *aws_host(struct arena *a, const char *service, const char *region)
{
    return arena_printf(a, "%s.%s.amazonaws.com%s", service, region,
                        strncmp(region, "cn-", 3) == 0 ? ".cn" : "");
}

/* --- IMDSv2 --- */

static const char *imds_url(struct credentials *c, const char *path)
{
    const char *base = environment("AWS_EC2_METADATA_SERVICE_ENDPOINT");
    base = base ? base : "http://169.254.169.254";
    size_t n = strlen(base);
    return arena_printf(&c->arena, "%.*s%s", (int)(base[n - 1] == '/' ? n - 1 : n), base, path);
}

/* The metadata service and the agents of containers answer in the same form. */
static void on_json_keys(struct credentials *c, int status)
{
    json_t *o = status == 200 ? json_loadb(c->answer.data, c->answer.length, 0, NULL) : NULL;
    if (!o) {
        finish_rejected(c, ERR_STORE_DOWN,
                        c->source_exists ? "the container credentials agent returned no keys"
                                         : "the metadata service returned no keys");
        return;
    }
    finish_keys(c, json_string_value(json_object_get(o, "AccessKeyId")),
                json_string_value(json_object_get(o, "SecretAccessKey")),
                json_string_value(json_object_get(o, "Token")),
                parse_time(json_string_value(json_object_get(o, "Expiration"))));
    json_decref(o);
}

static void on_imds_role(struct credentials *c, int status)
{
    char *role = arena_strndup(&c->arena, c->answer.data ? c->answer.data : "", c->answer.length);
    role[strcspn(role, "\r\n")] = 0;
    if (status != 200 || !name_valid(role)) {
        finish_failed(c, ERR_STORE_DOWN, "the instance metadata service returned no IAM role");
        return;
    }
    ask(c, "GET", imds_url(c, arena_printf(&c->arena, "/latest/meta-data/iam/security-credentials/%s", role)),
        c->imds_token, NULL, on_json_keys);
}

static void on_imds_token(struct credentials *c, int status)
{
    if (status != 200 || c->answer.length == 0 || memchr(c->answer.data, '\n', c->answer.length)) {
        finish_failed(c, ERR_STORE_DOWN, "the instance metadata service returned no session token");
        return;
    }
    c->imds_token =
        arena_printf(&c->arena, "X-aws-ec2-metadata-token: %.*s", (int)c->answer.length, c->answer.data);
    ask(c, "GET", imds_url(c, "/latest/meta-data/iam/security-credentials/"), c->imds_token, NULL,
        on_imds_role);
}

static void start_imds(struct credentials *c)
{
    const char *off = environment("AWS_EC2_METADATA_DISABLED");
    if (off && strcasecmp(off, "true") == 0)
        finish_failed(
            c, ERR_STORE_DOWN,
            "not found in the storage configuration, the environment or the shared credentials file");
    else
        ask(c, "PUT", imds_url(c, "/latest/api/token"), "X-aws-ec2-metadata-token-ttl-seconds: 21600", NULL,
            on_imds_token);
}

/* --- web identity: AssumeRoleWithWebIdentity --- */

static void on_sts(struct credentials *c, int status)
{
    const struct buf *xml = &c->answer;
    if (status != 200) {
        char *code = answer_text(&c->arena, xml, "Code");
        bool passing = code && (strcmp(code, "IDPCommunicationError") == 0 || strstr(code, "Throttl"));
        finish_rejected(c, passing ? ERR_AGAIN : ERR_STORE_DOWN,
                        arena_printf(&c->arena, "STS returned %.80s", code ? code : "an error"));
        return;
    }
    finish_keys(c, answer_text(&c->arena, xml, "AccessKeyId"), answer_text(&c->arena, xml, "SecretAccessKey"),
                answer_text(&c->arena, xml, "SessionToken"),
                parse_time(answer_text(&c->arena, xml, "Expiration")));
}

static void ask_sts(struct credentials *c)
{
    const char *endpoint = environment("AWS_ENDPOINT_URL_STS");
    const char *session = environment("AWS_ROLE_SESSION_NAME");
    c->file_text[strcspn(c->file_text, "\r\n")] = 0;
    const char *url = endpoint
                          ? arena_printf(&c->arena, "%s/", endpoint)
                          : arena_printf(&c->arena, "https://%s/", aws_host(&c->arena, "sts", c->region));
    const char *body = arena_printf(&c->arena,
                                    "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=%s"
                                    "&RoleSessionName=%s&WebIdentityToken=%s",
                                    percent_encode(&c->arena, c->role_arn, false),
                                    percent_encode(&c->arena, session ? session : "pantera", false),
                                    percent_encode(&c->arena, c->file_text, false));
    c->source_exists = c->uses_proxy = true;
    ask(c, "POST", url, "Content-Type: application/x-www-form-urlencoded", body, on_sts);
}

/* --- files, on the pool --- */

/* Reads `path` whole, up to the cap; NULL if it can't be read. */
static char *read_file(const char *path)
{
    FILE *f = fopen(path, "re");
    char *text = f ? calloc(1, FILE_BYTES + 1) : NULL;
    if (text && fread(text, 1, FILE_BYTES, f) == 0) {
        free(text);
        text = NULL;
    }
    if (f)
        fclose(f);
    return text;
}

/* --- the agent of a container: EKS Pod Identity, ECS --- */

static const char *container_url(struct credentials *c)
{
    const char *path = environment("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    return path ? arena_printf(&c->arena, "http://169.254.170.2%s", path)
                : environment("AWS_CONTAINER_CREDENTIALS_FULL_URI");
}

/* The token is a secret. Without TLS it may go only to this machine or to the addresses of the agents. */
static bool container_url_allowed(struct credentials *c, const char *text)
{
    static const char *const hosts[] = { "localhost", "::1", "169.254.170.2", "169.254.170.23",
                                         "fd00:ec2::23" };
    struct client_url url;
    if (client_url(&c->arena, NULL, text, &url, NULL))
        return false;
    for (size_t i = 0; i < sizeof hosts / sizeof *hosts; i++)
        if (strcmp(url.host, hosts[i]) == 0)
            return true;
    return url.secure || (strncmp(url.host, "127.", 4) == 0 && !url.host[strspn(url.host, "0123456789.")]);
}

static void ask_container(struct credentials *c, const char *token)
{
    const char *url = container_url(c);
    c->source_exists = true;
    if (!container_url_allowed(c, url))
        finish_failed(c, ERR_STORE_DOWN,
                      "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, or point to this machine or the "
                      "container agent");
    else
        ask(c, "GET", url,
            token ? arena_printf(&c->arena, "Authorization: %.*s", (int)strcspn(token, "\r\n"), token) : NULL,
            NULL, on_json_keys);
}

static void container_token_run(struct work *work)
{
    struct credentials *c = container_of(work, struct credentials, work);
    c->container_token = read_file(c->token_file);
}

static void on_container_token(struct work *work)
{
    struct credentials *c = container_of(work, struct credentials, work);
    char *token = c->container_token;
    c->container_token = NULL;
    if (c->freed)
        credentials_destroy(c);
    else if (token)
        ask_container(c, token);
    else
        finish_failed(c, ERR_STORE_DOWN, "cannot read the file in AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    free(token);
}

/* The token file is read for each attempt, because Kubernetes replaces it before it expires. */
static void start_container(struct credentials *c)
{
    const char *file = environment("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    if (!container_url(c) && c->source == SOURCE_CONTAINER) {
        finish_failed(c, ERR_STORE_DOWN, "AWS_CONTAINER_CREDENTIALS_FULL_URI or _RELATIVE_URI is not set");
    } else if (!container_url(c)) {
        start_imds(c);
    } else if (file) {
        free(c->token_file);
        c->token_file = strdup(file);
        work_submit(&c->work, c->loop, container_token_run, on_container_token);
    } else {
        ask_container(c, environment("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
    }
}

/* --- the token of a web identity, and the shared file --- */

static void files_run(struct work *work)
{
    struct credentials *c = container_of(work, struct credentials, work);
    c->file_text = read_file(c->token_file ? c->token_file : c->shared_file);
}

static char *trim(char *text)
{
    text += strspn(text, " \t\r");
    size_t n = strlen(text);
    while (n > 0 && strchr(" \t\r", text[n - 1]))
        text[--n] = 0;
    return text;
}

/* The INI dialect of ~/.aws/credentials: [profile], key = value, # and ; begin comments. */
static bool parse_shared(char *text, const char *profile, const char **access, const char **secret,
                         const char **token)
{
    bool inside = false, found = false;
    char *save = NULL;
    for (char *line = strtok_r(text, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
        line = trim(line);
        if (line[0] == '[') {
            line[strcspn(line, "]")] = 0;
            inside = strcmp(trim(line + 1), profile) == 0;
            found = found || inside;
            continue;
        }
        char *equals = strchr(line, '=');
        if (!inside || !equals || line[0] == '#' || line[0] == ';')
            continue;
        *equals = 0;
        const char *name = trim(line), *value = trim(equals + 1);
        if (strcmp(name, "aws_access_key_id") == 0)
            *access = value;
        else if (strcmp(name, "aws_secret_access_key") == 0)
            *secret = value;
        else if (strcmp(name, "aws_session_token") == 0)
            *token = value;
    }
    return found;
}

static void on_files(struct work *work)
{
    struct credentials *c = container_of(work, struct credentials, work);
    const char *access = NULL, *secret = NULL, *token = NULL;
    const char *profile = c->profile ? c->profile : environment("AWS_PROFILE");
    if (c->freed) {
        credentials_destroy(c);
        return;
    }
    if (c->token_file) {
        if (c->file_text)
            ask_sts(c);
        else
            finish_failed(c, ERR_STORE_DOWN, "cannot read the web identity token file");
    } else if (c->file_text &&
               parse_shared(c->file_text, profile ? profile : "default", &access, &secret, &token)) {
        finish_keys(c, access, secret, token, clock_wall_ms() + FILE_GOOD_MS);
    } else if (c->source == SOURCE_PROFILE) {
        finish_failed(c, ERR_STORE_DOWN, "the profile was not found in the shared credentials file");
    } else {
        start_container(c);
    }
    if (c->file_text)
        explicit_bzero(c->file_text, strlen(c->file_text));
    free(c->file_text);
    c->file_text = NULL;
}

static char *copy_or_null(const char *text)
{
    return text ? strdup(text) : NULL;
}

static char *shared_file_path(void)
{
    const char *path = environment("AWS_SHARED_CREDENTIALS_FILE"), *home = environment("HOME");
    char *made = NULL;
    if (path)
        return strdup(path);
    return asprintf(&made, "%s/.aws/credentials", home ? home : "") < 0 ? NULL : made;
}

static void start_files(struct credentials *c)
{
    bool web = c->source == SOURCE_WEB_IDENTITY || c->source == SOURCE_DEFAULT;
    free(c->role_arn);
    free(c->token_file);
    free(c->shared_file);
    c->role_arn = copy_or_null(environment("AWS_ROLE_ARN"));
    c->token_file = web && c->role_arn ? copy_or_null(environment("AWS_WEB_IDENTITY_TOKEN_FILE")) : NULL;
    c->shared_file = shared_file_path();
    if (c->source == SOURCE_WEB_IDENTITY && !c->token_file)
        finish_failed(c, ERR_STORE_DOWN, "AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN are not set");
    else if (c->token_file || c->shared_file)
        work_submit(&c->work, c->loop, files_run, on_files);
    else
        start_container(c);
}

/* --- the workload identity of Azure or Google --- */

static void on_bearer(struct credentials *c, int status)
{
    const json_t *o = json_in(&c->arena, json_loadb(c->answer.data, c->answer.length, 0, NULL));
    const char *token = json_get_text(o, "access_token");
    int64_t seconds = json_integer_value(json_object_get(o, "expires_in"));
    if (status != 200 || !*token || strpbrk(token, " \r\n") || seconds <= 0) {
        finish_rejected(c, ERR_STORE_DOWN, "no token was issued");
        return;
    }
    seconds = seconds < BEARER_SECONDS_MOST ? seconds : BEARER_SECONDS_MOST;
    issued_keys_set(&c->keys, NULL, NULL, token, clock_wall_ms() + seconds * 1000);
    issued_keys_share(c->kind, &c->keys);
    c->retry_at_ms = clock_wall_ms() + RETRY_MS; /* GKE repeats a token until shortly before it expires. */
    c->stale = false;
    finish(c, OK, NULL);
}

static void on_pod_token(struct work *work)
{
    struct credentials *c = container_of(work, struct credentials, work);
    char *token = c->container_token;
    struct bearer_request r;
    struct why why;
    c->container_token = NULL;
    if (token)
        token[strcspn(token, "\r\n")] = 0;
    if (c->freed) {
        credentials_destroy(c);
    } else if (c->bearer->request(&c->arena, token, &r, &why) != OK) {
        finish_failed(c, ERR_STORE_DOWN, why.text);
    } else {
        c->source_exists = true;
        c->uses_proxy = !r.is_local;
        ask(c, r.method, r.url, r.header, r.body, on_bearer);
    }
    free(token);
}

static void start_bearer(struct credentials *c)
{
    free(c->token_file);
    c->token_file = copy_or_null(c->bearer->file_variable ? environment(c->bearer->file_variable) : NULL);
    if (c->token_file)
        work_submit(&c->work, c->loop, container_token_run, on_pod_token);
    else
        on_pod_token(&c->work);
}

/* --- an attempt --- */

static void start(struct task *task)
{
    struct credentials *c = container_of(task, struct credentials, later);
    const char *access = environment("AWS_ACCESS_KEY_ID");
    const char *secret = environment("AWS_SECRET_ACCESS_KEY");
    if (c->freed)
        credentials_destroy(c);
    else if (c->source == SOURCE_DEFAULT && access && secret)
        finish_keys(c, access, secret, environment("AWS_SESSION_TOKEN"), 0);
    else if (c->source == SOURCE_CONTAINER)
        start_container(c);
    else if (c->source == SOURCE_BEARER)
        start_bearer(c);
    else if (c->source == SOURCE_IMDS)
        start_imds(c);
    else
        start_files(c);
}

static void fetch(struct credentials *c)
{
    if (c->fetching)
        return;
    c->fetching = true;
    c->source_exists = c->uses_proxy = false;
    c->later.run = start;
    loop_post(c->loop, &c->later);
}

static int64_t time_left_ms(const struct credentials *c)
{
    if ((!c->keys.secret && !c->keys.token) || c->stale)
        return 0;
    return c->keys.expires_ms ? c->keys.expires_ms - clock_wall_ms() : INT64_MAX;
}

bool credentials_now(struct credentials *c, struct sigv4_keys *ret)
{
    if (!c->stale && time_left_ms(c) < REFRESH_BEFORE_MS)
        issued_keys_adopt(c->kind, &c->keys);
    int64_t left = time_left_ms(c);
    if (left <= 0)
        return false;
    if (left < REFRESH_BEFORE_MS && c->source != SOURCE_BASIC && clock_wall_ms() >= c->retry_at_ms)
        fetch(c);
    *ret = (struct sigv4_keys){ c->keys.access, c->keys.secret, c->keys.token };
    return true;
}

void credentials_wait(struct credentials *c, struct credentials_wait *w)
{
    w->next = c->waiters;
    c->waiters = w;
    fetch(c);
}

void credentials_prefetch(struct credentials *c)
{
    fetch(c);
}

void credentials_cancel(struct credentials *c, struct credentials_wait *w)
{
    for (struct credentials_wait **at = &c->waiters; *at; at = &(*at)->next)
        if (*at == w) {
            *at = w->next;
            return;
        }
}

void credentials_invalidate(struct credentials *c)
{
    c->stale = c->source != SOURCE_BASIC;
    issued_keys_withdraw(c->kind, &c->keys);
}

/* --- configuration --- */

static const struct field basic_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { "accessKeyId", FIELD_NAME, .required = true },
    { "secretAccessKey", FIELD_NAME, .required = true },
    { "sessionToken", FIELD_NAME },
    { 0 },
}, profile_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { "profile", FIELD_NAME, .required = true },
    { 0 },
}, shared_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { "accountKey", FIELD_NAME, .required = true },
    { 0 },
}, plain_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { 0 },
};

/* The first kind of each store is its default. */
static const struct kind {
    const char *name, *store;
    enum source source;
    const struct field *keys;
    const struct bearer_source *bearer;
} kinds[] = {
    { "default", "s3", SOURCE_DEFAULT, plain_keys },
    { "basic", "s3", SOURCE_BASIC, basic_keys },
    { "profile", "s3", SOURCE_PROFILE, profile_keys },
    { "web-identity", "s3", SOURCE_WEB_IDENTITY, plain_keys },
    { "container", "s3", SOURCE_CONTAINER, plain_keys },
    { "imds", "s3", SOURCE_IMDS, plain_keys },
    { "workload-identity", "azure", SOURCE_BEARER, plain_keys, &azure_identity },
    { "shared-key", "azure", SOURCE_BASIC, shared_keys },
    { "workload-identity", "gcs", SOURCE_BEARER, plain_keys, &google_identity },
};

static const struct kind *kind_of(const json_t *storage)
{
    const json_t *config = json_object_get(storage, "credentials");
    if (!storage) /* Upstreams in AWS have no storage, and use the default chain. */
        return &kinds[0];
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(kinds[i].store, json_get_text(storage, "type")) == 0 &&
            (!config || strcmp(kinds[i].name, json_get_text(config, "type")) == 0))
            return &kinds[i];
    return NULL;
}

static enum err kind_refuse(const json_t *storage, struct why *why)
{
    char names[128] = "";
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(kinds[i].store, json_get_text(storage, "type")) == 0)
            snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", *names ? ", " : "",
                     kinds[i].name);
    return fail_input(why, "credentials.type", "storage: credentials.type: expected one of %s", names);
}

static enum err account_key_check(const char *key, struct why *why)
{
    struct arena a;
    size_t size;
    arena_init(&a);
    bool is_valid = strstr(key, "***") /* a mask, which stands for the stored key */ ||
                    base64_decode(&a, key, strlen(key), &size);
    arena_release(&a);
    return is_valid
               ? OK
               : fail_input(why, "credentials.accountKey",
                            "storage: credentials.accountKey: expected the key in base64, not a connection "
                            "string");
}

enum err credentials_check(const json_t *storage, struct why *why)
{
    const json_t *config = json_object_get(storage, "credentials");
    const struct kind *kind = kind_of(storage);
    if (!kind)
        return kind_refuse(storage, why);
    enum err e = config ? blob_config_check(config, "credentials.", kind->keys, why) : OK;
    if (e == OK && kind->bearer && json_string_at(storage, "endpoint"))
        return bearer_endpoint_check(kind->bearer, json_string_at(storage, "endpoint"), why);
    if (e == OK && json_string_at(config, "accountKey"))
        return account_key_check(json_string_at(config, "accountKey"), why);
    return e;
}

static void source_set(struct credentials *c, const json_t *storage)
{
    const json_t *config = json_object_get(storage, "credentials");
    const char *account_key = json_string_at(config, "accountKey");
    free(c->profile);
    json_decref(c->config);
    c->config = json_deep_copy(config);
    c->kind = kind_of(storage);
    c->source = c->kind->source;
    c->bearer = c->kind->bearer;
    issued_keys_set(&c->keys, json_string_at(config, "accessKeyId"),
                    account_key ? account_key : json_string_at(config, "secretAccessKey"),
                    json_string_at(config, "sessionToken"), 0);
    c->profile = copy_or_null(json_string_value(json_object_get(config, "profile")));
    c->retry_at_ms = 0;
    c->stale = false;
}

struct credentials *credentials_new(struct loop *loop, struct client *client, const json_t *storage,
                                    const char *region)
{
    struct credentials *c = calloc(1, sizeof *c);
    check(c != NULL);
    c->loop = loop;
    c->client = client;
    c->region = strdup(region);
    arena_init(&c->arena);
    buf_init(&c->answer, ANSWER_BYTES);
    source_set(c, storage);
    return c;
}

bool credentials_replace(struct credentials *c, const json_t *storage)
{
    const json_t *config = json_object_get(storage, "credentials");
    if (config == c->config || json_equal(config, c->config))
        return true;
    if (c->fetching)
        return false;
    source_set(c, storage);
    return true;
}

void credentials_free(struct credentials *c)
{
    if (!c)
        return;
    c->freed = true;
    if (!c->fetching)
        credentials_destroy(c);
    else if (c->requesting)
        client_cancel(&c->request);
}
