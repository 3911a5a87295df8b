/* SPDX-License-Identifier: Apache-2.0 */
/* One S3 operation with its retries: signs it, sends it and evaluates the answer. The owner of the
 * call knows what the operation means.
 *
 *   keys? ──no──> WAIT (credentials) ──┐
 *     └──────────────yes───────────────┴─> IN FLIGHT ──answer──> evaluated: done, or
 *                                              ^                  DELAY (full jitter) ──┐
 *                                              └────────────────────────────────────────┘
 * Retried: no answer, 408, 429, 5xx, 409 ConditionalRequestConflict, a 200 without its result, and a
 * passing failure of the source of the keys, until retry_ms have passed since the first attempt. For a GET
 * this time starts again whenever bytes arrive. A refusal that tells us how to do better is repeated at
 * once: see refusal_mended.
 *
 * While the store is down, a call that a client waits for gets one brief attempt. So it fails quickly, and
 * the first call after the outage succeeds. A foreign bucket (s3_identity.c) gets only reads of objects. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "answer.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/text.h"
#include "pantera/client/libs3.h"
#include "s3.h"

enum { BACKOFF_FIRST_MS = 200, BACKOFF_MOST_MS = 4000, STALL_LEAST_MS = 500 };

static void call_try(struct s3_call *c);

static enum blob_op op_of(const struct s3_call *c)
{
    if (strcmp(c->method, "DELETE") == 0)
        return BLOB_DELETE;
    return strcmp(c->method, "GET") == 0 || strcmp(c->method, "HEAD") == 0 ? BLOB_READ : BLOB_WRITE;
}

/* Probes must not wait behind transfers for one of libs3's threads. */
static const struct bucket_protocol *protocol_of(const struct s3_call *c)
{
    return c->is_probe && c->store->protocol->uses_libs3 ? &s3_protocol : c->store->protocol;
}

/* An earlier attempt of ours may have stored the object. s3_put.c finds that out, and reports the outcome. */
static bool may_have_stored(const struct s3_call *c)
{
    return c->conditional && c->status == 412;
}

/* Services also reject the deletion of a protected object with 403, each with a code of its own. */
enum failure_reason s3_failure_reason(const struct s3_call *c, enum err e)
{
    if (e != ERR_STORE_DOWN)
        return blob_failure_reason(e);
    if (c->status == 401 || (c->status == 403 && (c->denied || op_of(c) != BLOB_DELETE)))
        return FAILURE_CREDENTIALS;
    return c->status == 403 || c->status == 409 || c->status == 412 ? FAILURE_OTHER : FAILURE_UNAVAILABLE;
}

/* Tells the store's health how an attempt has ended. Operators do not hear of a call that gave up early,
 * unless it did so because the store is down. */
static void outcome_note(const struct s3_call *c, enum err e, const char *text, bool is_last)
{
    struct blob_store *store = &c->store->base;

    if (c->optional || c->met_foreign || e == ERR_CANCELED || c->cause == CAUSE_ARCHIVED ||
        may_have_stored(c))
        return;
    if (e == OK || e == ERR_NOT_FOUND || e == ERR_DIGEST_MISMATCH) {
        blob_health_worked(store->health, op_of(c));
        return;
    }
    bool gave_up_early = c->last_try || (c->brief && !blob_is_down(store, op_of(c)));
    struct blob_failure failure = { .began_ms = c->tried_ms,
                                    .reason = s3_failure_reason(c, e),
                                    .text = text,
                                    .is_final = is_last && !gave_up_early };
    blob_health_failed(store->health, op_of(c), &failure);
}

static void call_end(struct s3_call *c, enum err e, const struct why *why)
{
    struct arena arena = c->arena; /* the owner may free `c` in its callback */
    struct buf answer = c->answer;
    struct s3_store *store = c->store;
    outcome_note(c, e, why_text(why, e), true);
    if (e == OK && c->on_data && blob_is_down(&store->base, BLOB_WRITE))
        s3_recheck(store, BLOB_WRITE);
    c->on_done(c, e, why);
    arena_release(&arena);
    buf_free(&answer);
    s3_unref(store);
}

