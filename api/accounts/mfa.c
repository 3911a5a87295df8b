/* SPDX-License-Identifier: Apache-2.0 */
/* Second factors of local users: enrolling, confirming, checking at sign-in, removing.
 * docs/guide/sso.md. This file checks the code. Before a token is created, an operation on the
 * leader makes sure that the code was not used before. */
#include "pantera/meta/accounts/mfa.h"

#include <string.h>

#include "api/accounts/mfa.h"
#include "pantera/auth/totp.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"

static const struct seal_key *key_of(struct http_request *req)
{
    return cluster_seal_key(worker_of(req)->cluster);
}

/* --- checking a code --- */

struct asking_then {
    void (*then)(struct http_request *req);
    void *context;
};

static void ask_then(struct http_request *req, enum err e, const struct why *why)
{
    const struct asking_then *s = req->context;
    req->context = s->context;
    if (e)
        reply_fail(req, e, why);
    else
        s->then(req);
}

void mfa_ask(struct http_request *req, const char *code, void (*then)(struct http_request *req))
{
    struct asking_then *s = arena_alloc(&req->arena, sizeof *s);
    s->then = then;
    s->context = req->context;
    req->context = s;
    account_second_factor(req, code, ask_then);
}

/* --- changes need the password again, so that a stolen token is not enough --- */

struct change {
    const char *code;
    void (*then)(struct http_request *req);
};

static void change_asked(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    const struct change *c = arg;
    if (e)
        reply_fail(req, e, why);
    else if (principal_of(req)->second_factor)
        mfa_ask(req, c->code, c->then);
    else
        c->then(req);
}

void account_prove(struct http_request *req, const char *password, const char *code,
                   void (*then)(struct http_request *req))
{
    const struct principal *p = req->principal;
    struct change *c = arena_alloc(&req->arena, sizeof *c);
    *c = (struct change){ code, then };
    if (!password)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"password\": text}");
    else if (p->via == TOKEN_API)
        reply_fail_text(req, ERR_FORBIDDEN,
                        "API tokens cannot change account settings; sign in with your password");
    else
        auth_login(worker_of(req)->auth, req, arena_strdup(&req->arena, p->name), password, change_asked, c);
}

static void change_begin(struct http_request *req, void (*then)(struct http_request *req))
{
    account_prove(req, json_string_at(req->call->body, "password"),
                  json_string_at(req->call->body, "mfa_code"), then);
}

/* --- status --- */

void mfa_status_get(struct http_request *req)
{
    struct mfa mfa = { 0 };
    bool found = mfa_get(worker_of(req)->reader, &req->arena, principal_of(req)->name, &mfa) == OK;
    reply_json(req, 200,
               json_pack("{s:b, s:b, s:I}", "enabled", found && mfa.confirmed, "pending",
                         found && !mfa.confirmed, "backup_codes_remaining", (json_int_t)mfa.codes_left));
}

/* --- enrolling --- */

struct enrolment {
    struct totp_secret secret;
    json_t *hashes;
    void (*then)(struct http_request *req, const struct totp_secret *secret);
    void *context; /* req->context of the caller */
};

static void enrolled(struct http_request *req, json_t *result)
{
    const struct enrolment *n = req->context;
    req->context = n->context;
    http_set_header(req, "Cache-Control", "no-store");
    n->then(req, &n->secret);
}

static void enrol(struct http_request *req)
{
    const char *name = principal_of(req)->name;
    struct enrolment *n = req->context;
    totp_secret_new(&req->arena, key_of(req), name, &n->secret);
    api_propose(req, "mfa.enrol",
                json_pack("{s:s, s:s, s:O*}", "user", name, "secret", n->secret.sealed, "codes", n->hashes),
                enrolled);
}

void mfa_enrol(struct http_request *req, const char *password, json_t *hashes,
               void (*then)(struct http_request *req, const struct totp_secret *secret))
{
    struct enrolment n = { .hashes = hashes, .then = then, .context = req->context };
    req->context = arena_memdup(&req->arena, &n, sizeof n);
    if (mfa_required(worker_of(req)->reader, principal_of(req)->name))
        reply_refuse(req, ERR_CONFLICT, &(struct why){ "two-factor authentication is already enabled" });
    else
        account_prove(req, password, NULL, enrol);
}

static void secret_answer(struct http_request *req, const struct totp_secret *s)
{
    reply_done(req, 200, json_pack("{s:s, s:s}", "secret", s->text, "otpauth_url", s->url));
}

