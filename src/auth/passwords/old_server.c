/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the first password of a user who has moved in from another registry, and stores its hash:
 *
 *     PROBE: the old server must refuse an invented user → ASK: it accepts the password → HASH → STORE
 *
 * Without the probe, a server that treats wrong credentials as anonymous would accept every password.
 *
 * The callbacks of these steps are on_probed, on_asked, on_hashed and on_stored. This file is a source of
 * passwords (remote.h): stamp_of returns 0 for a name that it does not check, and `ask` starts an attempt. */
#include "pantera/auth/old_server.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/client.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/setting.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"

enum { TIMEOUT_MS = 15000, REFUSAL_KEEP_MS = 30000 };

struct attempt {
    struct client_request request;
    struct password_hash hash;
    struct proposal proposal;
    struct arena arena;
    struct auth *auth;
    struct remote_question *question;
    const char *name, *url, *headers[2];
    char *credentials; /* the first header */
    struct why why;
};

bool old_server_awaits(const struct user *user)
{
    return !user->password && strcmp(user->provider, PROVIDER_LOCAL) == 0;
}

static uint64_t stamp_of(struct auth *a, const char *name)
{
    const json_t *setting = setting_now(a->o.reader, OLD_SERVER_SETTING);
    int64_t until_ms = json_integer_value(json_object_get(setting, "until_ms"));
    struct arena arena;
    struct user user;

    if (until_ms <= clock_wall_ms())
        return 0;
    uint64_t stamp = (hash_text(json_get_text(setting, "url")) ^ (uint64_t)until_ms) | 1;
    arena_init(&arena);
    bool awaited =
        !user_get(a->o.reader, &arena, name, &user, NULL) && user.enabled && old_server_awaits(&user);
    arena_release(&arena);
    return awaited ? stamp : 0;
}

static void credentials_wipe(struct attempt *t)
{
    if (t->credentials)
        explicit_bzero(t->credentials, strlen(t->credentials));
}

static void attempt_end(struct attempt *t, enum err e)
{
    remote_answer(t->question,
                  &(struct remote_answer){
                      .err = e, .why = &t->why, .user = t->name, .keep_ms = e ? REFUSAL_KEEP_MS : 0 });
    credentials_wipe(t);
    explicit_bzero(t->hash.password, sizeof t->hash.password);
    arena_release(&t->arena);
    free(t);
}

static void on_stored(struct proposal *p)
{
    struct attempt *t = container_of(p, struct attempt, proposal);

    json_decref(p->result);
    t->why = p->why;
    attempt_end(t, p->err);
}

static void on_hashed(struct password_hash *h)
{
    struct attempt *t = container_of(h, struct attempt, hash);

    if (h->err) {
        attempt_end(t, fail(&t->why, ERR_UNAVAILABLE, "too many sign-ins are in progress; try again"));
        return;
    }
    t->proposal = (struct proposal){
        .op = "user.first_password",
        .args = json_pack("{s:s, s:s, s:{s:s}}", "name", t->name, "password", h->encoded, "_audit", "actor",
                          t->name),
        .home = t->auth->o.loop,
        .on_done = on_stored,
    };
    cluster_propose(t->auth->o.cluster, &t->proposal);
}

static bool on_data(struct client_request *r, const void *data, size_t size)
{
    return true;
}

static void request_send(struct attempt *t, const char *name, const char *password,
                         void (*done)(struct client_request *r))
{
    char *pair = arena_printf(&t->arena, "%s:%s", name, password);
    char *encoded = base64_encode(&t->arena, pair, strlen(pair));

    t->headers[0] = t->credentials = arena_printf(&t->arena, "Authorization: Basic %s", encoded);
    explicit_bzero(pair, strlen(pair));
    explicit_bzero(encoded, strlen(encoded));
    t->request = (struct client_request){ .method = "GET",
                                          .url = t->url,
                                          .headers = t->headers,
                                          .total_timeout_ms = TIMEOUT_MS,
                                          .guard = client_guard_of(NEAR_LOOPBACK),
                                          .on_data = on_data,
                                          .on_done = done };
    if (client_submit(container_of(t->auth->o.loop, struct worker, loop)->client, &t->request, &t->why))
        attempt_end(t, ERR_UNAVAILABLE);
}

static void on_asked(struct client_request *r)
{
    struct attempt *t = container_of(r, struct attempt, request);

    if (r->err)
        attempt_end(t, fail(&t->why, ERR_UNAVAILABLE, "the old server: %s", why_text(&r->why, r->err)));
    else if (r->status == 200)
        password_hash_start(&t->hash, t->auth->o.loop);
    else
        attempt_end(t,
                    fail(&t->why, r->status == 401 || r->status == 403 ? ERR_UNAUTHORIZED : ERR_UNAVAILABLE,
                         "the old server responded with HTTP %d", r->status));
}

static void on_probed(struct client_request *r)
{
    struct attempt *t = container_of(r, struct attempt, request);

    if (r->err)
        attempt_end(t, fail(&t->why, ERR_UNAVAILABLE, "the old server: %s", why_text(&r->why, r->err)));
    else if (r->status != 401)
        attempt_end(t, fail(&t->why, ERR_UNAVAILABLE,
                            "the old server responded with HTTP %d instead of 401 for a nonexistent user, so "
                            "it cannot be used to verify passwords",
                            r->status));
    else
        request_send(t, t->name, t->hash.password, on_asked);
}

/* Artifactory accepts tokens and API keys in place of a password. They expire and may have fewer rights than
 * their user, so they must not become a password. */
static bool is_foreign_token(const char *password)
{
    static const char *const starts[] = { "eyJ", "cmVmdGtu", "AKC" };

    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (strlen(password) >= 60 && strncmp(password, starts[i], strlen(starts[i])) == 0)
            return true;
    return false;
}

static void ask(struct auth *a, struct remote_question *q, const char *name, const char *password)
{
    struct attempt *t = calloc(1, sizeof *t);
    char invented[37];

    check(t != NULL);
    arena_init(&t->arena);
    t->auth = a;
    t->question = q;
    t->name = arena_strdup(&t->arena, name);
    t->url = arena_strdup(&t->arena, json_get_text(setting_now(a->o.reader, OLD_SERVER_SETTING), "url"));
    t->hash.done = on_hashed;
    (void)snprintf(t->hash.password, sizeof t->hash.password, "%s", password);
    random_uuid(invented);
    if (is_foreign_token(password))
        attempt_end(
            t, fail(&t->why, ERR_UNAUTHORIZED, "a token from the old server cannot be used as a password"));
    else
        request_send(t, invented, invented, on_probed);
}

const struct password_source old_server_source = {
    .context = "old server", .stamp = stamp_of, .ask = ask, .stores_hash = true
};