static void call_fail(struct s3_call *c, enum err e, const char *text)
{
    struct why why;
    call_end(c, fail_because(&why, e, c->cause, "%s %s: %s", c->store->protocol->name, c->method, text),
             &why);
}

static unsigned patience(const struct s3_call *c)
{
    return c->patience ? c->patience : 1;
}

static uint64_t time_left(const struct s3_call *c)
{
    uint64_t end = c->started_ms + (uint64_t)c->store->retry_ms * patience(c), now = clock_mono_ms();
    return now < end ? end - now : 0;
}

static void foreign_end(struct s3_call *c)
{
    struct why why = c->refusal;

    c->met_foreign = true;
    c->status = 0;
    c->denied = false;
    call_end(c, ERR_STORE_DOWN, &why);
}

static bool key_begins(const struct s3_call *c, const char *prefix)
{
    return strncmp(c->key, prefix, strlen(prefix)) == 0;
}

static void on_retry_verified(void *call, enum err e, const struct why *why)
{
    struct s3_call *c = call;

    if (c->canceled)
        call_fail(c, ERR_CANCELED, "canceled");
    else
        call_try(c);
}

/* A server may return from an outage without its volume, and a marker would make that bucket pass. */
static void on_delay(struct s3_delay *d)
{
    struct s3_call *c = container_of(d, struct s3_call, delay);
    c->waiting = false;
    if (c->canceled)
        call_fail(c, ERR_CANCELED, "canceled");
    else if (c->met_foreign)
        foreign_end(c);
    else if (c->tries > 0 && op_of(c) == BLOB_WRITE && key_begins(c, MARKER_FOLDER "/"))
        bucket_verify(&c->store->base, false, on_retry_verified, c);
    else
        call_try(c);
}

static void call_delay(struct s3_call *c, uint64_t ms)
{
    c->waiting = true;
    s3_delay_start(c->store, &c->delay, ms, on_delay);
}

static void call_measure(struct s3_call *c)
{
    if (c->sent_us && !c->is_probe)
        blob_took(c->store->base.figures, op_of(c), clock_mono_us() - c->sent_us);
    c->sent_us = 0;
}

/* --- outages --- */

/* A download that has begun and a multipart upload keep their retries, because they have much to lose. */
static bool may_fail_fast(const struct s3_call *c)
{
    return c->store->fails_fast && c != c->store->recheck && !c->tests_identity && !c->received &&
           !c->continues;
}

/* How long the call may wait before its next attempt. */
static uint64_t delay_most(const struct s3_call *c)
{
    uint64_t left = time_left(c), outage = blob_unavailable_ms(c->store->base.health, op_of(c));
    uint64_t down_after = c->store->base.down_after_ms;
    uint64_t until_down = outage < down_after ? down_after - outage : 0;
    return may_fail_fast(c) && until_down < left ? until_down : left;
}

/* Full jitter: waits a random time below the exponential limit, but at most the time that is left:
 * the last attempt starts when it is over. */
static void call_again(struct s3_call *c, enum err e, const char *text)
{
    uint64_t most = BACKOFF_FIRST_MS << (c->tries < 8 ? c->tries : 8);
    most = most < BACKOFF_MOST_MS ? most : BACKOFF_MOST_MS;
    outcome_note(c, e, text, false);
    uint64_t ms = random_below(most), left = delay_most(c);
    blob_attempt_failed(c->store->base.figures, op_of(c), e);
    if (c->last_try || c->brief || time_left(c) == 0)
        call_fail(c, e, text);
    else
        call_delay(c, ms < left ? ms : left);
}

/* --- judging an answer --- */

static bool code_is(const char *code, const char *name)
{
    return code && strcmp(code, name) == 0;
}

static bool retryable(const struct s3_call *c, const char *code)
{
    return c->status == 408 || c->status == 429 ||
           (c->status >= 500 && c->status != 501 && c->status != 507) ||
           (c->status == 409 && code_is(code, "ConditionalRequestConflict")) ||
           (c->status == 409 && code_is(code, "OperationAborted")) ||
           (c->status == 400 && code_is(code, "RequestTimeout")) ||
           (c->status / 100 == 2 && (!code || code_is(code, "InternalError") || code_is(code, "SlowDown") ||
                                     code_is(code, "ServiceUnavailable") || code_is(code, "RequestTimeout")));
}

