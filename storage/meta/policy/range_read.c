/* SPDX-License-Identifier: Apache-2.0 */
/* Translates a range from the notation of a format's client into a plain range
 * (pantera/meta/policy/notation.h). Every condition becomes a set of intervals, and conditions that must all
 * hold intersect their sets. An empty result shows that no version can match.
 *
 *   range       = alternative { ("||" | "|" | "or") alternative }
 *   alternative = intervals | condition { ["," | "and"] condition }
 *   condition   = [sign] version | version "-" version
 *
 * Clients skip pre-releases unless a range asks for them. A block must not skip them, so an interval has
 * every version between its ends. The notation decides on which side of an end its pre-releases lie. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/notation.h"

#define DIGITS "0123456789"
#define SIGNS "<>=!~^"
enum { VERSION_MAX = 240 }; /* leaves room for a suffix in the 255 bytes that a plain range allows */
enum { NUMBERS_MAX = 8, DIGITS_MAX = 18, INTERVALS_MAX = 64 };

struct end {
    const char *version; /* NULL: the interval is unlimited on this side */
    bool included;
};
struct interval {
    struct end low, high;
};
struct set {
    struct interval list[INTERVALS_MAX];
    unsigned count;
};

/* A version, or the beginning of versions, in a condition. */
struct operand {
    const char *text;  /* in the format's spelling, with all its numbers */
    const char *epoch; /* with its mark, or "" */
    unsigned long long numbers[NUMBERS_MAX];
    unsigned count;
    bool only_numbers, wildcard;
};

struct reader {
    struct arena *arena;
    const struct meta_format *rules;
    const struct notation *notation;
    struct strbuf plain;
    const char *bad; /* the first piece that was not understood */
    bool needs_order;
};

static const struct notation *notation_of(const struct meta_format *rules)
{
    static const struct notation literal = { .range_example = "1.0 || 1.1", .characters = ".-_+~:!" };

    return rules->notation ? rules->notation : &literal;
}

static bool refuse(struct reader *r, const char *piece)
{
    r->bad = r->bad ? r->bad : piece;
    return false;
}

/* --- versions --- */

static const char *without_v(const struct notation *n, const char *text)
{
    return text + (n->optional_v && tolower((unsigned char)*text) == 'v' && isdigit((unsigned char)text[1]));
}

/* Reads the epoch and the numbers at the beginning of `text`. Returns what follows them. */
static const char *numbers_read(struct arena *a, const char *text, struct operand *o)
{
    size_t digits = strspn(text, DIGITS);

    o->epoch = digits && text[digits] && strchr(":!", text[digits]) ? arena_strndup(a, text, digits + 1) : "";
    text += strlen(o->epoch);
    while (o->count < NUMBERS_MAX) {
        const char *number = text + (o->count && *text == '.');
        digits = strspn(number, DIGITS);
        if (!digits || digits > DIGITS_MAX)
            break;
        o->numbers[o->count++] = strtoull(number, NULL, 10);
        text = number + digits;
    }
    return text;
}

/* "*", ".*", ".x.x", and Gradle's ".+". */
static bool is_wildcard(const struct notation *n, const char *rest, bool after_numbers)
{
    const char *marks = n->intervals ? "*xX+" : "*xX";

    if (after_numbers && strcmp(rest, "*") != 0 && *rest++ != '.')
        return false;
    while (*rest && strchr(marks, *rest) && rest[1] == '.')
        rest += 2;
    return *rest && strchr(marks, *rest) && !rest[1];
}

const char *version_read(struct arena *a, const struct meta_format *rules, const char *text)
{
    const struct notation *n = notation_of(rules);
    struct operand o = { 0 };

    text = without_v(n, text);
    const char *rest = numbers_read(a, text, &o);
    if (!(isalnum((unsigned char)*text) || *text == '_') || strlen(text) > VERSION_MAX ||
        (n->digit_first && !o.count) || (rules->version_compare && is_wildcard(n, rest, o.count)))
        return NULL;
    for (const char *c = text; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr(n->characters, *c))
            return NULL;
    if (n->three_numbers && o.count < 3)
        text = arena_printf(a, "%.*s%s%s", (int)(rest - text), text, o.count == 1 ? ".0.0" : ".0", rest);
    if (rules->version_valid && !rules->version_valid(text))
        return NULL;
    return n->leading_v ? arena_printf(a, "v%s", text) : text;
}

static const char *without_spare_endings(const struct reader *r, const char *text)
{
    for (const char *const *ending = r->notation->spare_endings; ending && *ending; ending++)
        if (text_has_suffix(text, *ending))
            text = text_without_suffix(r->arena, text, *ending);
    return text;
}

