/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the public address of the repositories and of the management API. The configuration comes first.
 * Otherwise the request shows the address, unless it came to the node's other port. */
#include "pantera/worker/address.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/worker.h"

/* The length of "host:port" without the port. The colons of an IPv6 address are inside brackets. */
static size_t hostname_length(const char *host)
{
    const char *colon = strrchr(host, ':');

    return colon && !strchr(colon, ']') ? (size_t)(colon - host) : strlen(host);
}

static long requested_port(const struct http_request *req)
{
    const char *colon = req->host + hostname_length(req->host);

    if (*colon)
        return strtol(colon + 1, NULL, 10);
    return req->tls ? 443 : 80;
}

static struct public_address address_make(struct http_request *req, const char *host, const char *path,
                                          enum address_source source)
{
    const char *url = arena_printf(&req->arena, "%s://%s%s", req->tls ? "https" : "http", host, path);

    return (struct public_address){ url, host, path, source };
}

/* `length`: of the part of `configured` that counts. */
static struct public_address address_of_url(struct arena *a, const char *configured, size_t length)
{
    const char *url = arena_strndup(a, configured, length);
    struct url_parts parts = url_parts(a, url);

    return (struct public_address){ url, parts.authority, parts.path, ADDRESS_CONFIGURED };
}

/* False: the configuration does not name the address of this service. */
static bool configured_address(struct http_request *req, enum public_service service,
                               struct public_address *ret)
{
    const struct config *config = worker_of(req)->config;

    if (service == PUBLIC_MANAGEMENT && config->console_url) {
        size_t tail = text_has_suffix(config->console_url, "/console") ? strlen("/console") : 0;
        *ret = address_of_url(&req->arena, config->console_url, strlen(config->console_url) - tail);
        return true;
    }
    if (!config->base_url || (service == PUBLIC_MANAGEMENT && !config->single_port))
        return false;
    *ret = address_of_url(&req->arena, config->base_url, strlen(config->base_url));
    return true;
}

/* A proxy may remove a sub-path without saying so. Then the configured address of the same host has it. */
static struct public_address this_port_address(struct http_request *req)
{
    enum public_service service = req->listener->is_for_management ? PUBLIC_MANAGEMENT : PUBLIC_REPOSITORIES;
    struct public_address configured;
    const char *path = req->prefix ? req->prefix : "";

    if (!*path && !req->listener->base_path && configured_address(req, service, &configured) &&
        strcasecmp(configured.host, req->host) == 0)
        path = configured.path;
    return address_make(req, req->host, path, ADDRESS_OBSERVED);
}

static bool port_serves(const struct http_request *req, enum public_service service)
{
    const struct http_listener_options *listener = req->listener;

    if (service == PUBLIC_MANAGEMENT)
        return listener->is_for_management || listener->management;
    return !listener->is_for_management || listener->port == worker_of(req)->config->port;
}

struct public_address public_address(struct http_request *req, enum public_service service)
{
    const struct config *config = worker_of(req)->config;
    struct public_address configured;

    if (service == PUBLIC_THIS_PORT)
        return this_port_address(req);
    if (configured_address(req, service, &configured))
        return configured;

    /* meta.base_path is valid on every port, also if this request came without it. */
    const char *path = req->prefix ? req->prefix : "";
    if (config->base_path && strcmp(path, config->base_path) != 0)
        path = arena_printf(&req->arena, "%s%s", path, config->base_path);

    /* A proxy with a port number of its own is expected to serve everything at one address. */
    bool has_our_number = requested_port(req) == req->listener->port;
    if (port_serves(req, service) || (req->is_forwarded && !has_our_number))
        return address_make(req, req->host, path, ADDRESS_OBSERVED);

    int port = service == PUBLIC_MANAGEMENT ? config->api_port : config->port;
    const char *host = arena_printf(&req->arena, "%.*s:%d", (int)hostname_length(req->host), req->host, port);
    return address_make(req, host, path, has_our_number ? ADDRESS_OBSERVED : ADDRESS_GUESSED);
}
