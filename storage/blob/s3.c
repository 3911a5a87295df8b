/* SPDX-License-Identifier: Apache-2.0 */
/* The `s3` store's configuration, and opening and closing for every store that uses a bucket. Streams are in
 * s3_put.c and s3_get.c, deleting is in s3_delete.c. */
#include "s3.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/client/libs3.h"

enum { LINK_SECONDS = 60, LINK_SECONDS_MOST = 3600 };

/* --- configuration --- */

static const struct field s3_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { "bucket", FIELD_NAME, .required = true },
    { "region", FIELD_NAME },
    { "endpoint", FIELD_NAME },
    { "path-style", FIELD_SWITCH },
    { "prefix", FIELD_NAME },
    { "ca-file", FIELD_NAME },
    { "credentials", FIELD_OBJECT },
    { "multipart", FIELD_OBJECT },
    { "http", FIELD_OBJECT },
    { "encryption", FIELD_OBJECT },
    { "redirect", FIELD_OBJECT },
    { "client", FIELD_NAME },
    { 0 },
}, redirect_keys[] = {
    { "min-size", FIELD_NUMBER, .required = true },
    { "seconds", FIELD_NUMBER },
    { 0 },
}, encryption_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { "kms-key-id", FIELD_NAME },
    { "bucket-key", FIELD_SWITCH },
    { 0 },
}, multipart_keys[] = {
    { "part-size", FIELD_NUMBER },
    { "sign-parts", FIELD_SWITCH },
    { 0 },
}, http_keys[] = { /* milliseconds */
    { "connect-timeout", FIELD_NUMBER },
    { "stall-timeout", FIELD_NUMBER },
    { "retry-timeout", FIELD_NUMBER },
    { 0 },
};

static const char *text_of(const json_t *config, const char *name, const char *otherwise)
{
    const char *value = json_string_value(json_object_get(config, name));
    return value ? value : otherwise;
}

static bool made_of(const char *text, const char *characters)
{
    return *text && strspn(text, characters) == strlen(text);
}

#define LOWER "abcdefghijklmnopqrstuvwxyz0123456789-."
#define MIXED "ABCDEFGHIJKLMNOPQRSTUVWXYZ_" LOWER

static enum err check_names(const json_t *config, struct why *why)
{
    const char *bucket = text_of(config, "bucket", ""), *region = text_of(config, "region", "r");
    if (!made_of(bucket, MIXED) || strlen(bucket) < 3 || strlen(bucket) > 63)
        return fail_input(why, "bucket",
                          "storage: bucket: expected 3 to 63 letters, digits, '-', "
                          "'.'");
    if (!made_of(region, MIXED) || strlen(region) >= S3_REGION_BYTES)
        return fail_input(why, "region", "storage: region: expected a name such as eu-central-1");
    return OK;
}

static enum err check_prefix(const json_t *config, struct why *why)
{
    const char *prefix = text_of(config, "prefix", "p");
    if (!made_of(prefix, MIXED "/") || strlen(prefix) > 512 || prefix[0] == '/' ||
        prefix[strlen(prefix) - 1] == '/' || strstr(prefix, "..") || strstr(prefix, "//"))
        return fail_input(why, "prefix",
                          "storage: prefix: expected a path such as a/b, without a leading or trailing '/'");
    return OK;
}

/* "http[s]://host[:port]" and at most a '/' after it. */
bool bucket_origin_is_valid(const char *endpoint)
{
    struct arena a;

    arena_init(&a);
    struct url_parts parts = url_parts(&a, endpoint);
    bool is_web = strcmp(parts.scheme, "http") == 0 || strcmp(parts.scheme, "https") == 0;
    bool is_valid = is_web && !endpoint[strspn(endpoint, MIXED ":/[]")] && strlen(parts.authority) <= 255 &&
                    strlen(parts.rest) <= strlen("/");
    arena_release(&a);
    return is_valid;
}

