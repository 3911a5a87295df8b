/* SPDX-License-Identifier: Apache-2.0 */
/* S3's rows of the table of protocols (protocol.h): one for the built-in client, and one for libs3. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "s3.h"

#define EMPTY_HASH "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

void header_lines_add(struct header_lines *h, const char *line)
{
    check(h->count + 1 < sizeof h->lines / sizeof *h->lines);
    h->lines[h->count++] = line;
}

/* --- signing --- */

static struct sigv4_request request_of(const struct s3_store *s, const char *method, const char *path)
{
    return (struct sigv4_request){ .method = method,
                                   .host = s->host,
                                   .path = path,
                                   .query = "",
                                   .region = s->region,
                                   .service = "s3",
                                   .wall_ms = clock_wall_ms() };
}

static void s3_sign(struct s3_call *c, const struct sigv4_keys *keys, const char *path,
                    struct header_lines *h)
{
    struct arena *a = &c->arena;
    struct sigv4_request r = request_of(c->store, c->method, path);
    char date[17];

    if (c->conditional && !c->store->unconditional)
        header_lines_add(h, "if-none-match:*");
    for (char **header = c->store->encryption_headers; c->creates && *header; header++)
        header_lines_add(h, *header);
    r.query = c->query;
    r.payload_hash = c->body_hash ? c->body_hash : EMPTY_HASH;
    r.headers = h->lines;
    const char *authorization = sigv4_authorization(a, &r, keys); /* It adds the next three by itself. */
    sigv4_date(r.wall_ms, date);
    header_lines_add(h, arena_printf(a, "x-amz-date: %s", date));
    header_lines_add(h, arena_printf(a, "x-amz-content-sha256: %s", r.payload_hash));
    if (keys->token)
        header_lines_add(h, arena_printf(a, "x-amz-security-token: %s", keys->token));
    header_lines_add(h, arena_printf(a, "Authorization: %s", authorization));
}

/* libs3 ends the path of a bucket with a slash. */
static void libs3_sign(struct s3_call *c, const struct sigv4_keys *keys, const char *path,
                       struct header_lines *h)
{
    bool lacks_slash = !c->key[0] && !text_has_suffix(path, "/");

    s3_sign(c, keys, lacks_slash ? arena_printf(&c->arena, "%s/", path) : path, h);
}

static enum err s3_presign(struct s3_store *s, const struct sigv4_keys *keys, const char *key,
                           unsigned seconds, struct arena *a, char **ret_url)
{
    struct sigv4_request r = request_of(s, "GET", s3_object_path(s, a, key));

    *ret_url = arena_printf(a, "%s%s?%s", s->origin, r.path, sigv4_presign(a, &r, keys, seconds));
    return OK;
}

/* --- parts --- */

static const char *part_query(struct arena *a, const char *upload_query, unsigned number)
{
    return arena_printf(a, "partNumber=%u&%s", number, upload_query);
}

static void part_list_write(struct buf *ret, const json_t *etags, unsigned count)
{
    (void)buf_puts(ret, "<CompleteMultipartUpload>");
    for (unsigned i = 0; i < count; i++)
        (void)buf_printf(ret, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", i + 1,
                         json_string_value(json_array_get(etags, i)));
    (void)buf_puts(ret, "</CompleteMultipartUpload>");
}

const struct parts_protocol s3_parts = { .has_upload_id = true,
                                         .part_query = part_query,
                                         .join_method = "POST",
                                         .join_result = "CompleteMultipartUpload",
                                         .join_body = part_list_write };

/* --- listing --- */

const char *query_parameter(struct arena *a, const char *name, const char *value)
{
    return *value ? arena_printf(a, "%s=%s&", name, percent_encode(a, value, false)) : "";
}

static const char *list_v2_query(struct arena *a, const struct page_question *page)
{
    const char *after = *page->marker ? "" : page->after;

    return arena_printf(a, "%s%slist-type=2&max-keys=%u&prefix=%s%s%s",
                        query_parameter(a, "continuation-token", page->marker),
                        page->is_folder ? "delimiter=%2F&" : "", page->limit,
                        percent_encode(a, page->prefix, false), *after ? "&start-after=" : "",
                        percent_encode(a, after, false));
}

/* libs3 knows only the first version of ListObjects, in which the marker is a key. */
static const char *list_v1_query(struct arena *a, const struct page_question *page)
{
    return arena_printf(a, "%s%smax-keys=%u&prefix=%s", page->is_folder ? "delimiter=%2F&" : "",
                        query_parameter(a, "marker", *page->marker ? page->marker : page->after), page->limit,
                        percent_encode(a, page->prefix, false));
}

#define S3_ELEMENTS .root = "List", .entry = "Contents", .key = "Contents/Key", .size = "Contents/Size"
const struct listing_protocol s3_listing = { S3_ELEMENTS, .marker = "NextContinuationToken",
                                             .query = list_v2_query };
static const struct listing_protocol libs3_listing = { S3_ELEMENTS, .marker = "NextMarker",
                                                       .query = list_v1_query };

const struct bucket_protocol s3_protocol = {
    .name = "S3",
    .sign = s3_sign,
    .signs_body = true,
    .presign = s3_presign,
    .parts = &s3_parts,
    .object_bytes_max = S3_OBJECT_MOST,
    .too_big = "objects in S3 storage are limited to 625 GiB",
    .listing = &s3_listing,
};

const struct bucket_protocol libs3_protocol = {
    .name = "S3",
    .sign = libs3_sign,
    .signs_body = true,
    .presign = s3_presign,
    .object_bytes_max = (int64_t)5 << 30,
    .too_big = "libs3 cannot store objects larger than 5 GiB; set the storage's client to builtin",
    .listing = &libs3_listing,
    .uses_libs3 = true,
};
