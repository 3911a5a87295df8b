/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that sign the indexes of a repository. A new key signs beside the old
 * ones, so clients can be moved to it before an administrator deletes the old key. */
#include <stdio.h>

#include "api/handlers.h"
#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/http/tether.h"
#include "pantera/meta/repositories/repo_key.h"
#include "pantera/packages/suite.h"
#include "pantera/sign.h"

enum { PUBLIC_MOST = MIB(1) };

void signing_keys_list(struct http_request *req)
{
    struct worker *w = worker_of(req);
    json_t *items = json_array();
    struct repository_row row;
    struct repo_key_row *keys;
    char time[32];
    unsigned count;
    struct buf public;

    if (!api_repository(req, req->params[0], &row)) {
        json_decref(items);
        return;
    }
    repo_key_list(w->reader, &req->arena, row.id, &keys, &count);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, json_pack("{s:s, s:s, s:s?, s:b}", "fingerprint", keys[i].id,
                                               "created_at", clock_rfc3339(keys[i].created_ms, time),
                                               "created_by", keys[i].by, "newest", i == 0));
    buf_init(&public, PUBLIC_MOST);
    bool some = !signer_public_now(w, row.id, &public);
    reply_json(req, 200, json_pack("{s:o, s:s?}", "items", items, "public_key", some ? public.data : NULL));
    buf_free(&public);
}

/* A change of the keys: it is answered when the indexes have the new signatures. */
struct changing {
    struct http_request *req; /* NULL: the client is gone */
    struct worker *worker;
    char repo[LIMIT_NAME + 1];
    char fingerprint[41]; /* of a new key; "": a key was deleted */
};

static void on_signed(enum err e, const struct why *why, void *arg)
{
    struct changing *c = arg;

    if (c->req && e)
        reply_fail(c->req, e, why);
    else if (c->req)
        reply_done(c->req, c->fingerprint[0] ? 201 : 204,
                   c->fingerprint[0] ? json_pack("{s:s}", "fingerprint", c->fingerprint) : NULL);
    tether_free(c);
}

static void sign_again(struct changing *c)
{
    const struct repo *repo = registry_repo(c->worker->registry, c->repo);

    if (repo)
        suite_sign_again(c->worker, repo, on_signed, c);
    else
        on_signed(ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" }, c);
}

static struct changing *changing_new(struct http_request *req, const char *repo)
{
    struct changing *c = tether_new(sizeof *c);

    tether_tie(c, req, &c->req);
    c->worker = worker_of(req);
    snprintf(c->repo, sizeof c->repo, "%s", repo);
    return c;
}

static void on_made(const char *fingerprint, enum err e, const struct why *why, void *arg)
{
    struct changing *c = arg;

    if (e) {
        on_signed(e, why, c);
    } else {
        snprintf(c->fingerprint, sizeof c->fingerprint, "%s", fingerprint);
        sign_again(c);
    }
}

void signing_keys_post(struct http_request *req)
{
    json_t *body = req->call->body;
    const char *imported = json_string_at(body, "private_key");
    const char *passphrase = json_string_at(body, "passphrase");
    struct repository_row row;

    if (passphrase && !imported) {
        reply_fail_input(
            req, "passphrase",
            "'passphrase' requires a 'private_key': PEM, or the output of gpg --export-secret-keys --armor");
        return;
    }
    if (!api_repository(req, req->params[0], &row))
        return;
    struct signer_order order = { .repo_id = row.id,
                                  .name = row.name,
                                  .imported = imported,
                                  .passphrase = passphrase,
                                  .audit = audit_envelope(req),
                                  .by = principal_of(req)->name };
    signer_make(worker_of(req), &order, on_made, changing_new(req, row.name));
}

static void on_deleted(struct http_request *req, json_t *result)
{
    (void)result;
    sign_again(changing_new(req, req->params[0]));
}

void signing_keys_delete(struct http_request *req)
{
    struct repository_row row;

    if (api_repository(req, req->params[0], &row))
        api_propose(req, "repo_key.delete",
                    json_pack("{s:I, s:s}", "repo_id", (json_int_t)row.id, "id", req->params[1]), on_deleted);
}
