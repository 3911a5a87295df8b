/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the registries that this machine's package clients use. The results are arrays of URLs without
 * credentials, and belong to the arena.
 *
 * After a quick start, a client uses Pantera itself, which cannot be its own upstream. `own_urls` has the
 * addresses of this server. For a client that uses one of them, the result is what it used before. */
#ifndef SRC_CLI_CREATE_REGISTRIES_H
#define SRC_CLI_CREATE_REGISTRIES_H

#include <jansson.h>

#include "pantera/client.h"
#include "pantera/format.h"

enum registries_origin {
    REGISTRIES_CONFIGURED, /* the client uses them now */
    REGISTRIES_EARLIER     /* it uses Pantera now; the array is empty if nothing earlier is known */
};

json_t *registries_of_client(struct arena *a, const struct format *format, const json_t *own_urls,
                             enum registries_origin *ret_origin);
/* Asks all clients, but only in ways that are quick and need no network. Returns {FORMAT: [URL]}. */
json_t *registries_of_all_clients(struct arena *a, const json_t *own_urls);
bool registry_is_on_loopback(const struct client_url *url);

#endif
