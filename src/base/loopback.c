/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes loopback addresses (pantera/base/loopback.h). */
#include "pantera/base/loopback.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/address.h"

bool authority_is_loopback(const char *authority)
{
    size_t length = strlen(authority);
    char host[INET6_ADDRSTRLEN];
    struct address address;

    if (*authority == '[')
        length = strcspn(++authority, "]");
    else if (strchr(authority, ':') == strrchr(authority, ':'))
        length = strcspn(authority, ":");
    if (length >= sizeof host)
        return false;
    (void)snprintf(host, sizeof host, "%.*s", (int)length, authority);
    if (strcasecmp(host, "localhost") == 0)
        return true;
    const char *kind = address_parse(host, &address) ? address_special(&address) : NULL;
    return kind && strcmp(kind, "loopback") == 0;
}
