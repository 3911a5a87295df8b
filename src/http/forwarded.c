/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the client behind a reverse proxy (its address, and the scheme and host of its request) in
 * Forwarded (RFC 7239) or X-Forwarded-For, -Proto and -Host. Only for connections from the networks
 * of meta.http_server.trusted_proxies, because other clients can forge these headers.
 *
 * Each proxy appends the address of its client. So the last entry is true. If it names a trusted
 * proxy, the entry before it is true as well, and so on. The client may have forged the others. */
#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#include "conn.h"
#include "pantera/base/address.h"
#include "pantera/base/loopback.h"
#include "pantera/base/text.h"

enum { HOPS = 16, ADDRESS_TEXT = 64 };

static struct network trusted[NETWORKS_MOST];
static unsigned trusted_count;

enum err http_trust_proxies(const char *const *networks, struct why *why)
{
    unsigned n = 0;
    for (; networks && *networks; networks++) {
        if (n == NETWORKS_MOST)
            return fail(why, ERR_BAD_REQUEST, "at most %d networks are allowed", NETWORKS_MOST);
        if (!network_parse(*networks, &trusted[n++]))
            return fail(why, ERR_BAD_REQUEST,
                        "'%.60s' is not a valid network; use CIDR notation, such as 10.0.0.0/8 or fd00::/8",
                        *networks);
    }
    trusted_count = n;
    return OK;
}

static bool is_trusted(const struct address *a)
{
    for (unsigned i = 0; i < trusted_count; i++)
        if (network_has(&trusted[i], a))
            return true;
    return false;
}

bool forwarded_trusts(const struct sockaddr *peer)
{
    struct address a;
    return trusted_count && address_of(peer, &a) && is_trusted(&a);
}

/* --- lists: the last HOPS entries of all lines of one header, oldest first --- */

struct item {
    const char *at;
    size_t size;
};
struct list {
    struct item items[HOPS];
    unsigned count;
};

static struct item trimmed(const char *at, const char *end)
{
    while (at < end && (*at == ' ' || *at == '\t'))
        at++;
    while (end > at && (end[-1] == ' ' || end[-1] == '\t'))
        end--;
    return (struct item){ at, (size_t)(end - at) };
}

/* Finds the next `stop` that is not in a quoted string, or `end`. */
static const char *item_end(const char *at, const char *end, char stop)
{
    for (bool quoted = false; at < end && (quoted || *at != stop); at++) {
        if (*at == '"')
            quoted = !quoted;
        else if (*at == '\\' && quoted && at + 1 < end)
            at++;
    }
    return at;
}

static void list_read(const struct http_request *req, const char *name, struct list *l)
{
    l->count = 0;
    for (unsigned i = 0; i < req->header_count; i++) {
        if (strcmp(req->headers[i].name, name) != 0)
            continue;
        const char *at = req->headers[i].value, *end = at + strlen(at);
        for (; at < end; at++) {
            const char *stop = item_end(at, end, ',');
            if (l->count == HOPS)
                memmove(l->items, l->items + 1, --l->count * sizeof *l->items);
            l->items[l->count++] = trimmed(at, stop);
            at = stop;
        }
    }
}

/* The entry `depth` places before the last; if a proxy has shortened the list, the first. */
static struct item item_of(const struct list *l, unsigned depth)
{
    if (!l->count)
        return (struct item){ "", 0 };
    return l->items[depth < l->count ? l->count - 1 - depth : 0];
}

/* `for=192.0.2.1;proto=https` → the value of one name, without its quotes */
static struct item parameter(struct item element, const char *name)
{
    const char *at = element.at, *end = at + element.size;
    size_t n = strlen(name);
    while (at < end) {
        const char *stop = item_end(at, end, ';');
        struct item pair = trimmed(at, stop);
        if (pair.size > n && strncasecmp(pair.at, name, n) == 0 && pair.at[n] == '=') {
            struct item value = { pair.at + n + 1, pair.size - n - 1 };
            if (value.size >= 2 && *value.at == '"' && value.at[value.size - 1] == '"')
                return (struct item){ value.at + 1, value.size - 2 };
            return value;
        }
        at = stop + 1;
    }
    return (struct item){ "", 0 };
}

/* --- the client --- */

