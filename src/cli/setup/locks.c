/* SPDX-License-Identifier: Apache-2.0 */
/* Finds lock files in the current folder that lead a client around this server. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/cli/setup/files.h"

/* Returns the host and port of the line's first address, without credentials; or NULL. Changes the line. */
static char *host_in(char *line)
{
    char *scheme_end = strstr(line, "://");

    if (!scheme_end)
        return NULL;
    char *authority = scheme_end + strlen("://");
    authority[strcspn(authority, "/\"' \t\r\n")] = 0;
    char *credentials_end = strrchr(authority, '@');
    return credentials_end ? credentials_end + 1 : authority;
}

static char *foreign_host_find(struct arena *a, const char *path, const char *mark, const char *own_host)
{
    FILE *file = fopen(path, "re");
    char *line = NULL, *found = NULL;
    size_t capacity = 0;

    if (!file)
        return NULL;
    while (!found && getline(&line, &capacity, file) >= 0) {
        const char *host = *line != '#' && strstr(line, mark) ? host_in(line) : NULL;
        if (host && strcmp(host, own_host) != 0)
            found = arena_strdup(a, host);
    }
    free(line);
    (void)fclose(file);
    return found;
}

void setup_locks_warn(struct cli *cli, const json_t *note, const char *own_host)
{
    struct arena *a = &cli->arena;
    const json_t *item;
    size_t i;

    json_array_foreach (json_object_get(note, "locks"), i, item) {
        const char *path = json_string_value(item);
        const char *host = path ? foreign_host_find(a, path, json_get_text(note, "mark"), own_host) : NULL;
        if (!host)
            continue;
        char *warning =
            arena_printf(a, "warning: %s leads to %.100s. %s", path, host,
                         text_replace(a, json_get_text(note, "text"), " FILE", arena_printf(a, " %s", path)));
        cli_tame(warning);
        cli_say("%s", warning);
    }
}
