/* SPDX-License-Identifier: Apache-2.0 */
/* Uploads one artifact to a repository.
 *
 *   a file:  HASH ─────────────────────────→ PUT → done       any → WAIT → (again) after a 503 or no answer
 *   a URL:   HEAD ─→ TARGET ─→ FETCH ──────→ PUT → done
 *   a URL with a known digest: ─→ FETCH → PUT; the caller has compared it with the repository's files
 *
 *   HASH     hashes the file on the thread pool: the server checks the digest, and the key depends on it
 *   HEAD     asks the source for the file's ETag, which may be a SHA-256, as in Pantera
 *   TARGET   if it is one, asks the repository whether it already has that file
 *   FETCH    downloads the file into a temporary file without a name
 *   PUT      /.import/ with an idempotency key made from repository, path and content. So if `pantera
 *            import` is killed, the next run recognises what is done and uploads the rest */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/cli/exchange.h"
#include "src/cli/import/import.h"
#include "src/cli/migrate/export_intake.h"

enum { TRIES = 12, TRIES_LATER = 200 };
#define ANSWER_BYTES KIB(64)
#define EXPECT_FROM KIB(64) /* from this size on, first asks whether the server needs the bytes */

static void job_attempt(struct import_job *job);

void import_item_free(struct import_item *item)
{
    free(item->path);
    free(item->from);
    *item = (struct import_item){ .path = NULL };
}

bool import_job_running(const struct import_job *job)
{
    return job->step != JOB_IDLE && job->step != JOB_WAIT;
}

/* --- ending a job --- */

static void attempt_end(struct import_job *job)
{
    digester_free(job->digester);
    job->digester = NULL;
    buf_free(&job->answer);
    arena_reset(&job->arena);
    job->path = NULL;
}

static void job_end(struct import_job *job, enum import_outcome outcome, const char *message)
{
    struct import *im = job->im;
    im->created += outcome == IMPORT_CREATED;
    im->present += outcome == IMPORT_PRESENT;
    im->failed += outcome == IMPORT_FAILED;
    if (outcome != IMPORT_FAILED) {
        im->bytes += job->size;
        export_intake_note_arrival(im->intake, job->item.path);
    }
    job->step = JOB_IDLE;
    import_show(im, outcome, job->item.path, message);
    attempt_end(job);
    if (job->fd >= 0)
        close(job->fd);
    job->fd = -1;
    free(job->served_type);
    import_item_free(&job->item);
    arena_release(&job->arena);
    im->wake = true;
}

/* For an error that all other artifacts would meet too: starts no more jobs. */
static void job_end_all(struct import_job *job, int code, const char *message)
{
    job->im->stop = code;
    job_end(job, IMPORT_FAILED, message);
}

static void job_wait(struct import_job *job, uint64_t ms)
{
    attempt_end(job);
    job->sent = 0;
    job->due_ms = clock_mono_ms() + ms;
    job->step = JOB_WAIT;
    job->im->wake = true;
}

/* Tries again later, after no response or an error that may be temporary. `ours`: the repository
 * failed, not the source. */
static void job_retry(struct import_job *job, bool ours, const char *message)
{
    uint64_t ms = exchange_backoff_ms(job->tries);
    int64_t pause_ms = client_pause_ms(&job->request, CLI_PAUSE_MOST_MS);
    unsigned most = job->request.status == 503 || job->request.status == 429 ? TRIES_LATER : TRIES;
    if (!job->request.err && pause_ms)
        ms = (uint64_t)pause_ms;
    if (++job->tries < most)
        job_wait(job, ms);
    else if (ours)
        job_end_all(job, CLI_UNAVAILABLE, message);
    else
        job_end(job, IMPORT_FAILED, message);
}

/* --- requests --- */

static bool on_answer(struct client_request *r, const void *data, size_t size)
{
    buf_add(&container_of(r, struct import_job, request)->answer, data, size);
    return true;
}