/* "192.0.2.1", "192.0.2.1:4711", "2001:db8::1", "[2001:db8::1]:4711"; not "unknown" or "_hidden" */
static bool node_parse(struct item node, struct address *ret)
{
    char text[ADDRESS_TEXT];
    if (node.size && *node.at == '[') {
        const char *close = memchr(node.at, ']', node.size);
        node = (struct item){ node.at + 1, close ? (size_t)(close - node.at - 1) : 0 };
    } else {
        const char *colon = memchr(node.at, ':', node.size);
        if (colon && !memchr(colon + 1, ':', (size_t)(node.at + node.size - colon - 1)))
            node.size = (size_t)(colon - node.at);
    }
    if (!node.size || node.size >= sizeof text)
        return false;
    memcpy(text, node.at, node.size);
    text[node.size] = '\0';
    return address_parse(text, ret);
}

/* The last entry that is not a trusted proxy; if all are, the first. False: no address. */
static bool client_find(const struct list *l, bool standard, struct address *ret, unsigned *ret_depth)
{
    unsigned depth = 0;
    for (; depth < l->count; depth++) {
        struct item node = item_of(l, depth);
        struct address a;
        if (!node_parse(standard ? parameter(node, "for") : node, &a))
            break;
        *ret = a;
        *ret_depth = depth;
        if (!is_trusted(&a))
            return true;
    }
    return depth > 0;
}

static const char *address_text(struct arena *arena, const struct address *a)
{
    char text[INET6_ADDRSTRLEN] = "";
    bool four = IN6_IS_ADDR_V4MAPPED((const struct in6_addr *)a->bytes);
    inet_ntop(four ? AF_INET : AF_INET6, a->bytes + (four ? 12 : 0), text, sizeof text);
    return arena_strdup(arena, text);
}

enum { PREFIX_MAX = 255 };

/* The sub-path that the proxy has removed. */
static void prefix_apply(struct http_request *req, unsigned depth)
{
    struct list prefixes;
    list_read(req, "x-forwarded-prefix", &prefixes);
    struct item item = item_of(&prefixes, depth);
    if (!item.size || item.size > PREFIX_MAX)
        return;
    const char *prefix = arena_strndup(&req->arena, item.at, item.size - (item.at[item.size - 1] == '/'));
    /* Some proxies send the header although they leave the path as it is. */
    if (!req->prefix && sub_path_valid(prefix))
        req->prefix = prefix;
}

void forwarded_apply(struct http_request *req)
{
    struct address peer, client, other;
    struct list standard, fors, protos, hosts;
    unsigned depth = 0, other_depth = 0;
    if (!trusted_count || !address_parse(req->peer, &peer) || !is_trusted(&peer))
        return;
    list_read(req, "forwarded", &standard);
    list_read(req, "x-forwarded-for", &fors);
    bool known = client_find(&fors, false, &client, &depth);
    bool also = client_find(&standard, true, &other, &other_depth);
    /* A proxy that sets one of the two passes the other on, which the client may have forged. */
    if (known && also && memcmp(&client, &other, sizeof client) != 0)
        return;
    if (known || also)
        req->peer = address_text(&req->arena, known ? &client : &other);
    struct item proto, host;
    if (standard.count && !fors.count) {
        proto = parameter(item_of(&standard, other_depth), "proto");
        host = parameter(item_of(&standard, other_depth), "host");
    } else {
        list_read(req, "x-forwarded-proto", &protos);
        list_read(req, "x-forwarded-host", &hosts);
        proto = item_of(&protos, depth);
        host = item_of(&hosts, depth);
    }
    if (proto.size == 5 && strncasecmp(proto.at, "https", 5) == 0)
        req->tls = true;
    else if (proto.size == 4 && strncasecmp(proto.at, "http", 4) == 0)
        req->tls = false;
    if (host.size && authority_legal(host.at, host.size))
        req->host = arena_strndup(&req->arena, host.at, host.size);
    req->is_forwarded = known || also || proto.size || host.size;
    prefix_apply(req, depth);
}

bool forwarded_claims_cleartext(struct http_request *req)
{
    struct list fors, protos, standard;
    struct item node, proto;
    struct address client;

    list_read(req, "x-forwarded-for", &fors);
    if (fors.count) {
        list_read(req, "x-forwarded-proto", &protos);
        node = item_of(&fors, 0);
        proto = item_of(&protos, 0);
    } else {
        list_read(req, "forwarded", &standard);
        node = parameter(item_of(&standard, 0), "for");
        proto = parameter(item_of(&standard, 0), "proto");
    }
    return proto.size == 4 && strncasecmp(proto.at, "http", 4) == 0 && node_parse(node, &client) &&
           !authority_is_loopback(address_text(&req->arena, &client));
}
