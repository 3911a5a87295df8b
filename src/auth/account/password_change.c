/* SPDX-License-Identifier: Apache-2.0 */
/* Hashes passwords for requests, and checks changes of passwords. The operation user.password checks
 * on the leader that the old password is still the verified one. */
#include <stdio.h>
#include <string.h>

#include "pantera/auth/account.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/http/tether.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/meta/setting.h"
#include "pantera/worker.h"

/* --- hashing for a request --- */

struct hashing {
    struct password_hash hash;
    struct http_request *req; /* NULL: the client has gone */
    password_hashed_cb *done;
    void *arg;
};

static void hashed(struct password_hash *h)
{
    struct hashing *w = container_of(h, struct hashing, hash);
    if (w->req)
        w->done(w->req, h, w->arg);
    tether_free(w);
}

void password_hash_for(struct http_request *req, const char *password, const char *encoded,
                       password_hashed_cb *done, void *arg)
{
    struct hashing *w = tether_new(sizeof *w);
    snprintf(w->hash.password, sizeof w->hash.password, "%s", password);
    if (encoded)
        snprintf(w->hash.encoded, sizeof w->hash.encoded, "%s", encoded);
    w->hash.verify = encoded != NULL;
    w->hash.done = hashed;
    w->done = done;
    w->arg = arg;
    tether_tie(w, req, &w->req);
    password_hash_start(&w->hash, &worker_of(req)->loop);
}

enum err password_check(struct http_request *req, const char *user, const char *password, struct why *why)
{
    const json_t *setting = setting_now(worker_of(req)->reader, "password");
    json_int_t least = json_integer_value(json_object_get(setting, "min_length"));
    return password_policy(user, password, least ? (unsigned)least : PASSWORD_LEAST, why);
}

/* --- changes: one's own needs the old password --- */

struct change {
    const char *name;
    const char *next;     /* the new password in clear text, in the arena; wiped at the end */
    const char *verified; /* the argon2id hash that the old password matched, or NULL */
    password_change_cb *done;
    void *arg;
};

static void change_release(void *arg)
{
    struct change *c = arg;
    explicit_bzero((char *)c->next, strlen(c->next));
}

static void change_fail(struct http_request *req, const struct change *c, enum err e, const char *text)
{
    struct why why;
    c->done(req, fail(&why, e, "%s", text), &why, NULL, c->arg);
}

static void change_hashed(struct http_request *req, const struct password_hash *hash, void *arg)
{
    struct change *c = arg;
    if (hash->err) {
        change_fail(req, c, ERR_UNAVAILABLE, PASSWORDS_WAIT);
        return;
    }
    json_t *args = json_pack("{s:s, s:s}", "name", c->name, "password", hash->encoded);
    if (c->verified)
        json_object_set_new(args, "old", json_string(c->verified));
    c->done(req, OK, NULL, args, c->arg);
}

static void change_verified(struct http_request *req, const struct password_hash *hash, void *arg)
{
    struct change *c = arg;
    if (hash->err) {
        change_fail(req, c, ERR_UNAVAILABLE, PASSWORDS_WAIT);
        return;
    }
    if (!hash->matches) {
        change_fail(req, c, ERR_UNAUTHORIZED, "Invalid old password");
        return;
    }
    auth_attempt_right(req, c->name);
    c->verified = arena_strdup(&req->arena, hash->encoded);
    password_hash_for(req, c->next, NULL, change_hashed, c);
}

static enum err change_check(struct http_request *req, const char *name, const char *old, const char *next,
                             struct user *ret, struct why *why)
{
    /* Before the old password is compared, because the result would tell whether a guess was right. */
    const json_t *args = json_in(&req->arena, json_pack("{s:s, s:s*}", "name", name, "old", old ? "" : NULL));
    enum err e = account_change_check(req, "user.password", args, why);
    if (!e)
        e = user_get(worker_of(req)->reader, &req->arena, name, ret, why);
    if (!e && old && (strlen(old) > LIMIT_PASSWORD || !ret->password))
        e = fail(why, ERR_UNAUTHORIZED, "Invalid old password");
    if (!e)
        e = password_check(req, ret->name, next, why);
    if (!e && old && strcmp(old, next) == 0)
        e = fail(why, ERR_BAD_REQUEST, "the new password must differ from the old one");
    if (!request_current(req)) /* after reading */
        return fail(why, ERR_NOT_CURRENT, "%s", err_text(ERR_NOT_CURRENT));
    return e || !old ? e : auth_attempt(req, ret->name, why); /* a stolen token must not allow guessing */
}

void password_change(struct http_request *req, const char *name, const char *old, const char *next,
                     password_change_cb *done, void *arg)
{
    struct user user;
    struct why why = { "" };
    enum err e = change_check(req, name, old, next, &user, &why);
    if (e) {
        done(req, e, &why, NULL, arg);
        return;
    }
    struct change *c = arena_alloc(&req->arena, sizeof *c);
    *c = (struct change){
        .name = user.name, .next = arena_strdup(&req->arena, next), .done = done, .arg = arg
    };
    http_on_end(req, change_release, c);
    if (old)
        password_hash_for(req, old, user.password, change_verified, c);
    else
        password_hash_for(req, c->next, NULL, change_hashed, c);
}
