/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which certificate authorities a connection trusts. libcurl knows only the paths of the distribution
 * that built it, and reads them for every connection. So the process finds the system's authorities itself,
 * and all connections share one store until one of its files changes. */
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/portable.h"
#include "pantera/client/authorities.h"
#include "private.h"

static const char *const system_bundles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Alpine, Arch */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Red Hat, Fedora */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* older Red Hat, Amazon Linux */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem",                                 /* Alpine without the package ca-certificates */
};

static const char *trusted; /* the operator's file, or NULL */

static struct {
    pthread_mutex_t lock;
    X509_STORE *store;
    struct stat system, trusted, environment; /* of the files when they were read */
} shared = { .lock = PTHREAD_MUTEX_INITIALIZER };

void client_trust(const char *ca_file)
{
    trusted = ca_file;
}

const char *client_system_bundle(char room[PATH_MAX])
{
    for (size_t i = 0; i < sizeof system_bundles / sizeof *system_bundles; i++)
        if (access(system_bundles[i], R_OK) == 0)
            return system_bundles[i];
    return portable_path("share/ca-certificates.crt", room) ? room : NULL;
}

/* Compares a file with what was seen of it, and notes what it is now. */
static bool has_changed(const char *path, struct stat *seen)
{
    struct stat before = *seen;

    if (!path || stat(path, seen) != 0)
        *seen = (struct stat){ 0 };
    return seen->st_ino != before.st_ino || seen->st_size != before.st_size ||
           seen->st_ctim.tv_sec != before.st_ctim.tv_sec || seen->st_ctim.tv_nsec != before.st_ctim.tv_nsec;
}

/* A file that cannot be read adds no authority. Connections that need it then fail with that reason. */
static X509_STORE *store_load(const char *bundle, const char *environment)
{
    X509_STORE *store = X509_STORE_new();

    check(store != NULL);
    if (bundle)
        X509_STORE_load_file(store, bundle);
    if (environment && (!bundle || strcmp(environment, bundle) != 0))
        X509_STORE_load_file(store, environment);
    if (trusted)
        X509_STORE_load_file(store, trusted);
    X509_STORE_load_path(store, "/etc/ssl/certs");
    X509_STORE_set_flags(store, X509_V_FLAG_TRUSTED_FIRST | X509_V_FLAG_PARTIAL_CHAIN); /* as libcurl does */
    ERR_clear_error();
    return store;
}

/* libcurl calls this before each new TLS connection. */
static CURLcode on_tls_context(CURL *easy, void *context, void *arg)
{
    char room[PATH_MAX];
    const char *bundle = client_system_bundle(room), *environment = guard_environment("SSL_CERT_FILE");

    pthread_mutex_lock(&shared.lock);
    bool system_changed = has_changed(bundle, &shared.system);
    bool trusted_changed = has_changed(trusted, &shared.trusted);
    bool environment_changed = has_changed(environment, &shared.environment);
    if (!shared.store || system_changed || environment_changed || trusted_changed) {
        X509_STORE_free(shared.store); /* open connections keep their own references */
        shared.store = store_load(bundle, environment);
    }
    SSL_CTX_set1_cert_store(context, shared.store);
    pthread_mutex_unlock(&shared.lock);
    return CURLE_OK;
}

void authorities_set(CURL *easy, const char *only_file)
{
    curl_easy_setopt(easy, CURLOPT_CAINFO, only_file);
    curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L); /* libcurl's cache would miss a replaced file */
    if (!only_file)
        curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, on_tls_context);
}
