/* SPDX-License-Identifier: Apache-2.0 */
/* Calls libs3, and corrects its use of libcurl.
 *
 * Debian's libs3 signs with V2, accepts any certificate, and has no hook to change that. So the build renames
 * two functions that its archive calls (cmake/libs3.cmake), and they are defined here: one watches the
 * options that libs3 sets, and the other changes them just before the transfer. */
#include "libs3_call.h"

#ifdef PANTERA_LIBS3

#include <libs3.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/strbuf.h"

CURLcode libs3_curl_setopt(CURL *easy, CURLoption option, ...);
CURLcode libs3_curl_perform(CURL *easy);
void xmlInitParser(void); /* of libxml2, which libs3 uses */

struct transfer {
    struct libs3_call *call;
    CURL *easy;
    size_t sent;
    bool has_begun;
    curl_write_callback libs3_write;
    void *libs3_write_arg;
};

/* libs3 gives the renamed functions nothing but curl's handle. */
static _Thread_local struct transfer *current;

/* --- between libs3 and libcurl --- */

/* libs3 leaves the slashes of a query unencoded, and not every server encodes them to check the signature. */
static CURLcode url_set(CURL *easy, const char *url)
{
    const char *query = url + strcspn(url, "?");
    struct arena a;

    arena_init(&a);
    struct strbuf encoded = strbuf_in(&a);
    for (const char *c = url; *c; c++)
        strbuf_printf(&encoded, *c == '/' && c > query ? "%%%02X" : "%c", *c);
    CURLcode code = curl_easy_setopt(easy, CURLOPT_URL, encoded.text);
    arena_release(&a);
    return code;
}

CURLcode libs3_curl_setopt(CURL *easy, CURLoption option, ...)
{
    va_list arguments;
    CURLcode code;

    va_start(arguments, option);
    if (option < CURLOPTTYPE_OBJECTPOINT) {
        code = curl_easy_setopt(easy, option, va_arg(arguments, long));
    } else if (option == CURLOPT_URL) {
        code = url_set(easy, va_arg(arguments, const char *));
    } else if (option == CURLOPT_WRITEFUNCTION) {
        current->libs3_write = va_arg(arguments, curl_write_callback);
        code = CURLE_OK;
    } else { /* libs3 sets no option of the type curl_off_t */
        void *pointer = va_arg(arguments, void *);
        if (option == CURLOPT_WRITEDATA)
            current->libs3_write_arg = pointer;
        code = curl_easy_setopt(easy, option, pointer);
    }
    va_end(arguments);
    return code;
}

/* Errors and lists also reach the caller unchanged, because libs3 drops the error codes that it does not
 * know, such as that of a full bucket. */
static size_t on_write(char *data, size_t one, size_t size, void *arg)
{
    struct transfer *t = arg;
    long status = 0;

    curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);
    if (status / 100 == 2 && t->call->target.key)
        return t->libs3_write(data, one, size, t->libs3_write_arg);
    return buf_add(&t->call->body, data, size) == OK ? size : 0;
}

static bool must_stop(struct libs3_call *call)
{
    call->shared.stalled = clock_mono_ms() - call->shared.moved_ms >= call->shared.request->stall_timeout_ms;
    return call->shared.stalled || call->is_canceled;
}

static int on_progress(void *arg, curl_off_t dltotal, curl_off_t dlnow, curl_off_t ultotal, curl_off_t ulnow)
{
    struct libs3_call *call = arg;

    if (dlnow + ulnow != call->shared.moved_bytes) {
        call->shared.moved_bytes = dlnow + ulnow;
        call->shared.moved_ms = clock_mono_ms();
    }
    return must_stop(call);
}

