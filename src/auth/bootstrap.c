/* SPDX-License-Identifier: Apache-2.0 */
/* The first start of a cluster creates the administrator, the storage alias `default` and the key
 * pair that signs tokens (new, or from the operator's PEM files). Slow work runs on the thread
 * pool; then a single proposal stores everything. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/meta/accounts/signing_key.h"
#include "pantera/meta/accounts/token.h"
#include "src/auth/internal.h"

enum { PASSWORD_BYTES = 18 };

struct bootstrap {
    struct work work;
    struct proposal proposal;
    struct auth_founding f;
    bool generated;
    char password[1025], encoded[160];
    struct key_pair pair;
    enum err err;
    struct why why;
};

static void bootstrap_run(struct work *work)
{
    struct bootstrap *b = container_of(work, struct bootstrap, work);
    b->err = b->f.without_admin ? OK : password_hash_now(b->password, b->encoded);
    if (!b->err)
        b->err = b->f.private_key_path
                     ? key_pair_read(&b->pair, b->f.private_key_path, b->f.public_key_path, &b->why)
                     : key_pair_make(&b->pair, &b->why);
}

static void bootstrap_end(struct bootstrap *b, enum err e, bool founded)
{
    if (e)
        log_error("auth", "first start: %s", why_text(&b->why, e));
    b->f.done(e, !e && founded && b->generated ? b->password : NULL, b->f.arg);
    key_pair_free(&b->pair);
    explicit_bzero(b, sizeof *b);
    free(b);
}

static void bootstrap_proposed(struct proposal *p)
{
    struct bootstrap *b = container_of(p, struct bootstrap, proposal);
    bool founded = json_is_true(json_object_get(p->result, "founded"));
    json_decref(p->result);
    b->why = p->why;
    bootstrap_end(b, p->err, founded);
}

static json_t *bootstrap_args(struct bootstrap *b)
{
    const struct auth_founding *f = &b->f;
    json_t *args =
        json_pack("{s:o, s:o}", "signing_key", key_pair_row(&b->pair, cluster_seal_key(f->cluster)),
                  "storage", json_deep_copy(f->storage));
    check(args != NULL);
    if (!f->without_admin) {
        json_object_set_new(args, "admin", json_string(f->user_name ? f->user_name : "admin"));
        json_object_set_new(args, "password", json_string(b->encoded));
    }
    if (f->prefixes && *f->prefixes) {
        json_t *prefixes = json_array();
        for (const char *const *p = f->prefixes; *p; p++)
            json_array_append_new(prefixes, json_string(*p));
        json_object_set_new(args, "prefixes", prefixes);
    }
    return args;
}

static void bootstrap_made(struct work *work)
{
    struct bootstrap *b = container_of(work, struct bootstrap, work);
    if (b->err) {
        bootstrap_end(b, b->err, false);
        return;
    }
    b->proposal = (struct proposal){
        .op = "system.bootstrap",
        .args = bootstrap_args(b),
        .home = b->f.loop,
        .on_done = bootstrap_proposed,
        .timeout_ms = 30000,
    };
    cluster_propose(b->f.cluster, &b->proposal);
}

void auth_found(const struct auth_founding *f)
{
    struct bootstrap *b = calloc(1, sizeof *b);
    check(b != NULL);
    b->f = *f;
    if (f->user_pass) {
        snprintf(b->password, sizeof b->password, "%s", f->user_pass);
    } else if (!f->without_admin) {
        b->generated = true;
        random_hex(b->password, PASSWORD_BYTES);
    }
    work_submit(&b->work, f->loop, bootstrap_run, bootstrap_made);
}

bool auth_bootstrapped(struct meta_reader *r)
{
    return signing_key_exists(r);
}
