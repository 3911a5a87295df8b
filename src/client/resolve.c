/* SPDX-License-Identifier: Apache-2.0 */
/* Looks names up for libcurl. Its own resolver starts a thread for each request, and makes the loop wait for
 * that thread when the request ends. Here all requests for a name share one lookup, and can leave it.
 *
 * libcurl first tries its open connections and its cache. If it then wants to resolve, on_resolver_start ends
 * the attempt. The request waits for the lookup, and starts again with the addresses in libcurl's cache.
 *
 *     NAME_UNASKED -> NAME_WANTED (on_resolver_start) -> NAME_WAITING (resolve_start) -> NAME_DONE */
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/work.h"
#include "private.h"

enum { ADDRESSES_BYTES = 2048, PROXY_PORT = 1080 };

struct lookup {
    struct work work;
    struct lookup *next;
    struct client_private *waiting;
    char host[CLIENT_HOST_BYTES];
};

/* Guards `lookups`, their lists, and the names of the requests in those lists. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct lookup *lookups;

/* --- on a thread of WORK_NAMES --- */

/* In the notation of CURLOPT_RESOLVE, each with a comma before it. */
static void addresses_find(const char *host, char ret[ADDRESSES_BYTES])
{
    struct addrinfo *found;
    char text[INET6_ADDRSTRLEN];
    size_t length = 0;

    if (getaddrinfo(host, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &found) != 0)
        return;
    for (struct addrinfo *a = found; a && length + sizeof text + sizeof ",[]" < ADDRESSES_BYTES;
         a = a->ai_next)
        if (uv_ip_name(a->ai_addr, text, sizeof text) == 0)
            length += (size_t)snprintf(ret + length, ADDRESSES_BYTES - length,
                                       a->ai_family == AF_INET6 ? ",[%s]" : ",%s", text);
    freeaddrinfo(found);
}

static void lookup_run(struct work *work)
{
    struct lookup *lookup = container_of(work, struct lookup, work), **at = &lookups;
    char addresses[ADDRESSES_BYTES] = "", entry[ADDRESSES_BYTES + 2 * CLIENT_HOST_BYTES];

    pthread_mutex_lock(&lock);
    if (lookup->waiting) {
        pthread_mutex_unlock(&lock);
        addresses_find(lookup->host, addresses);
        pthread_mutex_lock(&lock);
    }
    for (struct client_private *p = lookup->waiting; p; p = p->name.next) {
        /* With "+", the entry expires like libcurl's own ones. */
        snprintf(entry, sizeof entry, "+%s:%ld:%s", lookup->host, p->name.port, addresses + 1);
        p->name.addresses = *addresses ? curl_slist_append(NULL, entry) : NULL;
        p->name.lookup = NULL;
        uv_async_send(&p->client->resolved);
    }
    while (*at != lookup)
        at = &(*at)->next;
    *at = lookup->next;
    pthread_mutex_unlock(&lock);
    free(lookup);
}

/* --- on the loop --- */

static bool name_parse(struct client_name *name, const char *url)
{
    CURLU *parsed = curl_url();
    char *host = NULL, *port = NULL;
    bool plain_proxy = name->of_proxy && strncasecmp(url, "https:", strlen("https:")) != 0;
    bool good = parsed &&
                curl_url_set(parsed, CURLUPART_URL, url, CURLU_GUESS_SCHEME | CURLU_NON_SUPPORT_SCHEME) ==
                    CURLUE_OK &&
                curl_url_get(parsed, CURLUPART_HOST, &host, CURLU_PUNYCODE) == CURLUE_OK &&
                strlen(host) < sizeof name->host;

    if (good) {
        snprintf(name->host, sizeof name->host, "%s", host);
        curl_url_get(parsed, CURLUPART_PORT, &port, plain_proxy ? 0 : CURLU_DEFAULT_PORT);
        name->port = port ? strtol(port, NULL, 10) : PROXY_PORT;
    }
    curl_free(host);
    curl_free(port);
    curl_url_cleanup(parsed);
    return good;
}