static bool operand_read(struct reader *r, const char *text, struct operand *ret)
{
    *ret = (struct operand){ 0 };
    text = without_spare_endings(r, text);
    const char *rest = numbers_read(r->arena, without_v(r->notation, text), ret);

    ret->only_numbers = ret->count && !*rest;
    ret->wildcard = r->rules->version_compare && is_wildcard(r->notation, rest, ret->count);
    if (ret->wildcard && !ret->count)
        return true;
    ret->text = version_read(r->arena, r->rules,
                             ret->wildcard ? arena_strndup(r->arena, text, (size_t)(rest - text)) : text);
    return ret->text || refuse(r, text);
}

static bool is_prefix(const struct reader *r, const struct operand *o)
{
    return o->wildcard || (r->notation->short_is_prefix && o->only_numbers && o->count < 3);
}

/* --- ends of intervals --- */

/* The operand's lowest pre-release, or the operand itself if it is more than numbers. */
static const char *lowest(struct reader *r, const struct operand *o)
{
    return o->only_numbers || o->wildcard ? arena_printf(r->arena, "%s%s", o->text, r->notation->lowest)
                                          : o->text;
}

/* The end of all versions that share their first `kept` numbers with the operand. */
static struct end end_after(struct reader *r, const struct operand *o, unsigned kept)
{
    struct strbuf text = strbuf_in(r->arena);

    strbuf_printf(&text, "%s%s", r->notation->leading_v ? "v" : "", o->epoch);
    for (unsigned i = 0; i < kept || (r->notation->three_numbers && i < 3); i++)
        strbuf_printf(&text, "%s%llu", i ? "." : "", i < kept ? o->numbers[i] + (i + 1 == kept) : 0);
    strbuf_puts(&text, r->notation->lowest);
    return (struct end){ text.text, false };
}

static struct end end_from(struct reader *r, const struct operand *o)
{
    return (struct end){ r->notation->least_is_lowest ? lowest(r, o) : o->text, true };
}

static struct end end_up_to(struct reader *r, const struct operand *o)
{
    return is_prefix(r, o) ? end_after(r, o, o->count) : (struct end){ o->text, true };
}

static struct end opposite(struct end e)
{
    return (struct end){ e.version, !e.included };
}

static unsigned numbers_kept(const struct operand *o, enum sign_meaning meaning)
{
    unsigned kept = 1;

    if (meaning == SIGN_TILDE)
        return o->count > 1 ? 2 : 1;
    if (meaning == SIGN_PESSIMISTIC)
        return o->count > 1 ? o->count - 1 : 1;
    unsigned most = meaning == SIGN_COMPATIBLE ? 2 : 3;
    while (kept < o->count && kept < most && !o->numbers[kept - 1])
        kept++;
    return kept;
}

/* For SIGN_NOT the result is the interval that the condition leaves out. */
static struct interval interval_of(struct reader *r, enum sign_meaning meaning, const struct operand *o)
{
    bool prefix = is_prefix(r, o) || (meaning == SIGN_PREFIX && o->only_numbers);

    switch (meaning) {
    case SIGN_LESS:
        return (struct interval){ .high = { prefix || r->notation->less_is_lowest ? lowest(r, o) : o->text,
                                            false } };
    case SIGN_AT_MOST: return (struct interval){ .high = end_up_to(r, o) };
    case SIGN_MORE: return (struct interval){ .low = opposite(end_up_to(r, o)) };
    case SIGN_AT_LEAST: return (struct interval){ .low = end_from(r, o) };
    case SIGN_CARET:
    case SIGN_COMPATIBLE:
    case SIGN_TILDE:
    case SIGN_PESSIMISTIC:
        return (struct interval){ end_from(r, o), end_after(r, o, numbers_kept(o, meaning)) };
    case SIGN_EQUAL:
    case SIGN_NOT:
    case SIGN_PREFIX: break;
    }
    return prefix ? (struct interval){ { lowest(r, o), true }, end_after(r, o, o->count) }
                  : (struct interval){ { o->text, true }, { o->text, true } };
}

/* --- sets of intervals --- */

static int compare(const struct reader *r, const char *a, const char *b)
{
    return r->rules->version_compare ? r->rules->version_compare(a, b) : strcmp(a, b);
}

