/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes many receipts in one request. A receipt says what the exports have delivered under one
 * name (src/cli/migrate/export_receipt.h). It is stored as a label without a file, whose version is the time
 * of the export. */
#include <stdlib.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/export_names.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/import_label.h"
#include "pantera/registry/document.h"

enum { SHA256_DIGITS = 64 };

static bool is_sha256(const char *text)
{
    return strlen(text) == SHA256_DIGITS && strspn(text, "0123456789abcdef") == SHA256_DIGITS;
}

static const char *receipt_path(struct arena *a, const char *key)
{
    return arena_printf(a, IMPORT_RECEIPT_FOLDER "%s", key);
}

/* --- reading --- */

/* A new reference, or NULL if there is no such receipt. */
static json_t *receipt_json(struct http_request *req, const struct repo *repo, const char *key)
{
    struct import_label label;
    char hex[SHA256_DIGITS + 1];

    if (import_label_get(worker_of(req)->reader, &req->arena, repo->id, receipt_path(&req->arena, key),
                         &label) != OK ||
        !(label.digests.kinds & DIGEST_SHA256))
        return NULL;
    hex_encode(label.digests.sha256, sizeof label.digests.sha256, hex);
    return json_pack("{s:s, s:I}", "sha256", hex, "exported_ms",
                     (json_int_t)strtoll(label.version, NULL, 10));
}

void receipts_get(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_WRITE);

    if (!repo)
        return;
    json_t *receipts = json_in(&req->arena, json_object());
    char *keys = arena_strdup(&req->arena, json_get_text(req->call->query, "keys"));
    for (unsigned count = 1; keys && *keys; count++) {
        const char *key = strsep(&keys, ",");
        if (!is_sha256(key) || count > RECEIPTS_AT_ONCE) {
            reply_fail_input(req, "keys", "'keys' must be up to %d SHA-256 digests, separated by commas",
                             RECEIPTS_AT_ONCE);
            return;
        }
        json_t *receipt = receipt_json(req, repo, key);
        if (receipt)
            json_object_set_new(receipts, key, receipt);
    }
    reply_json(req, 200, json_pack("{s:O}", "receipts", receipts));
}

/* --- writing --- */

struct receipt_writes { /* the request's memory */
    size_t pending;
    enum err err; /* of the first write that has failed */
    struct why why;
};

static void on_written(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    struct receipt_writes *all = arg;

    if (e != OK && all->err == OK)
        all->err = fail(&all->why, e, "%s", why_text(why, e));
    if (--all->pending > 0)
        return;
    if (all->err != OK)
        reply_fail(req, all->err, &all->why);
    else
        reply_done(req, 204, NULL);
}

/* The arguments of import.put. */
static json_t *label_args(struct http_request *req, const struct repo *repo, const char *key,
                          const json_t *receipt)
{
    json_int_t exported_ms = json_integer_value(json_object_get(receipt, "exported_ms"));
    char session_key[37];

    random_uuid(session_key);
    json_t *session = json_pack("{s:s, s:s, s:b, s:b, s:o, s:s, s:s*}", "key", session_key, "repo_type",
                                IMPORT_RECEIPT_TYPE, "told", true, "metadata_only", true, "version",
                                json_sprintf("%lld", (long long)exported_ms), "sha256",
                                json_get_text(receipt, "sha256"), "by", req->user);
    return json_pack("{s:I, s:s, s:s?, s:o}", "repo_id", (json_int_t)repo->id, "path",
                     receipt_path(&req->arena, key), "owner", req->user, "session", session);
}

static bool receipts_are_valid(json_t *receipts)
{
    const char *key;
    json_t *receipt;

    json_object_foreach (receipts, key, receipt)
        if (!is_sha256(key) || !is_sha256(json_get_text(receipt, "sha256")))
            return false;
    return json_object_size(receipts) > 0 && json_object_size(receipts) <= RECEIPTS_AT_ONCE;
}

/* The writes are proposed together, so they share a log entry. */
void receipts_patch(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_WRITE);
    json_t *receipts = json_object_get(req->call->body, "receipts"), *receipt;
    const char *key;

    if (!repo)
        return;
    if (repository_kind(repo) != REPO_LOCAL) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'%.200s' is a %s; imports require a hosted repository",
                        repo->name, repo->type);
        return;
    }
    if (!receipts_are_valid(receipts)) {
        reply_fail_input(req, "receipts",
                         "'receipts' must have 1 to %d entries, whose keys and 'sha256' are SHA-256 digests",
                         RECEIPTS_AT_ONCE);
        return;
    }
    struct receipt_writes *all = arena_alloc(&req->arena, sizeof *all);
    all->pending = json_object_size(receipts) + 1; /* so that the reply cannot come during the loop */
    json_object_foreach (receipts, key, receipt)
        auth_propose(req, "import.put", label_args(req, repo, key, receipt), on_written, all);
    on_written(req, OK, NULL, NULL, all);
}