/* Finds the server or proxy to which the request connects. False: libcurl needs no name server for it. */
static bool name_find(struct client_private *p)
{
    const char *host = p->name.host;
    struct client_url url;
    struct address address;
    struct arena a;

    arena_init(&a);
    bool parsed = client_url(&a, NULL, p->request->url, &url, &(struct why){ "" }) == OK;
    const char *proxy = parsed && !p->request->direct ? guard_proxy(&url, guard_environment) : NULL;
    arena_release(&a);
    p->name.of_proxy = proxy != NULL;
    return name_parse(&p->name, proxy ? proxy : p->request->url) && *host != '[' &&
           !address_parse(host, &address) && !guard_is_localhost(host);
}

/* libcurl calls this before it resolves a name. A result other than 0 ends its attempt. */
static int on_resolver_start(void *resolver, void *reserved, void *arg)
{
    struct client_private *p = arg;

    /* A request cannot start again after a redirect, or when it has consumed a part of its body. */
    if (p->name.state == NAME_UNASKED && !p->request->status && !p->body_begun && name_find(p))
        p->name.state = NAME_WANTED;
    return p->name.state == NAME_WANTED;
}

void resolve_prepare(struct client_private *p)
{
    curl_easy_setopt(p->easy, CURLOPT_RESOLVER_START_FUNCTION, on_resolver_start);
    curl_easy_setopt(p->easy, CURLOPT_RESOLVER_START_DATA, p);
    /* Where libcurl still resolves, it must not wait for its thread, which then cleans up by itself. */
    curl_easy_setopt(p->easy, CURLOPT_QUICK_EXIT, 1L);
}

/* The caller holds the lock. NULL: too many names wait. */
static struct lookup *lookup_get(const char *host)
{
    struct lookup *lookup;

    for (lookup = lookups; lookup; lookup = lookup->next)
        if (strcmp(lookup->host, host) == 0)
            return lookup;
    lookup = calloc(1, sizeof *lookup);
    if (!lookup || !work_try_submit(WORK_NAMES, &lookup->work, NULL, lookup_run, NULL)) {
        free(lookup);
        return NULL;
    }
    snprintf(lookup->host, sizeof lookup->host, "%s", host);
    lookup->next = lookups;
    lookups = lookup;
    return lookup;
}

void resolve_start(struct client_private *p, CURLcode code)
{
    if (p->name.of_proxy != (code == CURLE_COULDNT_RESOLVE_PROXY)) {
        p->name.state = NAME_DONE; /* libcurl reads the variables for proxies differently, so it resolves */
        return;
    }
    p->name.state = NAME_WAITING;
    pthread_mutex_lock(&lock);
    p->name.lookup = lookup_get(p->name.host);
    if (p->name.lookup) {
        p->name.next = p->name.lookup->waiting;
        p->name.lookup->waiting = p;
    }
    pthread_mutex_unlock(&lock);
}

CURLcode resolve_continue(struct client_private *p)
{
    if (p->name.state != NAME_WAITING)
        return CURLE_OK;
    pthread_mutex_lock(&lock);
    bool answered = !p->name.lookup;
    pthread_mutex_unlock(&lock);
    if (!request_set_timeouts(p, clock_mono_ms() - p->started_ms)) {
        snprintf(p->error_text, sizeof p->error_text, "Resolving timed out: %.200s", p->name.host);
        return CURLE_OPERATION_TIMEDOUT;
    }
    if (!answered)
        return CURLE_AGAIN;
    p->name.state = NAME_DONE;
    if (p->name.addresses)
        return curl_easy_setopt(p->easy, CURLOPT_RESOLVE, p->name.addresses);
    snprintf(p->error_text, sizeof p->error_text, "Could not resolve %s: %.200s",
             p->name.of_proxy ? "proxy" : "host", p->name.host);
    return CURLE_COULDNT_RESOLVE_HOST;
}

void resolve_end(struct client_private *p)
{
    if (p->name.state == NAME_UNASKED)
        return;
    pthread_mutex_lock(&lock);
    if (p->name.lookup) {
        struct client_private **at = &p->name.lookup->waiting;
        while (*at != p)
            at = &(*at)->name.next;
        *at = p->name.next;
        p->name.lookup = NULL;
    }
    pthread_mutex_unlock(&lock);
}
