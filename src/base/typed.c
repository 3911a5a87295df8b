/* SPDX-License-Identifier: Apache-2.0 */
/* Parses durations, sizes and words (pantera/base/typed.h). A quantity is a number and a unit from a table;
 * a duration is a row of quantities. */
#include "pantera/base/typed.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define SPACES " \t\r\n"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DURATION_MAX (1LL << 53) /* sums of times cannot overflow, and JavaScript reads them exactly */

#define SECOND 1000LL
#define MINUTE (60 * SECOND)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)
#define MONTH (30 * DAY)

/* --- quantities --- */

struct unit {
    const char *names; /* between spaces, in any case */
    int64_t factor;
};

static const struct unit time_units[] = {
    { "ms msec millisecond milliseconds", 1 },
    { "s sec secs second seconds", SECOND },
    { "m min mins minute minutes", MINUTE },
    { "h hr hrs hour hours", HOUR },
    { "d day days", DAY },
    { "w wk wks week weeks", 7 * DAY },
    { "mo month months", MONTH },
    { "y yr yrs year years", 365 * DAY },
    { NULL, 0 },
};

static const struct unit size_units[] = {
    { "b byte bytes", 1 },   { "kb", 1000 },
    { "mb", 1000000 },       { "gb", 1000000000 },
    { "tb", 1000000000000 }, { "kib ki", 1LL << 10 },
    { "mib mi", 1LL << 20 }, { "gib gi", 1LL << 30 },
    { "tib ti", 1LL << 40 }, { NULL, 0 },
};

struct quantity {
    int64_t whole, thousandths;
    const char *unit;
    size_t unit_length;
};

static const char *after_spaces(const char *text)
{
    return text + strspn(text, SPACES);
}

static bool is_among(const char *names, const char *word, size_t length)
{
    for (const char *at = names; *at; at = after_spaces(at + strcspn(at, " ")))
        if (strcspn(at, " ") == length && strncasecmp(at, word, length) == 0)
            return true;
    return false;
}

/* 0: the table has no such unit. */
static int64_t factor_of(const struct unit *units, const struct quantity *q)
{
    while (units->names && !is_among(units->names, q->unit, q->unit_length))
        units++;
    return units->factor;
}

/* Reads a number with up to three decimals and the letters after it. Returns the rest, or NULL. */
static const char *quantity_read(const char *at, struct quantity *ret)
{
    *ret = (struct quantity){ 0 };
    if (!isdigit((unsigned char)*at))
        return NULL;
    for (; isdigit((unsigned char)*at); at++)
        if (__builtin_mul_overflow(ret->whole, 10, &ret->whole) ||
            __builtin_add_overflow(ret->whole, *at - '0', &ret->whole))
            return NULL;
    if (*at == '.') {
        at++;
        for (int64_t scale = 100; scale && isdigit((unsigned char)*at); scale /= 10)
            ret->thousandths += (*at++ - '0') * scale;
    }
    ret->unit = after_spaces(at);
    ret->unit_length = strspn(ret->unit, LETTERS);
    return ret->unit + ret->unit_length;
}

/* Adds the quantity to *sum. False: no unit, a fraction of the smallest unit, or an overflow. */
static bool quantity_add(const struct quantity *q, int64_t factor, int64_t *sum)
{
    int64_t part;

    return factor && (factor > 1 || !q->thousandths) && !__builtin_mul_overflow(q->whole, factor, &part) &&
           !__builtin_add_overflow(*sum, part, sum) &&
           !__builtin_add_overflow(*sum, q->thousandths * factor / 1000, sum);
}

/* --- durations --- */

struct duration {
    bool iso;      /* ISO 8601 */
    bool in_time;  /* after hours, or after ISO's T: M means minutes */
    bool doubt;    /* there was an M that can mean months too */
    bool is_wordy; /* the text is not in the short form */
    int64_t ms;
};

/* Adds one quantity. Returns the rest of the text, or NULL. */
static const char *duration_add(struct duration *d, const char *at)
{
    struct quantity q;

    if (d->iso && toupper((unsigned char)*at) == 'T') {
        d->in_time = true;
        return at + 1;
    }
    if (!quantity_read(at, &q))
        return NULL;
    if (d->iso && q.unit_length > 1) /* "P1DT2H": the T is not part of the unit */
        q.unit_length = 1;
    int64_t factor = factor_of(time_units, &q);
    if (factor == MINUTE && d->iso && !d->in_time)
        factor = MONTH;
    if (factor == MINUTE && q.unit_length == 1 && *q.unit == 'M' && !d->in_time)
        d->doubt = true;
    if (factor == SECOND) /* "5M30S" */
        d->doubt = false;
    d->in_time = d->in_time || factor == HOUR;
    d->is_wordy =
        d->is_wordy || factor >= MONTH || (q.unit_length > 1 && strncmp(q.unit, "ms", q.unit_length) != 0);
    return quantity_add(&q, factor, &d->ms) ? q.unit + q.unit_length : NULL;
}

