/* SPDX-License-Identifier: Apache-2.0 */
/* The patterns by which roles name packages and paths. The matcher follows all positions in the pattern at
 * once, so its time is at most the product of the two lengths, whatever a client sends. */
#include "pantera/auth/patterns.h"

#include <fnmatch.h>
#include <string.h>

#include "pantera/base/text.h"

static bool has_dot_segment(const char *pattern)
{
    for (const char *at = pattern; *at; at += *at == '/') {
        size_t length = strcspn(at, "/");
        if (length && length <= 2 && strspn(at, ".") == length)
            return true;
        at += length;
    }
    return false;
}

const char *pattern_mistake(const char *pattern)
{
    size_t length = strlen(pattern);

    if (!length)
        return "the pattern is empty; to match the whole repository, omit the slash";
    if (length > PATTERN_BYTES)
        return "a pattern cannot be longer than 255 bytes";
    if (!utf8_valid(pattern, length) || fnmatch("*[\1-\37\177]*", pattern, 0) == 0)
        return "a pattern must be valid UTF-8 without control characters";
    if (*pattern == ' ' || pattern[length - 1] == ' ')
        return "a pattern cannot start or end with a space";
    if (*pattern == '!')
        return "negated patterns ('!') are not supported; list the allowed names instead";
    if (strpbrk(pattern, "?[]{}\\|^$,") || strstr(pattern, "***"))
        return "the only wildcards are * (any text except a slash) and ** (any text); put each pattern in "
               "its own entry";
    if (pattern[length - 1] == '/')
        return "a pattern cannot end with a slash; use FOLDER/** to match everything in a folder";
    if (*pattern == '/' || strstr(pattern, "//") || has_dot_segment(pattern))
        return "a pattern cannot contain an empty, '.' or '..' segment";
    return NULL;
}

struct matcher {
    const char *pattern;
    size_t length;
    bool at[PATTERN_BYTES + 16]; /* the positions that the text so far can lead to; formats add a suffix */
};

/* Wildcards can match nothing, and a segment that is only "**" can vanish together with its slash. */
static void matcher_reach(struct matcher *m, size_t position)
{
    const char *rest = m->pattern + position;

    if (strncmp(rest, "**/", 3) == 0 && (!position || rest[-1] == '/'))
        matcher_reach(m, position + 3);
    m->at[position] = true;
}

static void matcher_skip_wildcards(struct matcher *m)
{
    for (size_t i = 0; i < m->length; i++)
        if (m->at[i] && m->pattern[i] == '*')
            matcher_reach(m, i + (m->pattern[i + 1] == '*' ? 2 : 1));
}

/* False: no position is left. */
static bool matcher_step(struct matcher *m, char c)
{
    bool alive = false;

    m->at[m->length] = false;
    for (size_t i = m->length; i-- > 0;) { /* backwards, because a step only sets later positions */
        if (!m->at[i])
            continue;
        if (m->pattern[i] == '*') {
            m->at[i] = c != '/' || m->pattern[i + 1] == '*';
            alive = alive || m->at[i];
            continue;
        }
        m->at[i] = false;
        if (m->pattern[i] == c) {
            matcher_reach(m, i + 1);
            alive = true;
        }
    }
    matcher_skip_wildcards(m);
    return alive;
}

static bool matcher_read(struct matcher *m, const char *pattern, const char *text)
{
    *m = (struct matcher){ .pattern = pattern, .length = strlen(pattern) };
    if (m->length >= sizeof m->at)
        return false;
    matcher_reach(m, 0);
    matcher_skip_wildcards(m);
    for (; *text; text++)
        if (!matcher_step(m, *text))
            return false;
    return true;
}

bool pattern_matches(const char *pattern, const char *name)
{
    struct matcher m;

    return matcher_read(&m, pattern, name) && m.at[m.length];
}

bool pattern_continues(const char *pattern, const char *start)
{
    struct matcher m;

    return matcher_read(&m, pattern, start);
}

/* A role does not tell the format, and formats rewrite patterns. So this accepts only what every rewriting
 * preserves: the same beginning, and then a wildcard at the end of `wide`. */
bool pattern_covers(const char *wide, const char *narrow)
{
    size_t length = strlen(wide), stars = 0;

    if (strcmp(wide, narrow) == 0 || strcmp(wide, "**") == 0)
        return true;
    while (stars < length && wide[length - 1 - stars] == '*')
        stars++;
    if (!stars || strncmp(wide, narrow, length - stars) != 0)
        return false;
    const char *rest = narrow + length - stars;
    if (stars == 2 && strchr(wide, '/'))
        return true;
    return !strchr(rest, '/') && (stars == 2 || !strstr(rest, "**"));
}