static bool keys_expired(const char *code)
{
    return code_is(code, "ExpiredToken") || code_is(code, "ExpiredTokenException") ||
           code_is(code, "TokenRefreshRequired") || code_is(code, "InvalidToken") ||
           code_is(code, "InvalidAccessKeyId");
}

static bool conditional_unknown(const struct s3_call *c, const char *code)
{
    return c->conditional && !c->store->unconditional &&
           (c->status == 501 || (c->status == 400 && code_is(code, "NotImplemented")));
}

/* S3 has no code for a full bucket, so each server has its own: Ceph says QuotaExceeded, and MinIO says
 * XMinioAdminBucketQuotaExceeded. Garage denies access and gives the reason only in its message, where the
 * word "quota" alone could be a part of a name. A quota that stops a read or a deletion limits traffic. */
static bool lacks_space(const struct s3_call *c, const char *code)
{
    if (c->status == 507 || code_is(code, "XMinioStorageFull") || code_is(code, "InsufficientStorage"))
        return true;
    return op_of(c) == BLOB_WRITE &&
           ((code && strcasestr(code, "quota")) || strstr(c->refusal.text, " quota is reached"));
}

/* Only the code NoSuchKey means that the object is missing. Other 404s come from a wrong bucket or a proxy.
 * The answer to a HEAD has no body with a code. After a 416, the object is shorter than its row says. */
static bool is_missing(const struct s3_call *c, const char *code)
{
    bool names_object = code_is(code, "NoSuchKey") || strcmp(c->method, "HEAD") == 0;

    return op_of(c) != BLOB_WRITE && (c->status == 416 || (c->status == 404 && names_object));
}

/* Our callers would pass an error like CONFLICT on to their clients, to whom it means something else. So
 * whatever the server's status is, the result is a failure of the storage. */
static enum err err_from_s3(const struct s3_call *c, const char *code)
{
    if (lacks_space(c, code))
        return ERR_NO_SPACE;
    if (is_missing(c, code))
        return ERR_NOT_FOUND;
    bool blames_request = c->status <= 400 || code_is(code, "NoSuchUpload");
    return blames_request && !keys_expired(code) ? ERR_IO : ERR_STORE_DOWN;
}

static bool lacks_md5(const struct s3_call *c)
{
    return strcmp(c->method, "PUT") == 0 && !c->md5[0];
}

/* The bucket's region, if the refusal names another one than the request was signed for; or NULL. */
static const char *region_expected(struct s3_call *c)
{
    const char *region = client_header(&c->request, "x-amz-bucket-region");
    if (c->redirected || (c->status != 301 && c->status != 307 && c->status != 400))
        return NULL;
    region = region ? region : answer_text(&c->arena, &c->answer, "Region");
    return region && strcmp(region, c->region) != 0 ? region : NULL;
}

/* Learns from a refusal what the server wants, for all later calls too. True: the next attempt will differ.
 * Each case can happen only once in a call. MD5 is not sent from the start, because it costs more processor
 * time than the SHA-256 that protects every body anyway. */
static bool refusal_mended(struct s3_call *c, const char *code)
{
    struct s3_store *s = c->store;
    if (conditional_unknown(c, code)) {
        s->unconditional = true;
    } else if (keys_expired(code) && !c->renewed_keys) {
        c->renewed_keys = true;
        credentials_invalidate(s->credentials);
    } else if (s3_region_set(s, region_expected(c))) {
        c->redirected = true;
    } else if (lacks_md5(c) && (code_is(code, "InvalidRequest") || code_is(code, "MissingContentMD5"))) {
        s->wants_md5 = true;
    } else if (!c->resent && (code_is(code, "BadDigest") || code_is(code, "Md5Mismatch"))) {
        c->resent = true; /* The body was corrupted in transit. */
    } else {
        return false;
    }
    return true;
}

static void refusal_end(struct s3_call *c, enum err e, const char *text)
{
    if (e != ERR_NOT_FOUND && !may_have_stored(c) && !c->optional)
        blob_attempt_failed(c->store->base.figures, op_of(c), e);
    call_fail(c, e, text);
}