static void request_send(struct import_job *job, const char *method, const char *url,
                         const char *const *headers, void (*done)(struct client_request *r))
{
    struct why why = { "" };
    job->request.method = method;
    job->request.url = url;
    job->request.headers = headers;
    job->request.on_done = done;
    job->request.stall_timeout_ms = 120000;
    job->request.ca_file = url == job->item.from ? NULL : job->im->cli->ca;
    if (!job->request.on_data)
        job->request.on_data = on_answer;
    buf_init(&job->answer, ANSWER_BYTES);
    if (client_submit(job->im->cli->client, &job->request, &why))
        job_end(job, IMPORT_FAILED, arena_strdup(&job->arena, why.text));
}

static const char *target_url(struct import_job *job, const char *special)
{
    struct import *im = job->im;
    return arena_printf(&job->arena, "%s%s/%s/%s", im->repo_url, special, im->repo,
                        percent_encode(&job->arena, job->path, true));
}

static const char *bearer(struct import_job *job)
{
    return arena_printf(&job->arena, "Authorization: Bearer %s", job->im->cli->token);
}

/* --- PUT --- */

static size_t put_read(struct client_request *r, void *ret, size_t size, bool *ret_later)
{
    struct import_job *job = container_of(r, struct import_job, request);
    ssize_t n = pread(job->fd, ret, size, job->sent);
    *ret_later = false;
    if (n <= 0) /* the file has become shorter: the upload fails, or the server finds another digest */
        return 0;
    job->sent += n;
    import_draw(job->im, false);
    return (size_t)n;
}

static void put_answered(struct import_job *job, int status, const json_t *answer)
{
    const char *word = json_string_value(json_object_get(answer, "status"));
    const char *message = json_string_value(json_object_get(answer, "message"));
    if (!message) /* the registry protocol's form */
        message = json_string_value(
            json_object_get(json_array_get(json_object_get(answer, "errors"), 0), "message"));
    if (!message)
        message = arena_printf(&job->arena, "HTTP %d", status);
    if (status == 404 && strcmp(message, "no such endpoint") == 0)
        message = arena_printf(&job->arena,
                               "%s is the management API, which does not accept uploads; set --repo-url or "
                               "PANTERA_REPO_URL to the address of the repository port",
                               job->im->repo_url);
    if (status == 201 || (status == 200 && word && strcmp(word, "ALREADY_PRESENT") == 0))
        job_end(job, status == 201 ? IMPORT_CREATED : IMPORT_PRESENT,
                json_string_value(json_object_get(answer, "omitted")));
    else if (status == 401 && !job->asked_again) {
        job->asked_again = job->im->sign_in = true; /* the token has expired during a long import */
        job_wait(job, 0);
    } else if (status == 429 || (status >= 500 && status != 501 && status != 507))
        job_retry(job, true, message);
    else if (status == 401 || status == 404 || status == 507 ||
             (status == 403 && client_header(&job->request, "x-pantera-refused")))
        job_end_all(job, status == 401 ? CLI_SIGN_IN : status == 404 ? CLI_NOT_FOUND : CLI_FAILED, message);
    else
        job_end(job, IMPORT_FAILED, message);
}

static void put_done(struct client_request *r)
{
    struct import_job *job = container_of(r, struct import_job, request);
    if (r->err) {
        job_retry(job, true, arena_strdup(&job->arena, r->why.text));
        return;
    }
    json_t *answer = json_loadb(job->answer.data ? job->answer.data : "", job->answer.length, 0, NULL);
    put_answered(job, r->status, answer);
    json_decref(answer);
}

