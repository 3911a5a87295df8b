/* SPDX-License-Identifier: Apache-2.0 */
/* Stores a scanner's report by the digest of its image. The items arrive in steps under a temporary path, so
 * the earlier scan counts until the new one is whole. The sweep removes a scan that was never finished. */
#include "pantera/base/json.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/contents/internal.h"
#include "storage/meta/ops.h"

static const char *temporary_path(struct txn *t, int64_t id)
{
    return arena_printf(txn_arena(t), "arriving/%lld", (long long)id);
}

static enum err scan_check_open(struct txn *t, int64_t id, struct why *why)
{
    if (path_has_row(t, "SELECT 1 FROM content_file WHERE repo_id = ? AND path = ?", SCANS_REPO_ID,
                     temporary_path(t, id)))
        return OK;
    return fail(why, ERR_UNAVAILABLE, "the scan upload was interrupted; send it again");
}

enum err op_scan_add(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = arg_int(args, "id", 0);

    if (!id) {
        id = counter_next(t, "content_file");
        check(sql_run(t, "INSERT INTO content_file (id, repo_id, path) VALUES (?, ?, ?)", id, SCANS_REPO_ID,
                      temporary_path(t, id)) == OK);
        content_file_keep(t, SCANS_REPO_ID, temporary_path(t, id));
    }
    enum err e = scan_check_open(t, id, why);
    if (e != OK)
        return e;
    content_items_add(t, id, json_object_get(args, "items"));
    *ret_result = json_pack("{s:I}", "id", (json_int_t)id);
    return OK;
}

static const char *scan_kind(const json_t *args)
{
    return json_flag_at(args, "vulnerabilities") ? CONTENT_VULNERABILITY_SCAN : CONTENT_SBOM;
}

static const char *scan_path(struct txn *t, const json_t *args)
{
    return arena_printf(txn_arena(t), "%s/%s", json_get_text(args, "digest"), scan_kind(args));
}

/* An image has one scan of each kind, so a list of packages does not replace a list of vulnerabilities.
 * The `problem` of a scan is which of its feeds were frozen. */
enum err op_scan_store(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = arg_int(args, "id", 0);
    const char *kind = scan_kind(args), *path = scan_path(t, args);
    enum err e = scan_check_open(t, id, why);

    if (e != OK)
        return e;
    content_file_forget(t, SCANS_REPO_ID, path);
    check(sql_run(t, "UPDATE content_file SET path = ?, kind = ?, scanned_ms = ?, problem = ? WHERE id = ?",
                  path, kind, txn_now(t), arg_text(args, "frozen"), id) == OK);
    content_file_complete(t, id, args);
    content_file_keep(t, SCANS_REPO_ID, path);
    *ret_result = json_pack("{s:I}", "scanned_ms", (json_int_t)txn_now(t));
    return OK;
}

static const char *scan_name(struct txn *t, const json_t *args)
{
    return json_get_text(args, "digest");
}

static json_t *scan_read(struct txn *t, const json_t *args, bool after)
{
    if (after)
        return json_pack("{s:s}", "tool", json_get_text(args, "tool"));
    bool exists = sql_exists(t, "SELECT 1 FROM content_file WHERE repo_id = ? AND path = ?", SCANS_REPO_ID,
                             scan_path(t, args));
    return exists ? json_object() : NULL;
}

const struct audit_family audit_family_scan = { scan_name, scan_read };
