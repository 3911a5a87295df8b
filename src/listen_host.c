/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a new node without TLS off the network (listen_host.h). */
#include "src/listen_host.h"

#include <string.h>

#include "pantera/base/address.h"
#include "pantera/meta/upgrade.h"

/* A proxy on this machine reaches loopback, and other clients should not get past it. */
static bool has_remote_proxy(const struct config *c)
{
    struct network network;

    for (const char **proxy = c->trusted_proxies; proxy && *proxy; proxy++) {
        const char *kind = network_parse(*proxy, &network) ? address_special(&network.base) : NULL;
        if (!kind || strcmp(kind, "loopback") != 0)
            return true;
    }
    return false;
}

static bool is_configured_for_network(const struct config *c)
{
    return c->host_is_set || c->ssl || has_remote_proxy(c) || c->cluster_listen || c->is_in_container;
}

/* The replica knows this, not the folder, so the answer stays the same after a restore or a move. */
static bool may_have_remote_clients(const char *home)
{
    struct why why;
    struct meta_reader *reader = meta_reader_open(home, &why);
    bool is_old = reader && meta_predates_loopback_default(reader);

    meta_reader_close(reader);
    return is_old;
}

bool listen_host_narrow(struct config *config)
{
    if (is_configured_for_network(config) || may_have_remote_clients(config->home))
        return false;
    config->host = "127.0.0.1";
    return true;
}
