/* SPDX-License-Identifier: Apache-2.0 */
/* A host and a port are taken apart in one way, and a listener on "::" serves every machine. */
#include "pantera/base/endpoint.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "pantera/base/fault.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

static void hosts_and_ports_come_apart(void **state)
{
    static const char *const good[][3] = {
        { "localhost:7070", "localhost", "7070" },
        { "10.0.0.1:1", "10.0.0.1", "1" },
        { "[::1]:7070", "::1", "7070" },
        { "[::]:65535", "::", "65535" },
        { "[fe80::1%eth0]:7070", "fe80::1%eth0", "7070" },
        { "[::ffff:1.2.3.4]:80", "::ffff:1.2.3.4", "80" },
        { "pantera-0.peers:7070", "pantera-0.peers", "7070" },
    };
    static const char *const bad[] = {
        "",
        ":",
        "7070",
        "host",
        "host:",
        ":7070",
        "host:0",
        "host:65536",
        "host:7070x",
        "host: 7070",
        "host:+70",
        "::1:7070",
        "[::1]",
        "[]:7070",
        "[::1:7070",
        "::1]:7070",
        "[host]:7070",
        "[10.0.0.1]:7070",
        "a b:7070",
        "http://host:7070",
        "user@host:7070",
        "[::1]x:7070",
        "[::g]:7070",
    };
    struct endpoint e;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(endpoint_parse(good[i][0], &e));
        assert_string_equal(e.host, good[i][1]);
        assert_string_equal(e.port, good[i][2]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (endpoint_parse(bad[i], &e))
            fail_msg("'%s' is no host with a port", bad[i]);
}

static bool reaches(int port)
{
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons((uint16_t)port),
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool good = connect(fd, (struct sockaddr *)&to, sizeof to) == 0;
    close(fd);
    return good;
}

static int port_of(int fd)
{
    struct sockaddr_storage at = { 0 };
    socklen_t size = sizeof at;
    getsockname(fd, (struct sockaddr *)&at, &size);
    return ntohs(at.ss_family == AF_INET ? ((struct sockaddr_in *)&at)->sin_port
                                         : ((struct sockaddr_in6 *)&at)->sin6_port);
}

/* IPv4 clients reach "::", with IPv6 in the kernel and without. */
static void all_addresses_are_both_families(void **state)
{
    struct why why = { "" };
    int fd = -1;
    for (int without = 0; without < 2; without++) {
        if (without)
            fault_set("endpoint.ipv6", EAFNOSUPPORT, 1, true);
        assert_int_equal(endpoint_listen("::", 0, ENDPOINT_SHARED, &fd, &why), OK);
        assert_true(reaches(port_of(fd)));
        close(fd);
    }
    assert_int_not_equal(endpoint_listen("::1", 0, 0, &fd, &why), OK); /* one address is that one */
    assert_non_null(strstr(why.text, "[::1]:0"));
    fault_clear();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hosts_and_ports_come_apart),
        cmocka_unit_test(all_addresses_are_both_families),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
