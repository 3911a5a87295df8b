/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and matches the entries of the allow-list for upstreams. */
#include "pantera/base/destination.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define WILDCARD "*."

static bool has_wildcard(const char *name)
{
    return strncmp(name, WILDCARD, strlen(WILDCARD)) == 0;
}

/* The last label must begin with a letter, so that a mistyped address such as 10.0.0 is not a name. */
static bool host_name_is_valid(const char *name)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    const char *label = has_wildcard(name) ? name + strlen(WILDCARD) : name;

    for (;;) {
        size_t length = strspn(label, allowed);
        if (length == 0 || label[length] != '.')
            return label[length] == '\0' && isalpha((unsigned char)*label);
        label += length + 1;
    }
}

static bool port_parse(const char *text, unsigned *ret)
{
    char *end;
    unsigned long port = strtoul(text, &end, 10);

    *ret = (unsigned)port;
    return isdigit((unsigned char)*text) && *end == '\0' && port >= 1 && port <= UINT16_MAX;
}

bool destination_parse(const char *text, struct destination *ret)
{
    char host[DESTINATION_NAME_BYTES];

    *ret = (struct destination){ .port = 0 };
    if (network_parse(text, &ret->network))
        return true;
    const char *colon = strrchr(text, ':');
    size_t length = colon ? (size_t)(colon - text) : strlen(text);
    if (length == 0 || length >= sizeof host || strchr(text, '/'))
        return false;
    if (colon && !port_parse(colon + 1, &ret->port))
        return false;
    (void)snprintf(host, sizeof host, "%.*s", (int)length, text);
    if (*host == '[' && host[length - 1] == ']') {
        host[length - 1] = '\0';
        return network_parse(host + 1, &ret->network);
    }
    if (!strchr(host, ':') && network_parse(host, &ret->network))
        return true;
    if (host[length - 1] == '.') /* the root of the DNS */
        host[length - 1] = '\0';
    (void)snprintf(ret->name, sizeof ret->name, "%s", host);
    return host_name_is_valid(host);
}

static bool name_matches(const char *pattern, const char *host)
{
    size_t length = strlen(host);

    if (length > 0 && host[length - 1] == '.')
        length--;
    if (!has_wildcard(pattern))
        return length == strlen(pattern) && strncasecmp(host, pattern, length) == 0;
    const char *suffix = strchr(pattern, '.');
    return length > strlen(suffix) &&
           strncasecmp(host + length - strlen(suffix), suffix, strlen(suffix)) == 0;
}

bool destination_name_covers(const struct address *address)
{
    const char *kind = address_special(address);

    return kind &&
           (strcmp(kind, "private") == 0 || strcmp(kind, "reserved") == 0 || strcmp(kind, "loopback") == 0);
}

bool destination_allows(const struct destination *d, const char *host, unsigned port,
                        const struct address *address)
{
    if (d->port != 0 && d->port != port)
        return false;
    if (*d->name)
        return name_matches(d->name, host) && destination_name_covers(address);
    return address_allowed(address, &d->network, 1);
}
