/* SPDX-License-Identifier: Apache-2.0 */
/* TLS by OpenSSL 3 on a raw descriptor: sessions read and write the socket themselves, so that the
 * kernel can encrypt and decrypt (kTLS) if it supports that. Errors are texts; the caller decides
 * what they mean for the connection. */
#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "src/http/tls_context.h"

struct tls {
    SSL *ssl;
    bool established, failed;
    const char *blame; /* tls_certificate_blamed */
    char error[256];
};

/* Gives the newest error of this thread's OpenSSL queue as text, and empties the queue. */
static void take_error(char *ret, size_t size, const char *what)
{
    unsigned long code = ERR_peek_last_error();
    const char *reason = code ? ERR_reason_error_string(code) : NULL;
    snprintf(ret, size, "%s: %s", what, reason ? reason : errno ? strerror(errno) : "closed");
    ERR_clear_error();
}

static enum err context_fail(struct why *why, const char *what, const char *file)
{
    char text[160];
    unsigned long first = ERR_peek_error();
    take_error(text, sizeof text, what);
    if (file && ERR_SYSTEM_ERROR(first)) /* OpenSSL's own reason is only "system lib" */
        return fail(why, ERR_BAD_REQUEST, "%s %s: %s", what, file, strerror(ERR_GET_REASON(first)));
    return fail(why, ERR_BAD_REQUEST, "%s%s%s", text, file ? " in " : "", file ? file : "");
}

/* RFC 7301: we speak http/1.1; a client that offers other protocols only is not refused here. */
static int select_alpn(SSL *ssl, const unsigned char **out, unsigned char *out_size, const unsigned char *in,
                       unsigned in_size, void *arg)
{
    static const unsigned char ours[] = "\x08http/1.1";
    unsigned char *chosen;
    if (SSL_select_next_proto(&chosen, out_size, ours, sizeof ours - 1, in, in_size) !=
        OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_NOACK;
    *out = chosen;
    return SSL_TLSEXT_ERR_OK;
}

static enum err load_files(SSL_CTX *ctx, char *const files[TLS_FILES], struct why *why)
{
    const char *cert = files[TLS_CERT], *key = files[TLS_KEY], *ca = files[TLS_CA];
    if (cert && SSL_CTX_use_certificate_chain_file(ctx, cert) != 1)
        return context_fail(why, "cannot load the certificate", cert);
    if (key && SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM) != 1)
        return context_fail(why, "cannot load the private key", key);
    if (cert && SSL_CTX_check_private_key(ctx) != 1)
        return context_fail(why, "the private key does not match the certificate", key);
    if (ca && SSL_CTX_load_verify_locations(ctx, ca, NULL) != 1)
        return context_fail(why, "cannot load the CA certificates", ca);
    return OK;
}