void mfa_enrol_post(struct http_request *req)
{
    mfa_enrol(req, json_string_at(req->call->body, "password"), NULL, secret_answer);
}

struct backup_codes mfa_codes_make(struct http_request *req)
{
    struct arena *a = &req->arena;
    struct backup_codes codes = { json_in(a, json_array()), json_in(a, json_array()) };
    for (unsigned i = 0; i < MFA_CODES; i++) {
        const char *code = backup_code_new(a);
        json_array_append_new(codes.shown, json_string(code));
        json_array_append_new(codes.hashes, json_string(backup_code_hash(a, principal_of(req)->name, code)));
    }
    return codes;
}

static void codes_answer(struct http_request *req, json_t *result)
{
    http_set_header(req, "Cache-Control", "no-store");
    reply_done(req, 200, json_incref(req->context));
}

/* Returns the hashes of new backup codes. req->context becomes the response, which shows them this once. */
static json_t *codes_prepare(struct http_request *req)
{
    struct backup_codes codes = mfa_codes_make(req);
    req->context = json_in(&req->arena, json_pack("{s:O}", "backup_codes", codes.shown));
    return codes.hashes;
}

static void confirmed(struct http_request *req, enum err e, const struct why *why, json_t *session)
{
    if (session)
        json_object_update(req->context, session);
    if (e)
        reply_fail(req, e, why);
    else
        codes_answer(req, NULL);
}

void mfa_confirm(struct http_request *req, const char *code, json_t *hashes, session_replaced_cb *done)
{
    const char *name = principal_of(req)->name;
    struct mfa mfa;
    struct why why = { "" };
    int64_t step = 0;
    /* Before the code is checked, because the result would tell whether a guess was right. */
    const json_t *whose = json_in(&req->arena, json_pack("{s:s}", "user", name));
    enum err e = account_change_check(req, "mfa.confirm", whose, &why);
    if (!e && mfa_get(worker_of(req)->reader, &req->arena, name, &mfa))
        e = fail(&why, ERR_NOT_FOUND,
                 "enrollment has not been started; call POST /api/v1/auth/mfa/enrol first");
    else if (!e && mfa.confirmed)
        e = fail(&why, ERR_CONFLICT, "two-factor authentication is already enabled");
    if (!e && !(e = auth_attempt(req, name, &why))) {
        e = totp_check(&req->arena, key_of(req), name, mfa.secret, code, &step, &why);
        if (e == ERR_UNAUTHORIZED) /* not a 401: the caller is signed in, only the code is wrong */
            e = fail(&why, ERR_BAD_REQUEST, "mfa_code is incorrect; check the clock on your device");
        else
            auth_attempt_right(req, name);
    }
    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    session_replace(req, "mfa.confirm",
                    json_pack("{s:s, s:I, s:I, s:O*}", "user", name, "created_ms", (json_int_t)mfa.created_ms,
                              "step", (json_int_t)step, "codes", hashes),
                    done);
}

void mfa_confirm_post(struct http_request *req)
{
    mfa_confirm(req, json_get_text(req->call->body, "mfa_code"), codes_prepare(req), confirmed);
}

static void backup_codes(struct http_request *req)
{
    api_propose(req, "mfa.codes",
                json_pack("{s:s, s:O}", "user", principal_of(req)->name, "codes", codes_prepare(req)),
                codes_answer);
}

void mfa_backup_codes_post(struct http_request *req)
{
    change_begin(req, backup_codes);
}

/* --- removing --- */

static void disabled(struct http_request *req, enum err e, const struct why *why, json_t *session)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, session ? 200 : 204, json_incref(session));
}

static void disable(struct http_request *req)
{
    session_replace(req, "mfa.remove", json_pack("{s:s}", "user", principal_of(req)->name), disabled);
}

void mfa_disable_post(struct http_request *req)
{
    change_begin(req, disable);
}

/* For an administrator, when another user has lost the device and the backup codes. To remove one's
 * own second factor, one needs a code (mfa_disable_post). */
void mfa_reset_delete(struct http_request *req)
{
    if (strcmp(req->params[0], principal_of(req)->name) == 0)
        reply_fail_text(req, ERR_FORBIDDEN,
                        "to disable your own two-factor authentication, use POST /api/v1/auth/mfa/disable");
    else
        api_propose(req, "mfa.remove", json_pack("{s:s}", "user", req->params[0]), api_done_204);
}
