/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the system's certificate authorities, for a library that makes its own TLS connections.
 * Threads: any. */
#ifndef PANTERA_CLIENT_AUTHORITIES_H
#define PANTERA_CLIENT_AUTHORITIES_H

#include <limits.h>

/* The path of a PEM file, which may be in `room`. NULL: neither the system nor the program has one. */
const char *client_system_bundle(char room[PATH_MAX]);

#endif
