/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes addresses that only this machine can reach. Resolves no names. */
#ifndef PANTERA_BASE_LOOPBACK_H
#define PANTERA_BASE_LOOPBACK_H

#include <stdbool.h>

/* True for "localhost" and for loopback addresses, with or without a port: "::1", "[::1]:80". */
bool authority_is_loopback(const char *authority);

#endif