enum err s3_location_check(const json_t *config, struct why *why)
{
    const char *endpoint = text_of(config, "endpoint", NULL);
    enum err e = check_names(config, why);
    if (e == OK && endpoint && !bucket_origin_is_valid(endpoint))
        return fail_input(why, "endpoint", "storage: endpoint: expected http[s]://host[:port]");
    return e;
}

static enum err check_numbers(const json_t *config, struct why *why)
{
    static const char *const times[] = { "connect-timeout", "stall-timeout", "retry-timeout" };
    const json_t *multipart = json_object_get(config, "multipart");
    const json_t *http = json_object_get(config, "http"), *part;
    enum err e = multipart ? blob_config_check(multipart, "multipart.", multipart_keys, why) : OK;
    if (e == OK && http)
        e = blob_config_check(http, "http.", http_keys, why);
    if (e != OK)
        return e;
    part = json_object_get(multipart, "part-size");
    if (part && (json_integer_value(part) < S3_PART_LEAST || json_integer_value(part) > S3_PART_MOST))
        return fail_input(why, "multipart.part-size", "storage: multipart.part-size: expected %d to %d bytes",
                          S3_PART_LEAST, S3_PART_MOST);
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
        const json_t *value = json_object_get(http, times[i]);
        if (value && (json_integer_value(value) < 100 || json_integer_value(value) > 600000))
            return fail_input(why, CULPRIT("http.%s", times[i]),
                              "storage: http.%s: expected 100 to 600000 milliseconds", times[i]);
    }
    return OK;
}

static enum err check_encryption(const json_t *encryption, struct why *why)
{
    const char *type = text_of(encryption, "type", ""), *key = text_of(encryption, "kms-key-id", NULL);
    bool kms = strcmp(type, "aws:kms") == 0 || strcmp(type, "aws:kms:dsse") == 0;
    enum err e = blob_config_check(encryption, "encryption.", encryption_keys, why);
    if (e != OK)
        return e;
    if (!kms && strcmp(type, "AES256") != 0)
        return fail_input(why, "encryption.type",
                          "storage: encryption.type: expected AES256, aws:kms or aws:kms:dsse");
    if (!kms && json_object_size(encryption) > 1)
        return fail_input(why, "encryption",
                          "storage: encryption: kms-key-id and bucket-key require type aws:kms");
    if (key && (!made_of(key, MIXED ":/") || strlen(key) > 2048))
        return fail_input(why, "encryption.kms-key-id",
                          "storage: encryption.kms-key-id: expected the id or the ARN of a key");
    return OK;
}

static enum err check_redirect(const json_t *redirect, struct why *why)
{
    const json_t *seconds = json_object_get(redirect, "seconds");
    enum err e = blob_config_check(redirect, "redirect.", redirect_keys, why);
    if (e != OK)
        return e;
    if (json_integer_value(json_object_get(redirect, "min-size")) < BLOB_REDIRECT_BYTES_LEAST)
        return fail_input(why, "redirect.min-size", "storage: redirect.min-size: expected at least %d bytes",
                          BLOB_REDIRECT_BYTES_LEAST);
    if (seconds && (json_integer_value(seconds) < 1 || json_integer_value(seconds) > LINK_SECONDS_MOST))
        return fail_input(why, "redirect.seconds", "storage: redirect.seconds: expected 1 to %d",
                          LINK_SECONDS_MOST);
    return OK;
}

bool blob_wants_libs3(const json_t *config)
{
    return strcmp(text_of(config, "client", ""), "libs3") == 0;
}

static enum err check_client(const json_t *config, struct why *why)
{
    if (!blob_wants_libs3(config) && strcmp(text_of(config, "client", "builtin"), "builtin") != 0)
        return fail_input(why, "client", "storage: client: expected builtin or libs3");
    if (blob_wants_libs3(config) && !libs3_is_built_in())
        return fail_input(why, "client",
                          "storage: client: this program was built without libs3, which is licensed under "
                          "GPL-3. Set the client to builtin, or build Pantera from source");
    return OK;
}