static enum typed duration_read(const char *text, struct duration *ret)
{
    const char *at = after_spaces(text ? text : "");

    *ret = (struct duration){ .iso = toupper((unsigned char)*at) == 'P' };
    if (!text || !strpbrk(at, "0123456789"))
        return TYPED_BAD;
    ret->is_wordy = strpbrk(text, SPACES ".,pt") || (ret->iso && strpbrk(text, "mM") && !strchr(text, 'T'));
    for (at += ret->iso; at && *at;)
        if ((at = duration_add(ret, at)))
            at += strspn(at, ret->iso ? SPACES : SPACES ",");
    if (!at || ret->ms > DURATION_MAX)
        return TYPED_BAD;
    return ret->doubt ? TYPED_AMBIGUOUS : TYPED_GOOD;
}

enum typed typed_duration(const char *text, int64_t *ret_ms)
{
    struct duration d;
    enum typed result = duration_read(text, &d);

    if (result != TYPED_BAD)
        *ret_ms = d.ms;
    return result;
}

enum err typed_duration_check(const char *key, const char *text, int64_t least_ms, int64_t most_ms,
                              int64_t *ret_ms, struct why *why)
{
    char least[TYPED_DURATION_ROOM], most[TYPED_DURATION_ROOM];
    int64_t ms = 0;
    enum typed result = typed_duration(text, &ms);

    if (result == TYPED_AMBIGUOUS)
        return fail_input(why, key, "'%s' is ambiguous. " TYPED_DURATION_DOUBT, key);
    if (result == TYPED_BAD)
        return fail_input(why, key, "'%s' must be a duration like \"7d\", \"12 hours\" or \"PT30M\"", key);
    if (ms < least_ms || ms > most_ms)
        return fail_input(why, key, "'%s' must be a duration from %s to %s", key,
                          typed_duration_text(least_ms, least), typed_duration_text(most_ms, most));
    *ret_ms = ms;
    return OK;
}

char *typed_duration_text(int64_t ms, char ret_text[TYPED_DURATION_ROOM])
{
    static const struct unit units[] = {
        { "d", DAY }, { "h", HOUR }, { "m", MINUTE }, { "s", SECOND }, { "ms", 1 }
    };
    const struct unit *u = units;

    while (ms % u->factor)
        u++;
    (void)snprintf(ret_text, TYPED_DURATION_ROOM, "%lld%s", (long long)(ms / u->factor), u->names);
    return ret_text;
}

const char *typed_duration_stored(const char *text, char room[TYPED_DURATION_ROOM])
{
    struct duration d;

    return duration_read(text, &d) == TYPED_GOOD && d.is_wordy ? typed_duration_text(d.ms, room) : text;
}

/* --- sizes --- */

enum typed typed_size(const char *text, int64_t *ret_bytes)
{
    struct quantity q;
    int64_t bytes = 0;
    const char *rest = quantity_read(after_spaces(text ? text : ""), &q);

    if (!rest || *after_spaces(rest))
        return TYPED_BAD;
    if (is_among("k m g t", q.unit, q.unit_length))
        return TYPED_AMBIGUOUS;
    if (!quantity_add(&q, q.unit_length ? factor_of(size_units, &q) : 1, &bytes))
        return TYPED_BAD;
    *ret_bytes = bytes;
    return TYPED_GOOD;
}

/* --- words --- */

static size_t length_before_spaces(const char *text)
{
    size_t length = strlen(text);

    while (length && strchr(SPACES, text[length - 1]))
        length--;
    return length;
}

enum typed typed_switch(const char *text, bool *ret_on)
{
    const char *word = after_spaces(text ? text : "");
    size_t length = length_before_spaces(word);
    bool on = is_among("true", word, length);

    if (!on && !is_among("false", word, length))
        return TYPED_BAD;
    *ret_on = on;
    return TYPED_GOOD;
}

size_t typed_mark(const void *data, size_t size)
{
    return size >= 3 && memcmp(data, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

char *typed_trim(struct arena *a, const char *text)
{
    if (!text)
        return NULL;
    text = after_spaces(text + typed_mark(text, strlen(text)));
    return arena_strndup(a, text, length_before_spaces(text));
}

char *typed_word(struct arena *a, const char *text)
{
    char *word = typed_trim(a, text);

    for (char *c = word; c && *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return word;
}

enum err typed_name_check(const char *name, struct why *why)
{
    if (*name != ' ' && length_before_spaces(name) == strlen(name))
        return OK;
    return fail_input(why, name, "the name '%.60s' begins or ends with a space; remove it", name);
}
