/* SPDX-License-Identifier: Apache-2.0 */
/* Reads one package with its versions, such as "- `pad` (1.0.1, 1.0.2)" or "pad,= 1.0.1 || = 1.0.2". A word
 * that it does not understand is an error, because "before 1.2" must not be read as "1.2".
 *
 * list_entry_read removes the decoration, finds the end of the name, and reads the rest with versions_read. A
 * range is passed on as it is written, and single versions are joined with "||". Text that could have two
 * meanings is rejected. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "src/cli/list/list.h"

#define SEPARATORS " \t\n,;|"
#define DIGITS "0123456789"

static bool word_is_among(const char *word, const char *const *words)
{
    while (*words && strcasecmp(word, *words) != 0)
        words++;
    return *words != NULL;
}

static bool begins_like_version(const char *text)
{
    return isdigit((unsigned char)text[*text == 'v']);
}

/* Removes a comment, quotes, emphasis, and the bullet or number of an item. */
static char *decoration_remove(struct arena *a, const char *text)
{
    static const char *const marks[] = { "`", "**", "\"", "'", "\\", "“", "”", "‘", "’", "•" };

    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        text = text_replace(a, text, marks[i], "");
    text += strspn(text, SEPARATORS);
    size_t number = strspn(text, DIGITS);
    size_t bullet = number + strspn(text + number, number ? ".)" : "-*+");
    if (bullet > number && isspace((unsigned char)text[bullet]))
        text += bullet;
    const char *comment = strstr(text, " #");
    return typed_trim(a, comment ? arena_strndup(a, text, (size_t)(comment - text)) : text);
}

/* A scope begins with '@' too, and a format or a group ends with ':' too. */
static size_t name_length(const char *text)
{
    size_t length = strcspn(text, SEPARATORS "([<>=!~^");

    for (size_t i = 1; i < length; i++)
        if (text[i] == '@' && text[i - 1] != ':')
            return i;
    const char *colon = memrchr(text, ':', length);
    if (!colon)
        return length;
    const char *last = colon + 1, *digits = last + (*last == 'v');
    bool is_version = begins_like_version(last) && strchr("." SEPARATORS, digits[strspn(digits, DIGITS)]);
    return is_version || last == text + length ? (size_t)(colon - text) : length;
}

/* In a range, a comma means "and". "[1.0, 2.0]" is a range only beside a group and an artifact. */
static bool is_range(const char *name, const char *text)
{
    if (strpbrk(text, "<>!~") || strstr(text, " - ") || strstr(text, "(,") || strstr(text, ",)"))
        return true;
    if (*text == '[')
        return strchr(text, ')') || strchr(name, ':');
    return *text == '(' && strchr(text, ']');
}

/* In conda, "=1.26" stands for 1.26.*, so the server must see the sign. */
static bool may_be_prefix(const char *text)
{
    return *text == '=' && text[1 + strspn(text + 1, DIGITS ".")] == 0 &&
           isdigit((unsigned char)text[strlen(text) - 1]);
}

/* People write "1.0.0-1.0.3" or "2.0-beta9-2.14.1" for a range, and "2.0+" for an open one. These can be
 * valid versions too, which would match nothing. */
static bool may_be_range(struct arena *a, const char *word)
{
    if (text_has_suffix(word, "+") && !text_has_suffix(word, ".+"))
        return true;
    if (fnmatch("*.*-*.*.*", word, 0) != 0)
        return false;
    const char *first = arena_strndup(a, word, strcspn(word, "-")), *last = strrchr(word, '-') + 1;
    if (!strchr(last, '.') || last[strspn(last, DIGITS ".vx")])
        return false;
    return strverscmp(first + (*first == 'v'), last + (*last == 'v')) < 0;
}

static bool has_single_version_beside_end(const char *conditions)
{
    if (!strpbrk(conditions, "<>"))
        return false;
    for (const char *item = conditions; item; item = strchr(item, ',')) {
        item += strspn(item, " ,(=");
        if (begins_like_version(item))
            return true;
    }
    return false;
}

/* Advisories write "<1.2.3, <2.0.5" for two branches, but as a range that is only "<1.2.3". In the same way,
 * "<=1.2, 1.1" would be only 1.1. */
static bool may_list_alternatives(struct arena *a, const char *range)
{
    char *rest = arena_strdup(a, text_replace(a, text_replace(a, range, " or ", "|"), "<>", "!="));

    while (rest) {
        const char *conditions = strsep(&rest, "|");
        if (fnmatch("*<*[0-9]*<*", conditions, 0) == 0 || has_single_version_beside_end(conditions))
            return true;
    }
    return false;
}

static enum err versions_join(struct arena *a, const char *name, char *text, const char **ret,
                              struct why *why)
{
    static const char *const fillers[] = { "", "and", "or", "&", "version", "versions", NULL };
    static const char *const everything[] = { "*", "all", "any", NULL };
    struct strbuf range = strbuf_in(a);
    bool is_everything = false;