/* The end that leaves out more. `direction` is 1 for low ends and -1 for high ends. */
static struct end tighter(const struct reader *r, struct end a, struct end b, int direction)
{
    if (!a.version || !b.version)
        return a.version ? a : b;
    int order = compare(r, a.version, b.version);
    if (order == 0)
        return a.included ? b : a;
    return (order > 0) == (direction > 0) ? a : b;
}

static bool is_empty(const struct reader *r, const struct interval *i)
{
    int order = i->low.version && i->high.version ? compare(r, i->low.version, i->high.version) : -1;

    return order > 0 || (order == 0 && !(i->low.included && i->high.included));
}

/* Keeps the parts of `set` that lie in one of the intervals. */
static bool intersect(struct reader *r, struct set *set, const struct interval *with, unsigned count)
{
    struct set result = { .count = 0 };

    for (unsigned i = 0; i < set->count; i++)
        for (unsigned k = 0; k < count; k++) {
            struct interval both = { tighter(r, set->list[i].low, with[k].low, 1),
                                     tighter(r, set->list[i].high, with[k].high, -1) };
            if (result.count == INTERVALS_MAX)
                return refuse(r, "too many exceptions");
            if (!is_empty(r, &both))
                result.list[result.count++] = both;
        }
    *set = result;
    return true;
}

static void interval_write(struct reader *r, const struct interval *i)
{
    const char *low = i->low.version, *high = i->high.version;

    if (is_empty(r, i))
        return;
    strbuf_puts(&r->plain, r->plain.length ? " || " : "");
    if (low && high && strcmp(low, high) == 0) {
        strbuf_puts(&r->plain, low);
        return;
    }
    if (low)
        strbuf_printf(&r->plain, "%s%s%s", i->low.included ? ">=" : ">", low, high ? " " : "");
    if (high)
        strbuf_printf(&r->plain, "%s%s", i->high.included ? "<=" : "<", high);
    if (!low && !high)
        strbuf_puts(&r->plain, "*");
}

/* --- the grammar --- */

static const char *take(struct reader *r, const char **at, size_t length)
{
    const char *piece = arena_strndup(r->arena, *at, length);

    *at += length + strspn(*at + length, " ");
    return piece;
}

static bool sign_read(struct reader *r, const char *text, enum sign_meaning *ret)
{
    static const struct sign common[] = {
        { "", SIGN_EQUAL }, { "=", SIGN_EQUAL },    { "==", SIGN_EQUAL }, { "!=", SIGN_NOT },
        { "<", SIGN_LESS }, { "<=", SIGN_AT_MOST }, { ">", SIGN_MORE },   { ">=", SIGN_AT_LEAST },
    };
    const size_t own = sizeof r->notation->signs / sizeof *r->notation->signs;

    for (size_t i = 0; i < own + sizeof common / sizeof *common; i++) {
        const struct sign *s = i < own ? &r->notation->signs[i] : &common[i - own];
        if (s->text && strcmp(s->text, text) == 0) {
            *ret = s->meaning;
            r->needs_order = s->meaning != SIGN_EQUAL && !r->rules->version_compare;
            return !r->needs_order || refuse(r, text);
        }
    }
    return refuse(r, text);
}

/* "1.2 - 1.9": `at` is behind the hyphen. Composer, like npm, reads a short upper end as a prefix. */
static bool hyphen_read(struct reader *r, const char **at, const struct operand *from, struct set *set)
{
    struct operand to;

    r->needs_order = !r->rules->version_compare;
    if (r->needs_order || !operand_read(r, take(r, at, strcspn(*at, " ,")), &to) || !from->text || !to.text)
        return refuse(r, "-");
    to.wildcard = to.wildcard || (r->notation->least_is_lowest && to.only_numbers && to.count < 3);
    return intersect(r, set, &(struct interval){ end_from(r, from), end_up_to(r, &to) }, 1);
}

/* Narrows `set` by the next condition. *ret_listed: the condition only names versions, as "1.2" and "1.x". */
static bool condition_read(struct reader *r, const char **at, struct set *set, bool *ret_listed)
{
    const char *sign = take(r, at, strspn(*at, SIGNS));
    const char *version = take(r, at, strcspn(*at, " ,<>"));
    enum sign_meaning meaning = SIGN_EQUAL;
    struct operand o;

    if (!sign_read(r, sign, &meaning) || !operand_read(r, version, &o))
        return false;
    *ret_listed = meaning == SIGN_EQUAL || meaning == SIGN_PREFIX;
    if (!*sign && strncmp(*at, "- ", 2) == 0) {
        take(r, at, 1);
        *ret_listed = false;
        return hyphen_read(r, at, &o, set);
    }
    if (!o.text) /* a wildcard alone */
        return *ret_listed || refuse(r, version);
    if (!o.count && meaning >= SIGN_CARET)
        return refuse(r, version);
    struct interval i = interval_of(r, meaning, &o);
    if (meaning != SIGN_NOT)
        return intersect(r, set, &i, 1);
    return intersect(r, set, (struct interval[]){ { .high = opposite(i.low) }, { .low = opposite(i.high) } },
                     2);
}