enum err bucket_settings_check(const json_t *config, struct why *why)
{
    enum err e = check_prefix(config, why);
    if (e == OK && json_object_get(config, "redirect"))
        e = check_redirect(json_object_get(config, "redirect"), why);
    if (e == OK)
        e = credentials_check(config, why);
    return e == OK ? check_numbers(config, why) : e;
}

static enum err s3_judge(const json_t *config, bool clustered, struct why *why)
{
    enum err e = blob_config_check(config, "", s3_keys, why);
    if (e == OK)
        e = s3_location_check(config, why);
    if (e == OK && json_object_get(config, "encryption"))
        e = check_encryption(json_object_get(config, "encryption"), why);
    if (e == OK)
        e = check_client(config, why);
    return e == OK ? bucket_settings_check(config, why) : e;
}

/* --- life --- */

static unsigned number_of(const json_t *object, const char *name, unsigned otherwise)
{
    const json_t *value = json_object_get(object, name);
    return value ? (unsigned)json_integer_value(value) : otherwise;
}

/* Sets the origin of all requests, and the Host that is signed: without the
 * scheme's default port. */
static void set_origin(struct s3_store *s)
{
    const char *endpoint = s->endpoint;
    bool plain = endpoint && strncasecmp(endpoint, "http://", 7) == 0;
    struct arena a;
    arena_init(&a);
    char *host = endpoint ? arena_strdup(&a, endpoint + (plain ? 7 : 8)) : aws_host(&a, "s3", s->region);
    char *path = strchrnul(host, '/');
    free(s->account_path);
    s->account_path = strndup(path, strlen(path) - text_has_suffix(path, "/"));
    *path = 0;
    const char *standard = plain ? ":80" : ":443";
    size_t n = strlen(host), m = strlen(standard);
    if (n > m && strcmp(host + n - m, standard) == 0)
        host[n - m] = 0;
    if (!s->path_style)
        host = arena_printf(&a, "%s.%s", s->bucket, host);
    free(s->host);
    free(s->origin);
    s->host = strdup(host);
    s->origin = strdup(arena_printf(&a, "http%s://%s", plain ? "" : "s", host));
    arena_release(&a);
}

/* A server's answer may name the region, so it must not be able to name another domain with it. */
bool s3_region_set(struct s3_store *s, const char *region)
{
    if (!region || !made_of(region, MIXED) || strchr(region, '.') || strlen(region) >= sizeof s->region)
        return false;
    snprintf(s->region, sizeof s->region, "%s", region);
    set_origin(s);
    return true;
}

static void set_place(struct s3_store *s, const json_t *config, const char *endpoint)
{
    const json_t *style = json_object_get(config, "path-style");
    s->endpoint = endpoint ? strdup(endpoint) : NULL;
    /* The wildcard in the certificate of AWS does not cover a bucket whose name has dots. */
    s->path_style = style ? json_is_true(style) : endpoint || strchr(s->bucket, '.');
    if (!json_object_get(config, "region") &&
        (s3_region_set(s, getenv("AWS_REGION")) || s3_region_set(s, getenv("AWS_DEFAULT_REGION"))))
        return;
    snprintf(s->region, sizeof s->region, "%s", text_of(config, "region", "us-east-1"));
    set_origin(s);
}

static void set_encryption(struct s3_store *s, const json_t *encryption)
{
    const char *key = text_of(encryption, "kms-key-id", NULL);
    const json_t *bucket_key = json_object_get(encryption, "bucket-key");
    char **header = s->encryption_headers;
    if (encryption)
        check(asprintf(header++, "x-amz-server-side-encryption:%s", text_of(encryption, "type", "")) > 0);
    if (key)
        check(asprintf(header++, "x-amz-server-side-encryption-aws-kms-key-id:%s", key) > 0);
    if (bucket_key)
        check(asprintf(header, "x-amz-server-side-encryption-bucket-key-enabled:%s",
                       json_is_true(bucket_key) ? "true" : "false") > 0);
}

struct scan {
    struct work work;
    struct blob_cache *cache;
};

static void scan_run(struct work *work)
{
    blob_cache_scan(container_of(work, struct scan, work)->cache);
}

