/* SPDX-License-Identifier: Apache-2.0 */
/* What differs between the services that store objects in buckets: signing, errors, parts and listing.
 * Retries, buffers, read-ahead and the cache (s3.h) are the same for all of them, and use S3's terms. */
#ifndef BLOB_PROTOCOL_H
#define BLOB_PROTOCOL_H

#include <jansson.h>

#include "pantera/base/buf.h"
#include "pantera/blob/sigv4.h"

struct s3_call;
struct s3_store;

struct header_lines {
    const char *lines[16]; /* "lower-case-name:value"; ends with NULL */
    unsigned count;
};
void header_lines_add(struct header_lines *h, const char *line);

/* How a large object is sent in parts. */
struct parts_protocol {
    /* True: a POST begins the upload and returns its id, which can also abort it. Otherwise the service
     * discards parts that are never joined. */
    bool has_upload_id;
    /* `upload_query` is "uploadId=...", or NULL without an id. Parts are numbered from 1. */
    const char *(*part_query)(struct arena *a, const char *upload_query, unsigned number);
    /* The request that joins the parts. */
    const char *join_method, *join_query, *join_result;
    void (*join_body)(struct buf *ret, const json_t *etags, unsigned count);
};

struct page_question {
    const char *prefix;
    const char *after;  /* a whole key, or ""; a service may ignore it */
    const char *marker; /* from the previous page, or "". It is opaque */
    unsigned limit;
    bool is_folder; /* leave out the keys that have a further slash */
};

struct listing_protocol {
    const char *(*query)(struct arena *a, const struct page_question *page); /* sorted and encoded */
    const char *root;                                                        /* its name begins like this */
    const char *entry, *key, *size, *marker;                                 /* paths of XML elements */
    bool ignores_after;
};

/* A service's error code, with the status and the code that S3 has for the same case. */
struct error_synonym {
    const char *code;
    int s3_status;
    const char *s3_code;
};

struct bucket_protocol {
    const char *name; /* for messages */

    /* Adds the service's own headers and the authorization. `path` is percent-encoded. */
    void (*sign)(struct s3_call *c, const struct sigv4_keys *keys, const char *path, struct header_lines *h);
    bool signs_body; /* Otherwise Content-MD5 protects it. */
    /* As blob_presign. NULL: the service has no links that we can sign. */
    enum err (*presign)(struct s3_store *s, const struct sigv4_keys *keys, const char *key, unsigned seconds,
                        struct arena *a, char **ret_url);

    const struct error_synonym *errors; /* ends with an empty row; or NULL */
    /* The role that allows all our requests. NULL: the service has S3's single permissions, and can deny a
     * request for a missing object (s3_denied.c). */
    const char *role;

    const struct parts_protocol *parts; /* NULL: a large object is collected in a file, and sent at once */
    int64_t object_bytes_max;
    const char *too_big; /* the message for a larger object */
    const struct listing_protocol *listing;
    bool uses_libs3;
};

static inline bool has_upload_ids(const struct bucket_protocol *protocol)
{
    return protocol->parts && protocol->parts->has_upload_id;
}

extern const struct bucket_protocol s3_protocol, libs3_protocol;
/* Google's XML API has these too. */
extern const struct parts_protocol s3_parts;
extern const struct listing_protocol s3_listing;

#endif
