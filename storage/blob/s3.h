/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of the stores that use a bucket (`s3`, `azure` and `gcs`): the store, its timers, and
 * the signed request with retries that all operations use. protocol.h has what differs between them.
 * s3.c: open, close, presign. s3_call.c: one operation on the server. s3_put.c, s3_get.c: streams.
 * s3_delete.c: delete. */
#ifndef BLOB_S3_H
#define BLOB_S3_H

#include "cache.h"
#include "pantera/blob/credentials.h"
#include "pantera/base/buf.h"
#include "protocol.h"
#include "store.h"

enum {
    S3_PART_BYTES = 8 << 20, /* default; the protocol's least is 5 MiB */
    S3_PART_LEAST = 5 << 20,
    S3_PART_MOST = 64 << 20,      /* a part is held in memory while it is sent */
    S3_PARTS_MOST = 10000,        /* the protocol's limit */
    S3_BUFFERED_BYTES = 64 << 20, /* above it, each upload of the node gets only one buffer */
    S3_ANSWER_BYTES = 64 << 10,   /* an XML answer */
    S3_STALL_MS = 10000,
    S3_CONNECT_MS = 3000,
    S3_RETRY_MS = 20000, /* no retry begins later than this after the first attempt */
    S3_BRIEF_MS = 1500,  /* a brief attempt waits so long for a silent server */
    S3_REGION_BYTES = 41,
    S3_SAMPLE_KEY_BYTES = 40,
};

#define S3_OBJECT_MOST ((int64_t)S3_PART_MOST * S3_PARTS_MOST)

/* A timer of an operation. All timers of a store share one uv handle. */
struct s3_delay {
    struct s3_delay *next;
    uint64_t due_ms;
    void (*on_due)(struct s3_delay *d);
};

struct s3_store {
    struct blob_store base;
    const struct bucket_protocol *protocol;
    unsigned refs;
    struct client *client;
    struct credentials *credentials;
    /* `config_stamp` is GEN_REPO + 1 at the last reload of the credentials. */
    char *name;
    uint64_t config_stamp;
    struct blob_cache *cache; /* or NULL */
    json_t *config;           /* as it was opened, without the credentials */
    char *bucket, *prefix, *ca_file;
    char *account, *account_path;        /* Azure's; the path is "" unless the endpoint has one */
    struct azure_delegation *delegation; /* azure_sign.c; or NULL */
    json_t *bookmarks;                   /* s3_list.c: markers, by the first key of their page */
    char *endpoint;                      /* NULL: the one that AWS has for the region */
    char region[S3_REGION_BYTES];        /* changes if the server names another one */
    char *encryption_headers[4];         /* "name:value" for requests that create an object; ends with NULL */
    char *origin, *host;                 /* "https://host[:port]"; "host[:port]" as the Host header has it */
    bool path_style, sign_parts;
    bool fails_fast, closed;
    struct s3_probe *probe;  /* while the store is watched; or NULL */
    struct s3_call *recheck; /* asks patiently whether an outage is over; or NULL */
    bool unconditional;      /* the server answered 501 to If-None-Match once: not sent again */
    bool wants_md5; /* the server refused an upload without Content-MD5, as Object Lock makes it do */
    bool unlisted;  /* the server does not list unfinished uploads for us */
    uint64_t identity_passed_ms; /* when this store last saw its bucket pass the test; or 0 */
    size_t part_bytes;
    char *spool_dir; /* for parts that get no memory */
    unsigned connect_ms, stall_ms, retry_ms;
    uv_timer_t timer;
    struct s3_delay *delays;
};

/* For the blob_ops of a service. */
struct bucket_place {
    const struct blob_ops *ops;
    const struct bucket_protocol *protocol;
    const char *account, *bucket; /* `account` may be NULL */
    const char *endpoint;         /* NULL: the one that AWS has for the region */
};
enum err bucket_open(const struct blob_store_options *o, const json_t *config,
                     const struct bucket_place *place, struct blob_store **ret, struct why *why);
