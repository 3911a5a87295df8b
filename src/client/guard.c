/* SPDX-License-Identifier: Apache-2.0 */
/* The guard decides to which addresses a request may be sent. curl asks it before each
 * connection, after DNS has resolved the name, and also before each request on an existing
 * connection. An HTTP proxy resolves names itself, so with a proxy the guard can only check an
 * address in the URL. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "private.h"

static const struct client_guard guards[] = { { NEAR_NONE, true, false },
                                              { NEAR_PRIVATE, true, false },
                                              { NEAR_LOOPBACK, true, false } };
static const struct client_guard led[] = { { NEAR_NONE, true, true },
                                           { NEAR_PRIVATE, true, true },
                                           { NEAR_LOOPBACK, true, true } };

const struct client_guard *client_guard_of(enum client_near near)
{
    return &guards[near];
}

const struct client_guard *client_guard_led(enum client_near upstream)
{
    return &led[upstream];
}

/* --- checking addresses --- */

/* A reserved address that answers must be in somebody's own network, so it counts as private. */
static enum client_near near_of(const struct address *a)
{
    const char *kind = address_special(a);
    return !kind                           ? NEAR_NONE
           : strcmp(kind, "private") == 0  ? NEAR_PRIVATE
           : strcmp(kind, "reserved") == 0 ? NEAR_PRIVATE
           : strcmp(kind, "loopback") == 0 ? NEAR_LOOPBACK
                                           : NEAR_NONE;
}

static bool address_good(const struct client_private *p, const struct address *a)
{
    const struct client_guard *g = p->request->guard;
    enum client_near near = near_of(a);
    if (!address_special(a))
        return true;
    bool near_enough = near && near <= g->near;
    bool listed = g->uses_list && allow_list_has(p->guarded_host, p->guarded_port, a);
    return g->both ? listed && near_enough : near_enough || listed;
}

static bool judge(struct client_private *p, const struct address *a)
{
    bool v4 = memcmp(a->bytes, "\0\0\0\0\0\0\0\0\0\0\xff\xff", 12) == 0;
    if (address_good(p, a))
        return true;
    inet_ntop(v4 ? AF_INET : AF_INET6, a->bytes + (v4 ? 12 : 0), p->request->refused,
              sizeof p->request->refused);
    return false;
}

static curl_socket_t on_open(void *arg, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct client_private *p = arg;
    struct address a;
    if (!address_of(&to->addr, &a) || !judge(p, &a)) {
        p->refused = true;
        return CURL_SOCKET_BAD; /* curl tries the next address of that name */
    }
    p->reached = true;
    return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

/* Checks again, because the connection may have been made for a request without a guard. */
static int on_connected(void *arg, char *remote_ip, char *local_ip, int remote_port, int local_port)
{
    struct client_private *p = arg;
    struct address a;
    if (address_parse(remote_ip, &a) && judge(p, &a)) {
        p->request->near = near_of(&a);
        return CURL_PREREQFUNC_OK;
    }
    p->refused = true;
    p->reached = false;
    return CURL_PREREQFUNC_ABORT;
}

/* --- proxies that the environment names --- */

static bool ends_with_label(const char *host, const char *suffix, size_t n)
{
    size_t h = strlen(host);
    return h >= n && strncasecmp(host + h - n, suffix, n) == 0 && (h == n || host[h - n - 1] == '.');
}

static bool listed(const char *host, const char *list)
{
    struct address a;
    struct network net;
    bool numeric = address_parse(host, &a);
    while (*list) {
        size_t n = strcspn(list, ", ");
        char item[256];
        if (n == 1 && *list == '*')
            return true;
        if (n && n < sizeof item) {
            const char *name = item + (*list == '.');
            memcpy(item, list, n);
            item[n] = 0;
            if (numeric ? network_parse(item, &net) && network_has(&net, &a)
                        : *name && ends_with_label(host, name, strlen(name)))
                return true;
        }
        list += n;
        list += strspn(list, ", ");
    }
    return false;
}

const char *guard_proxy(const struct client_url *url, const char *(*env)(const char *name))
{
    /* Like curl, ignore HTTP_PROXY: in a CGI program a client could set it with the header
     * "Proxy:". */
    static const char *const names[2][5] = { { "http_proxy", "all_proxy", "ALL_PROXY" },
                                             { "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY" } };
    const char *proxy = NULL, *except = env("no_proxy");
    for (const char *const *name = names[url->secure]; *name && !proxy; name++)
        proxy = env(*name);
    if (!except)
        except = env("NO_PROXY");
    if (!proxy || !*proxy || (except && listed(url->host, except)))
        return NULL;
    return proxy;
}

const char *guard_environment(const char *name)
{
    return getenv(name);
}

/* --- setting up --- */

bool guard_is_localhost(const char *host)
{
    return ends_with_label(host, "localhost", 9); /* RFC 6761 §6.3 */
}

/* Checks a host without DNS. */
static bool host_good(struct client_private *p, const char *host)
{
    struct address a;
    if (guard_is_localhost(host))
        host = "127.0.0.1";
    if (!address_parse(host, &a))
        return true;
    p->request->near = near_of(&a);
    return judge(p, &a);
}

enum err guard_prepare(struct client_private *p, struct why *why)
{
    struct arena a;
    struct client_url url;
    check(!p->request->follow_redirects); /* a redirect might need another proxy */
    arena_init(&a);
    enum err e = client_url(&a, NULL, p->request->url, &url, why);
    if (!e) {
        snprintf(p->guarded_host, sizeof p->guarded_host, "%s",
                 strlen(url.host) < sizeof p->guarded_host ? url.host : "");
        p->guarded_port = url.port;
    }
    const char *proxy = e ? NULL : guard_proxy(&url, guard_environment);
    if (!e && proxy && !host_good(p, url.host))
        e = fail(why, ERR_FORBIDDEN, "the server's address is in a network that is not allowed");
    if (!e) {
        curl_easy_setopt(p->easy, CURLOPT_PROXY, proxy ? proxy : "");
        curl_easy_setopt(p->easy, CURLOPT_NOPROXY, "");
    }
    if (!e && !proxy) {
        curl_easy_setopt(p->easy, CURLOPT_OPENSOCKETFUNCTION, on_open);
        curl_easy_setopt(p->easy, CURLOPT_OPENSOCKETDATA, p);
        curl_easy_setopt(p->easy, CURLOPT_PREREQFUNCTION, on_connected);
        curl_easy_setopt(p->easy, CURLOPT_PREREQDATA, p);
    }
    arena_release(&a);
    return e;
}
