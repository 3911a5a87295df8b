/* SPDX-License-Identifier: Apache-2.0 */
/* src/sign/openpgp_import.c: reads the private RSA keys that administrators import: PEM, or what
 * `gpg --export-secret-keys --armor` writes. Of an OpenPGP key everything public is kept, so
 * clients that know the certificate go on trusting it. The numbers of sections are those of
 * RFC 4880. */
#include <openssl/core_names.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/sign/openpgp.h"
#include "src/sign/openpgp_reader.h"

enum { KEY_BYTES_MOST = 65536, FLAG_SIGN = 2, NUMBERS = 4, PUBLIC_NUMBERS = 2 };

/* --- the secret numbers --- */

static const EVP_CIPHER *cipher_of(size_t id)
{
    return id == 7   ? EVP_aes_128_cfb128()
           : id == 8 ? EVP_aes_192_cfb128()
           : id == 9 ? EVP_aes_256_cfb128()
                     : NULL;
}

/* §3.7.1.3: hashes `count` bytes of salt and passphrase, again and again. For more bytes than the
 * hash has, another one starts with a zero byte. */
static void stretch(const EVP_MD *hash, const unsigned char *salt, const char *passphrase, size_t count,
                    unsigned char *key, size_t key_size)
{
    size_t length = 8 + strlen(passphrase), block = (size_t)EVP_MD_get_size(hash);
    unsigned char *text = malloc(length), digest[EVP_MAX_MD_SIZE];
    EVP_MD_CTX *c = EVP_MD_CTX_new();

    check(text && c);
    memcpy(text, salt, 8);
    memcpy(text + 8, passphrase, length - 8);
    if (count < length)
        count = length;
    for (size_t done = 0, zeros = 0; done < key_size; done += block, zeros++) {
        check(EVP_DigestInit_ex(c, hash, NULL) == 1);
        for (size_t i = 0; i < zeros; i++)
            check(EVP_DigestUpdate(c, "", 1) == 1);
        for (size_t left = count; left;) {
            size_t piece = left < length ? left : length;
            check(EVP_DigestUpdate(c, text, piece) == 1);
            left -= piece;
        }
        check(EVP_DigestFinal_ex(c, digest, NULL) == 1);
        memcpy(key + done, digest, key_size - done < block ? key_size - done : block);
    }
    explicit_bzero(text, length);
    explicit_bzero(digest, sizeof digest);
    free(text);
    EVP_MD_CTX_free(c);
}

/* §5.5.3. Decrypts the secret numbers into `clear`, which has room for the rest of `r`. */
static enum err unlock(struct reader *r, const char *passphrase, unsigned char *clear, size_t *ret_size,
                       struct why *why)
{
    enum { ITERATED_SALTED = 3, BLOCK = 16, SHA1_SIZE = 20 };
    size_t cipher_id = take_number(r, 1), kind = take_number(r, 1), hash_id = take_number(r, 1);
    const EVP_CIPHER *cipher = cipher_of(cipher_id);
    const EVP_MD *hash = hash_of(hash_id);
    unsigned char key[32], digest[SHA1_SIZE];
    int n = 0;

    if (kind != ITERATED_SALTED || !cipher || !hash)
        return fail(why, ERR_BAD_REQUEST,
                    "the private key uses an unsupported encryption method; export it with AES and SHA");
    if (!passphrase)
        return fail_input(why, "passphrase", "the private key is encrypted; provide its 'passphrase'");
    const unsigned char *salt = take(r, 8);
    size_t coded = take_number(r, 1), count = (16 + (coded & 15)) << ((coded >> 4) + 6);
    const unsigned char *iv = take(r, BLOCK);
    if (r->bad || r->end - r->at < SHA1_SIZE)
        return fail(why, ERR_BAD_REQUEST, "the private key is incomplete");
    size_t size = (size_t)(r->end - r->at);
    stretch(hash, salt, passphrase, count, key, (size_t)EVP_CIPHER_get_key_length(cipher));
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    check(c && EVP_DecryptInit_ex(c, cipher, NULL, key, iv) == 1);
    check(EVP_DecryptUpdate(c, clear, &n, r->at, (int)size) == 1);
    EVP_CIPHER_CTX_free(c);
    explicit_bzero(key, sizeof key);
    size -= SHA1_SIZE;
    check(EVP_Digest(clear, size, digest, NULL, EVP_sha1(), NULL) == 1);
    if (memcmp(digest, clear + size, SHA1_SIZE) != 0)
        return fail(why, ERR_BAD_REQUEST, "the passphrase is wrong");
    *ret_size = size;
    return OK;
}