static void on_bucket_verified(void *call, enum err e, const struct why *why)
{
    struct s3_call *c = call;
    struct why absence = c->refusal;

    if (c->canceled)
        call_fail(c, ERR_CANCELED, "canceled");
    else if (s3_identity_check(c->store, &c->refusal) != OK)
        foreign_end(c);
    else
        refusal_end(c, ERR_NOT_FOUND, absence.text);
}

/* An object is missing only if the bucket is the right one. */
static void download_missed(struct s3_call *c)
{
    if (s3_identity_check(c->store, &c->refusal) != OK)
        foreign_end(c);
    else
        bucket_verify(&c->store->base, false, on_bucket_verified, c);
}

static void on_inquired(struct s3_call *c, bool missing)
{
    if (c->canceled)
        call_fail(c, ERR_CANCELED, "canceled");
    else if (missing)
        refusal_end(c, ERR_NOT_FOUND, "the server returned 403 for a missing object; allow s3:ListBucket");
    else
        refusal_end(c, ERR_STORE_DOWN,
                    arena_printf(&c->arena, "%.220s; allow s3:GetObject", c->refusal.text));
}

/* Gives the call S3's status for the service's error, and returns S3's code. */
static const char *error_translate(struct s3_call *c, const char *code)
{
    for (const struct error_synonym *error = c->store->protocol->errors; error && error->code; error++)
        if (code_is(code, error->code)) {
            c->status = error->s3_status;
            return error->s3_code;
        }
    return code;
}

static void judge_refusal(struct s3_call *c)
{
    const char *code = answer_text(&c->arena, &c->answer, "Code");
    const char *explanation = answer_explanation(&c->arena, &c->answer);
    const char *otherwise = c->status / 100 == 2 ? "without a result" : "";
    fail(&c->refusal, ERR_STORE_DOWN, "the server returned %d %.60s%s%s", c->status, code ? code : otherwise,
         *explanation ? ": " : "", explanation);
    const char *text = c->refusal.text;
    code = error_translate(c, code);
    c->denied = c->status == 403 && code_is(code, "AccessDenied") && !lacks_space(c, code);
    c->cause = code_is(code, "InvalidObjectState") ? CAUSE_ARCHIVED : CAUSE_NONE;
    if (refusal_mended(c, code)) {
        c->tries--;
        call_delay(c, 0);
    } else if (retryable(c, code)) {
        call_again(c, ERR_STORE_DOWN, text);
    } else if (c->denied && c->on_data && !c->store->protocol->role) {
        s3_denied_inquire(c, on_inquired);
    } else if (c->on_data && is_missing(c, code)) {
        download_missed(c);
    } else {
        refusal_end(c, err_from_s3(c, code), text);
    }
}

static void judge_unanswered(struct s3_call *c)
{
    const char *text = arena_strdup(&c->arena, c->request.why.text);
    if (c->brief)
        s3_recheck(c->store, op_of(c));
    if (c->request.err == ERR_BAD_REQUEST)
        call_fail(c, ERR_IO, text);
    else
        call_again(c, ERR_STORE_DOWN, text);
}

static void on_size_confirmed(struct s3_call *c, bool is_confirmed)
{
    if (c->canceled)
        call_fail(c, ERR_CANCELED, "canceled");
    else if (is_confirmed)
        call_fail(c, ERR_DIGEST_MISMATCH,
                  arena_printf(&c->arena, "the stored object has %lld bytes instead of %lld",
                               (long long)c->reported_size, (long long)c->object_size));
    else
        call_fail(c, ERR_IO, c->head_why.text);
}

static void judge_wrong_head(struct s3_call *c)
{
    bool knows_size = c->object_size || (!c->ranged && c->length == 0);

    if (knows_size && c->reported_size >= 0 && c->reported_size != c->object_size)
        s3_size_confirm(c, on_size_confirmed);
    else
        call_fail(c, ERR_IO, c->head_why.text);
}

/* Servers end the root's name differently: "...Result" at AWS, "...Response" in moto. */
static bool lacks_result(struct s3_call *c)
{
    const char *root = c->result ? answer_read(&c->arena, &c->answer, NULL, NULL) : NULL;
    return c->result && (!root || strncmp(root, c->result, strlen(c->result)) != 0);
}

