/* SPDX-License-Identifier: Apache-2.0 */
/* Devices that wait until a person lets them sign in (pantera/meta/accounts/device.h). */
#include "pantera/meta/accounts/device.h"

#include "storage/meta/artifacts/objects.h"
#include "pantera/base/json.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

#define LIFE_MS (600ll * 1000)

enum err device_get(struct meta_reader *r, struct arena *a, const char *code, const char *device,
                    struct device_row *ret)
{
    struct sql *q = sql_read(r, "SELECT client, user, expires_ms, device FROM device_login"
                                " WHERE code = ?1 OR device = ?2");
    sql_bind(q, "ss", code, device);
    bool found = sql_row(q);
    if (found)
        *ret = (struct device_row){ sql_str(q, 0, a), sql_str(q, 1, a), sql_int(q, 2), sql_str(q, 3, a) };
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

enum err op_device_begin(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *code = arg_text(args, "code"), *device = arg_text(args, "device");
    const char *client = arg_text(args, "client");
    if (!code || !device || !client)
        return fail(why, ERR_BAD_REQUEST, "device.begin: bad arguments");
    enum err e = sql_do(t, "DELETE FROM device_login WHERE expires_ms < ?", "i", txn_settled(t));
    struct sql *q = sql_txn(t, "SELECT count(*) FROM device_login");
    bool full = sql_row(q) && sql_int(q, 0) >= DEVICES_MOST;
    sql_end(q);
    if (full)
        return fail(why, ERR_UNAVAILABLE, "too many devices are waiting for approval");
    return e ? e
             : sql_do(t, "INSERT INTO device_login (code, device, client, expires_ms) VALUES (?, ?, ?, ?)",
                      "sssi", code, device, client, txn_now(t) + LIFE_MS);
}

enum err op_device_answer(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *code = arg_text(args, "code"), *user = arg_text(args, "user");
    if (!code || !user)
        return fail(why, ERR_BAD_REQUEST, "device.answer: bad arguments");
    enum err e =
        sql_do(t,
               "UPDATE device_login SET user = ?1,"
               " allowed = CASE WHEN ?2 THEN (SELECT epoch_ms + 1 FROM user WHERE name = ?1) ELSE 0 END"
               " WHERE code = ?3 AND user IS NULL AND expires_ms > ?4",
               "sisi", user, (int64_t)json_is_true(json_object_get(args, "allow")), code, txn_now(t));
    if (!e && !sql_changes(t))
        return fail(why, ERR_NOT_FOUND, "no pending device sign-in matches this code");
    if (e || !t->trace || !t->trace->envelope)
        return e;
    return sql_do(t, "UPDATE device_login SET approver = ? WHERE code = ?", "ss",
                  json_text(txn_arena(t), json_deep_copy(t->trace->envelope)), code);
}

static bool approver_is_revoked(struct txn *t, const char *device)
{
    struct sql *q = sql_txn(t, "SELECT approver FROM device_login WHERE device = ? AND approver NOT NULL");
    sql_bind(q, "s", device);
    json_t *envelope = sql_row(q) ? json_in(txn_arena(t), json_loads(sql_str(q, 0, NULL), 0, NULL)) : NULL;
    sql_end(q);
    return revocation_refuses(t, envelope, NULL) != OK;
}

/* The permission ends with the credential that gave it. */
enum err op_device_take(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *device = arg_text(args, "device");
    if (!device)
        return fail(why, ERR_BAD_REQUEST, "device.take: bad arguments");
    bool is_withdrawn = approver_is_revoked(t, device);
    struct sql *q = sql_txn(t, "SELECT user, EXISTS (SELECT 1 FROM user AS u WHERE u.name = d.user"
                               " AND u.enabled AND u.epoch_ms + 1 = d.allowed) FROM device_login AS d"
                               " WHERE device = ? AND user IS NOT NULL AND expires_ms > ?");
    sql_bind(q, "si", device, txn_now(t));
    if (sql_row(q))
        *ret_result =
            json_pack("{s:s, s:b}", "user", sql_str(q, 0, NULL), "allowed", sql_int(q, 1) && !is_withdrawn);
    sql_end(q);
    return *ret_result ? sql_do(t, "DELETE FROM device_login WHERE device = ?", "s", device)
                       : fail(why, ERR_NOT_FOUND, "the sign-in has not been approved or denied yet");
}
