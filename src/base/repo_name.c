/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the name of a new repository, and suggests a valid one. */
#include <stdio.h>

#include "pantera/base/text.h"
#include "pantera/base/typed.h"

static bool in_repo_name(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
}

void repo_name_suggest(const char *name, char *ret, size_t room)
{
    size_t n = 0;
    for (; *name && n + 1 < room; name++)
        if (in_repo_name(*name))
            ret[n++] = (char)(*name >= 'A' && *name <= 'Z' ? *name + 'a' - 'A' : *name);
        else if (n && ret[n - 1] != '-')
            ret[n++] = '-';
    while (n && ret[n - 1] == '-')
        n--;
    snprintf(ret + n, room - n, "%s", n ? "" : "my-repo");
}

enum err repo_name_check(const char *name, struct why *why)
{
    char better[40];
    size_t n = 0;
    while (in_repo_name(name[n]))
        n++;
    if (!n || name[n] || !name_valid(name)) {
        repo_name_suggest(name, better, sizeof better);
        return fail_input(
            why, name,
            "'%.60s' is not a valid repository name; use letters, digits, '.', '_' and '-', for example '%s'",
            name, better);
    }
    if (*name == '.')
        return fail_input(why, name, "'%.60s' is a reserved name; remove the leading dot", name);
    if (repo_name_reserved(name))
        return fail_input(why, name,
                          "'%s' is a reserved name, because the server uses the path /%s/ itself; use "
                          "'%s-main', for example",
                          name, name, name);
    return OK;
}