/* `request` has ended, and its memory is ours again. */
static void on_answered(struct client_request *r)
{
    struct s3_call *c = r->arg;
    const char *etag = client_header(r, "etag");
    bool has_all_bytes = c->received > 0 && c->received == c->length; /* a retry would ask for nothing */
    c->in_flight = c->denied = false;
    if (r->err == OK)
        call_measure(c);
    c->status = r->status;
    c->answer_length = r->length;
    c->etag = arena_strdup_or_null(&c->arena, etag);
    if (c->wrong_head && !c->canceled)
        judge_wrong_head(c);
    else if (c->canceled || r->err == ERR_CANCELED)
        call_fail(c, ERR_CANCELED, "canceled");
    else if (r->err != OK && !has_all_bytes)
        judge_unanswered(c);
    else if (c->status / 100 != 2 || lacks_result(c))
        judge_refusal(c);
    else if (c->on_data && c->received != c->attempt_end)
        call_again(c, ERR_STORE_DOWN, "the response ended early");
    else if (c->on_data && c->received != c->length)
        call_try(c); /* for the next range */
    else
        call_end(c, OK, &(struct why){ "" });
}

/* --- a try --- */

/* The size of the whole object according to a response's head, or -1 if it does not say. */
static int64_t size_reported(const struct client_request *r, const char *range)
{
    const char *slash = range ? strchr(range, '/') : NULL;
    if (r->status == 200)
        return r->length;
    return slash && slash[1] >= '0' && slash[1] <= '9' ? strtoll(slash + 1, NULL, 10) : -1;
}

/* A gateway's cache can answer with another range of the same length, and an object can be overwritten. */
static bool content_range_fits(const struct s3_call *c, const char *range)
{
    int64_t first = strtoll(range + strcspn(range, "0123456789"), NULL, 10);
    if (c->reported_size > 0 && c->object_size && c->reported_size != c->object_size)
        return false;
    return first == c->offset + c->received;
}

static bool asks_for_range(const struct s3_call *c)
{
    return c->on_data && (c->ranged || c->received > 0 || c->attempt_end < c->length);
}

/* A GET's head must promise exactly the bytes that were asked for. */
static void on_head(struct client_request *r)
{
    struct s3_call *c = r->arg;
    int64_t expected = c->attempt_end - c->received;
    call_measure(c);
    if (r->status / 100 != 2 || !c->on_data)
        return;
    outcome_note(c, OK, NULL, false); /* A large download must not leave the store down until it ends. */
    bool partial = asks_for_range(c);
    const char *range = client_header(r, "content-range");
    c->reported_size = size_reported(r, range);
    if (r->status != (partial ? 206 : 200) || (r->length >= 0 && r->length != expected)) {
        c->wrong_head = true;
        fail(&c->head_why, ERR_IO, "requested %lld bytes, but the server returned %lld with status %d",
             (long long)expected, (long long)r->length, r->status);
        client_cancel(r);
    } else if (partial && range && !content_range_fits(c, range)) {
        c->wrong_head = true;
        fail(&c->head_why, ERR_IO,
             "the server returned '%.80s', which does not match the requested range or the object's size",
             range);
        client_cancel(r);
    }
}

static bool on_data(struct client_request *r, const void *data, size_t size)
{
    struct s3_call *c = r->arg;
    if (r->status / 100 != 2 || !c->on_data) {
        buf_add(&c->answer, data, size);
        return true;
    }
    if (c->canceled)
        return true;
    if ((int64_t)size > c->attempt_end - c->received) {
        c->wrong_head = true;
        fail(&c->head_why, ERR_IO, "the server sent more data than requested");
        client_cancel(r);
        return true;
    }
    if (!c->on_data(c, data, size))
        return false;
    c->received += (int64_t)size;
    c->brief = false;
    c->tries = 1; /* bytes arrive: a later error gets all its retries */
    c->started_ms = clock_mono_ms();
    return true;
}

const char *s3_full_key(const struct s3_store *s, struct arena *a, const char *key)
{
    return arena_printf(a, "%s%s%s", s->prefix, s->prefix[0] ? "/" : "", key);
}

