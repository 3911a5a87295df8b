/* SPDX-License-Identifier: Apache-2.0 */
/* The `azure` store: block blobs in a container of Azure Blob Storage. The container is its bucket, and the
 * blocks of a blob are its parts. */
#include "azure.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789"

/* --- the protocol --- */

/* An id is base64, and all ids of a blob must have the same length. Eight digits are valid base64. */
#define BLOCK_ID "%08u"

static const char *block_query(struct arena *a, const char *upload_query, unsigned number)
{
    return arena_printf(a, "blockid=" BLOCK_ID "&comp=block", number);
}

/* "Latest" also finds blocks that are committed already, so the request can be repeated. */
static void block_list_write(struct buf *ret, const json_t *etags, unsigned count)
{
    (void)buf_puts(ret, "<?xml version=\"1.0\" encoding=\"utf-8\"?><BlockList>");
    for (unsigned number = 1; number <= count; number++)
        (void)buf_printf(ret, "<Latest>" BLOCK_ID "</Latest>", number);
    (void)buf_puts(ret, "</BlockList>");
}

static const struct parts_protocol azure_blocks = { .part_query = block_query,
                                                    .join_method = "PUT",
                                                    .join_query = "comp=blocklist",
                                                    .join_body = block_list_write };

static const char *list_query(struct arena *a, const struct page_question *page)
{
    return arena_printf(a, "comp=list&%s%smaxresults=%u&prefix=%s&restype=container",
                        page->is_folder ? "delimiter=%2F&" : "", query_parameter(a, "marker", page->marker),
                        page->limit, percent_encode(a, page->prefix, false));
}

static const struct listing_protocol azure_listing = { .query = list_query,
                                                       .root = "EnumerationResults",
                                                       .entry = "Blobs/Blob",
                                                       .key = "Blobs/Blob/Name",
                                                       .size = "Blobs/Blob/Properties/Content-Length",
                                                       .marker = "NextMarker",
                                                       .ignores_after = true };

static const struct error_synonym azure_errors[] = {
    { "BlobNotFound", 404, "NoSuchKey" },
    { "BlobAlreadyExists", 412, "PreconditionFailed" },
    { "BlobArchived", 403, "InvalidObjectState" },
    { "BlobBeingRehydrated", 403, "InvalidObjectState" },
    { "BlobImmutableDueToPolicy", 403, "ObjectLocked" },
    { "BlobImmutableDueToLegalHold", 403, "ObjectLocked" },
    { "ContainerBeingDeleted", 404, "NoSuchBucket" },
    { "AuthorizationPermissionMismatch", 403, "AccessDenied" },
    { "InvalidAuthenticationInfo", 401, "ExpiredToken" },
    { "ExpiredAuthenticationToken", 401, "ExpiredToken" },
    { 0 },
};

static const struct bucket_protocol azure_protocol = {
    .name = "Azure",
    .sign = azure_sign,
    .presign = azure_presign,
    .errors = azure_errors,
    .role = "Storage Blob Data Contributor",
    .parts = &azure_blocks,
    .object_bytes_max = S3_OBJECT_MOST,
    .too_big = "objects in Azure Blob Storage are limited to 625 GiB",
    .listing = &azure_listing,
};

/* --- configuration --- */

static const struct field azure_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { "account", FIELD_NAME, .required = true },
    { "container", FIELD_NAME, .required = true },
    { "endpoint", FIELD_NAME },
    { "prefix", FIELD_NAME },
    { "ca-file", FIELD_NAME },
    { "credentials", FIELD_OBJECT },
    { "multipart", FIELD_OBJECT },
    { "http", FIELD_OBJECT },
    { "redirect", FIELD_OBJECT },
    { 0 },
};

static bool is_name(const char *text, const char *characters, size_t length_max)
{
    size_t length = strlen(text);

    return length >= 3 && length <= length_max && strspn(text, characters) == length;
}

/* An emulator has the account in its path, as in "http://127.0.0.1:10000/ACCOUNT". */
static enum err endpoint_check(const json_t *config, struct why *why)
{
    struct arena a;

    if (!json_object_get(config, "endpoint"))
        return OK;
    arena_init(&a);
    const char *endpoint = arena_printf(&a, "%s", json_get_text(config, "endpoint"));
    if (text_has_suffix(endpoint, "/"))
        endpoint = text_without_suffix(&a, endpoint, "/");
    const char *origin =
        text_without_suffix(&a, endpoint, arena_printf(&a, "/%s", json_get_text(config, "account")));
    bool is_valid = bucket_origin_is_valid(endpoint) || (origin && bucket_origin_is_valid(origin));
    arena_release(&a);
    return is_valid ? OK
                    : fail_input(
                          why, "endpoint",
                          "storage: endpoint: expected https://HOST[:PORT], optionally followed by /ACCOUNT");
}

static enum err azure_judge(const json_t *config, bool clustered, struct why *why)
{
    enum err e = blob_config_check(config, "", azure_keys, why);

    if (e != OK)
        return e;
    if (!is_name(json_get_text(config, "account"), NAME_CHARACTERS, 24))
        return fail_input(why, "account", "storage: account: expected 3 to 24 lowercase letters and digits");
    if (!is_name(json_get_text(config, "container"), NAME_CHARACTERS "-", 63))
        return fail_input(why, "container",
                          "storage: container: expected 3 to 63 lowercase letters, digits and hyphens");
    e = endpoint_check(config, why);
    return e == OK ? bucket_settings_check(config, why) : e;
}

static enum err azure_open(const struct blob_store_options *o, const json_t *config, struct blob_store **ret,
                           struct why *why)
{
    struct bucket_place place = { .ops = &blob_azure_ops,
                                  .protocol = &azure_protocol,
                                  .account = json_get_text(config, "account"),
                                  .bucket = json_get_text(config, "container"),
                                  .endpoint = json_string_at(config, "endpoint") };
    struct arena a;

    arena_init(&a);
    if (!place.endpoint)
        place.endpoint = arena_printf(&a, "https://%s.blob.core.windows.net", place.account);
    enum err e = bucket_open(o, config, &place, ret, why);
    arena_release(&a);
    return e;
}

const struct blob_ops blob_azure_ops = {
    .type = "azure", .judge = azure_judge, .open = azure_open, BUCKET_OPS
};