enum err tls_context_load(const struct tls_context *c, SSL_CTX **ret, struct why *why)
{
    ERR_clear_error();
    errno = 0;
    bool mutual = c->files[TLS_CA] != NULL;
    SSL_CTX *ctx = SSL_CTX_new(c->server ? TLS_server_method() : TLS_client_method());
    if (!ctx)
        return context_fail(why, "cannot create a TLS context", NULL);
    SSL_CTX_set_min_proto_version(ctx, mutual ? TLS1_3_VERSION : TLS1_2_VERSION);
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_ENABLE_KTLS |
                                 SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode(ctx, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                              SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_read_ahead(ctx, 1); /* one read for a record, not one for its header and one for the rest */
    enum err e = load_files(ctx, c->files, why);
    if (e) {
        SSL_CTX_free(ctx);
        return e;
    }
    if (mutual) {
        static const unsigned char session_context[] = "pantera";
        SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
        SSL_CTX_set_session_id_context(ctx, session_context, sizeof session_context - 1);
    }
    if (c->server)
        SSL_CTX_set_alpn_select_cb(ctx, select_alpn, NULL);
    *ret = ctx;
    return OK;
}

enum err tls_context_new(bool server, const char *cert_file, const char *key_file, const char *ca_file,
                         struct tls_context **ret, struct why *why)
{
    const char *const files[TLS_FILES] = { cert_file, key_file, ca_file };
    struct tls_context *c = calloc(1, sizeof *c);
    check(c != NULL);
    c->server = server;
    pthread_mutex_init(&c->lock, NULL);
    for (int i = 0; i < TLS_FILES; i++) {
        c->files[i] = files[i] ? strdup(files[i]) : NULL;
        check(!files[i] || c->files[i]);
    }
    enum err e = tls_context_load(c, &c->ctx, why);
    if (e)
        tls_context_free(c);
    else
        *ret = c;
    return e;
}

void tls_context_free(struct tls_context *c)
{
    if (!c)
        return;
    tls_context_unwatch(c);
    SSL_CTX_free(c->ctx);
    for (int i = 0; i < TLS_FILES; i++)
        free(c->files[i]);
    pthread_mutex_destroy(&c->lock);
    free(c);
}

enum err tls_authorities_check(const char *file, struct why *why)
{
    ERR_clear_error();
    errno = 0;
    X509_STORE *store = X509_STORE_new();
    bool good = store && X509_STORE_load_file(store, file) == 1;
    enum err e = good ? OK : context_fail(why, "cannot load the CA certificates", file);
    X509_STORE_free(store);
    return e;
}

/* The peer's certificate must name `host`, as an address if it is one. */
static bool expect_host(SSL *ssl, const char *host)
{
    X509_VERIFY_PARAM *param = SSL_get0_param(ssl);
    if (X509_VERIFY_PARAM_set1_ip_asc(param, host) == 1)
        return true;
    ERR_clear_error();
    return SSL_set1_host(ssl, host) == 1 && SSL_set_tlsext_host_name(ssl, host) == 1;
}

struct tls *tls_new(struct tls_context *c, int fd, const char *host)
{
    struct tls *t = calloc(1, sizeof *t);
    if (!t)
        return NULL;
    pthread_mutex_lock(&c->lock);
    t->ssl = SSL_new(c->ctx);
    pthread_mutex_unlock(&c->lock);
    if (!t->ssl || SSL_set_fd(t->ssl, fd) != 1 || (host && !expect_host(t->ssl, host))) {
        ERR_clear_error();
        tls_free(t);
        return NULL;
    }
    if (host) /* otherwise OpenSSL would ignore a wrong name */
        SSL_set_verify(t->ssl, SSL_VERIFY_PEER, NULL);
    if (c->server)
        SSL_set_accept_state(t->ssl);
    else
        SSL_set_connect_state(t->ssl);
    return t;
}

void tls_free(struct tls *t)
{
    if (!t)
        return;
    SSL_free(t->ssl);
    free(t);
}

/* Says which side refused a certificate: this one, or the peer by an alert (RFC 8446 §6.2). */
static const char *blame_certificate(unsigned long code)
{
    int reason = ERR_GET_REASON(code);
    if (ERR_GET_LIB(code) != ERR_LIB_SSL)
        return NULL;
    if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED || reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
        return "this node rejected its certificate";
    if ((reason >= SSL_R_SSLV3_ALERT_BAD_CERTIFICATE && reason <= SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN) ||
        reason == SSL_R_TLSV1_ALERT_UNKNOWN_CA || reason == SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED)
        return "it rejected this node's certificate";
    return NULL;
}

/* Translates SSL_get_error to TLS_ codes. 0: the peer has closed the session. */
static int outcome(struct tls *t, int result, const char *what)
{
    switch (SSL_get_error(t->ssl, result)) {
    case SSL_ERROR_WANT_READ: return TLS_WANT_READ;
    case SSL_ERROR_WANT_WRITE: return TLS_WANT_WRITE;
    case SSL_ERROR_ZERO_RETURN: return 0;
    default:
        t->failed = true;
        t->blame = blame_certificate(ERR_peek_last_error());
        take_error(t->error, sizeof t->error, what);
        return TLS_FAILED;
    }
}

static void begin_call(void)
{
    if (ERR_peek_error()) /* SSL_get_error looks at the thread's queue */
        ERR_clear_error();
    errno = 0;
}

int tls_handshake(struct tls *t)
{
    begin_call();
    int result = SSL_do_handshake(t->ssl);
    if (result == 1) {
        t->established = true;
        return 1;
    }
    result = outcome(t, result, "handshake");
    if (result == 0) {
        t->failed = true;
        snprintf(t->error, sizeof t->error, "handshake: connection closed");
        return TLS_FAILED;
    }
    long verdict = SSL_get_verify_result(t->ssl);
    if (result == TLS_FAILED && verdict != X509_V_OK)
        snprintf(t->error, sizeof t->error, "handshake: %s", X509_verify_cert_error_string(verdict));
    return result;
}

ssize_t tls_read(struct tls *t, void *ret, size_t size)
{
    size_t n;
    begin_call();
    int result = SSL_read_ex(t->ssl, ret, size, &n);
    return result == 1 ? (ssize_t)n : outcome(t, result, "read");
}

ssize_t tls_write(struct tls *t, const void *data, size_t size)
{
    size_t n;
    begin_call();
    int result = SSL_write_ex(t->ssl, data, size, &n);
    if (result == 1)
        return (ssize_t)n;
    result = outcome(t, result, "write");
    return result ? result : TLS_FAILED;
}

void tls_shutdown(struct tls *t)
{
    if (!t->established || t->failed)
        return; /* OpenSSL forbids it after a fatal error */
    begin_call();
    SSL_shutdown(t->ssl);
    ERR_clear_error();
}

bool tls_pending(const struct tls *t)
{
    return SSL_has_pending(t->ssl) == 1;
}

bool tls_peer_named(const struct tls *t, const char *name)
{
    return tls_certificate_named(SSL_get0_peer_certificate(t->ssl), name);
}

void tls_peer_names(const struct tls *t, char *ret, size_t size)
{
    tls_certificate_names(SSL_get0_peer_certificate(t->ssl), ret, size);
}

const char *tls_certificate_blamed(const struct tls *t)
{
    return t->blame;
}

const char *tls_error(const struct tls *t)
{
    return t->error;
}

bool tls_can_sendfile(const struct tls *t)
{
    BIO *out = SSL_get_wbio(t->ssl);
    return out && BIO_get_ktls_send(out) > 0;
}

ssize_t tls_sendfile(struct tls *t, int file, off_t offset, size_t size)
{
    begin_call();
    ossl_ssize_t n = SSL_sendfile(t->ssl, file, offset, size, 0);
    if (n > 0)
        return n;
    if (n == 0) { /* the file is shorter than promised */
        t->failed = true;
        snprintf(t->error, sizeof t->error, "sendfile: end of file");
        return TLS_FAILED;
    }
    int result = outcome(t, -1, "sendfile");
    return result ? result : TLS_FAILED;
}
