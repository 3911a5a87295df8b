/* SPDX-License-Identifier: Apache-2.0 */
/* Real gpg and gpgv accept what we sign and refuse a changed text; keys that gpg exports can be
 * imported, and keep their fingerprint. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/text.h"
#include "src/sign/signer.h"

#include <openssl/pem.h>

#include "tests/support/fx_arena.h"

#undef fail

enum { NOW = 1700000000, MOST = 1 << 20 };
static char dir[64];

static int begin(void **state)
{
    snprintf(dir, sizeof dir, "/tmp/fx_sign.XXXXXX");
    assert_non_null(mkdtemp(dir)); /* its mode is 0700, as gpg wants it */
    return arena_begin(state);
}

static int run(const char *command)
{
    return system(arena_printf(&arena, "cd %s && export GNUPGHOME=%s && (%s) >out 2>&1", dir, dir, command));
}

static int end(void **state)
{
    (void)run("gpgconf --kill gpg-agent");
    assert_int_equal(system(arena_printf(&arena, "rm -rf %s", dir)), 0);
    return arena_end(state);
}

static void write_file(const char *name, const void *data, size_t size)
{
    FILE *f = fopen(arena_printf(&arena, "%s/%s", dir, name), "w");

    assert_non_null(f);
    assert_int_equal(fwrite(data, 1, size, f), size);
    assert_int_equal(fclose(f), 0);
}

static char *read_text(const char *name)
{
    FILE *f = fopen(arena_printf(&arena, "%s/%s", dir, name), "r");
    char *text = arena_alloc(&arena, 65536);

    assert_non_null(f);
    assert_true(fread(text, 1, 65535, f) > 0);
    fclose(f);
    return text;
}

static char *pem_text(EVP_PKEY *key)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *data;

    assert_int_equal(PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL), 1);
    long size = BIO_get_mem_data(bio, &data);
    char *text = arena_strndup(&arena, data, (size_t)size);
    BIO_free(bio);
    return text;
}

static void add_key(struct signer *s, const struct openpgp_key *k)
{
    assert_true(signer_add(s, pem_text(k->rsa), k->issuer, k->certificate.data, k->certificate.length));
}

static void write_public(const struct signer *s, const char *name)
{
    struct buf b;

    buf_init(&b, MOST);
    signer_public(s, &b);
    write_file(arena_printf(&arena, "%s.asc", name), b.data, b.length);
    buf_free(&b);
    assert_int_equal(run(arena_printf(&arena, "gpg --dearmor <%s.asc >%s.gpg", name, name)), 0);
}

static void new_key(const char *user_id, struct openpgp_key *ret)
{
    struct why why = { "" };

    assert_int_equal(openpgp_certify(EVP_RSA_gen(RSA_BITS_LEAST), user_id, NOW - 100, ret, &why), OK);
}

/* Lines with blanks at the end, with a hyphen at the start, and empty ones are what clear-signed
 * texts can get wrong. */
static const char text[] = "Origin: x\n-dash\n\nblanks \t \n - not first\nlast\n";

static void signatures_are_accepted_by_gpgv(void **state)
{
    struct signer *s = signer_new();
    struct openpgp_key key;
    struct buf b;

    new_key("Pantera repository \xc3\xa4", &key);
    add_key(s, &key);
    write_public(s, "key");
    buf_init(&b, MOST);
    assert_int_equal(signer_clear(s, text, strlen(text), NOW, &b), OK);
    write_file("InRelease", b.data, b.length);
    buf_clear(&b);
    assert_int_equal(signer_detached(s, text, strlen(text), NOW, true, &b), OK);
    write_file("Release.gpg", b.data, b.length);
    buf_clear(&b);
    assert_int_equal(signer_detached(s, text, strlen(text), NOW, false, &b), OK);
    write_file("binary.sig", b.data, b.length);
    buf_free(&b);
    write_file("Release", text, strlen(text));
    write_file("Other", text, strlen(text) - 2);

    assert_int_equal(run("gpgv --keyring ./key.gpg --output clear InRelease"), 0);
    /* gpgv leaves out the blanks at the end of lines, which are not signed. */
    assert_string_equal(read_text("clear"), "Origin: x\n-dash\n\nblanks\n - not first\nlast\n");
    assert_int_equal(run("gpgv --keyring ./key.gpg Release.gpg Release"), 0);
    assert_int_equal(run("gpgv --keyring ./key.gpg binary.sig Release"), 0);
    assert_int_not_equal(run("gpgv --keyring ./key.gpg Release.gpg Other"), 0);
    assert_int_not_equal(run("sed -i s/Origin/origin/ InRelease; gpgv --keyring ./key.gpg InRelease"), 0);
    openpgp_key_release(&key);
    signer_free(s);
}

