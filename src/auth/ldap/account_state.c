/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from an entry whether its account is disabled, expired or locked. The attributes of all products
 * count with every schema and filter. A missing or unreadable value means that the account is active. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "pantera/base/clock.h"
#include "src/auth/ldap/directory.h"

enum { ACCOUNT_DISABLED_BIT = 2, DAY_S = 86400, FILETIME_PER_S = 10000000 };
#define FILETIME_1970_S 11644473600LL /* a FILETIME counts from 1601 */
#define LOCKED_FOR_GOOD "000001010000"

/* 0: the text is not a number. */
static int64_t number_read(const char *text)
{
    char *end;
    int64_t number = strtoll(text, &end, 10);
    return *end ? 0 : number;
}

static enum account_state ends_at(int64_t time_s)
{
    return time_s <= clock_wall_ms() / 1000 ? ACCOUNT_EXPIRED : ACCOUNT_ACTIVE;
}

static enum account_state by_control_bits(const char *value)
{
    return number_read(value) & ACCOUNT_DISABLED_BIT ? ACCOUNT_DISABLED : ACCOUNT_ACTIVE;
}

static enum account_state by_switch(const char *value)
{
    return strcasecmp(value, "true") == 0 ? ACCOUNT_DISABLED : ACCOUNT_ACTIVE;
}

static enum account_state by_lock_time(const char *value)
{
    return strncmp(value, LOCKED_FOR_GOOD, strlen(LOCKED_FOR_GOOD)) == 0 ? ACCOUNT_DISABLED : ACCOUNT_LOCKED;
}

static enum account_state by_filetime(const char *value)
{
    int64_t filetime = number_read(value);
    return filetime > 0 ? ends_at(filetime / FILETIME_PER_S - FILETIME_1970_S) : ACCOUNT_ACTIVE;
}

static enum account_state by_day(const char *value)
{
    int64_t day = number_read(value);
    return day > 0 && day < INT32_MAX ? ends_at(day * DAY_S) : ACCOUNT_ACTIVE;
}

/* RFC 4517 §3.3.13: minutes, seconds and a fraction are optional. */
static enum account_state by_generalized_time(const char *value)
{
    char digits[] = "00000000000000";
    size_t length = strspn(value, "0123456789");
    struct tm date = { 0 }, zone = { 0 };
    if (length < strlen("YYYYMMDDHH") || length >= sizeof digits)
        return ACCOUNT_ACTIVE;
    memcpy(digits, value, length);
    if (!strptime(digits, "%Y%m%d%H%M%S", &date) || !strptime(value + strcspn(value, "Z+-"), "%z", &zone))
        return ACCOUNT_ACTIVE;
    return ends_at(timegm(&date) - zone.tm_gmtoff);
}

static const struct {
    const char *attribute;
    enum account_state (*read)(const char *value);
} signs[STATE_ATTRIBUTES] = {
    { "userAccountControl", by_control_bits },         /* Active Directory */
    { "accountExpires", by_filetime },                 /* Active Directory */
    { "msDS-UserAccountDisabled", by_switch },         /* AD LDS */
    { "pwdAccountLockedTime", by_lock_time },          /* OpenLDAP's ppolicy */
    { "pwdEndTime", by_generalized_time },             /* OpenLDAP's ppolicy */
    { "shadowExpire", by_day },                        /* RFC 2307 */
    { "nsAccountLock", by_switch },                    /* 389 Directory Server, FreeIPA */
    { "krbPrincipalExpiration", by_generalized_time }, /* FreeIPA */
};

void account_state_attributes(const char *ret[STATE_ATTRIBUTES])
{
    for (unsigned i = 0; i < STATE_ATTRIBUTES; i++)
        ret[i] = signs[i].attribute;
}

enum account_state account_state_of(const struct entry *entry, const char **ret_attribute)
{
    enum account_state worst = ACCOUNT_ACTIVE;
    for (unsigned i = 0; i < STATE_ATTRIBUTES; i++) {
        struct entry_value *value;
        if (!entry_values(entry, signs[i].attribute, &value))
            continue;
        enum account_state account_state = signs[i].read(value->bytes);
        if (account_state > worst) {
            worst = account_state;
            *ret_attribute = signs[i].attribute;
        }
    }
    return worst;
}
