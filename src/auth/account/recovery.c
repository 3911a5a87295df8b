/* SPDX-License-Identifier: Apache-2.0 */
/* Lets users who have forgotten their password set a new one, with a token that they get by mail:
 *
 *     base64url(user) "." expiry "." base64url(HMAC(user, expiry, email, epoch, hash of the password))
 *
 * Nothing is stored, so strangers cannot fill the metadata. The token works once in the whole cluster,
 * because it covers the old password's hash, and the leader replaces that hash only if it is still there. */
#include <stdlib.h>
#include <string.h>

#include "pantera/auth/account.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/worker.h"
#include "src/auth/passwords/login.h"

enum { LIFE_MS = 3600 * 1000, EMAIL_MOST = 254 };

bool email_valid(const char *text)
{
    const char *at = strchr(text, '@');
    size_t n = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@.+-_'");
    return !text[n] && n <= EMAIL_MOST && at && at != text && at[1] && !strchr(at + 1, '@');
}

/* NULL: this user cannot recover a password. */
static const char *token_make(struct http_request *req, const char *name, long long expires_ms,
                              struct user *ret_user)
{
    struct arena *a = &req->arena;
    unsigned char mac[32];
    if (!name || user_get(worker_of(req)->reader, a, name, ret_user, NULL) || !ret_user->enabled ||
        !ret_user->password || !ret_user->email)
        return NULL;
    const char *claims = arena_printf(a, "%s\n%lld\n%lld\n%s\n%s", name, expires_ms,
                                      (long long)ret_user->epoch_ms, ret_user->password, ret_user->email);
    cluster_mac(worker_of(req)->auth, "password recovery", claims, strlen(claims), mac);
    return arena_printf(a, "%s.%lld.%s", base64url_encode(a, name, strlen(name)), expires_ms,
                        base64url_encode(a, mac, sizeof mac));
}

/* --- mails --- */

struct letter {
    struct work work;
    struct arena arena;
    struct client_mail mail;
};

static void letter_send(struct work *work)
{
    struct letter *l = container_of(work, struct letter, work);
    struct why why;
    if (client_mail_send(&l->mail, &why))
        log_warn("auth", "the password reset email was not sent (meta.mail.url): %s", why.text);
}

static void letter_sent(struct work *work)
{
    struct letter *l = container_of(work, struct letter, work);
    arena_release(&l->arena);
    free(l);
}

static void letter_post(struct worker *w, const char *to, const char *token)
{
    const struct config *c = w->config;
    struct letter *l = calloc(1, sizeof *l);
    char date[32], id[37];
    check(l != NULL);
    arena_init(&l->arena);
    random_uuid(id);
    const char *message =
        arena_printf(&l->arena,
                     "From: %s\r\n"
                     "To: %s\r\n"
                     "Date: %s\r\n"
                     "Message-ID: <%s@pantera>\r\n"
                     "Subject: Reset your Pantera password\r\n"
                     "\r\n"
                     "Someone requested a reset of your password. If it was not you, ignore this email.\r\n"
                     "Use this token to set a new password. It works once and expires in one hour:\r\n"
                     "\r\n"
                     "%s\r\n",
                     c->mail_from, to, clock_http_date(clock_wall_ms(), date), id, token);
    l->mail = (struct client_mail){ .url = c->mail_url,
                                    .plain = !c->mail_tls,
                                    .user = c->mail_user,
                                    .password = c->mail_password,
                                    .from = c->mail_from,
                                    .to = arena_strdup(&l->arena, to),
                                    .message = message };
    if (!work_try_submit(WORK_MAIL, &l->work, &w->loop, letter_send, letter_sent)) {
        log_warn("auth", "the password reset email was not sent: the mail queue is full");
        letter_sent(&l->work);
    }
}

enum err account_recovery_begin(struct http_request *req, const char *email, struct why *why)
{
    static const struct rate to_one_address = { "recovery", 5, 15 * 60, RATE_SILENT };
    struct worker *w = worker_of(req);
    struct user user;
    if (!w->config->mail_url)
        return fail(why, ERR_FORBIDDEN,
                    "email is not configured on this server (meta.mail.url); ask an administrator for a new "
                    "password");
    if (takeover_get(w->reader).is_copy)
        return fail(why, ERR_FORBIDDEN,
                    "this server is a copy of another server and does not send email; ask an administrator "
                    "for a new password");
    if (work_queue_full(WORK_MAIL))
        return fail(why, ERR_UNAVAILABLE, "the mail queue is full; try again later");
    enum err e = auth_rate(req, &to_one_address, text_lower(&req->arena, email), why);
    if (e)
        return e;
    const char *token =
        token_make(req, user_by_email(w->reader, &req->arena, email), clock_wall_ms() + LIFE_MS, &user);
    if (token && email_valid(user.email))
        letter_post(w, user.email, token);
    return OK;
}

/* --- the new password --- */

struct recovery {
    struct user user;
    account_done_cb *done;
};

static enum err token_refuse(struct why *why)
{
    return fail(why, ERR_BAD_REQUEST,
                "the token is invalid, has expired or has already been used; request a new one");
}

static enum err token_check(struct http_request *req, const char *token, struct user *ret, struct why *why)
{
    size_t size, dot = strcspn(token, ".");
    long long expires_ms = token[dot] ? strtoll(token + dot + 1, NULL, 10) : 0;
    const char *right = token_make(req, base64_decode(&req->arena, token, dot, &size), expires_ms, ret);
    if (!request_current(req))
        return ERR_NOT_CURRENT;
    bool good = right && strlen(right) == strlen(token) && equal_constant_time(right, token, strlen(right));
    return good && expires_ms > clock_wall_ms() ? OK : token_refuse(why);
}

static void replaced(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    const struct recovery *r = arg;
    struct why used;
    if (e == ERR_UNAUTHORIZED || e == ERR_NOT_FOUND)
        r->done(req, token_refuse(&used), &used);
    else
        r->done(req, e, why);
}

static void hashed(struct http_request *req, const struct password_hash *hash, void *arg)
{
    struct recovery *r = arg;
    if (hash->err)
        r->done(req, ERR_UNAVAILABLE, &(struct why){ PASSWORDS_WAIT });
    else /* "user" names the actor in the audit log */
        propose_proven(req, "user.password",
                       json_pack("{s:s, s:s, s:s, s:s}", "name", r->user.name, "user", r->user.name, "old",
                                 r->user.password, "password", hash->encoded),
                       replaced, r);
}

void account_recovery_finish(struct http_request *req, const char *token, const char *password,
                             account_done_cb *done)
{
    struct recovery *r = arena_alloc(&req->arena, sizeof *r);
    struct why why = { "" };
    enum err e = token_check(req, token, &r->user, &why);
    r->done = done;
    if (e || (e = password_check(req, r->user.name, password, &why)))
        done(req, e, &why);
    else
        password_hash_for(req, password, NULL, hashed, r);
}