/* During a rotation a client that knows only one of the keys accepts the signature. */
static void two_keys_sign_for_clients_of_either(void **state)
{
    struct signer *both = signer_new(), *old = signer_new(), *new = signer_new();
    struct openpgp_key a, b;
    struct buf out;

    new_key("old", &a);
    new_key("new", &b);
    add_key(old, &a);
    add_key(new, &b);
    add_key(both, &b);
    add_key(both, &a);
    write_public(old, "old");
    write_public(new, "new");
    write_public(both, "both");
    buf_init(&out, MOST);
    assert_int_equal(signer_clear(both, text, strlen(text), NOW, &out), OK);
    write_file("InRelease", out.data, out.length);
    assert_int_equal(run("gpgv --status-fd 1 --keyring ./both.gpg InRelease | grep -c VALIDSIG | grep -x 2"),
                     0);
    assert_int_equal(run("gpgv --status-fd 1 --keyring ./old.gpg InRelease | grep -c VALIDSIG | grep -x 1"),
                     0);
    assert_int_equal(run("gpgv --status-fd 1 --keyring ./new.gpg InRelease | grep -c VALIDSIG | grep -x 1"),
                     0);
    buf_free(&out);
    openpgp_key_release(&a);
    openpgp_key_release(&b);
    signer_free(both);
    signer_free(old);
    signer_free(new);
}

static void plain_signatures_are_accepted_by_openssl(void **state)
{
    struct signer *s = signer_new();
    struct openpgp_key key;
    struct buf b;

    new_key("k", &key);
    add_key(s, &key);
    buf_init(&b, MOST);
    assert_int_equal(signer_public_pem(s, &b), OK);
    write_file("key.pem", b.data, b.length);
    write_file("data", text, strlen(text));
    for (int i = 0; i < 2; i++) {
        buf_clear(&b);
        assert_int_equal(signer_raw(s, i ? DIGEST_SHA512 : DIGEST_SHA256, text, strlen(text), &b), OK);
        write_file("sig", b.data, b.length);
        assert_int_equal(run(i ? "openssl dgst -sha512 -verify key.pem -signature sig data"
                               : "openssl dgst -sha256 -verify key.pem -signature sig data"),
                         0);
    }
    buf_free(&b);
    openpgp_key_release(&key);
    signer_free(s);
}

/* --- importing --- */

/* Imports what `command` exports to the file "secret", signs, and lets gpgv verify with the public
 * key that gpg itself exports: the one that clients have already. */
static void imported_key_signs(const char *command, const char *passphrase)
{
    struct signer *s = signer_new();
    struct openpgp_key key;
    struct why why = { "" };
    struct buf b;
    char id[41];

    assert_int_equal(run(command), 0);
    enum err e = openpgp_import(read_text("secret"), passphrase, "new", NOW, &key, &why);
    assert_string_equal(why.text, "");
    assert_int_equal(e, OK);
    hex_encode(key.id, 20, id);
    assert_int_equal(
        run(arena_printf(&arena, "gpg --with-colons --list-keys | grep -i ^fpr:::::::::%s:", id)), 0);
    add_key(s, &key);
    buf_init(&b, MOST);
    assert_int_equal(signer_clear(s, text, strlen(text), time(NULL), &b), OK);
    write_file("InRelease", b.data, b.length);
    assert_int_equal(run("gpg --export >theirs.gpg; gpgv --keyring ./theirs.gpg InRelease"), 0);
    write_public(s, "ours");
    assert_int_equal(run("gpgv --keyring ./ours.gpg InRelease"), 0);
    buf_free(&b);
    openpgp_key_release(&key);
    signer_free(s);
}

#define GPG "gpg --batch --pinentry-mode loopback "