static void on_scanned(struct work *work)
{
    struct scan *scan = container_of(work, struct scan, work);
    blob_cache_close(scan->cache);
    free(scan);
}

static void open_cache(struct s3_store *s, const struct blob_store_options *o)
{
    struct scan *scan = o->cache_dir && o->cache_bytes ? calloc(1, sizeof *scan) : NULL;
    if (!scan)
        return;
    s->cache = blob_cache_open(o->cache_dir, o->cache_bytes);
    scan->cache = blob_cache_open(o->cache_dir, o->cache_bytes);
    work_submit(&scan->work, o->loop, scan_run, on_scanned);
}

enum err bucket_open(const struct blob_store_options *o, const json_t *config,
                     const struct bucket_place *place, struct blob_store **ret, struct why *why)
{
    const json_t *http = json_object_get(config, "http"), *redirect = json_object_get(config, "redirect");
    struct s3_store *s = calloc(1, sizeof *s);
    check(o->client != NULL);
    if (!s)
        return fail(why, ERR_UNAVAILABLE, "out of memory while opening a storage backend");
    s->base.ops = place->ops;
    s->protocol = place->protocol;
    s->base.loop = o->loop;
    s->refs = 1;
    s->client = o->client;
    s->name = o->name ? strdup(o->name) : NULL;
    s->config = json_deep_copy(config);
    json_object_del(s->config, "credentials");
    s->bookmarks = json_object();
    s->account = strdup(place->account ? place->account : "");
    s->bucket = strdup(place->bucket);
    s->prefix = strdup(text_of(config, "prefix", ""));
    const char *ca = text_of(config, "ca-file", NULL);
    s->ca_file = ca ? strdup(ca) : NULL;
    s->spool_dir = strdup(o->cache_dir ? o->cache_dir : "");
    s->part_bytes = number_of(json_object_get(config, "multipart"), "part-size", S3_PART_BYTES);
    bool protects_parts = !json_is_false(json_object_get(json_object_get(config, "multipart"), "sign-parts"));
    s->sign_parts = protects_parts && s->protocol->signs_body && s->protocol->parts;
    s->wants_md5 = protects_parts && !s->protocol->signs_body;
    s->unlisted = !has_upload_ids(s->protocol);
    s->connect_ms = number_of(http, "connect-timeout", S3_CONNECT_MS);
    s->stall_ms = number_of(http, "stall-timeout", S3_STALL_MS);
    s->retry_ms = number_of(http, "retry-timeout", S3_RETRY_MS);
    s->base.down_after_ms = s->retry_ms / 4;
    s->base.redirect_bytes = json_integer_value(json_object_get(redirect, "min-size"));
    s->base.redirect_seconds = redirect ? number_of(redirect, "seconds", LINK_SECONDS) : 0;
    s->fails_fast = o->fails_fast;
    set_place(s, config, place->endpoint);
    set_encryption(s, json_object_get(config, "encryption"));
    s->credentials = credentials_new(o->loop, o->client, config, s->region);
    open_cache(s, o);
    uv_timer_init(&o->loop->uv, &s->timer);
    *ret = &s->base;
    return OK;
}

static enum err s3_open(const struct blob_store_options *o, const json_t *config, struct blob_store **ret,
                        struct why *why)
{
    const struct bucket_place place = { .ops = &blob_s3_ops,
                                        .protocol = blob_wants_libs3(config) ? &libs3_protocol : &s3_protocol,
                                        .bucket = text_of(config, "bucket", ""),
                                        .endpoint = text_of(config, "endpoint", NULL) };
    return bucket_open(o, config, &place, ret, why);
}

void s3_credentials_refresh(struct s3_store *s)
{
    uint64_t stamp = gen_get(GEN_REPO, 0) + 1; /* before the alias is read */

    if (stamp == s->config_stamp || !s->base.config_reload || s->closed)
        return;
    json_t *config = s->base.config_reload(s->name, s->base.reload_arg);
    /* A key goes only to the location for which it was stored. */
    bool applies = blob_same_location(s->config, config) && credentials_check(config, NULL) == OK;
    if (!applies || credentials_replace(s->credentials, config))
        s->config_stamp = stamp;
    json_decref(config);
}

