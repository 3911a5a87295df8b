/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/constraint.c: tells whether Composer can parse a constraint ("Versions and constraints" in
 * its documentation). It does not tell which versions match.
 *
 *     constraint   := conjunction { ("|" | "||") conjunction }
 *     conjunction  := range { (blank | ",") range }
 *     range        := version " - " version | term [" as " version]
 *     term         := (wildcard | ("~" | "^") version | [operator] version) ["@" stability] */
#include <ctype.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/php/php.h"

#define BLANKS " \t\r\n"
#define DIGITS "0123456789"

static bool is_version(struct arena *a, const char *text)
{
    return *text && !strchr(text, '@') && php_version_normal(a, text);
}

static bool is_numbered(struct arena *a, const char *text)
{
    return isdigit((unsigned char)text[tolower((unsigned char)*text) == 'v']) && is_version(a, text);
}

/* "*", "1.x", "v1.2.*": up to three numbers, then only stars. */
static bool is_wildcard(const char *text)
{
    text += *text == 'v';
    for (unsigned i = 0; i < 3 && isdigit((unsigned char)*text); i++) {
        text += strspn(text, DIGITS);
        if (*text++ != '.')
            return false;
    }
    while (*text && strchr("xX*", *text) && text[1] == '.')
        text += 2;
    return *text && strchr("xX*", *text) && !text[1];
}

/* "feature-dev" is an older spelling of "dev-feature". */
static bool is_branch(const char *text)
{
    return strncasecmp(text, "dev-", 4) == 0 ||
           (text_has_suffix(text, "-dev") &&
            !text[strspn(text, DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-./")]);
}

static size_t operator_length(const char *text)
{
    static const char *const operators[] = { "<>", "!=", ">=", "<=", "==", ">", "<", "=" };

    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
        if (strncmp(text, operators[i], strlen(operators[i])) == 0)
            return strlen(operators[i]);
    return 0;
}

static void stability_cut(char *term)
{
    static const char *const stabilities[] = { "stable", "RC", "beta", "alpha", "dev" };
    char *at = strrchr(term, '@');

    for (size_t i = 0; at && *at && i < sizeof stabilities / sizeof *stabilities; i++)
        if (strcasecmp(at + 1, stabilities[i]) == 0)
            *at = 0;
}

/* `compared`: an operator came before as a word of its own. */
static bool term_valid(struct arena *a, char *term, bool compared)
{
    stability_cut(term);
    char *commit = strchr(term, '#');
    if (commit && commit[1] && commit - term > 6 && strncasecmp(commit - 6, ".x-dev", 6) == 0)
        *commit = 0;
    if (!compared && (!*term || is_wildcard(term)))
        return true;
    if (!compared && (*term == '~' || *term == '^'))
        return is_numbered(a, term + 1);
    term += compared ? 0 : operator_length(term);
    return is_branch(term) || is_version(a, term);
}

/* The next word, or "" at the end. */
static char *word_next(struct arena *a, const char **at)
{
    *at += strspn(*at, BLANKS ",");
    size_t n = strcspn(*at, BLANKS ",");
    *at += n;
    return arena_strndup(a, *at - n, n);
}

/* A comma needs a word on both sides. */
static bool commas_valid(const char *text)
{
    bool after_word = false;

    for (; *text; text++) {
        if (*text == ',' && !after_word)
            return false;
        after_word = *text != ',' && (after_word || !strchr(BLANKS, *text));
    }
    return after_word;
}

static bool conjunction_valid(struct arena *a, const char *text)
{
    bool valid = commas_valid(text);
    char *word = word_next(a, &text);

    while (valid && *word) {
        bool compared = operator_length(word) == strlen(word);
        char *term = compared ? word_next(a, &text) : word;
        word = word_next(a, &text);
        if (strcmp(word, "-") == 0) {
            valid = !compared && is_numbered(a, term) && is_numbered(a, word_next(a, &text));
            word = word_next(a, &text);
        } else if (strcmp(word, "as") == 0) {
            valid = term_valid(a, term, compared) && *word_next(a, &text);
            word = word_next(a, &text);
        } else {
            valid = term_valid(a, term, compared);
        }
    }
    return valid;
}

bool php_constraint_valid(struct arena *a, const char *text)
{
    char *rest = arena_strdup(a, text);

    while (rest) {
        if (!conjunction_valid(a, strsep(&rest, "|")))
            return false;
        if (rest && *rest == '|')
            rest++;
    }
    return true;
}
