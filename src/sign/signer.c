/* SPDX-License-Identifier: Apache-2.0 */
/* src/sign/signer.c: signs with all keys of a repository. */
#include "pantera/sandbox.h"
#include "src/sign/signer.h"

#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdlib.h>
#include <string.h>

enum { CERTIFICATES_MOST = 1 << 20 };

struct signer {
    struct {
        EVP_PKEY *rsa;
        unsigned char issuer[FINGERPRINT];
    } keys[SIGNER_KEYS]; /* the newest first */
    unsigned count;
    struct buf certificates; /* packets */
    bool remote;             /* in a helper of the sandbox: the keys are in the server */
};

/* What a remote signer asks the server for. */
enum signing { SIGN_BINARY, SIGN_TEXT, SIGN_RAW_SHA256, SIGN_RAW_SHA512, SIGNINGS };
static enum err remote_sign(enum signing how, const char *data, size_t size, int64_t now_s, struct buf *ret);

struct signer *signer_new(void)
{
    struct signer *s = calloc(1, sizeof *s);

    check(s != NULL);
    buf_init(&s->certificates, CERTIFICATES_MOST);
    return s;
}

bool signer_add(struct signer *s, const char *pem, const unsigned char issuer[FINGERPRINT],
                const void *certificate, size_t size)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = bio ? PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL) : NULL;

    BIO_free(bio);
    if (!key || s->count == SIGNER_KEYS || buf_add(&s->certificates, certificate, size)) {
        EVP_PKEY_free(key);
        return false;
    }
    s->keys[s->count].rsa = key;
    memcpy(s->keys[s->count++].issuer, issuer, FINGERPRINT);
    return true;
}

void signer_free(struct signer *s)
{
    if (!s)
        return;
    for (unsigned i = 0; i < s->count; i++)
        EVP_PKEY_free(s->keys[i].rsa);
    buf_free(&s->certificates);
    free(s);
}

/* --- OpenPGP --- */

static enum err sign_all(const struct signer *s, enum openpgp_signature type, const void *data, size_t size,
                         int64_t now_s, struct buf *ret)
{
    enum err e = OK;

    if (s->remote)
        return remote_sign(type == SIGNATURE_TEXT ? SIGN_TEXT : SIGN_BINARY, data, size, now_s, ret);
    for (unsigned i = 0; i < s->count && !e; i++)
        e = openpgp_sign(s->keys[i].rsa, s->keys[i].issuer, type, data, size, now_s, ret);
    return e;
}

enum { SIGNATURES_MOST = 65536 };

enum err signer_detached(const struct signer *s, const void *data, size_t size, int64_t now_s, bool armoured,
                         struct buf *ret)
{
    struct buf packets;

    if (!armoured)
        return sign_all(s, SIGNATURE_BINARY, data, size, now_s, ret);
    buf_init(&packets, SIGNATURES_MOST);
    enum err e = sign_all(s, SIGNATURE_BINARY, data, size, now_s, &packets);
    if (!e)
        openpgp_armor("SIGNATURE", packets.data, packets.length, ret);
    buf_free(&packets);
    return e ? e : buf_err(ret);
}

/* Lines that begin with a hyphen get "- " in front (RFC 4880 §7.1). */
static void add_escaped(const char *text, size_t size, struct buf *ret)
{
    for (const char *line = text, *end = text + size; line < end;) {
        const char *feed = memchr(line, '\n', (size_t)(end - line));
        size_t length = (size_t)((feed ? feed + 1 : end) - line);
        if (*line == '-')
            (void)buf_puts(ret, "- ");
        (void)buf_add(ret, line, length);
        line += length;
    }
}

enum err signer_clear(const struct signer *s, const char *text, size_t size, int64_t now_s, struct buf *ret)
{
    struct buf canonical, packets;

    check(size && text[size - 1] == '\n');
    buf_init(&canonical, 2 * size + 2);
    buf_init(&packets, SIGNATURES_MOST);
    openpgp_canonical(text, size, &canonical);
    enum err e = sign_all(s, SIGNATURE_TEXT, canonical.data, canonical.length, now_s, &packets);
    if (!e) {
        (void)buf_puts(ret, "-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA512\n\n");
        add_escaped(text, size, ret);
        openpgp_armor("SIGNATURE", packets.data, packets.length, ret);
    }
    buf_free(&packets);
    buf_free(&canonical);
    return e ? e : buf_err(ret);
}

