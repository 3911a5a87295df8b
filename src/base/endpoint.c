/* SPDX-License-Identifier: Apache-2.0 */
/* Parses "host:port", and opens listening sockets for IPv4 and IPv6. */
#include "pantera/base/endpoint.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "pantera/base/address.h"
#include "pantera/base/fault.h"

enum { BACKLOG = 4096 };

static bool port_valid(const char *text)
{
    size_t n = strlen(text);
    long port = strtol(text, NULL, 10);
    return n >= 1 && n <= 5 && strspn(text, "0123456789") == n && port >= 1 && port <= 65535;
}

bool endpoint_parse(const char *text, struct endpoint *ret)
{
    struct address address;
    const char *colon = strrchr(text, ':');
    if (!colon || !port_valid(colon + 1))
        return false;
    bool bracketed = text[0] == '[' && colon > text + 2 && colon[-1] == ']';
    const char *host = text + bracketed;
    size_t n = (size_t)(colon - host) - bracketed;
    if (n == 0 || n >= sizeof ret->host)
        return false;
    struct endpoint e;
    memcpy(e.host, host, n);
    e.host[n] = 0;
    snprintf(e.port, sizeof e.port, "%s", colon + 1);
    if (bracketed ? !strchr(e.host, ':') || !address_parse(e.host, &address) : strcspn(e.host, ":/@ []") != n)
        return false;
    *ret = e;
    return true;
}

static int listen_on(const struct addrinfo *a, unsigned flags)
{
    int one = 1, both = 0, fd = -1;
    errno = a->ai_family == AF_INET6 ? fault("endpoint.ipv6") : 0;
    if (!errno)
        fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) == 0 &&
        (!(flags & ENDPOINT_SHARED) || setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof one) == 0) &&
        (a->ai_family != AF_INET6 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &both, sizeof both) == 0) &&
        bind(fd, a->ai_addr, a->ai_addrlen) == 0 &&
        ((flags & ENDPOINT_BIND_ONLY) || listen(fd, BACKLOG) == 0))
        return fd;
    int e = errno;
    close(fd);
    errno = e;
    return -1;
}

/* True if the machine has no IPv6: the kernel has it disabled, or no interface has an address. */
static bool lacks_ipv6(int error)
{
    return error == EAFNOSUPPORT || error == EADDRNOTAVAIL;
}

enum err endpoint_listen(const char *host, int port, unsigned flags, int *ret_fd, struct why *why)
{
    char digits[16];
    struct address address;
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV };
    struct addrinfo *found = NULL;
    snprintf(digits, sizeof digits, "%d", port);
    int status = getaddrinfo(host, digits, &hints, &found);
    if (status)
        return fail(why, ERR_BAD_REQUEST, "cannot listen on '%.120s': %s", host, gai_strerror(status));
    int fd = -1;
    for (struct addrinfo *a = found; a && fd < 0; a = a->ai_next)
        fd = listen_on(a, flags);
    int e = errno;
    freeaddrinfo(found);
    if (fd < 0 && lacks_ipv6(e) && address_parse(host, &address) &&
        memcmp(address.bytes, (char[16]){ 0 }, 16) == 0)
        return endpoint_listen("0.0.0.0", port, flags, ret_fd, why);
    if (fd < 0)
        return fail(why, err_from_errno(e),
                    strchr(host, ':') ? "cannot listen on [%.120s]:%d: %s" : "cannot listen on %.120s:%d: %s",
                    host, port, strerror(e));
    *ret_fd = fd;
    return OK;
}
