/* SPDX-License-Identifier: Apache-2.0 */
/* The `gcs` store: Google Cloud Storage through its XML API, with the token of a workload identity. That API
 * has S3's parts, listings and errors. */
#include "pantera/base/json.h"
#include "s3.h"

static void gcs_sign(struct s3_call *c, const struct sigv4_keys *keys, const char *path,
                     struct header_lines *h)
{
    if (c->conditional)
        header_lines_add(h, "x-goog-if-generation-match:0");
    header_lines_add(h, arena_printf(&c->arena, "Authorization: Bearer %s", keys->token));
}

static const struct error_synonym gcs_errors[] = {
    { "AuthenticationRequired", 401, "ExpiredToken" },
    { 0 },
};

/* It has no links, because signing one without a private key takes a request to Google. */
static const struct bucket_protocol gcs_protocol = {
    .name = "GCS",
    .sign = gcs_sign,
    .errors = gcs_errors,
    .role = "roles/storage.objectAdmin",
    .parts = &s3_parts,
    .object_bytes_max = S3_OBJECT_MOST,
    .too_big = "objects in Google Cloud Storage are limited to 625 GiB",
    .listing = &s3_listing,
};

static const struct field gcs_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { "bucket", FIELD_NAME, .required = true },
    { "endpoint", FIELD_NAME },
    { "prefix", FIELD_NAME },
    { "ca-file", FIELD_NAME },
    { "credentials", FIELD_OBJECT },
    { "multipart", FIELD_OBJECT },
    { "http", FIELD_OBJECT },
    { 0 },
};

static enum err gcs_judge(const json_t *config, bool clustered, struct why *why)
{
    if (json_object_get(config, "redirect"))
        return fail_input(why, "redirect",
                          "storage: redirect: type gcs cannot sign links; use type s3 with an HMAC key");
    enum err e = blob_config_check(config, "", gcs_keys, why);
    if (e == OK)
        e = s3_location_check(config, why);
    return e == OK ? bucket_settings_check(config, why) : e;
}

static enum err gcs_open(const struct blob_store_options *o, const json_t *config, struct blob_store **ret,
                         struct why *why)
{
    const char *endpoint = json_string_at(config, "endpoint");
    const struct bucket_place place = { .ops = &blob_gcs_ops,
                                        .protocol = &gcs_protocol,
                                        .bucket = json_get_text(config, "bucket"),
                                        .endpoint = endpoint ? endpoint : "https://storage.googleapis.com" };

    return bucket_open(o, config, &place, ret, why);
}

const struct blob_ops blob_gcs_ops = { .type = "gcs", .judge = gcs_judge, .open = gcs_open, BUCKET_OPS };
