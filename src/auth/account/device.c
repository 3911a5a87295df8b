/* SPDX-License-Identifier: Apache-2.0 */
/* Signing in on a device without a browser (RFC 8628; pantera/auth/account.h).
 *
 *   device: begin ─→ code ─→ ask … ask … ask ─→ token
 *   person:            └───→ answer ──────┘                  both can use any node */
#include <string.h>

#include "pantera/auth/account.h"
#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/device.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"

#define FOR_TOKEN "token:" /* before the hash of a device with DEVICE_TOKEN */

static const char *hash_of(struct http_request *req, enum device_grant grant, const char *secret)
{
    unsigned char hash[32];
    char text[65];
    sha256(secret, strlen(secret), hash);
    hex_encode(hash, sizeof hash, text);
    return arena_printf(&req->arena, "%s%s", grant == DEVICE_TOKEN ? FOR_TOKEN : "", text);
}

/* --- begin --- */

struct begin {
    struct device_code made;
    void (*done)(struct http_request *req, enum err e, const struct why *why, const struct device_code *made);
};

static void begun(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    const struct begin *b = arg;
    b->done(req, e, why, e ? NULL : &b->made);
}

/* RFC 8628 §6.1: easy to type, without vowels, so that it spells no words. */
static void code_make(char ret[10])
{
    static const char letters[] = "BCDFGHJKLMNPQRSTVWXZ";
    unsigned char bytes[8];
    random_bytes(bytes, sizeof bytes);
    for (unsigned i = 0; i < 8; i++)
        ret[i + (i > 3)] = letters[bytes[i] % 20];
    ret[4] = '-';
    ret[9] = 0;
}

void account_device_begin(struct http_request *req, enum device_grant grant, const char *client,
                          void (*done)(struct http_request *req, enum err e, const struct why *why,
                                       const struct device_code *made))
{
    struct begin *b = arena_alloc(&req->arena, sizeof *b);
    b->done = done;
    /* The address comes first, because the device cannot choose it (§5.4, phishing). */
    client = arena_printf(&req->arena, "%s: %s", req->peer ? req->peer : "?", client);
    code_make(b->made.code);
    random_hex(b->made.secret, SECRET_DIGITS / 2);
    auth_propose(req, "device.begin",
                 json_pack("{s:s, s:s, s:o}", "code", b->made.code, "device",
                           hash_of(req, grant, b->made.secret), "client",
                           json_text_foreign(client, strnlen(client, 200))),
                 begun, b);
}

/* --- ask --- */

struct ask {
    account_done_cb *done;
};

static void entered(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    ((const struct ask *)arg)->done(req, e, why);
}

static void taken(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    const struct ask *a = arg;
    struct why denied;
    if (e)
        a->done(req, e, why);
    else if (!json_is_true(json_object_get(result, "allowed")))
        a->done(req, fail(&denied, ERR_FORBIDDEN, "the sign-in was denied"), &denied);
    else
        auth_as(worker_of(req)->auth, req,
                arena_strdup(&req->arena, json_string_value(json_object_get(result, "user"))), PERM_ANYONE,
                entered, arg);
}

void account_device_ask(struct http_request *req, enum device_grant grant, const char *secret,
                        account_done_cb *done)
{
    struct ask *a = arena_alloc(&req->arena, sizeof *a);
    const char *device = hash_of(req, grant, secret);
    struct device_row row;
    struct why why = { "" };
    a->done = done;
    enum err e = device_get(worker_of(req)->reader, &req->arena, NULL, device, &row);
    if (e || row.expires_ms <= clock_wall_ms())
        e = fail(&why, ERR_NOT_FOUND, "the code is invalid or has expired");
    if (!request_current(req))
        e = ERR_NOT_CURRENT;
    if (e || !row.user)
        done(req, e ? e : ERR_AGAIN, &why);
    else
        auth_propose(req, "device.take", json_pack("{s:s}", "device", device), taken, a);
}

/* --- answer --- */

enum err account_device_client(struct http_request *req, enum device_grant most, const char *code,
                               const char **ret, struct why *why)
{
    struct device_row row;
    if (device_get(worker_of(req)->reader, &req->arena, code, NULL, &row) || row.user ||
        row.expires_ms <= clock_wall_ms() ||
        (most == DEVICE_TOKEN && strncmp(row.device, FOR_TOKEN, strlen(FOR_TOKEN)) != 0))
        return fail(why, ERR_NOT_FOUND, "no pending device sign-in matches this code");
    *ret = row.client;
    return OK;
}

struct answer {
    account_done_cb *done;
};

static void answered(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    ((const struct answer *)arg)->done(req, e, why);
}

void account_device_answer(struct http_request *req, enum device_grant most, const char *code, bool allow,
                           account_done_cb *done)
{
    const struct principal *p = req->principal;
    struct answer *a = arena_alloc(&req->arena, sizeof *a);
    const char *client;
    struct why why = { "" };
    json_t *args =
        json_in(&req->arena, json_pack("{s:s, s:s, s:b}", "code", code, "user", p->name, "allow", allow));
    enum err e =
        args ? account_change_check(req, "device.answer", args, &why) : OK; /* before a code is confirmed */
    a->done = done;
    if (e || (e = account_device_client(req, most, code, &client, &why)))
        done(req, request_current(req) ? e : ERR_NOT_CURRENT, &why);
    else
        auth_propose(req, "device.answer", json_incref(args), answered, a);
}
