/* SPDX-License-Identifier: Apache-2.0 */
/* src/http/tls_context.h: a TLS context, for tls.c and tls_files.c. */
#ifndef TLS_CONTEXT_H
#define TLS_CONTEXT_H

#include <openssl/ssl.h>
#include <pthread.h>
#include <sys/stat.h>

#include "pantera/http/tls.h"

enum { TLS_CERT, TLS_KEY, TLS_CA, TLS_FILES };

struct tls_context {
    pthread_mutex_t lock; /* for `ctx`; each session has its own reference */
    SSL_CTX *ctx;
    bool server;
    char *files[TLS_FILES]; /* or NULL */
    _Atomic int64_t expires_ms[TLS_FILES];
    /* tls_files.c */
    struct tls_context *next;
    const char *use;
    char name[64]; /* must be in the certificate; or "" */
    struct stat seen[TLS_FILES];
    int64_t warned_ms;
};

/* Makes an SSL_CTX from the current files. */
enum err tls_context_load(const struct tls_context *c, SSL_CTX **ret, struct why *why);
/* Is `name`, or `name` and a domain, the certificate's common name or one of its DNS names? */
bool tls_certificate_named(X509 *cert, const char *name);
/* "CN=a, DNS:b, DNS:c": for messages. */
void tls_certificate_names(X509 *cert, char *ret, size_t size);
void tls_context_unwatch(struct tls_context *c);

#endif