const char *s3_object_path(const struct s3_store *s, struct arena *a, const char *key)
{
    const char *bucket = s->path_style ? arena_printf(a, "%s/%s", s->account_path, s->bucket) : "";
    if (!key[0]) /* the bucket itself */
        return percent_encode(a, *bucket ? bucket : "/", true);
    return percent_encode(a, arena_printf(a, "%s/%s", bucket, s3_full_key(s, a, key)), true);
}

static const char *const *call_headers(struct s3_call *c, const struct sigv4_keys *keys, const char *path)
{
    struct arena *a = &c->arena;
    struct header_lines *h = arena_alloc(a, sizeof *h);
    if (asks_for_range(c))
        header_lines_add(h, arena_printf(a, "range:bytes=%lld-%lld", (long long)(c->offset + c->received),
                                         (long long)(c->offset + c->attempt_end - 1)));
    if (c->md5[0])
        header_lines_add(h, arena_printf(a, "content-md5:%s", c->md5));
    protocol_of(c)->sign(c, keys, path, h);
    return h->lines;
}

static enum err submit_to_libs3(struct s3_call *c, struct why *why)
{
    const struct s3_store *s = c->store;
    size_t range_bytes = c->on_data ? (size_t)(c->attempt_end - c->received) : 0;
    struct libs3_target target = { .host = s->path_style ? s->host : s->host + strlen(s->bucket) + 1,
                                   .bucket = s->bucket,
                                   .is_secure = strncmp(s->origin, "https:", 6) == 0,
                                   .is_path_style = s->path_style,
                                   .key = c->page ? NULL : s3_full_key(s, &c->arena, c->key),
                                   .body_fd = c->body_fd,
                                   .response_max =
                                       range_bytes > c->answer.limit ? range_bytes : c->answer.limit };
    if (c->page) {
        const char *marker = *c->page->marker ? c->page->marker : c->page->after;
        target.prefix = c->page->prefix;
        target.marker = *marker ? marker : NULL;
        target.delimiter = c->page->is_folder ? "/" : NULL;
        target.max_keys = c->page->limit;
    }
    return libs3_submit(s->client, &c->request, &target, why);
}

/* libs3 cannot pause a download, so it reads one in ranges that fit into memory. */
static int64_t attempt_end_of(const struct s3_call *c)
{
    int64_t end = c->store->protocol->uses_libs3 ? c->received + (int64_t)libs3_range_bytes() : c->length;
    return end < c->length ? end : c->length;
}

static void call_send(struct s3_call *c, const struct sigv4_keys *keys)
{
    struct why why;
    struct s3_store *s = c->store;
    arena_reset(&c->arena);
    buf_clear(&c->answer);
    const char *path = c->of_account ? arena_printf(&c->arena, "%s/", s->account_path)
                                     : s3_object_path(s, &c->arena, c->key);
    c->attempt_end = attempt_end_of(c);
    uint64_t left = time_left(c), stall = (uint64_t)s->stall_ms * patience(c);
    stall = left < stall ? left : stall;
    if (c->brief && stall > S3_BRIEF_MS)
        stall = S3_BRIEF_MS;
    stall = stall > STALL_LEAST_MS ? stall : STALL_LEAST_MS;
    bool has_bearer_token = s->protocol->role && keys->token;
    c->request = (struct client_request){
        .method = c->method,
        .url = arena_printf(&c->arena, "%s%s%s%s", s->origin, path, c->query[0] ? "?" : "", c->query),
        .headers = call_headers(c, keys, path),
        .body = c->body,
        .body_size = c->body_size,
        .connect_timeout_ms = s->connect_ms,
        .stall_timeout_ms = (unsigned)stall,
        .ca_file = s->ca_file,
        .direct = has_bearer_token && strncmp(s->origin, "http:", 5) == 0, /* A proxy could read it. */
        .on_head = on_head,
        .on_data = on_data,
        .on_done = on_answered,
        .arg = c,
    };
    memcpy(c->region, s->region, sizeof c->region);
    c->tries++;
    c->sent_us = clock_mono_us();
    enum err e =
        protocol_of(c)->uses_libs3 ? submit_to_libs3(c, &why) : client_submit(s->client, &c->request, &why);
    c->in_flight = e == OK;
    if (!c->in_flight)
        call_again(c, ERR_STORE_DOWN, why.text);
}

