/* SPDX-License-Identifier: Apache-2.0 */
/* Talks to directory servers through libldap. Everything here blocks, each step for at most timeout-seconds.
 *
 * We open the socket ourselves and leave it non-blocking. On a blocking socket, libldap waits without a limit
 * for the TLS handshake and for the rest of a message that has begun.
 *
 * directory_visit tries one server after the other, until one is available:
 *
 *     tcp_open -> tls_start -> bind as the service account -> the caller's `talk` -> unbind */
#include <errno.h>
#include <ldap.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openldap.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/client/authorities.h"
#include "src/auth/ldap/directory.h"

enum { PAGE_ENTRIES = 500, PAGES = 100, MESSAGE_BYTES = 4 << 20, SHUN_MS = 30000, SHUNNED = 4096 };

enum err step_note(struct connection *c, const char *step, enum err e, const struct why *why,
                   const char *success)
{
    const char *detail = e ? why_text(why, e) : success;
    if (c->steps)
        json_array_append_new(c->steps, json_pack("{s:s, s:b, s:o}", "step", step, "ok", !e, "detail",
                                                  json_text_foreign(detail, strlen(detail))));
    return e;
}

/* The border to libldap's result codes. The server's own text has details such as Active Directory's
 * "data 775" for a locked account. */
static enum err err_from_ldap(struct connection *c, int code, const char *doing, struct why *why)
{
    char *said = NULL;
    if (code == LDAP_SUCCESS)
        return OK;
    bool server_down = code == LDAP_BUSY || code == LDAP_UNAVAILABLE || code == LDAP_TIMELIMIT_EXCEEDED ||
                       (LDAP_API_ERROR(code) && code != LDAP_FILTER_ERROR);
    ldap_get_option(c->handle, LDAP_OPT_DIAGNOSTIC_MESSAGE, &said);
    enum err e = fail(why, server_down ? ERR_UNAVAILABLE : ERR_UPSTREAM, "%.100s: %s%s%.110s", doing,
                      ldap_err2string(code), said && *said ? ": " : "", said ? said : "");
    ldap_memfree(said);
    return e;
}

/* --- connecting --- */

/* Returns a connected socket, or -1 and errno. */
static int socket_connect(const struct addrinfo *address, unsigned timeout_s)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), error = 0, ready;
    struct pollfd writable = { .fd = fd, .events = POLLOUT };
    if (fd < 0)
        return -1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
    if (connect(fd, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS)
        error = errno;
    else if ((ready = TEMP_FAILURE_RETRY(poll(&writable, 1, (int)timeout_s * 1000))) != 1)
        error = ready ? errno : ETIMEDOUT;
    else
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){ sizeof error });
    if (!error)
        return fd;
    close(fd);
    errno = error;
    return -1;
}

/* libldap would load all SASL plugins of the machine, which simple binds do not need. In the portable archive
 * they would be built for another C library. */
void directory_prepare(void)
{
    check(setenv("SASL_PATH", "/dev/null", 1) == 0);
}

/* The first call of libldap sets up its global state, without a lock. */
static void library_prepare(void)
{
    int version;
    ldap_get_option(NULL, LDAP_OPT_PROTOCOL_VERSION, &version);
}

/* Sets each option that matters, so that ldap.conf and the environment change nothing. */
static void options_set(struct connection *c)
{
    struct timeval timeout = { .tv_sec = c->directory->timeout_s };
    Sockbuf *socket_buffer = NULL;
    ldap_set_option(c->handle, LDAP_OPT_PROTOCOL_VERSION, &(int){ LDAP_VERSION3 });
    ldap_set_option(c->handle, LDAP_OPT_REFERRALS, LDAP_OPT_OFF); /* they lead to servers that nobody chose */
    ldap_set_option(c->handle, LDAP_OPT_DEREF, &(int){ LDAP_DEREF_NEVER });
    ldap_set_option(c->handle, LDAP_OPT_RESTART, LDAP_OPT_ON);
    /* The TLS handshake must wait in poll. libldap 2.5.13 does so with this option, 2.6.10 without it. */
    ldap_set_option(c->handle, LDAP_OPT_CONNECT_ASYNC,
                    LDAP_VENDOR_VERSION < 20609 ? LDAP_OPT_ON : LDAP_OPT_OFF);
    ldap_set_option(c->handle, LDAP_OPT_NETWORK_TIMEOUT, &timeout);
    ldap_set_option(c->handle, LDAP_OPT_TIMEOUT, &timeout);
    ldap_get_option(c->handle, LDAP_OPT_SOCKBUF, &socket_buffer);
    ber_sockbuf_ctrl(socket_buffer, LBER_SB_OPT_SET_MAX_INCOMING, &(ber_len_t){ MESSAGE_BYTES });
}

