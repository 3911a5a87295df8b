/* SPDX-License-Identifier: Apache-2.0 */
/* The text forms of LDAP: URLs, DNs, attribute names, filters and GUIDs. No network. */
#include <ctype.h>
#include <ldap.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/unicode.h"
#include "pantera/base/url.h"
#include "src/auth/ldap/directory.h"

#define DIGITS "0123456789"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS
enum { FILTER_DEPTH = 16 };

bool server_parse(struct arena *a, const char *url, struct directory_server *ret)
{
    struct url_parts parts = url_parts(a, url);
    bool ldaps = strcmp(parts.scheme, "ldaps") == 0;

    if (!ldaps && strcmp(parts.scheme, "ldap") != 0)
        return false;
    /* libldap reads the URL too, so it must have nothing that two parsers could read differently. */
    if (url[strspn(url, ALPHANUMERIC ".-_:/[]")] || strlen(parts.rest) > strlen("/") ||
        strcmp(parts.port, "0") == 0)
        return false;
    const char *default_port = ldaps ? "636" : "389";
    *ret = (struct directory_server){ url, parts.host, *parts.port ? parts.port : default_port, ldaps };
    return true;
}

const char *dn_normalise(struct arena *a, const char *dn)
{
    char *pretty = NULL;
    if (ldap_dn_normalize(dn, LDAP_DN_FORMAT_LDAP, &pretty, LDAP_DN_FORMAT_LDAPV3 | LDAP_DN_PRETTY))
        return NULL;
    const char *text =
        pretty && *pretty && utf8_valid(pretty, strlen(pretty)) ? unicode_lower(a, pretty) : NULL;
    ldap_memfree(pretty);
    return text;
}

bool attribute_valid(const char *name)
{
    return *name && !name[strspn(name, ALPHANUMERIC "-.")];
}

/* --- filters --- */

/* Skips `attribute=value` and its variants. NULL: the text is something else. */
static const char *comparison_skip(const char *at)
{
    size_t length = strspn(at, ALPHANUMERIC "-.;:");
    at += length;
    at += *at && strchr("<>~", *at);
    if (!length || *at != '=')
        return NULL;
    for (at++; *at && *at != '(' && *at != ')'; at++)
        if (*at == '\\' && !(isxdigit((unsigned char)at[1]) && isxdigit((unsigned char)at[2])))
            return NULL;
    return at;
}

static const char *filter_skip(const char *at, unsigned depth)
{
    if (*at++ != '(' || depth > FILTER_DEPTH)
        return NULL;
    if (*at == '!') {
        at = filter_skip(at + 1, depth + 1);
    } else if (*at == '&' || *at == '|') {
        at = filter_skip(at + 1, depth + 1);
        while (at && *at == '(')
            at = filter_skip(at, depth + 1);
    } else {
        at = comparison_skip(at);
    }
    return at && *at == ')' ? at + 1 : NULL;
}

bool filter_valid(const char *filter)
{
    const char *end = filter_skip(filter, 0);
    return end && !*end;
}

const char *filter_equal(struct arena *a, const char *attribute, const void *value, size_t size)
{
    const unsigned char *bytes = value;
    struct strbuf filter = strbuf_in(a);
    strbuf_printf(&filter, "(%s=", attribute);
    for (size_t i = 0; i < size; i++)
        strbuf_printf(&filter,
                      bytes[i] < ' ' || bytes[i] > '~' || strchr("*()\\", bytes[i]) ? "\\%02x" : "%c",
                      bytes[i]);
    strbuf_puts(&filter, ")");
    return filter.text;
}

/* --- GUIDs: the first three fields are little-endian --- */

static const unsigned char guid_order[16] = { 3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15 };

static bool dash_before(unsigned byte)
{
    return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

const char *guid_format(struct arena *a, const unsigned char bytes[16])
{
    struct strbuf text = strbuf_in(a);
    for (unsigned i = 0; i < 16; i++)
        strbuf_printf(&text, "%s%02x", dash_before(i) ? "-" : "", bytes[guid_order[i]]);
    return text.text;
}

bool guid_parse(const char *text, unsigned char ret[16])
{
    if (strlen(text) != 36)
        return false;
    for (unsigned i = 0; i < 16; i++, text += 2)
        if ((dash_before(i) && *text++ != '-') || !hex_decode(text, 2, &ret[guid_order[i]]))
            return false;
    return true;
}
