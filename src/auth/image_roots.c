/* SPDX-License-Identifier: Apache-2.0 */
/* Serves one repository at the root of a port or a host name, or as the mirror of another registry
 * (meta.docker in the configuration). There, the name of an image does not begin with the repository. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "pantera/config.h"
#include "pantera/worker.h"
#include "pantera/auth/image_roots.h"

/* Finds "KEY=REPOSITORY". A KEY without a port also fits `place` with any port, if `any_port` is set. */
static bool root_find(struct arena *a, const char **list, const char *parameter, const char *place,
                      bool any_port, struct oci_root *ret)
{
    for (; list && place && *list; list++) {
        size_t n = strcspn(*list, "=");
        if (strncasecmp(*list, place, n) == 0 && (!place[n] || (any_port && place[n] == ':'))) {
            *ret = (struct oci_root){ *list + n + 1, arena_printf(a, "?%s=%.*s", parameter, (int)n, *list) };
            return true;
        }
    }
    return false;
}

struct oci_root oci_root_of(struct http_request *req)
{
    const struct config *c = worker_of(req)->config;
    struct oci_root root = { NULL, "" };
    struct arena *a = &req->arena;
    char port[12] = "";

    if (c->root_ports && req->listener)
        snprintf(port, sizeof port, "%d", req->listener->port);
    if (!root_find(a, c->root_ports, "port", port, false, &root) &&
        !root_find(a, c->root_hosts, "host", req->host, false, &root) &&
        !root_find(a, c->root_hosts, "host", req->host, true, &root) && c->root_mirrors)
        root_find(a, c->root_mirrors, "ns", query_get(a, req->query, "ns"), false, &root);
    return root;
}

struct oci_root oci_root_of_token(struct http_request *req)
{
    const struct config *c = worker_of(req)->config;
    struct arena *a = &req->arena;
    struct oci_root root;

    if (root_find(a, c->root_ports, "port", query_get(a, req->query, "port"), false, &root) ||
        root_find(a, c->root_hosts, "host", query_get(a, req->query, "host"), false, &root) ||
        root_find(a, c->root_mirrors, "ns", query_get(a, req->query, "ns"), false, &root))
        return root;
    return oci_root_of(req);
}

const char *oci_full_name(struct arena *a, struct oci_root root, const char *name)
{
    return root.repo ? arena_printf(a, "%s/%s", root.repo, name) : name;
}
