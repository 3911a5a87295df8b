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

/* Not from strftime, whose names depend on the locale. */
static const char days[7][4] = { "Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat" };
static const char months[12][4] = { "Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                    "Jul", "Aug", "Sep", "Oct", "Nov", "Dec" };

static void digits_put(char *at, unsigned count, int value)
{
    for (unsigned rest = (unsigned)value; count > 0; rest /= 10)
        at[--count] = (char)('0' + rest % 10);
}

char *clock_rfc3339_ms(int64_t wall_ms, char ret_text[32])
{
    char seconds[32];

    snprintf(ret_text, 32, "%.19s.%03uZ", clock_rfc3339(wall_ms, seconds),
             (unsigned)((uint64_t)wall_ms % 1000));
    return ret_text;
}

char *clock_http_date(int64_t wall_ms, char ret_text[32])
{
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm tm;
    gmtime_r(&seconds, &tm);
    memcpy(ret_text, "DAY, 00 MON 0000 00:00:00 GMT", 30); /* each download has one, and printf is slow */
    memcpy(ret_text, days[tm.tm_wday % 7], 3);
    digits_put(ret_text + 5, 2, tm.tm_mday);
    memcpy(ret_text + 8, months[tm.tm_mon % 12], 3);
    digits_put(ret_text + 12, 4, tm.tm_year + 1900);
    digits_put(ret_text + 17, 2, tm.tm_hour);
    digits_put(ret_text + 20, 2, tm.tm_min);
    digits_put(ret_text + 23, 2, tm.tm_sec);
    return ret_text;
}

static int month_of(const char *name)
{
    for (int i = 0; i < 12; i++)
        if (strcmp(name, months[i]) == 0)
            return i;
    return -1;
}

/* Matches a text with a shape: 'a' is a letter, '0' a digit, '_' a digit or a blank; other
 * characters stand for themselves. Needed because sscanf alone also accepts signs, blanks and
 * short numbers. */
static bool has_shape(const char *text, const char *shape)
{
    for (; *shape; shape++, text++) {
        bool digit = *text >= '0' && *text <= '9';
        bool letter = (*text | 32) >= 'a' && (*text | 32) <= 'z';
        if (*shape == 'a'   ? !letter
            : *shape == '0' ? !digit
            : *shape == '_' ? !digit && *text != ' '
                            : *text != *shape)
            return false;
    }
    return *text == 0;
}

static bool read_http_date(const char *text, struct tm *tm, char month[4])
{
    if (has_shape(text, "aaa, 00 aaa 0000 00:00:00 GMT")) /* IMF-fixdate */
        return sscanf(text + 5, "%2d %3s %4d %2d:%2d:%2d", &tm->tm_mday, month, &tm->tm_year, &tm->tm_hour,
                      &tm->tm_min, &tm->tm_sec) == 6;
    if (has_shape(text, "aaa aaa _0 00:00:00 0000")) /* asctime */
        return sscanf(text + 4, "%3s %2d %2d:%2d:%2d %4d", month, &tm->tm_mday, &tm->tm_hour, &tm->tm_min,
                      &tm->tm_sec, &tm->tm_year) == 6;
    const char *comma = strchr(text, ','); /* rfc850-date, with the full name of the day */
    if (!comma || comma - text < 6 || comma - text > 9 || !has_shape(comma, ", 00-aaa-00 00:00:00 GMT") ||
        sscanf(comma + 2, "%2d-%3[A-Za-z]-%2d %2d:%2d:%2d", &tm->tm_mday, month, &tm->tm_year, &tm->tm_hour,
               &tm->tm_min, &tm->tm_sec) != 6)
        return false;
    tm->tm_year += tm->tm_year < 70 ? 2000 : 1900; /* RFC 9110: not over 50 years ahead */
    return true;
}

bool clock_parse_http_date(const char *text, int64_t *ret_wall_ms)
{
    char month[4];
    struct tm tm = { 0 };
    if (!read_http_date(text, &tm, month))
        return false;
    tm.tm_year -= 1900;
    tm.tm_mon = month_of(month);
    int day = tm.tm_mday;
    if (tm.tm_mon < 0 || tm.tm_hour > 23 || tm.tm_min > 59 || tm.tm_sec > 60)
        return false;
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