/* `numbers`: n, e, d, p, q, u. OpenPGP has u = 1/p mod q, libcrypto wants 1/q mod p, so p and q
 * change places. NULL: the numbers do not make a key. */
static EVP_PKEY *rsa_of(BIGNUM *const numbers[PUBLIC_NUMBERS + NUMBERS])
{
    const BIGNUM *d = numbers[2], *p = numbers[4], *q = numbers[3];
    BIGNUM *dp = BN_new(), *dq = BN_new(), *less = BN_new();
    BN_CTX *c = BN_CTX_new();
    OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
    EVP_PKEY_CTX *maker = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL), *checker = NULL;
    EVP_PKEY *key = NULL;
    OSSL_PARAM *params = NULL;

    check(dp && dq && less && c && b && maker);
    if (!BN_is_zero(p) && !BN_is_zero(q) && BN_sub(less, p, BN_value_one()) == 1 &&
        BN_mod(dp, d, less, c) == 1 && BN_sub(less, q, BN_value_one()) == 1 && BN_mod(dq, d, less, c) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_N, numbers[0]) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_E, numbers[1]) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_D, d) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_FACTOR1, p) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_FACTOR2, q) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_EXPONENT1, dp) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_EXPONENT2, dq) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_COEFFICIENT1, numbers[5]) == 1)
        params = OSSL_PARAM_BLD_to_param(b);
    if (params && EVP_PKEY_fromdata_init(maker) == 1)
        (void)EVP_PKEY_fromdata(maker, &key, EVP_PKEY_KEYPAIR, params);
    if (key)
        checker = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    if (key && (!checker || EVP_PKEY_pairwise_check(checker) != 1)) {
        EVP_PKEY_free(key);
        key = NULL;
    }
    EVP_PKEY_CTX_free(checker);
    EVP_PKEY_CTX_free(maker);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(b);
    BN_CTX_free(c);
    BN_clear_free(less);
    BN_clear_free(dp);
    BN_clear_free(dq);
    return key;
}

static enum err secret_numbers(struct reader r, BIGNUM **ret, struct why *why)
{
    struct reader clear = r;

    for (unsigned i = 0; i < NUMBERS; i++)
        ret[i] = take_bignum(&clear);
    return clear.bad ? fail(why, ERR_BAD_REQUEST, "the private key is incomplete") : OK;
}

/* Reads the private half of a secret key packet; `r` is behind its public half. */
static enum err secret_key(struct reader r, BIGNUM **numbers, const char *passphrase, EVP_PKEY **ret,
                           struct why *why)
{
    enum { IN_CLEAR = 0, WITH_SHA1 = 254 };
    size_t protection = take_number(&r, 1), size = (size_t)(r.end - r.at);
    unsigned char *clear = NULL;
    enum err e;

    if (protection == IN_CLEAR) {
        e = secret_numbers(r, numbers + PUBLIC_NUMBERS, why);
    } else if (protection == WITH_SHA1) {
        clear = malloc(size + 1);
        check(clear != NULL);
        if (!(e = unlock(&r, passphrase, clear, &size, why)))
            e = secret_numbers((struct reader){ clear, clear + size, false }, numbers + PUBLIC_NUMBERS, why);
        explicit_bzero(clear, size);
        free(clear);
    } else {
        e = fail(why, ERR_BAD_REQUEST,
                 "the private key uses an obsolete encryption method; export it with gpg 2");
    }
    if (!e && !(*ret = rsa_of(numbers)))
        e = fail(why, ERR_BAD_REQUEST, "the private key's RSA parameters are inconsistent");
    return e;
}

