/* SPDX-License-Identifier: Apache-2.0 */
/* Reloads certificates when their files change, and warns of certificates that expire soon. If a
 * new file is not usable, the context stays as it was. */
#include <openssl/x509v3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "src/http/tls_context.h"

#define DAY_MS 86400000LL

/* `refreshing` is held while files are read: no worker takes it. To change the list, hold both. */
static pthread_mutex_t refreshing = PTHREAD_MUTEX_INITIALIZER, lock = PTHREAD_MUTEX_INITIALIZER;
static struct tls_context *watched;

/* --- names --- */

static bool name_matches(const char *found, const char *name)
{
    size_t n = strlen(name);
    return strncmp(found, name, n) == 0 && (found[n] == 0 || found[n] == '.');
}

static void each_name(X509 *cert, void (*on_name)(const char *kind, const char *name, void *arg), void *arg)
{
    char text[256];
    if (X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_commonName, text, sizeof text) > 0)
        on_name("CN=", text, arg);
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type != GEN_DNS)
            continue;
        int n = ASN1_STRING_length(name->d.dNSName);
        snprintf(text, sizeof text, "%.*s", n, (const char *)ASN1_STRING_get0_data(name->d.dNSName));
        if ((int)strlen(text) == n) /* neither too long nor with a NUL inside */
            on_name("DNS:", text, arg);
    }
    GENERAL_NAMES_free(names);
}

struct wanted {
    const char *name;
    bool found;
};

static void compare_name(const char *kind, const char *name, void *arg)
{
    struct wanted *w = arg;
    w->found = w->found || name_matches(name, w->name);
}

bool tls_certificate_named(X509 *cert, const char *name)
{
    struct wanted w = { name, false };
    if (cert)
        each_name(cert, compare_name, &w);
    return w.found;
}

struct listing {
    char *text;
    size_t size;
};

static void list_name(const char *kind, const char *name, void *arg)
{
    struct listing *l = arg;
    size_t n = strlen(l->text);
    snprintf(l->text + n, l->size - n, "%s%s%s", n ? ", " : "", kind, name);
}

void tls_certificate_names(X509 *cert, char *ret, size_t size)
{
    struct listing l = { ret, size };
    ret[0] = 0;
    if (cert)
        each_name(cert, list_name, &l);
}

/* --- time --- */

static int64_t time_of(const ASN1_TIME *t)
{
    struct tm parts;
    return ASN1_TIME_to_tm(t, &parts) == 1 ? (int64_t)timegm(&parts) * 1000 : 0;
}

struct validity {
    int64_t from_ms, to_ms;
};

static struct validity validity_of(const X509 *cert)
{
    return (struct validity){ time_of(X509_get0_notBefore(cert)), time_of(X509_get0_notAfter(cert)) };
}

/* Of our certificate and its chain: the one that expires first counts. */
static struct validity own_validity(SSL_CTX *ctx)
{
    STACK_OF(X509) *chain = NULL;
    struct validity v = validity_of(SSL_CTX_get0_certificate(ctx));
    SSL_CTX_get0_chain_certs(ctx, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        struct validity next = validity_of(sk_X509_value(chain, i));
        v = next.to_ms < v.to_ms ? next : v;
    }
    return v;
}

/* Of the authorities: a file may have an old and a new one, so the last to expire counts. */
static struct validity authority_validity(SSL_CTX *ctx)
{
    struct validity v = { 0, 0 };
    const STACK_OF(X509_OBJECT) *all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(ctx));
    for (int i = 0; i < sk_X509_OBJECT_num(all); i++) {
        X509 *cert = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));
        struct validity next = cert ? validity_of(cert) : v;
        v = next.to_ms > v.to_ms ? next : v;
    }
    return v;
}

/* Is less than a fifth of the certificate's life left, and less than 30 days? Renewal is late. */
static bool ends_soon(struct validity v, int64_t now_ms)
{
    int64_t notice = (v.to_ms - v.from_ms) / 5;
    return v.to_ms - now_ms < (notice < 30 * DAY_MS ? notice : 30 * DAY_MS);
}

static void warn_of(const struct tls_context *c, int file, struct validity v, int64_t now_ms)
{
    char when[32];
    if (!ends_soon(v, now_ms))
        return;
    bool over = v.to_ms <= now_ms;
    log_event(over ? LOG_ERROR : LOG_WARN, "tls",
              over ? "a certificate has expired; connections that use it will fail"
                   : "a certificate expires soon; renew it",
              "use", "s", c->use, "file", "s", c->files[file], "expires", "s", clock_rfc3339(v.to_ms, when),
              NULL);
}