static void on_keys(struct credentials_wait *w, enum err e, const struct why *why)
{
    struct s3_call *c = container_of(w, struct s3_call, wait);
    struct sigv4_keys keys;
    c->waiting = false;
    c->tries += e == ERR_AGAIN;
    if (c->canceled)
        call_fail(c, ERR_CANCELED, "canceled");
    else if (e == ERR_AGAIN)
        call_again(c, ERR_STORE_DOWN, why->text);
    else if (e != OK)
        call_end(c, e, why);
    else if (credentials_now(c->store->credentials, &keys))
        call_send(c, &keys);
    else
        call_fail(c, ERR_STORE_DOWN, "the credentials have expired");
}

/* After an error the digest is wrong, so the server rejects the request. */
static void file_digest(struct digester *digester, int fd, size_t size)
{
    char piece[64 << 10];
    ssize_t n;
    for (size_t done = 0; done < size && (n = pread(fd, piece, sizeof piece, (off_t)done)) > 0;
         done += (size_t)n)
        digester_update(digester, piece, (size_t)n);
}

static void md5_run(struct work *work)
{
    struct s3_call *c = container_of(work, struct s3_call, md5_work);
    struct digester *digester = digester_new(DIGEST_MD5);
    struct digest_values values;
    if (c->body)
        digester_update(digester, c->body, c->body_size);
    else
        file_digest(digester, c->body_fd, c->body_size);
    digester_final(digester, &values);
    digester_free(digester);
    snprintf(c->md5, sizeof c->md5, "%s", base64_encode(&c->arena, values.md5, sizeof values.md5));
}

static void on_md5(struct work *work)
{
    call_delay(container_of(work, struct s3_call, md5_work), 0);
}

static bool needs_own_bucket(const struct s3_call *c)
{
    if (c->tests_identity || key_begins(c, ADOPTION_KEY_PREFIX))
        return false;
    return op_of(c) != BLOB_READ || c->page;
}

static void call_try(struct s3_call *c)
{
    struct sigv4_keys keys;
    s3_credentials_refresh(c->store);
    c->tried_ms = clock_mono_ms();
    c->brief = c->brief || (may_fail_fast(c) && blob_is_down(&c->store->base, op_of(c)));
    c->met_foreign = needs_own_bucket(c) && s3_identity_check(c->store, &c->refusal) != OK;
    if (c->met_foreign) {
        call_delay(c, 0);
    } else if (c->store->wants_md5 && lacks_md5(c)) {
        work_submit(&c->md5_work, c->store->base.loop, md5_run, on_md5);
    } else if (credentials_now(c->store->credentials, &keys)) {
        call_send(c, &keys);
    } else {
        c->wait.on_ready = on_keys;
        credentials_wait(c->store->credentials, &c->wait);
    }
}

void s3_call_prepare(struct s3_call *c, struct s3_store *s, const char *method, const char *key,
                     s3_call_done *on_done)
{
    *c = (struct s3_call){ .store = s, .method = method, .query = "", .on_done = on_done };
    snprintf(c->key, sizeof c->key, "%s", key);
}

void s3_call_start(struct s3_call *c)
{
    s3_ref(c->store);
    arena_init(&c->arena);
    buf_init(&c->answer, c->answer_limit ? c->answer_limit : S3_ANSWER_BYTES);
    c->started_ms = clock_mono_ms();
    call_try(c);
}

void s3_call_resume(struct s3_call *c)
{
    if (c->in_flight)
        client_resume(&c->request);
}

/* A call that waits for keys ends when they arrive. A delay before a retry is cut short. */
void s3_call_cancel(struct s3_call *c)
{
    c->canceled = true;
    if (c->in_flight) {
        client_cancel(&c->request);
    } else if (c->waiting) {
        s3_delay_cancel(c->store, &c->delay);
        call_delay(c, 0);
    }
}

void s3_call_last_try(struct s3_call *c)
{
    c->last_try = true;
}