    for (const char *word; (word = strsep(&text, SEPARATORS "()[]=@"));) {
        if (word_is_among(word, fillers) || strcmp(word, name + (*name == '@')) == 0)
            continue;
        if (begins_like_version(word) && text_has_suffix(word, ".")) /* the full stop of a sentence */
            word = text_without_suffix(a, word, ".");
        if (fnmatch("[0-3][0-9].[01][0-9].20[0-9][0-9]", word, 0) == 0 ||
            fnmatch("20[0-9][0-9]-[01][0-9]-[0-3][0-9]*", word, 0) == 0)
            return fail(why, ERR_BAD_REQUEST,
                        "'%.40s' looks like a date, not a version; in your spreadsheet, format the Version "
                        "column as text",
                        word);
        if (may_be_range(a, word))
            return fail(
                why, ERR_BAD_REQUEST,
                "'%.40s' is ambiguous; use >= and <= for a range, or a package URL for a single version",
                word);
        if (word_is_among(word, everything))
            is_everything = true;
        else if (begins_like_version(word + (*word == '^')) || strncmp(word, "sha256:", 7) == 0)
            strbuf_printf(&range, "%s%s", range.length ? " || " : "", word);
        else
            return fail(
                why, ERR_BAD_REQUEST,
                "'%.40s' is not a valid version; list one package per line, as in \"NAME 1.0.1, 1.0.2\"",
                word);
    }
    if (is_everything && range.length)
        return fail(why, ERR_BAD_REQUEST,
                    "this line mixes 'all versions' with individual versions; use a range instead");
    *ret = range.length ? range.text : NULL;
    if (is_everything)
        *ret = "*";
    return OK;
}

static enum err versions_read(struct arena *a, const char *name, char *text, const char **ret,
                              struct why *why)
{
    text += strspn(text, SEPARATORS "@:-");
    size_t length = strlen(text);
    while (length && strchr(SEPARATORS, text[length - 1]))
        text[--length] = 0;
    if (!is_range(name, text) && !may_be_prefix(text))
        return versions_join(a, name, text, ret, why);
    if (may_list_alternatives(a, text))
        return fail(why, ERR_BAD_REQUEST, "'%.60s' is ambiguous; separate alternatives with ||", text);
    bool is_enclosed = *text == '(' && text[length - 1] == ')' && strpbrk(text, "<>");
    *ret = is_enclosed ? arena_strndup(a, text + 1, length - 2) : text;
    return OK;
}

/* True for "v1.2" and "v2", but not for Maven's "v3-rev20". */
static bool begins_with_spare_v(const char *word)
{
    return *word == 'v' && begins_like_version(word) &&
           strchr(".)]" SEPARATORS, word[1 + strspn(word + 1, DIGITS)]);
}

/* People write "v1.0" for 1.0, but in rpm, conda and Maven it can be a version of its own. A single version
 * stands for both. A range cannot, because letters sort before all numbers. */
static enum err versions_add_without_v(struct arena *a, const char **versions, struct why *why)
{
    const char *text = *versions;
    struct strbuf plain = strbuf_in(a);

    for (const char *at = text; *at; at++) {
        bool begins_word = at == text || strchr(SEPARATORS "<>=([", at[-1]);
        if (!begins_word || !begins_with_spare_v(at))
            strbuf_printf(&plain, "%c", *at);
    }
    if (plain.length == strlen(text))
        return OK;
    if (strpbrk(text, "<>=([") || strstr(text, " - "))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.60s' is ambiguous; write the bounds of a range without a leading v", text);
    *versions = arena_printf(a, "%s || %s", text, plain.text);
    return OK;
}

static bool is_advisory(const char *name)
{
    size_t capitals = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");

    return strncmp(name, "GHSA-", 5) == 0 ||
           (capitals && fnmatch("-20[0-9][0-9]-*", name + capitals, 0) == 0);
}

/* A tag such as "latest" does not look like a version, so it stays in the name, where the server finds it. */
static bool has_image_tag(const char *format, const char *name)
{
    const struct meta_format *rules = format ? format_rules(format) : NULL;

    return rules && rules->versions && strchr(path_file_name(name), ':');
}

enum err list_entry_read(struct arena *a, const char *format, const char *text, struct list_entry *ret,
                         struct why *why)
{
    char *plain = decoration_remove(a, text);
    bool is_purl = strncasecmp(plain, "pkg:", 4) == 0;
    size_t length = is_purl ? strcspn(plain, SEPARATORS) : name_length(plain);
    const char *name = arena_strndup(a, plain, length), *colon = strchr(name, ':');

    if (!length)
        return fail(why, ERR_BAD_REQUEST, "missing package name");
    size_t prefix = colon ? (size_t)(colon - name) : 0;
    bool has_format =
        colon && (!format || (strlen(format) == prefix && strncasecmp(name, format, prefix) == 0));
    enum err e = versions_read(a, has_format ? colon + 1 : name, plain + length, &ret->versions, why);
    const char *line_format = has_format ? text_lower(a, arena_strndup(a, name, prefix)) : format;
    if (e == OK && ret->versions && format_takes_v_literally(line_format))
        e = versions_add_without_v(a, &ret->versions, why);
    if (e != OK)
        return e;
    ret->package = name;
    ret->has_versions = ret->versions || (is_purl && strchr(path_file_name(name), '@')) ||
                        has_image_tag(line_format, has_format ? colon + 1 : name);
    if (is_purl || has_format || is_advisory(name))
        return OK;
    if (!format)
        return fail(why, ERR_NOT_FOUND, "no format given for '%.80s'; specify one with --format", name);
    ret->package = arena_printf(a, "%s:%s", format, name);
    return OK;
}