/* --- certificates --- */

/* §5.2.3.21: what a self-signature allows its key to do; without this part, everything. Nothing if
 * it is a revocation. */
static unsigned flags_of(struct reader signature)
{
    enum { KEY_FLAGS = 27, KEY_REVOCATION = 0x20, SUBKEY_REVOCATION = 0x28 };
    const unsigned char *head = take(&signature, 4);
    size_t size = take_number(&signature, 2);
    const unsigned char *at = take(&signature, size);

    if (!head || head[0] != 4 || !at)
        return 0xff;
    if (head[1] == KEY_REVOCATION || head[1] == SUBKEY_REVOCATION)
        return 0;
    for (struct reader subs = { at, at + size, false }; subs.at < subs.end && !subs.bad;) {
        size_t length = take_number(&subs, 1);
        if (length == 255)
            length = take_number(&subs, 4);
        else if (length >= 192)
            length = ((length - 192) << 8) + take_number(&subs, 1) + 192;
        const unsigned char *sub = take(&subs, length);
        if (sub && length >= 2 && (sub[0] & 0x7f) == KEY_FLAGS)
            return sub[1];
    }
    return 0xff;
}

struct found { /* the key that will sign */
    struct reader secret;
    BIGNUM *numbers[PUBLIC_NUMBERS + NUMBERS];
    bool set;
};

static void found_clear(struct found *f)
{
    for (unsigned i = 0; i < PUBLIC_NUMBERS + NUMBERS; i++)
        BN_clear_free(f->numbers[i]);
    *f = (struct found){ 0 };
}

/* Writes the public half of a secret key packet to the certificate. *ret: the key, if it is RSA. */
static enum err publish(const struct packet *p, struct openpgp_key *k, struct found *ret,
                        unsigned char fingerprint[FINGERPRINT], struct why *why)
{
    enum { RSA = 1, RSA_SIGN = 3 };
    bool primary = p->tag == TAG_SECRET_KEY;
    struct reader r = p->body;
    size_t version = take_number(&r, 1);

    *ret = (struct found){ 0 };
    (void)take(&r, 4); /* the time */
    size_t algorithm = take_number(&r, 1);
    if (r.bad || version != 4)
        return fail(why, ERR_BAD_REQUEST, "only version 4 OpenPGP keys can be imported");
    if (algorithm != RSA && algorithm != RSA_SIGN)
        return primary ? fail(why, ERR_BAD_REQUEST, "only RSA keys can be imported") : OK;
    for (unsigned i = 0; i < PUBLIC_NUMBERS; i++)
        ret->numbers[i] = take_bignum(&r);
    size_t size = (size_t)(r.at - p->body.at);
    if (r.bad) {
        found_clear(ret);
        return fail(why, ERR_BAD_REQUEST, "the private key is incomplete");
    }
    openpgp_fingerprint(p->body.at, size, fingerprint);
    openpgp_packet(primary ? TAG_PUBLIC_KEY : TAG_PUBLIC_SUBKEY, p->body.at, size, &k->certificate);
    ret->secret = r;
    ret->set = true;
    return OK;
}

/* The first signature after a key is its own one, and says whether it can sign. */
static void judge(const struct packet *signature, struct found *last, const unsigned char *fingerprint,
                  struct openpgp_key *k, struct found *signer)
{
    if (signer->set || !last->set)
        return;
    if (!(flags_of(signature->body) & FLAG_SIGN)) {
        found_clear(last);
        return;
    }
    *signer = *last;
    *last = (struct found){ 0 };
    memcpy(k->issuer, fingerprint, FINGERPRINT);
}

/* Copies the public parts of a key, and finds the first of its keys that can sign. Subkeys that are
 * not RSA keys are left out, with their signatures. */
static enum err packets_read(struct reader r, struct openpgp_key *k, struct found *signer, struct why *why)
{
    struct packet p;
    struct found last = { 0 };
    unsigned char fingerprint[FINGERPRINT];
    bool started = false, kept = false;
    enum err e = OK;

