/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the differences that `migrate verify` finds. The printed line identifies a difference, so the
 * operator can accept it by adding that line to `accepted` in the plan. */
#include <fnmatch.h>
#include <stdarg.h>
#include <string.h>

#include "src/cli/migrate/migrate.h"

bool difference_is_accepted(const struct migration *m, const char *text)
{
    const json_t *line;
    size_t i;

    json_array_foreach (json_object_get(m->plan, "accepted"), i, line)
        if (strcmp(json_string_value(line), text) == 0 ||
            (strchr(json_string_value(line), '*') &&
             fnmatch(json_string_value(line), text, FNM_NOESCAPE) == 0))
            return true;
    return false;
}

void verify_differs(struct migration *m, const char *fmt, ...)
{
    char text[2048];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    cli_tame(text);
    if (difference_is_accepted(m, text))
        m->accepted++;
    else
        migration_fail(m, "%s", text);
}

void verify_skips(struct migration *m, const char *what, size_t count)
{
    json_int_t before = json_integer_value(json_object_get(m->skipped_kinds, what));

    m->skipped += (int64_t)count;
    if (count)
        json_object_set_new(m->skipped_kinds, what, json_integer(before + (json_int_t)count));
}

void verify_summary(const struct migration *m)
{
    const char *what;
    json_t *count;

    json_object_foreach (m->skipped_kinds, what, count)
        printf("not compared: %s: %lld\n", what, (long long)json_integer_value(count));
    if (m->accepted)
        printf("%lld accepted\n", (long long)m->accepted);
    printf("%lld difference%s\n", (long long)m->failed, m->failed == 1 ? "" : "s");
}
