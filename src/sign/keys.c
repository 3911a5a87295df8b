/* SPDX-License-Identifier: Apache-2.0 */
/* src/sign/keys.c: the signing keys of repositories: loads, makes and imports them.
 *
 *   signer_get:   rows → OPEN (pool: parse the keys) → done
 *                 no row → signer_make, which leaves a key alone that another node has made first
 *   signer_make:  MAKE (pool: generate or read) → repo_key.add → done */
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/repositories/repo_key.h"
#include "src/sign/signer.h"

/* Clients refuse keys that were made in the future, and their clocks may be behind ours. */
#define KEY_AGE_S (24 * 3600)
enum { PUBLIC_MOST = 1 << 20 };

/* --- loading --- */

struct opening {
    struct work work;
    struct worker *worker;
    struct arena arena;
    int64_t repo_id;
    const char *name; /* the arena's */
    struct repo_key_row *rows;
    unsigned count;
    char *pems[REPO_KEYS];
    struct signer *signer;
    enum err err;
    struct why why;
    signer_cb *done;
    void *arg;
};

static void opening_free(struct opening *o)
{
    for (unsigned i = 0; i < o->count; i++)
        if (o->pems[i])
            explicit_bzero(o->pems[i], strlen(o->pems[i]));
    arena_release(&o->arena);
    free(o);
}

static void open_keys(struct work *work)
{
    struct opening *o = container_of(work, struct opening, work);

    o->signer = signer_new();
    for (unsigned i = 0; i < o->count && !o->err; i++) {
        size_t size = 0;
        unsigned char issuer[FINGERPRINT];
        const unsigned char *certificate =
            base64_decode(&o->arena, o->rows[i].certificate, strlen(o->rows[i].certificate), &size);
        if (!certificate || strlen(o->rows[i].issuer) != 2 * FINGERPRINT ||
            !hex_decode(o->rows[i].issuer, 2 * FINGERPRINT, issuer) ||
            !signer_add(o->signer, o->pems[i], issuer, certificate, size))
            o->err = fail(&o->why, ERR_INTERNAL, "signing key %s cannot be read", o->rows[i].id);
    }
}

static void on_opened(struct work *work)
{
    struct opening *o = container_of(work, struct opening, work);
    struct signer *s = o->signer;

    if (o->err) {
        signer_free(s);
        s = NULL;
    }
    o->done(s, o->err, &o->why, o->arg);
    opening_free(o);
}

static void on_first_made(const char *fingerprint, enum err e, const struct why *why, void *arg);

static void opening_start(struct opening *o)
{
    const struct seal_key *key = cluster_seal_key(o->worker->cluster);

    repo_key_list(o->worker->reader, &o->arena, o->repo_id, &o->rows, &o->count);
    if (!o->count) {
        struct signer_order order = { .repo_id = o->repo_id, .name = o->name };
        signer_make_first(o->worker, &order, on_first_made, o);
        return;
    }
    for (unsigned i = 0; i < o->count; i++) {
        void *pem;
        size_t size;
        enum err e = unseal(&o->arena, key, repo_key_aad(&o->arena, o->repo_id, o->rows[i].id),
                            o->rows[i].private_sealed, &pem, &size, &o->why);
        if (e) {
            log_error("sign", "key %s of repository '%s': %s", o->rows[i].id, o->name, why_text(&o->why, e));
            o->err = ERR_INTERNAL;
            break;
        }
        o->pems[i] = arena_strndup(&o->arena, pem, size);
        explicit_bzero(pem, size);
    }
    work_submit(&o->work, &o->worker->loop, open_keys, on_opened);
}

static void on_first_made(const char *fingerprint, enum err e, const struct why *why, void *arg)
{
    struct opening *o = arg;

    (void)fingerprint;
    if (!e) {
        opening_start(o);
        return;
    }
    o->done(NULL, e, why, o->arg);
    opening_free(o);
}

void signer_get(struct worker *w, int64_t repo_id, const char *name, signer_cb *done, void *arg)
{
    struct opening *o = calloc(1, sizeof *o);

    check(o != NULL);
    arena_init(&o->arena);
    o->worker = w;
    o->repo_id = repo_id;
    o->name = arena_strdup(&o->arena, name);
    o->done = done;
    o->arg = arg;
    opening_start(o);
}

enum err signer_public_now(struct worker *w, int64_t repo_id, struct buf *ret)
{
    struct repo_key_row *rows;
    struct buf packets;
    struct arena a;
    unsigned count;
    size_t size;

    arena_init(&a);
    buf_init(&packets, PUBLIC_MOST);
    repo_key_list(w->reader, &a, repo_id, &rows, &count);
    for (unsigned i = 0; i < count; i++) {
        const void *bytes = base64_decode(&a, rows[i].certificate, strlen(rows[i].certificate), &size);
        if (bytes)
            (void)buf_add(&packets, bytes, size);
    }
    if (count)
        openpgp_armor("PUBLIC KEY BLOCK", packets.data, packets.length, ret);
    buf_free(&packets);
    arena_release(&a);
    return count ? buf_err(ret) : ERR_NOT_FOUND;
}

