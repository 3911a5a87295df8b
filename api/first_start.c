/* SPDX-License-Identifier: Apache-2.0 */
/* At the first start, passes the configuration to auth_found, which creates the first administrator,
 * unless somebody will do that with the bootstrap token. At later starts, warns about a password that
 * no longer has an effect. */
#include <stdio.h>
#include <stdlib.h>

#include "api/internal.h"
#include "pantera/base/log.h"
#include "pantera/meta/accounts/user.h"

struct first_start {
    struct worker *worker;
    json_t *storage;
    void (*done)(struct worker *w, enum err e, const char *generated_password);
};

static void founded(enum err e, const char *generated_password, void *arg)
{
    struct first_start *s = arg;
    s->done(s->worker, e, generated_password);
    json_decref(s->storage);
    free(s);
}

static json_t *default_storage(const struct config *c)
{
    struct arena a;
    arena_init(&a);
    json_t *storage = json_pack("{s:s, s:s}", "type", "fs", "path", arena_printf(&a, "%s/blobs", c->home));
    arena_release(&a);
    return storage;
}

void auth_bootstrap(struct worker *w,
                    void (*done)(struct worker *w, enum err e, const char *generated_password))
{
    const struct config *c = w->config;
    struct first_start *s = calloc(1, sizeof *s);
    check(s != NULL);
    s->worker = w;
    s->done = done;
    s->storage = c->storage ? json_incref(c->storage) : default_storage(c);
    check(s->storage != NULL);
    auth_found(&(struct auth_founding){
        .loop = &w->loop,
        .cluster = w->cluster,
        .user_name = c->user_name,
        .user_pass = c->user_pass,
        .without_admin = c->bootstrap_token && !c->user_pass,
        .private_key_path = c->jwt_private_key_path,
        .public_key_path = c->jwt_public_key_path,
        .storage = s->storage,
        .prefixes = (const char *const *)c->global_prefixes,
        .done = founded,
        .arg = s,
    });
}

static void first_password_warn(const char *name)
{
    log_warn("main",
             "PANTERA_USER_PASS is ignored after the cluster's first start, and does not match the current "
             "password of user '%s'. To reset a lost password, run `panterad --reset-admin`",
             name);
}

static void first_password_compared(struct password_hash *h)
{
    if (h->err == OK && !h->matches)
        first_password_warn(h->arg);
    free(h);
}

void first_password_check(struct worker *w)
{
    const char *name = w->config->user_name ? w->config->user_name : "admin";
    struct user user;
    struct arena a;

    if (!w->config->user_pass)
        return;
    arena_init(&a);
    if (user_get(w->reader, &a, name, &user, NULL) == OK && user.password) {
        struct password_hash *h = malloc(sizeof *h);
        check(h != NULL);
        *h = (struct password_hash){ .verify = true, .done = first_password_compared, .arg = (void *)name };
        snprintf(h->password, sizeof h->password, "%s", w->config->user_pass);
        snprintf(h->encoded, sizeof h->encoded, "%s", user.password);
        password_hash_start(h, &w->loop);
    } else {
        first_password_warn(name);
    }
    arena_release(&a);
}