static void options_correct(struct transfer *t, struct curl_slist *headers)
{
    struct client_private *p = &t->call->shared;
    CURL *e = t->easy;

    curl_easy_setopt(e, CURLOPT_SSL_VERIFYPEER, 1L);
    curl_easy_setopt(e, CURLOPT_SSL_VERIFYHOST, 2L);
    authorities_set(e, p->request->ca_file);
    curl_easy_setopt(e, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(e, CURLOPT_FOLLOWLOCATION, 0L); /* Another host must not get the session token. */
    curl_easy_setopt(e, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(e, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    curl_easy_setopt(e, CURLOPT_INFILESIZE_LARGE, (curl_off_t)p->request->body_size);
    curl_easy_setopt(e, CURLOPT_CONNECTTIMEOUT_MS, (long)p->request->connect_timeout_ms);
    curl_easy_setopt(e, CURLOPT_LOW_SPEED_LIMIT, 0L);
    curl_easy_setopt(e, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(e, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(e, CURLOPT_XFERINFODATA, t->call);
    curl_easy_setopt(e, CURLOPT_WRITEFUNCTION, on_write);
    curl_easy_setopt(e, CURLOPT_WRITEDATA, t);
    curl_easy_setopt(e, CURLOPT_ERRORBUFFER, p->error_text);
}

static void head_read(struct libs3_call *call, CURL *easy)
{
    curl_off_t length = -1;
    long status = 0;

    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    call->status = status >= 200 ? (int)status : 0;
    call->length = length;
    for (struct curl_header *h = NULL; (h = curl_easy_nextheader(easy, CURLH_HEADER, -1, h));)
        request_header_add(&call->shared, h->name, strlen(h->name), h->value, strlen(h->value));
}

CURLcode libs3_curl_perform(CURL *easy)
{
    struct libs3_call *call = current->call;
    struct curl_slist *headers = curl_slist_append(NULL, "Expect:");

    for (const char *const *line = call->shared.request->headers; *line; line++)
        check(curl_slist_append(headers, *line) != NULL);
    current->easy = easy;
    current->has_begun = true;
    options_correct(current, headers);
    call->code = curl_easy_perform(easy);
    head_read(call, easy);
    /* libs3 keeps the handle for its next request. */
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, NULL);
    curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 1L);
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, NULL);
    curl_slist_free_all(headers);
    return call->code;
}

/* --- libs3's callbacks --- */

static S3Status on_properties(const S3ResponseProperties *properties, void *arg)
{
    return S3StatusOK;
}

static void on_complete(S3Status status, const S3ErrorDetails *details, void *arg)
{
    struct transfer *t = arg;

    if (t->has_begun)
        return;
    t->call->code = CURLE_URL_MALFORMAT;
    snprintf(t->call->shared.error_text, sizeof t->call->shared.error_text, "libs3 rejected the request: %s",
             S3_get_status_name(status));
}

static S3Status on_object_data(int size, const char *data, void *arg)
{
    struct transfer *t = arg;

    return buf_add(&t->call->body, data, (size_t)size) == OK ? S3StatusOK : S3StatusAbortedByCallback;
}

static int on_body_wanted(int room, char *ret, void *arg)
{
    struct transfer *t = arg;
    const struct client_request *r = t->call->shared.request;
    size_t size = r->body_size - t->sent < (size_t)room ? r->body_size - t->sent : (size_t)room;

    if (r->body)
        memcpy(ret, (const char *)r->body + t->sent, size);
    else if (pread(t->call->target.body_fd, ret, size, (off_t)t->sent) != (ssize_t)size)
        return -1;
    t->sent += size;
    return (int)size;
}

static S3Status on_listed(int is_truncated, const char *marker, int count, const S3ListBucketContent *entries,
                          int prefix_count, const char **prefixes, void *arg)
{
    return S3StatusOK; /* on_write has the list */
}

/* --- the call --- */

static void libs3_start(void)
{
    xmlInitParser();
    check(S3_initialize("pantera", 0, NULL) == S3StatusOK);
}

static void operation_run(struct transfer *t)
{
    const struct libs3_target *to = &t->call->target;
    const struct client_request *r = t->call->shared.request;
    const S3ResponseHandler handler = { on_properties, on_complete };
    const S3BucketContext bucket = { .hostName = to->host,
                                     .bucketName = to->bucket,
                                     .protocol = to->is_secure ? S3ProtocolHTTPS : S3ProtocolHTTP,
                                     .uriStyle = to->is_path_style ? S3UriStylePath : S3UriStyleVirtualHost,
                                     .accessKeyId = "unused", /* Its signature is never sent. */
                                     .secretAccessKey = "unused" };

    if (!to->key)
        S3_list_bucket(&bucket, to->prefix, to->marker, to->delimiter, (int)to->max_keys, NULL,
                       &(S3ListBucketHandler){ handler, on_listed }, t);
    else if (strcmp(r->method, "PUT") == 0)
        S3_put_object(&bucket, to->key, r->body_size, NULL, NULL,
                      &(S3PutObjectHandler){ handler, on_body_wanted }, t);
    else if (strcmp(r->method, "GET") == 0) /* The range is among the signed headers. */
        S3_get_object(&bucket, to->key, NULL, 0, 0, NULL, &(S3GetObjectHandler){ handler, on_object_data },
                      t);
    else if (strcmp(r->method, "HEAD") == 0)
        S3_head_object(&bucket, to->key, NULL, &handler, t);
    else
        S3_delete_object(&bucket, to->key, NULL, &handler, t);
}

void libs3_call_run(struct libs3_call *call)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct transfer transfer = { .call = call };

    if (must_stop(call)) /* while it waited for a thread */
        return;
    pthread_once(&once, libs3_start);
    current = &transfer;
    operation_run(&transfer);
    current = NULL;
}

#endif