/* The idempotency key. It depends only on repository, path and content. */
static const char *key_of(struct import_job *job, const char *sha256_hex)
{
    unsigned char digest[32];
    char hex[65];
    const char *text = arena_printf(&job->arena, "%s\n%s\n%s", job->im->repo, job->path, sha256_hex);
    /* A registry that is still in use may get the earlier content of a file again. */
    if (job->item.sha256 || job->item.sha1)
        text = arena_printf(&job->arena, "%s\n%lld", text, (long long)job->item.created_ms);
    if (job->item.content_type)
        text = arena_printf(&job->arena, "%s\n%s", text, job->item.content_type);
    if (job->im->overwrite ||
        job->item.replaces) /* the server refuses a known key after the file was replaced */
        text = arena_printf(&job->arena, "%s\n%llu", text, (unsigned long long)job->im->began_ms);
    sha256(text, strlen(text), digest);
    hex_encode(digest, 32, hex);
    return arena_printf(&job->arena, "pantera-import-%s", hex);
}

/* Layers go to the registry protocol's upload in one piece, which compares the digest too. */
static const char *blob_url(struct import_job *job)
{
    const char *digest = path_file_name(job->path);
    return arena_printf(&job->arena, "%s/v2/%s/%.*sblobs/uploads/?digest=%s", job->im->repo_url,
                        job->im->repo, (int)(digest - job->path), job->path, digest);
}

static bool fits_header(const char *text)
{
    size_t n = text ? strlen(text) : 0;
    return n && n <= 255 && !strpbrk(text, "\r\n");
}

static const char *content_type_of(const struct import_job *job)
{
    const char *type = job->item.content_type ? job->item.content_type : job->served_type;
    bool usable = !job->item.is_blob && fits_header(type) && utf8_valid(type, strlen(type));
    return usable ? type : "application/octet-stream";
}

void import_origin_headers(const struct import *im, struct arena *a, const char *ret[ORIGIN_HEADERS])
{
    size_t n = strcspn(im->origin, "?#\r\n"); /* a query may hold a secret */
    n = n < 255 ? n : 255;
    while (!utf8_valid(im->origin, n))
        n--;
    ret[0] = arena_printf(a, "X-Pantera-Artifact-Origin: %.*s", (int)n, im->origin);
    ret[1] = im->overwrite ? "X-Pantera-Overwrite: true" : "X-Pantera-Overwrite: false";
    ret[2] = im->includes_purged ? "X-Pantera-Include-Purged: true" : "X-Pantera-Include-Purged: false";
}

static void job_put(struct import_job *job)
{
    char hex[65];
    struct arena *a = &job->arena;
    const char **headers = arena_alloc(a, (10 + ORIGIN_HEADERS) * sizeof *headers);
    unsigned n = 0;
    hex_encode(job->sha256, 32, hex);
    headers[n++] = bearer(job);
    headers[n++] = arena_printf(a, "Content-Type: %s", content_type_of(job));
    import_origin_headers(job->im, a, &headers[n]);
    n += ORIGIN_HEADERS;
    headers[n++] = arena_printf(a, "X-Pantera-Repo-Type: %s", job->im->type);
    headers[n++] = arena_printf(a, "X-Pantera-Idempotency-Key: %s", key_of(job, hex));
    headers[n++] = arena_printf(a, "X-Pantera-Checksum-Sha256: %s", hex);
    headers[n++] = arena_printf(a, "X-Pantera-Artifact-Size: %lld", (long long)job->size);
    if (job->item.created_ms >= 0)
        headers[n++] = arena_printf(a, "X-Pantera-Artifact-Created: %lld", (long long)job->item.created_ms);
    if (fits_header(job->item.owner))
        headers[n++] = arena_printf(a, "X-Pantera-Artifact-Owner: %s", job->item.owner);
    if (job->size >= (int64_t)EXPECT_FROM)
        headers[n++] = "Expect: 100-continue";
    headers[n] = NULL;
    job->step = JOB_PUT;
    job->sent = 0;
    job->request = (struct client_request){ .read_body = put_read, .body_length = job->size };
    if (job->item.is_blob)
        request_send(job, "POST", blob_url(job), headers, put_done);
    else
        request_send(job, "PUT", target_url(job, "/.import"), headers, put_done);
}

/* --- HASH --- */

