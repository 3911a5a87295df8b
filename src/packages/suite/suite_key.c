/* SPDX-License-Identifier: Apache-2.0 */
/* Answers with the public keys that sign a repository. */
#include "pantera/base/limits.h"
#include "pantera/http/tether.h"
#include "pantera/packages/suite.h"
#include "pantera/reply.h"

#define KEY_MOST MIB(1)

struct asking {
    struct http_request *req; /* NULL: the client is gone */
    enum suite_key_form form;
};

static void key_reply(struct http_request *req, const struct buf *key, enum suite_key_form form)
{
    http_reply(req, 200, form == SUITE_KEY_PEM ? "application/x-pem-file" : "application/pgp-keys", key->data,
               key->length);
}

static void on_key(struct signer *s, enum err e, const struct why *why, void *arg)
{
    struct asking *k = arg;
    struct buf key;

    buf_init(&key, KEY_MOST);
    if (!e && k->form == SUITE_KEY_PEM)
        e = signer_public_pem(s, &key);
    else if (!e)
        signer_public(s, &key);
    if (k->req && e)
        reply_fail(k->req, e, why);
    else if (k->req)
        key_reply(k->req, &key, k->form);
    buf_free(&key);
    signer_free(s);
    tether_free(k);
}

void suite_key_get(struct http_request *req, const struct repo *repo, enum suite_key_form form)
{
    struct worker *w = worker_of(req);
    struct buf key;

    buf_init(&key, KEY_MOST);
    enum err e = form == SUITE_KEY_PEM ? ERR_NOT_FOUND : signer_public_now(w, repo->id, &key);
    if (!cluster_current(w->cluster)) {
        reply_fail(req, ERR_NOT_CURRENT, NULL);
    } else if (!e) {
        key_reply(req, &key, form);
    } else { /* clients get the key before the first package is published */
        struct asking *k = tether_new(sizeof *k);
        k->form = form;
        tether_tie(k, req, &k->req);
        signer_get(w, repo->id, repo->name, on_key, k);
    }
    buf_free(&key);
}
