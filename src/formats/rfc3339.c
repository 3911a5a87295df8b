/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rfc3339.c: parses the timestamps in package indexes (RFC 3339 §5.6). Without sscanf, because an
 * index can have a hundred thousand of them. */
#include "src/formats/rfc3339.h"

#include <stdbool.h>
#include <string.h>
#include <time.h>

static bool digits(const char **at, int count, int *ret)
{
    *ret = 0;
    for (; count > 0; count--, (*at)++) {
        if (**at < '0' || **at > '9')
            return false;
        *ret = *ret * 10 + (**at - '0');
    }
    return true;
}

/* "", "Z" or "+01:00". */
static bool offset_read(const char *at, int64_t *ret_ms)
{
    int sign = *at == '+' ? 1 : -1, hours, minutes;

    *ret_ms = 0;
    if (!*at || strcmp(at, "Z") == 0 || strcmp(at, "z") == 0)
        return true;
    if (*at != '+' && *at != '-')
        return false;
    at++;
    if (!digits(&at, 2, &hours))
        return false;
    at += *at == ':'; /* servers for Conan write "+0000", as ISO 8601 allows */
    if (!digits(&at, 2, &minutes))
        return false;
    *ret_ms = sign * (hours * 60 + minutes) * INT64_C(60000);
    return !*at;
}

int64_t rfc3339_ms(const char *text)
{
    static const char *const marks[] = { "-", "-", "Tt ", ":", ":" };
    static const int limits[] = { 9999, 12, 31, 23, 59, 60 };
    int v[6], fraction = 0, scale = 100;
    int64_t offset_ms;

    for (int i = 0; text && i < 6; i++)
        if (!digits(&text, i ? 2 : 4, &v[i]) || v[i] > limits[i] ||
            (i < 5 && (!*text || !strchr(marks[i], *text++))))
            return 0;
    if (!text || !v[1] || !v[2])
        return 0;
    if (*text == '.')
        for (text++; *text >= '0' && *text <= '9'; text++, scale /= 10)
            fraction += (*text - '0') * scale;
    if (!offset_read(text, &offset_ms))
        return 0;
    struct tm tm = { .tm_year = v[0] - 1900,
                     .tm_mon = v[1] - 1,
                     .tm_mday = v[2],
                     .tm_hour = v[3],
                     .tm_min = v[4],
                     .tm_sec = v[5] };
    int64_t ms = (int64_t)timegm(&tm) * 1000 + fraction - offset_ms;
    return ms > 0 ? ms : 0;
}