/* Conditions must all hold. But no version equals two others, so "1.2.0, 1.3.0" is a list. */
static bool conditions_read(struct reader *r, const char *text)
{
    struct set set = { .count = 1 };
    bool all_listed = true, listed = false;
    const char *at = text;

    do {
        if (!condition_read(r, &at, &set, &listed))
            return false;
        all_listed = all_listed && listed;
        take(r, &at, *at == ',');
    } while (*at);
    for (unsigned i = 0; !all_listed && i < set.count; i++)
        interval_write(r, &set.list[i]);
    for (at = text; all_listed && *at; take(r, &at, *at == ',')) {
        set = (struct set){ .count = 1 };
        if (condition_read(r, &at, &set, &listed))
            interval_write(r, &set.list[0]);
    }
    return true;
}

static bool bracket_end_read(struct reader *r, const char **at, struct end *ret)
{
    const char *text = take(r, at, strcspn(*at, " ,[])"));

    ret->version = *text ? version_read(r->arena, r->rules, text) : NULL;
    return !*text || ret->version || refuse(r, text);
}

/* "[1.0,2.0),[3.0]". Gradle also writes "]1.0,2.0[" for ends that are left out. */
static bool intervals_read(struct reader *r, const char *at)
{
    while (*at) {
        const char *begin = at;
        struct interval i = { .low.included = *at == '[' };
        if (!strchr("[(]", *take(r, &at, 1)) || !bracket_end_read(r, &at, &i.low))
            return refuse(r, begin);
        i.high = i.low;
        bool single = !*take(r, &at, *at == ',');
        if ((single ? !i.low.version : !bracket_end_read(r, &at, &i.high)) || !*at || !strchr("])[", *at))
            return refuse(r, begin);
        i.high.included = *take(r, &at, 1) == ']';
        interval_write(r, &i);
        take(r, &at, *at == ',');
    }
    return true;
}

static bool alternatives_read(struct reader *r, const char *text)
{
    static const char *const synonyms[][2] = {
        { "\t", " " }, { " or ", "|" }, { " and ", "," }, { "||", "|" }
    };
    const char *around = r->notation->enclosures;
    size_t length = strlen(text);

    if (around && length > 2 && text[0] == around[0] && text[length - 1] == around[1])
        text = arena_strndup(r->arena, text + 1, length - 2);
    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++)
        text = text_replace(r->arena, text, synonyms[i][0], synonyms[i][1]);
    for (char *rest = arena_strdup(r->arena, text); rest;) {
        const char *one = strsep(&rest, "|");
        one += strspn(one, " ");
        bool brackets = r->notation->intervals && *one && strchr("[(]", *one);
        if (!(brackets ? intervals_read(r, one) : conditions_read(r, one)))
            return false;
    }
    return true;
}

enum err range_read(struct arena *a, const struct meta_format *rules, const char *text, const char **ret,
                    struct why *why)
{
    struct reader r = { .arena = a, .rules = rules, .notation = notation_of(rules), .plain = strbuf_in(a) };
    const char *example = r.notation->range_example;

    if (strcmp(text, "*") == 0) {
        *ret = text;
        return OK;
    }
    if (!alternatives_read(&r, text)) {
        if (r.needs_order)
            return fail(why, ERR_BAD_REQUEST,
                        "cannot use a range, because these versions cannot be ordered; list them "
                        "individually, such as %s",
                        example);
        return fail_input(why, text,
                          "'%.80s' is not a valid version or range for this format%s%.30s%s; use %s", text,
                          *r.bad ? " (at '" : "", r.bad, *r.bad ? "')" : "", example);
    }
    if (!r.plain.length)
        return fail_input(why, text,
                          "no version can satisfy all conditions of '%.80s'; separate alternatives with ||",
                          text);
    *ret = strchr(r.plain.text, '*') ? "*" : r.plain.text;
    return OK;
}

const char *version_single(struct arena *a, const struct meta_format *rules, const char *text)
{
    const char *version = version_read(a, rules, text);

    return version || range_read(a, rules, text, &text, NULL) ? version : version_read(a, rules, text);
}
