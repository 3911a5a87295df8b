/* SPDX-License-Identifier: Apache-2.0 */
/* An entry of meta.http_client.allow_upstreams: a destination that is allowed although it is not public.
 * Pure; any thread.
 *
 *     10.0.0.0/8, fd00::1            these addresses, under any name and on any port
 *     10.0.0.1:8081, [fd00::1]:443   this address, under any name but only on this port
 *     mirror.corp, *.corp.example    URLs with this host name, with an optional port
 *
 * The operator does not always control what a name resolves to. So a name allows only private and loopback
 * addresses, and never link-local ones or the metadata services of clouds. */
#ifndef PANTERA_DESTINATION_H
#define PANTERA_DESTINATION_H

#include "pantera/base/address.h"

enum { DESTINATION_NAME_BYTES = 256 };

struct destination {
    char name[DESTINATION_NAME_BYTES]; /* "": the entry is `network` */
    struct network network;
    unsigned port; /* 0: any */
};

bool destination_parse(const char *text, struct destination *ret);
/* `host` and `port` are those of the URL, and `address` is what the host has resolved to. */
bool destination_allows(const struct destination *d, const char *host, unsigned port,
                        const struct address *address);
/* True for the addresses that a listed name can allow. */
bool destination_name_covers(const struct address *address);

#endif