struct s3_store *s3_of(struct blob_store *s)
{
    return (struct s3_store *)s;
}

void s3_ref(struct s3_store *s)
{
    s->refs++;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct s3_store *s = container_of((uv_timer_t *)handle, struct s3_store, timer);
    free(s->name);
    free(s->spool_dir);
    json_decref(s->config);
    free(s->account);
    free(s->account_path);
    free(s->delegation);
    json_decref(s->bookmarks);
    free(s->bucket);
    free(s->endpoint);
    for (char **header = s->encryption_headers; *header; header++)
        free(*header);
    free(s->prefix);
    free(s->ca_file);
    free(s->origin);
    free(s->host);
    free(s);
}

void s3_unref(struct s3_store *s)
{
    if (--s->refs > 0)
        return;
    check(s->delays == NULL);
    credentials_free(s->credentials);
    blob_cache_close(s->cache);
    uv_close((uv_handle_t *)&s->timer, on_timer_closed);
}

void bucket_close(struct blob_store *store)
{
    struct s3_store *s = s3_of(store);
    s->closed = true;
    s3_watch(store, false);
    if (s->recheck)
        s3_call_cancel(s->recheck);
    s3_unref(s);
}

/* --- delays: one uv timer for each store, and a list in order of time --- */

static void on_timer(uv_timer_t *timer);

static void arm(struct s3_store *s)
{
    uint64_t now = clock_mono_ms();
    if (s->delays)
        uv_timer_start(&s->timer, on_timer, s->delays->due_ms > now ? s->delays->due_ms - now : 0, 0);
    else
        uv_timer_stop(&s->timer);
}

static void on_timer(uv_timer_t *timer)
{
    struct s3_store *s = container_of(timer, struct s3_store, timer);
    uint64_t now = clock_mono_ms();
    s3_ref(s);
    while (s->delays && s->delays->due_ms <= now) {
        struct s3_delay *d = s->delays;
        s->delays = d->next;
        d->on_due(d);
    }
    arm(s);
    s3_unref(s);
}

void s3_delay_start(struct s3_store *s, struct s3_delay *d, uint64_t ms, void (*on_due)(struct s3_delay *d))
{
    struct s3_delay **at = &s->delays;
    d->due_ms = clock_mono_ms() + (ms ? ms : 1); /* at least 1: never in this turn of the loop */
    d->on_due = on_due;
    while (*at && (*at)->due_ms <= d->due_ms)
        at = &(*at)->next;
    d->next = *at;
    *at = d;
    arm(s);
}

void s3_delay_cancel(struct s3_store *s, struct s3_delay *d)
{
    for (struct s3_delay **at = &s->delays; *at; at = &(*at)->next)
        if (*at == d) {
            *at = d->next;
            break;
        }
    arm(s);
}

/* --- small operations --- */

int bucket_open_now(struct blob_store *s, const char *key)
{
    return s3_of(s)->cache ? blob_cache_get(s3_of(s)->cache, key) : -1;
}

void bucket_drop_copy(struct blob_store *s, const char *key)
{
    blob_cache_reject(s3_of(s)->cache, key, s->loop);
}

enum err bucket_presign(struct blob_store *store, const char *key, unsigned seconds, struct arena *arena,
                        char **ret_url)
{
    struct s3_store *s = s3_of(store);
    struct sigv4_keys keys;
    if (!s->protocol->presign)
        return ERR_NOT_IMPLEMENTED;
    if (!credentials_now(s->credentials, &keys)) {
        credentials_prefetch(s->credentials);
        return ERR_AGAIN;
    }
    return s->protocol->presign(s, &keys, key, seconds, arena, ret_url);
}

const struct blob_ops blob_s3_ops = { .type = "s3", .judge = s3_judge, .open = s3_open, BUCKET_OPS };