static enum err tcp_open(struct connection *c, struct why *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const struct directory_server *s = c->server;
    struct addrinfo *addresses;
    int fd = -1, error = 0;
    int code = getaddrinfo(s->host, s->port, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &addresses);
    if (code)
        return fail(why, ERR_UNAVAILABLE, "%.150s: %s", s->url, gai_strerror(code));
    for (const struct addrinfo *at = addresses; at && fd < 0; at = at->ai_next)
        if ((fd = socket_connect(at, c->directory->timeout_s)) < 0)
            error = errno;
    freeaddrinfo(addresses);
    if (fd < 0)
        return fail(why, ERR_UNAVAILABLE, "%.150s: %s", s->url, strerror(error));
    pthread_once(&once, library_prepare);
    if ((code = ldap_init_fd(fd, LDAP_PROTO_TCP, s->url, &c->handle))) {
        close(fd);
        return fail(why, ERR_UNAVAILABLE, "%.150s: %s", s->url, ldap_err2string(code));
    }
    options_set(c);
    return OK;
}

/* libldap uses GnuTLS in Debian 12 and OpenSSL in Debian 13. With GnuTLS it ignores the minimum version and
 * needs a priority string, which OpenSSL refuses. */
static void tls_minimum_version_set(LDAP *handle)
{
    char *package = NULL;
    ldap_set_option(handle, LDAP_OPT_X_TLS_PROTOCOL_MIN, &(int){ LDAP_OPT_X_TLS_PROTOCOL_TLS1_2 });
    ldap_get_option(handle, LDAP_OPT_X_TLS_PACKAGE, (void *)&package);
    if (!package || strcmp(package, "OpenSSL") != 0)
        ldap_set_option(handle, LDAP_OPT_X_TLS_CIPHER_SUITE, "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1");
    ldap_memfree(package);
}

static int tls_handshake(struct connection *c)
{
    Sockbuf *socket_buffer = NULL;
    int code = c->server->ldaps ? ldap_install_tls(c->handle) : ldap_start_tls_s(c->handle, NULL, NULL);
    /* Without LDAP_OPT_CONNECT_ASYNC, the handshake leaves the socket blocking. */
    ldap_get_option(c->handle, LDAP_OPT_SOCKBUF, (void *)&socket_buffer);
    ber_sockbuf_ctrl(socket_buffer, LBER_SB_OPT_SET_NONBLOCK, LBER_OPT_ON);
    return code;
}

static enum err tls_start(struct connection *c, struct why *why)
{
    const struct directory *d = c->directory;
    char room[PATH_MAX];
    const char *authorities = d->provider.ca_file ? d->provider.ca_file : client_system_bundle(room);
    const char *const files[] = { authorities, d->cert_file, d->key_file };
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (files[i] && access(files[i], R_OK) != 0)
            return fail(why, ERR_UNAVAILABLE, "cannot read %.150s: %s", files[i], strerror(errno));
    ldap_set_option(c->handle, LDAP_OPT_X_TLS_REQUIRE_CERT, &(int){ LDAP_OPT_X_TLS_HARD });
    ldap_set_option(c->handle, LDAP_OPT_X_TLS_REQUIRE_SAN, &(int){ LDAP_OPT_X_TLS_TRY });
    tls_minimum_version_set(c->handle);
    ldap_set_option(c->handle, LDAP_OPT_X_TLS_CACERTFILE, authorities);
    ldap_set_option(c->handle, LDAP_OPT_X_TLS_CERTFILE, d->cert_file);
    ldap_set_option(c->handle, LDAP_OPT_X_TLS_KEYFILE, d->key_file);
    if (ldap_set_option(c->handle, LDAP_OPT_X_TLS_NEWCTX, &(int){ 0 }))
        return fail(why, ERR_UNAVAILABLE,
                    "ca-file, client-cert-file or client-key-file is not a valid PEM file");
    int code = tls_handshake(c);
    if (code == LDAP_SUCCESS)
        return OK;
    /* GnuTLS gives libldap no usable text for a certificate that it does not trust. */
    const char *doing = "TLS failed; check ca-file, and that the certificate matches the host in url";

    if (code > 0)
        doing = "the server rejected StartTLS";
    else if (code == LDAP_TIMEOUT)
        doing = "the TLS handshake did not complete";
    (void)err_from_ldap(c, code, doing, why);
    return ERR_UNAVAILABLE; /* the next server may do better; plain text is never tried */
}

/* --- binding --- */

/* Active Directory has one result code for all refusals, and gives the reason in its text: the time of day,
 * the workstation, an expired password, a disabled or expired account, a password that must change, a
 * lock. */
