/* SPDX-License-Identifier: Apache-2.0 */
/* With meta.single_port, the repository port also serves the management API and the console (ADR 0033).
 * This file decides which of the three gets a request. No repository loses its address: "api" and "v1" are
 * reserved names, no name begins with a dot, and /console/ belongs to a repository of that name. */
#include <string.h>

#include "api/fleet/fleet.h"
#include "api/internal.h"
#include "pantera/registry.h"

static bool is_below(const char *path, const char *root)
{
    size_t length = strlen(root);

    return strncmp(path, root, length) == 0 && (path[length] == '/' || !path[length]);
}

bool console_name_is_taken(struct http_request *req)
{
    return registry_repo(worker_of(req)->registry, "console") || !*without_global_prefix(req, "console");
}

/* A node that is behind may not know the repository "console" yet. Its clients must not get our page in
 * place of a file, so they wait at the gate. Browsers need the console most while the cluster is down. */
static bool is_for_console(struct http_request *req)
{
    if (!(req->method & (HTTP_M_GET | HTTP_M_HEAD)))
        return false;
    if (is_below(req->target, CONSOLE_RESERVED_PATH))
        return true;
    return is_below(req->target, CONSOLE_PATH) && !console_name_is_taken(req) &&
           (cluster_current(worker_of(req)->cluster) || is_from_browser(req));
}

bool shared_port_divert(struct http_request *req)
{
    bool is_for_api = is_below(req->target, "/api/v1") || is_below(req->target, AGENT_ROUTES);

    if (!req->listener->management || !(is_for_api || is_for_console(req)))
        return false;
    req->listener = req->listener->management;
    return true;
}

bool shared_port_serve_console(struct http_request *req)
{
    if (!req->listener->management || !is_for_console(req))
        return false;
    req->listener = req->listener->management;
    return console_serve(req);
}

/* The console's Content-Security-Policy allows the scripts and styles of its own origin, which now includes
 * stored files. Browsers say what they request a file for (Fetch Metadata), so such files can be withheld. */
static bool loads_code_into_our_origin(const struct http_request *req)
{
    static const char *const destinations[] = { "script", "style", "worker", "sharedworker",
                                                "serviceworker" };
    const char *site = http_header(req, "sec-fetch-site"), *destination = http_header(req, "sec-fetch-dest");

    if (!site || !destination || strcmp(site, "same-origin") != 0)
        return false;
    for (size_t i = 0; i < sizeof destinations / sizeof *destinations; i++)
        if (strcmp(destination, destinations[i]) == 0)
            return true;
    return false;
}

void api_on_shared_request(struct http_request *req)
{
    if (shared_port_divert(req)) {
        api_on_request(req);
    } else if (loads_code_into_our_origin(req)) {
        api_on_refused(req, ERR_FORBIDDEN,
                       "repository files cannot be loaded as scripts or styles from the same origin as the "
                       "web console; serve them from a different host name");
    } else {
        api_on_repository_request(req);
    }
}