/* Checks the keys that all services have: prefix, credentials, multipart, http and redirect. */
enum err bucket_settings_check(const json_t *config, struct why *why);
enum err s3_location_check(const json_t *config, struct why *why); /* bucket, region and endpoint */
bool bucket_origin_is_valid(const char *endpoint);
void bucket_close(struct blob_store *s);
int bucket_open_now(struct blob_store *s, const char *key);
void bucket_drop_copy(struct blob_store *s, const char *key);
enum err bucket_presign(struct blob_store *s, const char *key, unsigned seconds, struct arena *a,
                        char **ret_url);
#define BUCKET_OPS                                                                                           \
    .close = bucket_close, .put_begin = s3_put_begin, .put_write = s3_put_write,                             \
    .put_finish = s3_put_finish, .put_abort = s3_put_abort, .get_open = s3_get_open,                         \
    .get_more = s3_get_more, .get_close = s3_get_close, .open_now = bucket_open_now,                         \
    .drop_copy = bucket_drop_copy, .is_there = s3_check, .delete = s3_delete, .list = s3_list,               \
    .test = s3_test, .watch = s3_watch, .presign = bucket_presign

/* "name=value&", or "" if the value is empty. */
const char *query_parameter(struct arena *a, const char *name, const char *value);

struct s3_store *s3_of(struct blob_store *s);
void s3_ref(struct s3_store *s);
void s3_unref(struct s3_store *s);
void s3_delay_start(struct s3_store *s, struct s3_delay *d, uint64_t ms, void (*on_due)(struct s3_delay *d));
void s3_delay_cancel(struct s3_store *s, struct s3_delay *d);
/* Takes over the alias's credentials if they have changed since the store was opened. */
void s3_credentials_refresh(struct s3_store *s);
/* Signs for that region from now on and, without an endpoint, sends to it. False: not a region's name. */
bool s3_region_set(struct s3_store *s, const char *region);
/* "prefix/key" */
const char *s3_full_key(const struct s3_store *s, struct arena *a, const char *key);
/* "/bucket/prefix/key", percent-encoded. */
const char *s3_object_path(const struct s3_store *s, struct arena *a, const char *key);

/* One operation: signs and sends a request, evaluates the answer, and retries while that can help.
 * Call s3_call_prepare, fill further input fields, call s3_call_start. on_done is called exactly once,
 * later; from then on the memory belongs to the owner again. `body` is borrowed until then, also
 * after s3_call_cancel. */
struct s3_call;
typedef void s3_call_done(struct s3_call *c, enum err e, const struct why *why);
struct s3_call {
    /* in */
    struct s3_store *store;
    const char *method;
    char key[96];
    const char *query; /* canonical; "" */
    const void *body;
    size_t body_size;
    int body_fd;                      /* has the `body_size` bytes if `body` is NULL; only for libs3 */
    const struct page_question *page; /* of a listing: s3_list_prepare */
    bool of_account;                  /* Azure: the request is not about the container */
    const char *body_hash;            /* hex; NULL: there is no body */
    bool conditional;                 /* send If-None-Match: * if the server supports it */
    bool creates;                     /* send the store's encryption_headers */
    const char *result;               /* a 200 needs a root element whose name begins so; NULL: any body */
    bool optional;                    /* its outcome says nothing about the store's health */
    bool is_probe;                    /* uses the built-in client, and stays out of the latency metric */
    bool tests_identity;              /* It is sent even to a foreign bucket. */
    bool brief;                       /* one short attempt; also set for calls that meet an outage */
    size_t answer_limit;              /* of an XML answer, in bytes; 0: S3_ANSWER_BYTES */
    unsigned patience;                /* multiplies the store's time limits; 0: 1 */
    bool ranged;                      /* GET of the part at offset, length */
    bool continues;                   /* it is a later part of a download or an upload */
    int64_t offset, length;           /* of a GET: a retry continues where the last attempt ended */
    int64_t object_size;              /* an answer to a range must not name another size; 0: any */
    /* A GET's bytes; false: not taken, they come again after s3_call_resume. */
    bool (*on_data)(struct s3_call *c, const void *data, size_t size);
    s3_call_done *on_done;
    /* out */
    int status;
    bool denied;           /* the server knows our keys, but a policy does not allow the request */
    struct why refusal;    /* the last error response, with the explanation that the server gave */
    int64_t answer_length; /* Content-Length of the last answer, or -1 */
    unsigned tries;
    struct buf answer; /* an XML body; freed after on_done */
    const char *etag;  /* or NULL; freed after on_done */
    int64_t received;  /* of a GET */
    /* private */
    struct client_request request;
    int64_t attempt_end; /* of a GET: `received` when this attempt has all that it asked for */
    struct credentials_wait wait;
    struct s3_delay delay;
    struct arena arena;            /* of one attempt */
    uint64_t started_ms, tried_ms; /* tried_ms: when the last attempt began */
    enum cause cause;              /* of the last refusal */
    struct why head_why;           /* why a GET's head was refused */
    int64_t reported_size;         /* of the whole object, according to that head; or -1 */
    struct work md5_work;
    char md5[25];                 /* of the body, in base64; "": not computed */
    char region[S3_REGION_BYTES]; /* for which this attempt was signed */
    uint64_t sent_us;             /* when this attempt began; 0: it was answered */
    bool met_foreign;             /* It fails, because the bucket is foreign. `refusal` says so. */
    bool in_flight, waiting, canceled, renewed_keys, redirected, resent, wrong_head, last_try;
};

