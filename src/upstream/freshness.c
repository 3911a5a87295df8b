/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from its headers how long a shared cache may use a response without asking again (RFC 9111 §4.2). */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "src/upstream/internal.h"

/* RFC 9111 §1.2.2: larger numbers count as this one, and an invalid number makes the response stale. */
#define SECONDS_MAX 2147483648LL

static int64_t seconds_parse_ms(const char *text)
{
    long long seconds = strtoll(text + (*text == '"'), NULL, 10);

    return (seconds < 0 ? 0 : seconds < SECONDS_MAX ? seconds : SECONDS_MAX) * 1000;
}

/* Returns what follows the directive's name, or NULL. */
static const char *directive_find(const char *list, const char *name)
{
    size_t length = strlen(name);

    for (const char *at = list; *(at += strspn(at, ", \t")); at += strcspn(at, ","))
        if (strncasecmp(at, name, length) == 0 && strchr("=, \t", at[length]))
            return at + length;
    return NULL;
}

/* With a list of field names, no-cache and private are only about those fields. */
static bool forbids_reuse(const char *list, const char *name)
{
    const char *rest = directive_find(list, name);

    return rest && *rest != '=';
}

static int64_t stated_lifetime_ms(const struct caching_headers *h, int64_t now_ms)
{
    const char *list = h->cache_control ? h->cache_control : "";
    const char *max_age = directive_find(list, "s-maxage");
    int64_t expires_ms, date_ms;

    if (forbids_reuse(list, "no-store") || forbids_reuse(list, "no-cache") || forbids_reuse(list, "private"))
        return 0;
    if (max_age || (max_age = directive_find(list, "max-age")))
        return seconds_parse_ms(max_age + (*max_age == '='));
    if (!h->expires)
        return LIFETIME_UNKNOWN;
    if (!h->date || !clock_parse_http_date(h->date, &date_ms))
        date_ms = now_ms;
    return clock_parse_http_date(h->expires, &expires_ms) && expires_ms > date_ms ? expires_ms - date_ms : 0;
}

int64_t lifetime_parse(const struct caching_headers *h, int64_t now_ms)
{
    int64_t lifetime_ms = stated_lifetime_ms(h, now_ms), age_ms = h->age ? seconds_parse_ms(h->age) : 0;

    if (lifetime_ms == LIFETIME_UNKNOWN)
        return lifetime_ms;
    return lifetime_ms > age_ms ? lifetime_ms - age_ms : 0;
}

bool vary_has_accept(const char *vary)
{
    return vary && (directive_find(vary, "accept") || directive_find(vary, "*"));
}
