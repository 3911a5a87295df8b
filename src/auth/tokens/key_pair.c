/* SPDX-License-Identifier: Apache-2.0 */
/* Key pairs that sign tokens: new, or from the operator's PEM files. */
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/work.h"
#include "pantera/http/tether.h"
#include "pantera/meta/accounts/signing_key.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"

enum { RSA_BITS = 2048 };

static char *bio_text(BIO *bio)
{
    char *data;
    long size = BIO_get_mem_data(bio, &data);
    return size > 0 ? strndup(data, (size_t)size) : NULL;
}

static enum err pair_of(struct key_pair *ret, EVP_PKEY *key, struct why *why)
{
    BIO *private = BIO_new(BIO_s_mem()), *public = BIO_new(BIO_s_mem());
    if (private && public && PEM_write_bio_PrivateKey(private, key, NULL, NULL, 0, NULL, NULL) == 1 &&
        PEM_write_bio_PUBKEY(public, key) == 1) {
        ret->private_pem = bio_text(private);
        ret->public_pem = bio_text(public);
    }
    BIO_free(private);
    BIO_free(public);
    random_uuid(ret->kid);
    return ret->private_pem && ret->public_pem ? OK
                                               : fail(why, ERR_INTERNAL, "cannot create an RSA key pair");
}

enum err key_pair_read(struct key_pair *ret, const char *private_path, const char *public_path,
                       struct why *why)
{
    enum err e = OK;
    FILE *f = fopen(private_path, "re");
    EVP_PKEY *key = f ? PEM_read_PrivateKey(f, NULL, NULL, (void *)"") : NULL, *public = NULL;
    if (f)
        fclose(f);
    if (!key || EVP_PKEY_base_id(key) != EVP_PKEY_RSA || EVP_PKEY_bits(key) < RSA_BITS)
        e = fail(why, ERR_BAD_REQUEST, "%.150s: expected a %d-bit RSA private key in PEM format",
                 private_path, RSA_BITS);
    if (!e && public_path) {
        f = fopen(public_path, "re");
        public = f ? PEM_read_PUBKEY(f, NULL, NULL, NULL) : NULL;
        if (f)
            fclose(f);
        if (!public || EVP_PKEY_eq(key, public) != 1)
            e = fail(why, ERR_BAD_REQUEST, "%.150s: the public key does not match the private key",
                     public_path);
    }
    if (!e)
        e = pair_of(ret, key, why);
    EVP_PKEY_free(public);
    EVP_PKEY_free(key);
    return e;
}

enum err key_pair_make(struct key_pair *ret, struct why *why)
{
    EVP_PKEY *key = EVP_RSA_gen(RSA_BITS);
    enum err e = key ? pair_of(ret, key, why) : fail(why, ERR_INTERNAL, "cannot create an RSA key pair");
    EVP_PKEY_free(key);
    return e;
}

json_t *key_pair_row(const struct key_pair *k, const struct seal_key *key)
{
    struct arena a;
    arena_init(&a);
    json_t *row =
        json_pack("{s:s, s:s, s:s}", "kid", k->kid, "private",
                  seal(&a, key, signing_key_aad(&a, k->kid), k->private_pem, strlen(k->private_pem)),
                  "public", k->public_pem);
    check(row != NULL);
    arena_release(&a);
    return row;
}

void key_pair_free(struct key_pair *k)
{
    if (k->private_pem)
        explicit_bzero(k->private_pem, strlen(k->private_pem));
    free(k->private_pem);
    free(k->public_pem);
}

/* --- for a request --- */

struct making {
    struct work work;
    struct http_request *req; /* NULL: the client has gone */
    struct key_pair pair;
    enum err err;
    struct why why;
    void (*done)(struct http_request *req, enum err e, const struct why *why, json_t *key, void *arg);
    void *arg;
};

static void making_run(struct work *work)
{
    struct making *m = container_of(work, struct making, work);
    m->err = key_pair_make(&m->pair, &m->why);
}

static void making_done(struct work *work)
{
    struct making *m = container_of(work, struct making, work);
    if (m->req)
        m->done(m->req, m->err, &m->why,
                m->err ? NULL : key_pair_row(&m->pair, cluster_seal_key(worker_of(m->req)->cluster)), m->arg);
    key_pair_free(&m->pair);
    tether_free(m);
}

void auth_key_make(struct http_request *req,
                   void (*done)(struct http_request *req, enum err e, const struct why *why, json_t *key,
                                void *arg),
                   void *arg)
{
    struct making *m = tether_new(sizeof *m);
    m->done = done;
    m->arg = arg;
    tether_tie(m, req, &m->req);
    work_submit_to(WORK_UPKEEP, &m->work, &worker_of(req)->loop, making_run, making_done);
}