/* Clears the call and sets what every call needs. The key "" is the bucket. */
void s3_call_prepare(struct s3_call *c, struct s3_store *s, const char *method, const char *key,
                     s3_call_done *on_done);
/* Makes a prepared GET of the bucket a listing. `a` must outlive the call. */
void s3_list_prepare(struct s3_call *c, struct arena *a, const struct page_question *page);
void s3_call_start(struct s3_call *c);
void s3_call_resume(struct s3_call *c);
void s3_call_cancel(struct s3_call *c);   /* on_done comes, later, with ERR_CANCELED */
void s3_call_last_try(struct s3_call *c); /* the current attempt may end, but is not retried */

enum failure_reason s3_failure_reason(const struct s3_call *c, enum err e);

void s3_watch(struct blob_store *store, bool is_watched); /* s3_probe.c */
void s3_recheck(struct s3_store *s, enum blob_op op);     /* s3_recheck.c */

/* s3_denied.c: the server has denied a GET. Calls `done` later: is the object missing? */
void s3_denied_inquire(struct s3_call *denied, void (*done)(struct s3_call *denied, bool missing));

/* s3_identity.c */
enum err s3_identity_check(struct s3_store *s, struct why *why); /* STORE_DOWN if bucket_is_foreign */
/* True if the page must wait for bucket_verify. A page with one of our markers counts as a passed test. */
bool s3_listing_raises_doubt(struct s3_store *s, const struct blob_list *page);
/* s3_list.c: a listing for bucket_verify, whose outcome says nothing about the store's health. */
void s3_list_for_identity(struct blob_list *l, bool is_patient);

/* s3_size.c: calls `done` later: does the bucket list the object with the download's `reported_size`? */
void s3_size_confirm(struct s3_call *download, void (*done)(struct s3_call *download, bool is_confirmed));

/* s3_test.c: a sample is a small object that shows what we may do. Its calls are tried only once. */
void s3_test(struct blob_store *s, struct blob_test *test);
void s3_sample_key(char ret[S3_SAMPLE_KEY_BYTES]);
void s3_sample_prepare(struct s3_call *c, struct s3_store *s, const char *method, const char *key,
                       s3_call_done *on_done);

/* s3_put.c, s3_get.c */
enum err s3_put_begin(struct blob_store *s, struct blob_put *p, const char *key, int64_t expected,
                      unsigned digest_kinds, struct why *why);
void s3_put_write(struct blob_put *p, const void *data, size_t size,
                  void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                  void *arg);
void s3_put_finish(struct blob_put *p,
                   void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                   void *arg);
void s3_put_abort(struct blob_put *p);
enum err s3_get_open(struct blob_get *g, struct why *why);
void s3_check(struct blob_store *s, struct blob_check *c);
enum err s3_delete(struct blob_store *s, struct blob_delete *d, struct why *why); /* s3_delete.c */
void s3_list(struct blob_store *s, struct blob_list *l);                          /* s3_list.c */
void s3_get_more(struct blob_get *g);
void s3_get_close(struct blob_get *g);

#endif