static bool server_blames_account(struct connection *c)
{
    static const char *const reasons[] = { "data 530,", "data 531,", "data 532,", "data 533,",
                                           "data 701,", "data 773,", "data 775," };
    char *text = NULL;
    bool found = false;
    ldap_get_option(c->handle, LDAP_OPT_DIAGNOSTIC_MESSAGE, (void *)&text);
    for (size_t i = 0; text && !found && i < sizeof reasons / sizeof *reasons; i++)
        found = strstr(text, reasons[i]) != NULL;
    ldap_memfree(text);
    return found;
}

enum err connection_bind(struct connection *c, const char *dn, const char *password, struct why *why)
{
    struct berval secret = { .bv_len = password ? strlen(password) : 0, .bv_val = (char *)password };
    /* A server may take a DN without a password, or the reverse, as an anonymous bind and report success
     * (RFC 4513 §5.1.2). */
    if (dn && (!*dn || !secret.bv_len))
        return fail(why, ERR_UNAUTHORIZED, "the password is empty");
    int code = ldap_sasl_bind_s(c->handle, dn, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
    enum err e = err_from_ldap(c, code, arena_printf(c->arena, "bind as %s", dn ? dn : "anonymous"), why);
    /* 389 Directory Server reports locked and disabled accounts with these codes. */
    if (code == LDAP_CONSTRAINT_VIOLATION || code == LDAP_UNWILLING_TO_PERFORM)
        return ERR_FORBIDDEN;
    if (code == LDAP_INVALID_CREDENTIALS || code == LDAP_INAPPROPRIATE_AUTH)
        return server_blames_account(c) ? ERR_FORBIDDEN : ERR_UNAUTHORIZED;
    return e;
}

enum err connection_bind_service(struct connection *c, struct why *why)
{
    enum err e = connection_bind(c, c->directory->bind_dn, c->directory->bind_password, why);
    /* A refusal of the service account says nothing about the user. */
    return e == ERR_UNAUTHORIZED || e == ERR_FORBIDDEN ? ERR_UPSTREAM : e;
}

/* --- several servers --- */

/* When a server has last failed, by the hash of its URL. For a while it is tried last, so that not every
 * sign-in waits for its timeout. */
static _Atomic uint64_t shunned_until_ms[SHUNNED];

static _Atomic uint64_t *shunned_of(const struct directory_server *s)
{
    return &shunned_until_ms[hash_text(s->url) % SHUNNED];
}

static enum err server_visit(struct connection *c, directory_talk *talk, void *arg, struct why *why)
{
    const struct directory *d = c->directory;
    c->base_problem = (struct why){ "" };
    enum err e = step_note(c, "connect", tcp_open(c, why), why, c->server->url);
    if (!e && (c->server->ldaps || d->start_tls))
        e = step_note(c, "tls", tls_start(c, why), why,
                      "the certificate is trusted and matches the host name");
    if (!e)
        e = step_note(c, "bind", connection_bind_service(c, why), why, d->bind_dn ? d->bind_dn : "anonymous");
    if (!e)
        e = talk(c, arg, why);
    if (c->handle)
        ldap_unbind_ext(c->handle, NULL, NULL);
    c->handle = NULL;
    return e;
}

enum err directory_visit(struct connection *c, directory_talk *talk, void *arg, struct why *why)
{
    const struct directory *d = c->directory;
    const struct directory_server *order[DIRECTORY_LIST] = { NULL };
    unsigned front = 0, back = d->server_count;
    enum err e = fail(why, ERR_UNAVAILABLE, "'url' does not specify an LDAP server");
    for (unsigned i = 0; i < d->server_count; i++)
        order[!c->steps && clock_mono_ms() < *shunned_of(&d->servers[i]) ? --back : front++] = &d->servers[i];
    for (unsigned i = 0; i < DIRECTORY_LIST && order[i] && e == ERR_UNAVAILABLE; i++) {
        c->server = order[i];
        e = server_visit(c, talk, arg, why);
        if (c->steps) /* a test of other settings must not change how sign-ins run */
            continue;
        *shunned_of(c->server) = e == ERR_UNAVAILABLE ? clock_mono_ms() + SHUN_MS : 0;
        if (e == ERR_UNAVAILABLE) {
            directory_count(DIRECTORY_SERVER_FAILED);
            log_warn("auth", "the directory server %s is unavailable: %s", c->server->url, why->text);
        }
    }
    return e;
}

/* --- searching --- */

struct entry {
    struct connection *connection;
    LDAPMessage *message;
};

const char *entry_dn(const struct entry *entry)
{
    char *dn = ldap_get_dn(entry->connection->handle, entry->message);
    const char *copy = arena_strdup(entry->connection->arena, dn ? dn : "");
    ldap_memfree(dn);
    return copy;
}

unsigned entry_values(const struct entry *entry, const char *attribute, struct entry_value **ret)
{
    struct arena *a = entry->connection->arena;
    struct berval **values = ldap_get_values_len(entry->connection->handle, entry->message, attribute);
    unsigned count = (unsigned)ldap_count_values_len(values);
    *ret = arena_alloc(a, (count + 1) * sizeof **ret);
    for (unsigned i = 0; i < count; i++) {
        char *bytes = arena_alloc(a, values[i]->bv_len + 1);
        if (values[i]->bv_len)
            memcpy(bytes, values[i]->bv_val, values[i]->bv_len);
        (*ret)[i] = (struct entry_value){ bytes, values[i]->bv_len };
    }
    ldap_value_free_len(values);
    return count;
}

bool entry_is_cut(const struct entry *entry, const char *attribute)
{
    LDAP *handle = entry->connection->handle;
    const char *ranged = arena_printf(entry->connection->arena, "%s;range=", attribute);
    BerElement *position = NULL;
    bool cut = false;
    for (char *name = ldap_first_attribute(handle, entry->message, &position); name;
         name = ldap_next_attribute(handle, entry->message, position)) {
        cut = cut || strncasecmp(name, ranged, strlen(ranged)) == 0;
        ldap_memfree(name);
    }
    ber_free(position, 0);
    return cut;
}

/* Replaces `cookie` by the one for the next page (RFC 2696), which is empty after the last page. */
static void cookie_advance(struct connection *c, LDAPMessage *result, struct berval *cookie)
{
    LDAPControl **controls = NULL, *page;
    struct berval next = { 0 };
    ber_int_t estimate;
    ldap_parse_result(c->handle, result, NULL, NULL, NULL, NULL, &controls, 0);
    if ((page = ldap_control_find(LDAP_CONTROL_PAGEDRESULTS, controls, NULL)))
        ldap_parse_pageresponse_control(c->handle, page, &estimate, &next);
    cookie->bv_len = next.bv_len;
    cookie->bv_val = next.bv_len ? arena_memdup(c->arena, next.bv_val, next.bv_len) : NULL;
    ber_memfree(next.bv_val);
    ldap_controls_free(controls);
}

static enum err page_read(struct connection *c, const struct search *s, struct berval *cookie,
                          struct why *why)
{
    struct timeval timeout = { .tv_sec = c->directory->timeout_s };
    LDAPControl *controls[2] = { NULL };
    LDAPMessage *result = NULL;
    if (!s->most)
        ldap_create_page_control(c->handle, PAGE_ENTRIES, cookie, 0, &controls[0]);
    int code = ldap_search_ext_s(c->handle, s->base, s->base_only ? LDAP_SCOPE_BASE : LDAP_SCOPE_SUBTREE,
                                 s->filter, (char **)s->attributes, 0, s->most ? NULL : controls, NULL,
                                 &timeout, (int)s->most, &result);
    /* Fewer entries than we asked for mean that the server's own limit has cut the answer. */
    if (code == LDAP_SIZELIMIT_EXCEEDED && s->most && ldap_count_entries(c->handle, result) >= (int)s->most)
        code = LDAP_SUCCESS;
    if (s->base_only && (code == LDAP_NO_SUCH_OBJECT || code == LDAP_REFERRAL))
        code = LDAP_SUCCESS;
    enum err e = err_from_ldap(c, code, arena_printf(c->arena, "search in %s", s->base), why);
    if (s->ret_no_base)
        *s->ret_no_base = code == LDAP_NO_SUCH_OBJECT;
    unsigned left = s->most ? s->most : UINT_MAX; /* Samba ignores the size limit */
    /* ldap_first_entry passes over the references that Active Directory adds to searches from the root. */
    for (LDAPMessage *m = e ? NULL : ldap_first_entry(c->handle, result); m && !e && left;
         m = ldap_next_entry(c->handle, m), left--)
        e = s->on_entry(c, &(struct entry){ c, m }, s->arg, why);
    if (!e && !s->most)
        cookie_advance(c, result, cookie);
    ldap_control_free(controls[0]);
    ldap_msgfree(result);
    return e;
}

enum err connection_search(struct connection *c, const struct search *s, struct why *why)
{
    struct berval cookie = { 0 };
    for (unsigned page = 0; page < PAGES; page++) {
        enum err e = page_read(c, s, &cookie, why);
        if (e || !cookie.bv_len)
            return e;
    }
    return fail(why, ERR_UPSTREAM, "the LDAP search in %.150s returned more than %d pages of results",
                s->base, PAGES);
}
