/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/cargo/check.c: finds what cargo could not read in a line of the index ("The Cargo Book",
 * specifying dependencies). cargo skips such a line without a word, so the version would be published but
 * never found. */
#include <string.h>

#include "pantera/base/budget.h"
#include "src/formats/cargo/cargo.h"
#include "src/formats/common/semver.h"

#define WILDCARDS "*xX"

/* The end of "1", "1.2", "1.*" or "1.2.3-rc.1+x". NULL: the text does not begin like that. */
static const char *partial_version_end(const char *s)
{
    unsigned parts = 0;
    bool wildcard = false;

    do {
        s += parts > 0;
        if (*s && strchr(WILDCARDS, *s)) {
            wildcard = true;
            s++;
        } else if (wildcard || !(s = semver_number_end(s))) {
            return NULL;
        }
    } while (++parts < 3 && *s == '.');
    if (parts < 3 || wildcard)
        return s;
    if (*s == '-')
        s = semver_identifiers_end(s + 1, false);
    return s && *s == '+' ? semver_identifiers_end(s + 1, true) : s;
}

/* Conditions between commas: ">= 1.2, <1.5". */
static bool requirement_valid(const char *s)
{
    for (;; s++) {
        s += strspn(s, " ");
        if (*s == '<' || *s == '>')
            s += 1 + (s[1] == '=');
        else if (*s && strchr("=~^", *s))
            s++;
        if (!(s = partial_version_end(s + strspn(s, " "))))
            return false;
        s += strspn(s, " ");
        if (*s != ',')
            return !*s;
    }
}

static bool is_list_of_texts(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!json_is_string(json_array_get(list, i)))
            return false;
    return json_is_array(list);
}

enum err crate_line_check(const json_t *line, struct why *why)
{
    const char *name;
    json_t *one;
    size_t i;

    json_array_foreach (json_object_get(line, "deps"), i, one) {
        const char *requirement = json_string_value(json_object_get(one, "req"));
        name = json_string_value(json_object_get(one, "name"));
        if (budget_spent())
            break;
        if (!requirement_valid(requirement))
            return fail(why, ERR_BAD_REQUEST,
                        "the dependency '%.64s' has the invalid version requirement '%.60s'; use one such as "
                        "\"1.2\" or \">=1.2, <1.5\"",
                        name, requirement);
        if (!is_list_of_texts(json_object_get(one, "features")))
            return fail(why, ERR_BAD_REQUEST,
                        "the features of the dependency '%.64s' must be a list of names", name);
    }
    json_object_foreach (json_object_get(line, "features"), name, one)
        if (!is_list_of_texts(one))
            return fail(why, ERR_BAD_REQUEST, "the feature '%.64s' must be a list of names", name);
    return OK;
}