static void hash_run(struct work *work)
{
    struct import_job *job = container_of(work, struct import_job, work);
    struct digester *d = digester_new(DIGEST_SHA256);
    struct digest_values v;
    char *block = malloc(MIB(1));
    ssize_t n = -1;
    check(block != NULL);
    job->size = 0;
    while ((n = pread(job->fd, block, MIB(1), job->size)) > 0) {
        digester_update(d, block, (size_t)n);
        job->size += n;
    }
    digester_final(d, &v);
    memcpy(job->sha256, v.sha256, 32);
    job->broken = n < 0;
    digester_free(d);
    free(block);
}

static void hash_done(struct work *work)
{
    struct import_job *job = container_of(work, struct import_job, work);
    job->hashed = !job->broken;
    if (job->broken)
        job_end(job, IMPORT_FAILED, "cannot read the file");
    else
        job_put(job);
}

static void job_hash(struct import_job *job)
{
    job->fd = open(job->item.from, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (job->fd < 0) {
        job_end(job, IMPORT_FAILED, strerror(errno));
        return;
    }
    job->step = JOB_HASH;
    work_submit(&job->work, &job->im->cli->loop, hash_run, hash_done);
}

/* --- FETCH --- */

/* Makes a temporary file without a name, so that it disappears even if the process is killed. */
static int spool_open(void)
{
    const char *set = getenv("TMPDIR"), *folder = set && *set ? set : "/tmp";
    return open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
}

static bool fetch_data(struct client_request *r, const void *data, size_t size)
{
    struct import_job *job = container_of(r, struct import_job, request);
    if (r->status != 200 || job->broken)
        return true;
    job->paused = job->im->rate && job->im->allowance <= 0;
    if (job->paused)
        return false;
    job->im->allowance -= (int64_t)size;
    for (size_t at = 0; at < size;) {
        ssize_t n = write(job->fd, (const char *)data + at, size - at);
        if (n <= 0) {
            job->broken = true;
            return true;
        }
        at += (size_t)n;
    }
    digester_update(job->digester, data, size);
    job->size += (int64_t)size;
    return true;
}

static const char *source_said(struct import_job *job)
{
    const struct client_request *r = &job->request;
    return r->err ? arena_printf(&job->arena, "source: %s", r->why.text)
                  : arena_printf(&job->arena, "source: HTTP %d", r->status);
}

static bool digest_differs(const char *listed, const unsigned char *digest, size_t size)
{
    char hex[65];
    hex_encode(digest, size, hex);
    return listed && strcasecmp(listed, hex) != 0;
}

static void fetch_done(struct client_request *r)
{
    struct import_job *job = container_of(r, struct import_job, request);
    struct digest_values v;
    if (!r->err && r->status == 200 && !job->broken) {
        digester_final(job->digester, &v);
        if (digest_differs(job->item.sha256, v.sha256, 32) || digest_differs(job->item.sha1, v.sha1, 20)) {
            job_end(
                job, IMPORT_FAILED,
                "source: the download does not match the listed digest; the file has changed or is corrupt");
            return;
        }
        memcpy(job->sha256, v.sha256, 32);
        job->hashed = true;
        const char *type = client_header(r, "content-type");
        job->served_type = type ? strdup(type) : NULL;
        digester_free(job->digester);
        job->digester = NULL;
        buf_free(&job->answer);
        job_put(job);
        return;
    }
    close(job->fd);
    job->fd = -1;
    if (job->broken)
        job_end_all(job, CLI_FAILED, "not enough space in the temporary folder (TMPDIR)");
    else if (r->err || r->status == 429 || r->status >= 500)
        job_retry(job, false, source_said(job));
    else
        job_end(job, IMPORT_FAILED, source_said(job));
}

static const char *const *source_headers(struct import_job *job)
{
    const char **headers = arena_alloc(&job->arena, 2 * sizeof *headers);
    headers[0] = job->im->source_authorization;
    headers[1] = NULL;
    return headers;
}

static void job_fetch(struct import_job *job)
{
    job->fd = spool_open();
    if (job->fd < 0) {
        job_end_all(job, CLI_FAILED, "cannot create a file in the temporary folder (TMPDIR)");
        return;
    }
    job->step = JOB_FETCH;
    job->size = 0;
    job->digester = digester_new(DIGEST_SHA256 | DIGEST_SHA1);
    /* Registries send downloads to their object store. libcurl keeps the credentials from other hosts. */
    job->request = (struct client_request){ .on_data = fetch_data,
                                            .follow_redirects = job->item.sha256 || job->item.sha1 };
    request_send(job, "GET", job->item.from, source_headers(job), fetch_done);
}

/* --- HEAD and TARGET: avoid downloads of files that the repository already has --- */

/* Reads a strong ETag of 64 hexadecimal digits. That it is a SHA-256 is a guess; the download would
 * show it. */
static bool etag_sha256(const struct client_request *r, unsigned char ret[32])
{
    const char *etag = client_header(r, "etag");
    return etag && strlen(etag) == 66 && etag[0] == '"' && etag[65] == '"' && hex_decode(etag + 1, 64, ret);
}

static void target_done(struct client_request *r)
{
    struct import_job *job = container_of(r, struct import_job, request);
    unsigned char there[32];
    buf_free(&job->answer);
    if (!r->err && r->status == 200 && etag_sha256(r, there) && memcmp(there, job->etag, 32) == 0)
        job_end(job, IMPORT_PRESENT, NULL);
    else if (!r->err && (r->status == 503 || r->status == 429))
        job_retry(job, true, "the target repository is temporarily unavailable");
    else
        job_fetch(job); /* other errors will show up at the PUT */
}

static void head_done(struct client_request *r)
{
    struct import_job *job = container_of(r, struct import_job, request);
    buf_free(&job->answer);
    if (r->err || r->status == 429 || r->status >= 502) {
        job_retry(job, false, source_said(job));
        return;
    }
    job->size = r->length > 0 ? r->length : 0;
    if (r->status != 200 || !etag_sha256(r, job->etag)) {
        job_fetch(job);
        return;
    }
    const char **headers = arena_alloc(&job->arena, 2 * sizeof *headers);
    headers[0] = bearer(job);
    headers[1] = NULL;
    job->step = JOB_TARGET;
    job->request = (struct client_request){ .on_data = NULL };
    request_send(job, "HEAD", target_url(job, ""), headers, target_done);
}

/* --- starting a job --- */

static void job_attempt(struct import_job *job)
{
    const char *folder = job->im->folder;
    job->path = *folder ? arena_printf(&job->arena, "%s/%s", folder, job->item.path)
                        : arena_strdup(&job->arena, job->item.path);
    job->broken = false;
    if (!utf8_valid(job->item.path, strlen(job->item.path))) {
        job_end(job, IMPORT_FAILED, "its name is not valid UTF-8");
    } else if (job->hashed && job->fd >= 0) {
        job_put(job);
    } else if (!job->im->source->remote) {
        job_hash(job);
    } else if (job->item.sha256 || job->item.sha1) {
        job_fetch(job);
    } else {
        job->step = JOB_HEAD;
        job->request = (struct client_request){ .on_data = NULL };
        request_send(job, "HEAD", job->item.from, source_headers(job), head_done);
    }
}

void import_job_start(struct import_job *job, struct import_item *item)
{
    struct import *im = job->im;
    *job = (struct import_job){ .im = im, .fd = -1, .item = *item, .step = JOB_WAIT };
    arena_init(&job->arena);
    buf_init(&job->answer, ANSWER_BYTES);
    job_attempt(job);
}

void import_job_again(struct import_job *job)
{
    job_attempt(job);
}

void import_job_give_up(struct import_job *job)
{
    job_end(job, IMPORT_FAILED, "the import stopped before this file could be retried");
}
