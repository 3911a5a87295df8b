/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises the lines that change what other lines of a list mean, such as the title "Patched", or a version
 * that stands below its package. Reading such a list line by line would block the wrong versions. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "pantera/format.h"
#include "src/cli/list/list.h"

#define DIGITS "0123456789"
#define MARKS " \t-*+•\"'`([<>=^~" /* bullets, quotes and signs */

enum { HEADING_WORDS_MAX = 8, TITLES_MIN = 3 };

bool text_has_version(const char *text)
{
    for (const char *dot = strchr(text, '.'); dot; dot = strchr(dot + 1, '.'))
        if (dot > text && isdigit((unsigned char)dot[-1]) &&
            (isdigit((unsigned char)dot[1]) || dot[1] == 'x'))
            return true;
    return false;
}

bool text_speaks_of_fixes(struct arena *a, const char *text)
{
    static const char *const fix_words = " fix fixes fixed patch patched safe unaffected resolved remediated "
                                         "remediation upgrade recommended clean ";
    const char *plain =
        text_replace(a, arena_printf(a, "%s ", text_replace(a, text_lower(a, text), "*", "")), ": ", " ");
    char *rest = arena_strdup(a, text_replace(a, plain, "not affected", "unaffected"));
    unsigned count = 0;
    bool found = false;

    for (const char *word; (word = strsep(&rest, " \t,;|#*\"'`()[]"));) {
        count += *word != 0;
        found = found || (*word && strstr(fix_words, arena_printf(a, " %s ", word)));
    }
    return found && count <= HEADING_WORDS_MAX;
}

/* Columns can also be aligned with spaces. */
static unsigned cells_count(struct arena *a, const char *line)
{
    char *rest = arena_strdup(a, text_replace(a, line, "  ", "\t"));
    unsigned count = 0;

    for (const char *cell; (cell = strsep(&rest, "\t,;|"));)
        count += cell[strspn(cell, " -:=")] != 0;
    return count;
}

static bool begins_with_version(const char *line)
{
    const char *at = line + strspn(line, MARKS);

    if (strncasecmp(at, "version:", strlen("version:")) == 0 ||
        strncasecmp(at, "versions:", strlen("versions:")) == 0)
        at = strchr(at, ':') + 1;
    at += strspn(at, MARKS);
    at += *at == 'v';
    size_t digits = strspn(at, DIGITS);
    return digits && at[digits] == '.' && (isdigit((unsigned char)at[digits + 1]) || at[digits + 1] == 'x');
}

const char *list_line_ambiguity(struct arena *a, const char *line, bool is_remark)
{
    bool has_digits = strpbrk(line, DIGITS) != NULL;

    if (!has_digits && text_speaks_of_fixes(a, line))
        return "the versions below this line may be patched rather than affected; remove them, or use CSV "
               "with the headers Package, Affected and Patched";
    if (is_remark)
        return NULL;
    if (!has_digits && cells_count(a, line) >= TITLES_MIN)
        return "unrecognized column headers; name the columns Package and Version";
    if (begins_with_version(line))
        return "this version has no package name; put each version on the same line as its package";
    return NULL;
}

const char *list_entry_included_fix(struct arena *a, const struct list_entry *entry)
{
    static const char *const signs[][2] = { { ">=", " " }, { "> ", ">" }, { "< ", "<" }, { "<= ", "<" } };
    const char *fixes = entry->fixes ? entry->fixes : "";

    /* The version after ">" or "<" need not be fixed. It keeps its sign, and so is not read as a version. */
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++)
        fixes = text_replace(a, fixes, signs[i][0], signs[i][1]);
    for (char *rest = arena_strdup(a, fixes); rest;) {
        const char *word = strsep(&rest, " \t\n,;|\\^*`\"()[]");
        if (text_has_version(word) && format_written_includes(a, entry->package, entry->versions, word))
            return word;
    }
    return NULL;
}
