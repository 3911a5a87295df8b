/* SPDX-License-Identifier: Apache-2.0 */
/* Clocks and date formats. All times are UTC. */
#include "pantera/base/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

uint64_t clock_mono_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_BOOTTIME, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

uint64_t clock_mono_ms(void)
{
    return clock_mono_us() / 1000;
}

static uint64_t started_ms;

static void __attribute__((constructor)) note_start(void)
{
    started_ms = clock_mono_ms();
}

uint64_t clock_uptime_ms(void)
{
    return clock_mono_ms() - started_ms;
}

static int64_t wall_offset_ms;

int64_t clock_wall_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000 + wall_offset_ms;
}

void clock_wall_follow(int64_t wall_ms)
{
    wall_offset_ms += wall_ms - clock_wall_ms();
}

char *clock_rfc3339(int64_t wall_ms, char ret_text[32])
{
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm tm;
    gmtime_r(&seconds, &tm);
    strftime(ret_text, 32, "%Y-%m-%dT%H:%M:%SZ", &tm);
    return ret_text;
}

char *clock_rfc3339_ms(int64_t wall_ms, char ret_text[32])
{
    char seconds[32];

    snprintf(ret_text, 32, "%.19s.%03uZ", clock_rfc3339(wall_ms, seconds),
             (unsigned)((uint64_t)wall_ms % 1000));
    return ret_text;
}

static void digits_put(char *at, int count, unsigned number)
{
    for (; count-- > 0; number /= 10)
        at[count] = (char)('0' + number % 10);
}

/* Every download needs this, and strftime would take a hundredth of a cached one's time. */
char *clock_http_date(int64_t wall_ms, char ret_text[32])
{
    static const char form[] = "Sun, 06 Nov 1994 08:49:37 GMT";
    static const char days[7][4] = { "Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat" };
    static const char months[12][4] = { "Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                        "Jul", "Aug", "Sep", "Oct", "Nov", "Dec" };
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm tm;

    gmtime_r(&seconds, &tm);
    memcpy(ret_text, form, sizeof form);
    memcpy(ret_text, days[tm.tm_wday], 3);
    digits_put(ret_text + 5, 2, (unsigned)tm.tm_mday);
    memcpy(ret_text + 8, months[tm.tm_mon], 3);
    digits_put(ret_text + 12, 4, (unsigned)(tm.tm_year + 1900));
    digits_put(ret_text + 17, 2, (unsigned)tm.tm_hour);
    digits_put(ret_text + 20, 2, (unsigned)tm.tm_min);
    digits_put(ret_text + 23, 2, (unsigned)tm.tm_sec);
    return ret_text;
}

/* The three forms of RFC 9110 §5.6.7. The program sets no locale, so strptime reads English names. */
static bool http_date_read(const char *text, struct tm *ret)
{
    static const char *const forms[] = { "%a, %d %b %Y %T GMT", "%a, %d-%b-%y %T GMT", "%a %b %d %T %Y" };

    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        *ret = (struct tm){ 0 };
        const char *end = strptime(text, forms[i], ret);
        if (end && !*end)
            return true;
    }
    return false;
}

bool clock_parse_http_date(const char *text, int64_t *ret_wall_ms)
{
    struct tm tm;

    /* strptime reads "94" as the year 94 where four digits belong. */
    if (!http_date_read(text, &tm) || tm.tm_year + 1900 < 1000 || tm.tm_sec > 60)
        return false;
    int day = tm.tm_mday;
    if (tm.tm_sec == 60) /* a leap second, which system clocks do not have */
        tm.tm_sec = 59;
    time_t seconds = timegm(&tm);
    if (tm.tm_mday != day) /* no such day, like the 30th of February */
        return false;
    *ret_wall_ms = (int64_t)seconds * 1000;
    return true;
}

/* --- RFC 3339, without sscanf, because an index can have a hundred thousand times --- */

struct scanned {
    struct tm tm;
    int ms, offset_minutes;
    char mark; /* between date and time; 0: there is no time */
    bool has_offset;
    bool lacks_colon; /* in the offset: servers for Conan write "+0000", as ISO 8601 allows */
};

/* Reads a number of `count` digits up to `most`, and then the character `next` unless that is 0. */
static bool number_scan(const char **at, int count, int most, char next, int *ret)
{
    for (*ret = 0; count > 0; count--, (*at)++) {
        if (**at < '0' || **at > '9')
            return false;
        *ret = *ret * 10 + (**at - '0');
    }
    return *ret <= most && (!next || *(*at)++ == next);
}

static bool time_scan(const char *at, struct scanned *ret)
{
    struct tm *tm = &ret->tm;
    int hours, minutes;

    *ret = (struct scanned){ .ms = 0 };
    if (!number_scan(&at, 4, 9999, '-', &tm->tm_year) || !number_scan(&at, 2, 12, '-', &tm->tm_mon) ||
        !number_scan(&at, 2, 31, 0, &tm->tm_mday) || !tm->tm_mon || !tm->tm_mday)
        return false;
    tm->tm_year -= 1900;
    tm->tm_mon--;
    ret->mark = *at++;
    if (!ret->mark)
        return true;
    if (!strchr("Tt ", ret->mark) || !number_scan(&at, 2, 23, ':', &tm->tm_hour) ||
        !number_scan(&at, 2, 59, ':', &tm->tm_min) || !number_scan(&at, 2, 60, 0, &tm->tm_sec))
        return false;
    if (*at == '.')
        for (int scale = 100; *++at >= '0' && *at <= '9'; scale /= 10)
            ret->ms += (*at - '0') * scale;
    ret->has_offset = *at != 0;
    if (*at != '+' && *at != '-')
        return !*at || ((*at | 0x20) == 'z' && !at[1]);
    int sign = *at++ == '-' ? -1 : 1;
    if (!number_scan(&at, 2, 23, 0, &hours))
        return false;
    ret->lacks_colon = *at != ':';
    at += !ret->lacks_colon;
    if (!number_scan(&at, 2, 59, 0, &minutes))
        return false;
    ret->offset_minutes = sign * (hours * 60 + minutes);
    return !*at;
}

bool clock_parse_rfc3339(const char *text, int64_t *ret_wall_ms)
{
    struct scanned s;
    if (!time_scan(text, &s) || (s.mark && !s.has_offset) || s.lacks_colon)
        return false;
    int day = s.tm.tm_mday;
    if (s.tm.tm_sec == 60)
        s.tm.tm_sec = 59;
    time_t seconds = timegm(&s.tm);
    if (s.tm.tm_mday != day)
        return false;
    *ret_wall_ms = ((int64_t)seconds - s.offset_minutes * 60) * 1000; /* without parts of a second */
    return true;
}

int64_t rfc3339_ms(const char *text)
{
    struct scanned s;
    if (!text || !time_scan(text, &s) || !s.mark)
        return 0;
    int64_t ms = ((int64_t)timegm(&s.tm) - s.offset_minutes * 60) * 1000 + s.ms;
    return ms > 0 ? ms : 0;
}
