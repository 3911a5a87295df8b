/* SPDX-License-Identifier: Apache-2.0 */
/* Parses "host:port", and opens listening sockets.
 * What:    all code that separates a host from a port uses this: settings, cluster members,
 *          listeners.
 * Threads: any. endpoint_listen may wait for a name server, so do not call it on a loop that
 *          serves requests. */
#ifndef PANTERA_ENDPOINT_H
#define PANTERA_ENDPOINT_H

#include <stdbool.h>

#include "pantera/base/err.h"

struct endpoint {
    char host[256]; /* a name or an address, without brackets */
    char port[6];
};

/* "name:7070", "10.0.0.1:7070", "[fd00::1]:7070"; ports 1 to 65535. An IPv6 address needs
 * brackets. */
bool endpoint_parse(const char *text, struct endpoint *ret);

enum {
    ENDPOINT_SHARED = 1,    /* other sockets of this process may listen on the same port */
    ENDPOINT_BIND_ONLY = 2, /* tests whether the port is free, and lets no client connect */
};
/* Opens a non-blocking listening socket. "::" also accepts IPv4, and works on a machine without
 * IPv6. `port` 0: any free port. BAD_REQUEST: `host` is unknown; otherwise a system error, with
 * a text for the operator. */
enum err endpoint_listen(const char *host, int port, unsigned flags, int *ret_fd, struct why *why);

#endif
