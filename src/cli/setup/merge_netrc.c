/* SPDX-License-Identifier: Apache-2.0 */
/* Edits .netrc: words, of which "machine" and "default" begin an entry, and "macdef" a macro that lasts until
 * an empty line. */
#include <string.h>

#include "src/cli/setup/merge.h"

#define BLANKS " \t\n"

static const char *word_begin(const char *at)
{
    for (at += strspn(at, BLANKS); *at == '#';) {
        at = merge_next_line(at);
        at += strspn(at, BLANKS);
    }
    return at;
}

/* Returns the word at *at without its quotes, and moves behind it. */
static const char *word_take(struct arena *a, const char **at)
{
    const char *begin = *at + strspn(*at, BLANKS), *end = begin + 1;

    if (*begin != '"') {
        *at = begin + strcspn(begin, BLANKS);
        return arena_strndup(a, begin, (size_t)(*at - begin));
    }
    while (*end && *end != '"')
        end += *end == '\\' && end[1] ? 2 : 1;
    *at = *end ? end + 1 : end;
    return arena_strndup(a, begin + 1, (size_t)(end - begin - 1));
}

struct machine {
    const char *begin, *end;
    const char *name; /* NULL: the entry "default" */
    const char *login;
};

/* Reads the next entry. False: there are no more. */
static bool machine_read(struct arena *a, const char *at, struct machine *ret)
{
    *ret = (struct machine){ .login = "" };
    while (*(at = word_begin(at))) {
        const char *begin = at, *word = word_take(a, &at);
        bool is_default = strcmp(word, "default") == 0, is_machine = strcmp(word, "machine") == 0;
        bool is_macro = strcmp(word, "macdef") == 0;

        if (ret->begin && (is_default || is_machine || is_macro))
            break;
        if (is_macro) {
            at = strstr(at, "\n\n") ? strstr(at, "\n\n") : at + strlen(at);
            continue;
        }
        const char *value = is_default ? NULL : word_take(a, &at);
        if (is_default || is_machine)
            *ret = (struct machine){ .begin = begin, .name = value, .login = "" };
        else if (strcmp(word, "login") == 0)
            ret->login = value;
        ret->end = at;
    }
    return ret->begin != NULL;
}

const char *merge_netrc(const struct merge *m, const char *old)
{
    struct machine ours, found;

    if (!machine_read(m->arena, m->entries, &ours) || !ours.name)
        return merge_refuse(m, "the server sent an invalid configuration snippet");
    for (const char *at = old; machine_read(m->arena, at, &found); at = found.end) {
        if (!found.name) /* clients read nothing after the default */
            return merge_splice(m, old, found.begin, found.begin, m->entries);
        if (strcasecmp(found.name, ours.name) != 0)
            continue;
        if (strcmp(found.login, ours.login) != 0)
            return merge_refuse(m, "it contains a different login for %s, which other programs may need",
                                ours.name);
        return merge_splice(m, old, found.begin, found.end,
                            arena_strndup(m->arena, ours.begin, (size_t)(ours.end - ours.begin)));
    }
    return arena_printf(m->arena, "%s%s%s", old, strstr(old, "macdef") ? "\n" : "", m->entries);
}