const char *signer_newest(struct worker *w, struct arena *a, int64_t repo_id)
{
    struct repo_key_row *rows;
    unsigned count;

    repo_key_list(w->reader, a, repo_id, &rows, &count);
    return count ? rows[0].id : "";
}

/* --- making --- */

struct making {
    struct work work;
    struct proposal proposal;
    struct worker *worker;
    struct arena arena;
    struct signer_order order; /* strings are the arena's */
    bool first;
    struct openpgp_key key;
    char *pem;
    enum err err;
    struct why why;
    signer_made_cb *done;
    void *arg;
};

static void making_end(struct making *m, const char *id, enum err e, const struct why *why)
{
    m->done(id, e, why, m->arg);
    json_decref(m->order.audit);
    arena_release(&m->arena);
    free(m);
}

/* A private key in PEM; NULL without memory. The caller frees it. */
static char *pem_of(EVP_PKEY *key)
{
    BIO *bio = BIO_new(BIO_s_secmem());
    char *data, *text = NULL;

    if (bio && PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1) {
        long size = BIO_get_mem_data(bio, &data);
        text = strndup(data, (size_t)size);
    }
    BIO_free(bio);
    return text;
}

static void make_key(struct work *work)
{
    struct making *m = container_of(work, struct making, work);
    const char *user_id = arena_printf(&m->arena, "Pantera repository %s", m->order.name);
    int64_t created_s = clock_wall_ms() / 1000 - KEY_AGE_S;

    if (m->order.imported) {
        m->err = openpgp_import(m->order.imported, m->order.passphrase, user_id, created_s, &m->key, &m->why);
    } else {
        EVP_PKEY *rsa = EVP_RSA_gen(RSA_BITS);
        m->err = rsa ? openpgp_certify(rsa, user_id, created_s, &m->key, &m->why)
                     : fail(&m->why, ERR_INTERNAL, "libcrypto failed to generate an RSA key");
    }
    if (!m->err) {
        m->pem = pem_of(m->key.rsa);
        check(m->pem != NULL);
    }
}

static void on_added(struct proposal *p)
{
    struct making *m = container_of(p, struct making, proposal);
    const char *id = json_string_value(json_object_get(p->result, "id"));

    if (id)
        id = arena_strdup(&m->arena, id);
    json_decref(p->result);
    making_end(m, id, p->err, &p->why);
}

static void on_key_made(struct work *work)
{
    struct making *m = container_of(work, struct making, work);
    struct arena *a = &m->arena;
    char id[2 * FINGERPRINT + 1], issuer[2 * FINGERPRINT + 1];

    if (m->err) {
        making_end(m, NULL, m->err, &m->why);
        return;
    }
    hex_encode(m->key.id, FINGERPRINT, id);
    hex_encode(m->key.issuer, FINGERPRINT, issuer);
    const char *sealed = seal(a, cluster_seal_key(m->worker->cluster), repo_key_aad(a, m->order.repo_id, id),
                              m->pem, strlen(m->pem));
    json_t *args =
        json_pack("{s:I, s:s, s:s, s:s, s:s, s:s?, s:b, s:O*}", "repo_id", (json_int_t)m->order.repo_id, "id",
                  id, "issuer", issuer, "private", sealed, "certificate",
                  base64_encode(a, m->key.certificate.data, m->key.certificate.length), "by", m->order.by,
                  "first", m->first, "_audit", m->order.audit);
    explicit_bzero(m->pem, strlen(m->pem));
    free(m->pem);
    openpgp_key_release(&m->key);
    m->proposal = (struct proposal){
        .op = "repo_key.add", .args = args, .home = &m->worker->loop, .on_done = on_added
    };
    cluster_propose(m->worker->cluster, &m->proposal);
}

static void make_start(struct worker *w, const struct signer_order *o, bool first, signer_made_cb *done,
                       void *arg)
{
    struct making *m = calloc(1, sizeof *m);
    struct arena *a;

    check(m != NULL);
    a = &m->arena;
    arena_init(a);
    m->worker = w;
    m->first = first;
    m->order = *o;
    m->order.name = arena_strdup(a, o->name);
    m->order.imported = o->imported ? arena_strdup(a, o->imported) : NULL;
    m->order.passphrase = o->passphrase ? arena_strdup(a, o->passphrase) : NULL;
    m->order.by = o->by ? arena_strdup(a, o->by) : NULL;
    m->done = done;
    m->arg = arg;
    work_submit_to(WORK_REWRITES, &m->work, &w->loop, make_key, on_key_made);
}

void signer_make_first(struct worker *w, const struct signer_order *o, signer_made_cb *done, void *arg)
{
    make_start(w, o, true, done, arg);
}

void signer_make(struct worker *w, const struct signer_order *o, signer_made_cb *done, void *arg)
{
    make_start(w, o, false, done, arg);
}