void signer_public(const struct signer *s, struct buf *ret)
{
    openpgp_armor("PUBLIC KEY BLOCK", s->certificates.data, s->certificates.length, ret);
}

/* --- plain RSA --- */

enum err signer_raw(const struct signer *s, enum digest_kind hash, const void *data, size_t size,
                    struct buf *ret)
{
    EVP_PKEY_CTX *key = NULL;
    unsigned char out[2048];
    size_t length = sizeof out;

    check(hash == DIGEST_SHA256 || hash == DIGEST_SHA512);
    if (s->remote)
        return remote_sign(hash == DIGEST_SHA256 ? SIGN_RAW_SHA256 : SIGN_RAW_SHA512, data, size, 0, ret);
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    bool good = c &&
                EVP_DigestSignInit(c, &key, hash == DIGEST_SHA256 ? EVP_sha256() : EVP_sha512(), NULL,
                                   s->keys[0].rsa) == 1 &&
                EVP_PKEY_CTX_set_rsa_padding(key, RSA_PKCS1_PADDING) == 1 &&
                EVP_DigestSign(c, out, &length, data, size) == 1;
    EVP_MD_CTX_free(c);
    return good ? buf_add(ret, out, length) : ERR_INTERNAL;
}

enum err signer_public_pem(const struct signer *s, struct buf *ret)
{
    BIO *bio = BIO_new(BIO_s_mem());
    enum err e = ERR_INTERNAL;

    if (bio && PEM_write_bio_PUBKEY(bio, s->keys[0].rsa) == 1) {
        char *data;
        long size = BIO_get_mem_data(bio, &data);
        e = buf_add(ret, data, (size_t)size);
    }
    BIO_free(bio);
    return e;
}

/* --- for the sandbox --- */

static void buf_dispose(void *b)
{
    buf_free(b);
}

void signer_parcel(struct parcel *p, const struct signer **signer)
{
    if (!parcel_struct(p, signer, sizeof **signer))
        return;
    struct signer *s = (struct signer *)(uintptr_t)*signer;
    if (parcel_arrives(p)) {
        s->remote = true;
        buf_init(&s->certificates, CERTIFICATES_MOST);
        arena_on_release(parcel_arena(p), buf_dispose, &s->certificates);
    }
    parcel_buf(p, &s->certificates);
}

struct question {
    enum signing how;
    const char *data;
    size_t size;
    int64_t now_s;
};

static void question_parcel(struct parcel *p, struct question *q)
{
    PARCEL_BELOW(p, q->how, SIGNINGS);
    PARCEL_NUMBER(p, q->now_s);
    parcel_bytes(p, &q->data, &q->size);
    parcel_require(p, q->data != NULL);
}

static enum err remote_sign(enum signing how, const char *data, size_t size, int64_t now_s, struct buf *ret)
{
    struct parcel *p = sandbox_ask();
    enum err e = OK;

    question_parcel(p, &(struct question){ how, size ? data : "", size, now_s });
    parcel_turn(p);
    PARCEL_NUMBER(p, e);
    parcel_buf(p, ret);
    return sandbox_answered() ? e : ERR_INTERNAL;
}

void signer_serve(struct parcel *p, const struct signer *s)
{
    struct question q = { 0 };
    struct buf signature;
    enum err e;

    question_parcel(p, &q);
    parcel_require(p, s != NULL);
    if (!parcel_turn(p))
        return;
    buf_init(&signature, SIGNATURES_MOST);
    if (q.how == SIGN_BINARY || q.how == SIGN_TEXT)
        e = sign_all(s, q.how == SIGN_TEXT ? SIGNATURE_TEXT : SIGNATURE_BINARY, q.data, q.size, q.now_s,
                     &signature);
    else
        e = signer_raw(s, q.how == SIGN_RAW_SHA256 ? DIGEST_SHA256 : DIGEST_SHA512, q.data, q.size,
                       &signature);
    PARCEL_NUMBER(p, e);
    parcel_buf(p, &signature);
    buf_free(&signature);
}