/* Warns once a day, and after each load. */
static void warn_daily(struct tls_context *c)
{
    int64_t now_ms = clock_wall_ms();
    if (!c->use[0] || (c->warned_ms <= now_ms && now_ms - c->warned_ms < DAY_MS))
        return;
    c->warned_ms = now_ms;
    struct validity own = own_validity(c->ctx), authorities = authority_validity(c->ctx);
    atomic_store(&c->expires_ms[TLS_CERT], own.to_ms);
    warn_of(c, TLS_CERT, own, now_ms);
    if (!c->files[TLS_CA])
        return;
    atomic_store(&c->expires_ms[TLS_CA], authorities.to_ms);
    warn_of(c, TLS_CA, authorities, now_ms);
}

/* --- files --- */

/* Records inode, size and time of the files. True: they have changed. */
static bool look(struct tls_context *c)
{
    bool changed = false;
    for (int i = 0; i < TLS_FILES; i++) {
        struct stat now = { 0 }, *old = &c->seen[i];
        if (!c->files[i] || stat(c->files[i], &now))
            memset(&now, 0, sizeof now);
        changed = changed || now.st_ino != old->st_ino || now.st_dev != old->st_dev ||
                  now.st_size != old->st_size || now.st_mtim.tv_sec != old->st_mtim.tv_sec ||
                  now.st_mtim.tv_nsec != old->st_mtim.tv_nsec;
        *old = now;
    }
    return changed;
}

static enum err check_name(const struct tls_context *c, SSL_CTX *ctx, struct why *why)
{
    char names[200];
    X509 *cert = SSL_CTX_get0_certificate(ctx);
    if (!c->name[0] || tls_certificate_named(cert, c->name))
        return OK;
    tls_certificate_names(cert, names, sizeof names);
    return fail(why, ERR_BAD_REQUEST,
                "%.60s: expected a certificate with the common name or DNS name '%s', found %s",
                c->files[TLS_CERT], c->name, names[0] ? names : "none");
}

static void reload(struct tls_context *c)
{
    struct why why = { "" };
    SSL_CTX *fresh = NULL;
    enum err e = tls_context_load(c, &fresh, &why);
    if (!e)
        e = check_name(c, fresh, &why);
    if (e) {
        SSL_CTX_free(fresh);
        if (c->use[0])
            log_error("tls", "keeping the old %s certificate: %s", c->use, why_text(&why, e));
        return;
    }
    pthread_mutex_lock(&c->lock);
    SSL_CTX *old = c->ctx;
    c->ctx = fresh;
    pthread_mutex_unlock(&c->lock);
    SSL_CTX_free(old);
    c->warned_ms = 0;
    if (c->use[0])
        log_info("tls", "reloaded the %s certificate: %s", c->use, c->files[TLS_CERT]);
}

enum err tls_context_watch(struct tls_context *c, const char *use, const char *name, struct why *why)
{
    snprintf(c->name, sizeof c->name, "%s", name ? name : "");
    enum err e = check_name(c, c->ctx, why);
    if (e)
        return e;
    pthread_mutex_lock(&refreshing);
    c->use = use ? use : "";
    look(c);
    warn_daily(c);
    pthread_mutex_lock(&lock);
    c->next = watched;
    watched = c;
    pthread_mutex_unlock(&lock);
    pthread_mutex_unlock(&refreshing);
    return OK;
}

void tls_context_unwatch(struct tls_context *c)
{
    pthread_mutex_lock(&refreshing);
    pthread_mutex_lock(&lock);
    struct tls_context **at = &watched;
    while (*at && *at != c)
        at = &(*at)->next;
    if (*at)
        *at = c->next;
    pthread_mutex_unlock(&lock);
    pthread_mutex_unlock(&refreshing);
}

void tls_refresh(bool all)
{
    pthread_mutex_lock(&refreshing);
    for (struct tls_context *c = watched; c; c = c->next) {
        if (look(c) || all)
            reload(c);
        warn_daily(c);
    }
    pthread_mutex_unlock(&refreshing);
}

void tls_each_certificate(void (*on_certificate)(const char *use, const char *file, int64_t expires_ms,
                                                 void *arg),
                          void *arg)
{
    pthread_mutex_lock(&lock);
    for (struct tls_context *c = watched; c; c = c->next) {
        if (!c->use[0])
            continue;
        on_certificate(c->use, c->files[TLS_CERT], atomic_load(&c->expires_ms[TLS_CERT]), arg);
        if (c->files[TLS_CA])
            on_certificate(c->use, c->files[TLS_CA], atomic_load(&c->expires_ms[TLS_CA]), arg);
    }
    pthread_mutex_unlock(&lock);
}