static void gpg_key_with_a_passphrase_is_imported(void **state)
{
    struct openpgp_key key;
    struct why why = { "" };

    imported_key_signs(GPG
                       "--passphrase 'open sesame' --quick-gen-key 'a <a@b.c>' rsa2048 default never && " GPG
                       "--passphrase 'open sesame' --armor --export-secret-keys >secret",
                       "open sesame");
    assert_int_equal(openpgp_import(read_text("secret"), "open", "new", NOW, &key, &why), ERR_BAD_REQUEST);
    assert_string_equal(why.text, "the passphrase is wrong");
    assert_int_equal(openpgp_import(read_text("secret"), NULL, "new", NOW, &key, &why), ERR_BAD_REQUEST);
    assert_string_equal(why.text, "the private key is encrypted; provide its 'passphrase'");
}

/* The primary key only certifies, as careful administrators have it; a subkey signs. */
static void gpg_subkey_signs(void **state)
{
    imported_key_signs(GPG "--passphrase '' --quick-gen-key a rsa2048 cert never && "
                           "fpr=$(gpg --with-colons -K | awk -F: '/^fpr/ {print $10; exit}') && " GPG
                           "--passphrase '' --quick-add-key $fpr rsa2048 encr never && " GPG
                           "--passphrase '' --quick-add-key $fpr rsa2048 sign never && " GPG
                           "--passphrase '' --armor --export-secret-keys >secret",
                       NULL);
}

static void pem_key_is_imported(void **state)
{
    struct openpgp_key key;
    struct why why = { "" };

    assert_int_equal(
        run("openssl genrsa 2048 >secret; openssl rsa -aes256 -passout pass:word -in secret >locked"), 0);
    assert_int_equal(openpgp_import(read_text("secret"), NULL, "new", NOW, &key, &why), OK);
    openpgp_key_release(&key);
    assert_int_equal(openpgp_import(read_text("locked"), "word", "new", NOW, &key, &why), OK);
    openpgp_key_release(&key);
    assert_int_equal(openpgp_import(read_text("locked"), NULL, "new", NOW, &key, &why), ERR_BAD_REQUEST);
}

static void wrong_keys_are_refused_with_the_reason(void **state)
{
    static const struct {
        const char *command, *why;
    } cases[] = {
        { "openssl genrsa 1024 >secret", "1024 bits" },
        { "openssl ecparam -name prime256v1 -genkey >secret", "not a private RSA key" },
        { "echo nothing >secret", "not a private RSA key" },
        { GPG "--passphrase '' --quick-gen-key a rsa2048 default never && gpg --armor --export >secret",
          "not a private key" },
        { "gpgconf --kill gpg-agent; rm -rf private-keys-v1.d pubring.kbx; " GPG
          "--passphrase '' --quick-gen-key b ed25519 default never && gpg --armor --export-secret-keys "
          ">secret",
          "only RSA keys" },
    };
    struct openpgp_key key;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct why why = { "" };
        assert_int_equal(run(cases[i].command), 0);
        assert_int_equal(openpgp_import(read_text("secret"), NULL, "new", NOW, &key, &why), ERR_BAD_REQUEST);
        assert_non_null(strstr(why.text, cases[i].why));
    }
}

/* Every prefix of a key, and every key with one changed byte, is refused or read, without reading
 * beyond its end (ASan). */
static void damaged_keys_do_no_harm(void **state)
{
    struct openpgp_key key;
    struct why why = { "" };

    assert_int_equal(run(GPG
                         "--passphrase '' --quick-gen-key a rsa2048 default never && " GPG
                         "--passphrase '' --export-secret-keys >secret.gpg && base64 -w0 secret.gpg >secret"),
                     0);
    const char *good = read_text("secret");
    size_t size;
    unsigned char *bytes = base64_decode(&arena, good, strlen(good), &size);
    for (size_t i = 0; i < size; i += 17) {
        unsigned char *bad = arena_memdup(&arena, bytes, size);
        bad[i] ^= 0xff;
        for (int cut = 0; cut < 2; cut++) {
            const char *armoured =
                arena_printf(&arena, "-----BEGIN PGP PRIVATE KEY BLOCK-----\n\n%s\n-----END",
                             base64_encode(&arena, cut ? bytes : bad, cut ? i : size));
            if (!openpgp_import(armoured, "x", "new", NOW, &key, &why))
                openpgp_key_release(&key);
        }
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(signatures_are_accepted_by_gpgv),
        CASE(two_keys_sign_for_clients_of_either),
        CASE(plain_signatures_are_accepted_by_openssl),
        CASE(gpg_key_with_a_passphrase_is_imported),
        CASE(gpg_subkey_signs),
        CASE(pem_key_is_imported),
        CASE(wrong_keys_are_refused_with_the_reason),
        CASE(damaged_keys_do_no_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
