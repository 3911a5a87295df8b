/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the second factor of a user after the password. An operation on the leader makes sure that
 * the code was not used before. */
#include <string.h>

#include "pantera/auth/account.h"
#include "pantera/auth/totp.h"
#include "pantera/meta/accounts/mfa.h"
#include "pantera/worker.h"

struct asking {
    account_done_cb *done;
    const char *name;
    void *context; /* req->context of the caller; restored before `done` */
};

static void ask_end(struct http_request *req, enum err e, const struct why *why)
{
    const struct asking *s = req->context;
    struct worker *w = worker_of(req);
    if (e == ERR_UNAUTHORIZED || e == ERR_TOO_MANY)
        audit_refused(req, w->cluster, &w->loop, s->name, "second factor", why_text(why, e));
    req->context = s->context;
    s->done(req, e, why);
}

/* For errors that follow from data in the replica; NOT_CURRENT instead if this node is not current. */
static void ask_refuse(struct http_request *req, enum err e, const struct why *why)
{
    if (request_current(req))
        ask_end(req, e, why);
    else
        ask_end(req, ERR_NOT_CURRENT, NULL);
}

static void ask_answer(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    const struct asking *s = req->context;
    if (e != ERR_UNAUTHORIZED)
        auth_attempt_right(req, s->name);
    ask_end(req, e, why);
}

static void ask_totp(struct http_request *req, const char *name, const struct mfa *mfa, const char *code)
{
    struct why why = { "" };
    int64_t step;
    enum err e = totp_check(&req->arena, cluster_seal_key(worker_of(req)->cluster), name, mfa->secret, code,
                            &step, &why);
    if (!e && step <= mfa->last_step)
        e = fail_because(&why, ERR_UNAUTHORIZED, CAUSE_SECOND_FACTOR,
                         "mfa_code is incorrect or was already used");
    if (e)
        ask_refuse(req, e, &why);
    else
        auth_propose(req, "mfa.use",
                     json_pack("{s:s, s:I, s:I}", "user", name, "created_ms", (json_int_t)mfa->created_ms,
                               "step", (json_int_t)step),
                     ask_answer, NULL);
}

void account_second_factor(struct http_request *req, const char *code, account_done_cb *done)
{
    const char *name = ((const struct principal *)req->principal)->name;
    struct asking *s = arena_alloc(&req->arena, sizeof *s);
    struct mfa mfa;
    struct why why = { "" };
    s->done = done;
    s->name = name;
    s->context = req->context;
    req->context = s;
    enum err e = code && *code
                     ? auth_attempt(req, name, &why)
                     : fail_because(&why, ERR_UNAUTHORIZED, CAUSE_SECOND_FACTOR, "mfa_code required");
    if (!e && (mfa_get(worker_of(req)->reader, &req->arena, name, &mfa) || !mfa.confirmed))
        e = fail(&why, ERR_UNAUTHORIZED,
                 "two-factor authentication was turned off for your account; sign in again");
    if (e)
        ask_refuse(req, e, &why);
    else if (backup_code_shaped(code))
        auth_propose(req, "mfa.backup",
                     json_pack("{s:s, s:s}", "user", name, "hash", backup_code_hash(&req->arena, name, code)),
                     ask_answer, NULL);
    else
        ask_totp(req, name, &mfa, code);
}
