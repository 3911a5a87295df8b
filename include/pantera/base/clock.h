/* SPDX-License-Identifier: Apache-2.0 */
/* Clocks and date formats. clock_mono_ms also counts the time
 * while the machine sleeps (CLOCK_BOOTTIME), because leases depend on it: a node that was
 * suspended must see that its lease is over. clock_wall_ms can jump, so nothing that must be
 * safe may depend on it. */
#ifndef PANTERA_CLOCK_H
#define PANTERA_CLOCK_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/err.h"

uint64_t clock_mono_ms(void);
uint64_t clock_mono_us(void);
uint64_t clock_uptime_ms(void); /* since the process started */
int64_t clock_wall_ms(void);    /* since 1970 UTC */
/* For a process with one thread: from now on clock_wall_ms continues from the time of another process. */
void clock_wall_follow(int64_t wall_ms);

/* RFC 3339 UTC to the second ("2026-03-22T10:00:00Z"); needs 21 bytes. */
char *clock_rfc3339(int64_t wall_ms, char ret_text[32]);
/* This form has milliseconds: "2026-03-22T10:00:00.250Z". */
char *clock_rfc3339_ms(int64_t wall_ms, char ret_text[32]);
/* RFC 9110 §5.6.7 IMF-fixdate; needs 30 bytes. */
char *clock_http_date(int64_t wall_ms, char ret_text[32]);
/* All three forms of RFC 9110 §5.6.7; false if none. */
bool clock_parse_http_date(const char *text, int64_t *ret_wall_ms);
/* RFC 3339: a date (meaning 00:00 UTC), or a date and a time with Z or an offset; false if
 * neither. */
bool clock_parse_rfc3339(const char *text, int64_t *ret_wall_ms);
/* For the times in indexes, also with a blank for the T, and without an offset. 0: not a time, or NULL. */
int64_t rfc3339_ms(const char *text);

/* The earlier of two deadlines, of which 0 means "never". */
static inline int64_t clock_earlier(int64_t a_ms, int64_t b_ms)
{
    return !a_ms || (b_ms && b_ms < a_ms) ? b_ms : a_ms;
}

#endif
