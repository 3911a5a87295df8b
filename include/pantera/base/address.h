/* SPDX-License-Identifier: Apache-2.0 */
/* IP addresses, networks, and which addresses are not public.
 * What:    the rules by which client.h allows or refuses a connection to an upstream. Pure; any
 *          thread.
 * Not:     host names. The guard in client.h checks each resolved address when it connects. */
#ifndef PANTERA_ADDRESS_H
#define PANTERA_ADDRESS_H

#include <stdbool.h>
#include <sys/socket.h>

struct address {
    unsigned char bytes[16]; /* IPv4 as ::ffff:a.b.c.d, RFC 4291 §2.5.5.2 */
};
struct network {
    struct address base; /* all bits after the first `bits` are 0 */
    unsigned bits;       /* of 128 */
};
enum { NETWORKS_MOST = 64 };

bool address_parse(const char *text, struct address *ret);       /* "10.0.0.1", "fd00::1", "fe80::1%eth0" */
bool address_of(const struct sockaddr *sa, struct address *ret); /* false: neither IPv4 nor IPv6 */
/* "10.0.0.0/8", "fd00::/8", or one address. Refuses bits behind the prefix ("10.0.0.1/8"),
 * because that is probably a typing error. */
bool network_parse(const char *text, struct network *ret);
bool network_has(const struct network *n, const struct address *a);
/* The kind of a non-public address ("loopback", "private", ...); NULL for a public address. An
 * IPv6 address that contains an IPv4 address (mapped, compatible, 6to4, NAT64) has the kind of
 * that IPv4 address. */
const char *address_special(const struct address *a);
/* True if the address is public or in one of the networks. The networks may list an IPv6 address
 * that contains an IPv4 address in either form. */
bool address_allowed(const struct address *a, const struct network *networks, unsigned count);

#endif
