/* SPDX-License-Identifier: Apache-2.0 */
/* Makes password hashes and RSA keys cheap for the nodes of tests, which load this library with
 * LD_PRELOAD (cheap_crypto.py). panterad has no switch for this, so no setting can weaken a release.
 *
 * CHEAP_KEYS names a folder of prepared keys. CHEAP_TURN names a file whose size counts the keys that
 * were handed out, so that nodes which start one after the other get different keys. */
#include <argon2.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PREPARED_KEYS = 32, MIN_MEMORY_KIB = 8 };

/* A hash names its own costs, so argon2id_verify is cheap for it too, with or without this library. */
int argon2id_hash_encoded(const uint32_t t_cost, const uint32_t m_cost, const uint32_t parallelism,
                          const void *pwd, const size_t pwdlen, const void *salt, const size_t saltlen,
                          const size_t hashlen, char *encoded, const size_t encodedlen)
{
    return argon2_hash(1, MIN_MEMORY_KIB, 1, pwd, pwdlen, salt, saltlen, NULL, hashlen, encoded, encodedlen,
                       Argon2_id, ARGON2_VERSION_NUMBER);
}

/* A node checks the password of an unknown user against a built-in hash with the real costs, which no
 * password matches (login.c). Its salt identifies that hash. */
int argon2id_verify(const char *encoded, const void *pwd, const size_t pwdlen)
{
    if (strstr(encoded, "$qFMLSDBmsqGnGCB4WoHqwA$"))
        return ARGON2_VERIFY_MISMATCH;
    return argon2_verify(encoded, pwd, pwdlen, Argon2_id);
}

/* The number of the next key. Appending is atomic, so two processes never get the same turn. */
static long next_turn(const char *path)
{
    int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0 || write(fd, "", 1) != 1)
        abort();
    long turn = lseek(fd, 0, SEEK_CUR);
    close(fd);
    return turn % PREPARED_KEYS;
}

/* EVP_RSA_gen is a macro for this function. OpenSSL 3.5 also calls it, for the keys of a TLS handshake. */
EVP_PKEY *EVP_PKEY_Q_keygen(OSSL_LIB_CTX *libctx, const char *propq, const char *type, ...)
{
    const char *folder = getenv("CHEAP_KEYS"), *turns = getenv("CHEAP_TURN");
    if (!folder || !turns)
        abort();
    va_list arguments;
    va_start(arguments, type);
    if (strcmp(type, "RSA") != 0) {
        const char *curve = strcmp(type, "EC") == 0 ? va_arg(arguments, const char *) : NULL;
        __typeof__(EVP_PKEY_Q_keygen) *original = dlsym(RTLD_NEXT, "EVP_PKEY_Q_keygen");
        va_end(arguments);
        return original(libctx, propq, type, curve);
    }
    size_t bits = va_arg(arguments, size_t);
    va_end(arguments);

    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%zu-%ld.pem", folder, bits, next_turn(turns));
    FILE *file = fopen(path, "re");
    if (!file) {
        perror(path); /* a new size belongs in KEY_BITS of cheap_crypto.py */
        abort();
    }
    EVP_PKEY *key = PEM_read_PrivateKey(file, NULL, NULL, NULL);
    (void)fclose(file);
    return key;
}