    while (!e && take_packet(&r, &p)) {
        bool key = p.tag == TAG_SECRET_KEY || p.tag == TAG_SECRET_SUBKEY;
        if (p.tag == TAG_SECRET_KEY && started) {
            e = fail(why, ERR_BAD_REQUEST, "the input contains more than one key; export only one");
        } else if (p.tag != TAG_SECRET_KEY && !started) {
            e = fail(why, ERR_BAD_REQUEST,
                     "this is not a private key; export one with gpg --export-secret-keys --armor");
        } else if (key) {
            found_clear(&last);
            e = publish(&p, k, &last, fingerprint, why);
            kept = last.set;
            if (!started)
                memcpy(k->id, fingerprint, FINGERPRINT);
            started = true;
        } else if (kept && (p.tag == TAG_USER_ID || p.tag == TAG_SIGNATURE)) {
            openpgp_packet(p.tag, p.body.at, (size_t)(p.body.end - p.body.at), &k->certificate);
            if (p.tag == TAG_SIGNATURE)
                judge(&p, &last, fingerprint, k, signer);
        }
    }
    found_clear(&last);
    if (!e && r.bad)
        e = fail(why, ERR_BAD_REQUEST, "the private key is incomplete");
    if (!e && !signer->set)
        e = fail(why, ERR_BAD_REQUEST, "the key contains no RSA signing key");
    return e;
}

static enum err import_openpgp(const char *text, const char *passphrase, struct openpgp_key *ret,
                               struct why *why)
{
    struct found signer = { 0 };
    struct arena a;
    size_t size;

    arena_init(&a);
    *ret = (struct openpgp_key){ 0 };
    buf_init(&ret->certificate, KEY_BYTES_MOST);
    unsigned char *bytes = dearmour(&a, text, &size);
    enum err e = bytes ? packets_read((struct reader){ bytes, bytes + size, false }, ret, &signer, why)
                       : fail(why, ERR_BAD_REQUEST, "the private key is not valid base64");
    if (!e)
        e = secret_key(signer.secret, signer.numbers, passphrase, &ret->rsa, why);
    if (!e && buf_err(&ret->certificate))
        e = fail(why, ERR_BAD_REQUEST,
                 "the key has too many signatures; export it with the export-minimal option");
    found_clear(&signer);
    if (bytes)
        explicit_bzero(bytes, size);
    arena_release(&a);
    if (e)
        openpgp_key_release(ret);
    return e;
}

enum err openpgp_import(const char *text, const char *passphrase, const char *user_id, int64_t created_s,
                        struct openpgp_key *ret, struct why *why)
{
    const char *start = strstr(text, "-----BEGIN PGP ");
    enum err e;

    if (start) {
        e = import_openpgp(start, passphrase, ret, why);
    } else {
        BIO *bio = BIO_new_mem_buf(text, -1);
        EVP_PKEY *key =
            bio ? PEM_read_bio_PrivateKey(bio, NULL, NULL, (void *)(uintptr_t)(passphrase ? passphrase : ""))
                : NULL;
        BIO_free(bio);
        if (!key || EVP_PKEY_get_base_id(key) != EVP_PKEY_RSA) {
            EVP_PKEY_free(key);
            return fail(
                why, ERR_BAD_REQUEST,
                "not a private RSA key: expected PEM, or the output of gpg --export-secret-keys --armor%s",
                strstr(text, "ENCRYPTED") ? ", and the right 'passphrase'" : "");
        }
        e = openpgp_certify(key, user_id, created_s, ret, why);
    }
    if (!e && EVP_PKEY_get_bits(ret->rsa) < RSA_BITS_LEAST) {
        e = fail(why, ERR_BAD_REQUEST, "the RSA key has %d bits, but clients require at least %d",
                 EVP_PKEY_get_bits(ret->rsa), RSA_BITS_LEAST);
        openpgp_key_release(ret);
    }
    return e;
}
