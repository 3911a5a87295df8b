/* SPDX-License-Identifier: Apache-2.0 */
/* TLS on non-blocking sockets (OpenSSL), for the listeners and between nodes.
 * Threads: a context is shared; a session belongs to one thread at a time.
 * Errors:  tls_read and tls_write return the number of bytes or a TLS_ value; tls_read returns 0
 *          at a clean end. */
#ifndef PANTERA_TLS_H
#define PANTERA_TLS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "pantera/base/err.h"

struct tls_context;
struct tls;

/* All files are PEM. `ca_file` NULL: clients need no certificate (public listeners). Otherwise
 * both sides need a certificate that this authority has signed (mTLS). At least TLS 1.2, and
 * between nodes TLS 1.3. */
enum err tls_context_new(bool server, const char *cert_file, const char *key_file, const char *ca_file,
                         struct tls_context **ret, struct why *why);
void tls_context_free(struct tls_context *c);

/* Makes tls_refresh reload the files of `c` when they change. Existing sessions keep the old
 * certificate. `use` ("http", "cluster"; a literal) is the context's name in the log and the
 * metrics; NULL if another context of the same files has that name. `name`: the certificate must
 * have this common name or DNS name, alone or followed by a domain; NULL: any. BAD_REQUEST: it
 * has other names, which `why` lists. */
enum err tls_context_watch(struct tls_context *c, const char *use, const char *name, struct why *why);
/* Loads the files that have changed (`all`: every file), and warns about certificates that
 * expire soon. Reads files, so do not call it on a loop. */
void tls_refresh(bool all);
/* Any thread. */
void tls_each_certificate(void (*on_certificate)(const char *use, const char *file, int64_t expires_ms,
                                                 void *arg),
                          void *arg);
/* BAD_REQUEST, with the reason, unless `file` is a PEM file with at least one certificate. */
enum err tls_authorities_check(const char *file, struct why *why);

enum { TLS_WANT_READ = -1, TLS_WANT_WRITE = -2, TLS_FAILED = -3 };

/* Borrows `fd`. `host`: the name that the peer's certificate must have; NULL: only its signature
 * is checked. */
struct tls *tls_new(struct tls_context *c, int fd, const char *host);
void tls_free(struct tls *t);
int tls_handshake(struct tls *t); /* 1 done, or TLS_ */
ssize_t tls_read(struct tls *t, void *ret, size_t size);
ssize_t tls_write(struct tls *t, const void *data, size_t size);
void tls_shutdown(struct tls *t);      /* best effort, does not wait */
bool tls_pending(const struct tls *t); /* it holds bytes, which poll(2) does not see */
/* True if the peer's certificate has this name, compared as in tls_context_watch. */
bool tls_peer_named(const struct tls *t, const char *name);
/* The names in the peer's certificate, for a log line: "CN=a, DNS:b"; "" without a certificate. */
void tls_peer_names(const struct tls *t, char *ret, size_t size);
/* "we refuse its certificate" or "it refuses our certificate" if that was the last error; else
 * NULL. */
const char *tls_certificate_blamed(const struct tls *t);
/* The last error, for a log line. */
const char *tls_error(const struct tls *t);
/* True if the kernel encrypts this session (kTLS), so that tls_sendfile works. */
bool tls_can_sendfile(const struct tls *t);
ssize_t tls_sendfile(struct tls *t, int file, off_t offset, size_t size);

#endif
