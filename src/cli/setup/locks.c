/* SPDX-License-Identifier: Apache-2.0 */
/* Finds lock files and settings in the current folder that would make a client bypass this server.
 * src/formats/common/setup.toml describes the keys `locks` and `mark`. */
#include <glob.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/setup/files.h"

#define SCHEME_END "://"

/* Returns the text without comment lines, and without the escapes that Yarn and JSON use in addresses. */
static const char *lock_read(struct arena *a, const char *path)
{
    FILE *file = fopen(path, "re");
    struct strbuf kept = strbuf_in(a);
    char *line = NULL;
    size_t capacity = 0;

    if (!file)
        return "";
    while (getline(&line, &capacity, file) >= 0)
        if (!strchr("#;", line[strspn(line, " \t")]))
            strbuf_add(&kept, line, strlen(line));
    free(line);
    (void)fclose(file);
    const char *text = text_replace(a, kept.text, "\\/", "/");
    text = text_replace(a, text, "%3A%2F%2F", SCHEME_END);
    return text_replace(a, text, "%2F-%2F", "/-/");
}

/* Returns the host and port of an address without its scheme. It leaves out credentials. */
static const char *host_read(struct arena *a, const char *address)
{
    const char *authority = arena_strndup(a, address, strcspn(address, "/\" \t\r\n"));
    const char *credentials_end = strrchr(authority, '@');
    const char *host = text_replace(a, credentials_end ? credentials_end + 1 : authority, "%2F", "/");

    host = arena_strndup(a, host, strcspn(host, "/'<;,"));
    credentials_end = strstr(host, "%40");
    return text_replace(a, credentials_end ? credentials_end + strlen("%40") : host, "%3A", ":");
}

/* Returns the words for where the text leads, or NULL if it leads only here. */
static const char *destination_find(struct arena *a, const char *text, const regex_t *mark,
                                    const char *own_host)
{
    const regoff_t length = (regoff_t)strlen(text);
    regmatch_t match = { .rm_so = 0, .rm_eo = length };
    bool needs_own_host = false;

    while (regexec(mark, text, 1, &match, REG_STARTEND) == 0 && match.rm_eo > match.rm_so) {
        const char *address =
            memmem(text + match.rm_so, (size_t)(match.rm_eo - match.rm_so), SCHEME_END, strlen(SCHEME_END));
        if (address) {
            const char *host = host_read(a, address + strlen(SCHEME_END));
            if (*host && strcasecmp(host, own_host) != 0)
                return host;
        } else {
            needs_own_host = true;
        }
        match = (regmatch_t){ .rm_so = match.rm_eo, .rm_eo = length };
    }
    if (needs_own_host && !strstr(text, arena_printf(a, "%s/", own_host)))
        return "other sources";
    return NULL;
}

static void lock_warn(const char *path, const regex_t *mark, const char *advice, const char *own_host)
{
    struct arena a;

    arena_init(&a);
    const char *destination = destination_find(&a, lock_read(&a, path), mark, own_host);
    if (destination) {
        /* Users paste the command into a shell, and the project has chosen the file's name. */
        const char *argument = arena_printf(&a, " './%s'", text_replace(&a, path, "'", "'\\''"));
        char *warning = arena_printf(&a, "warning: %s leads to %.100s. %s", path, destination,
                                     text_replace(&a, advice, " FILE", argument));
        cli_tame(warning);
        cli_say("%s", warning);
    }
    arena_release(&a);
}

void setup_locks_warn(const json_t *note, const char *own_host)
{
    const json_t *patterns = json_object_get(note, "locks");
    regex_t mark;

    if (!patterns)
        return;
    if (regcomp(&mark, json_get_text(note, "mark"), REG_EXTENDED | REG_NEWLINE) != 0) {
        cli_say("warning: some lock files were not checked, because the server's pattern is invalid");
        return;
    }
    for (size_t i = 0; i < json_array_size(patterns); i++) {
        const char *pattern = json_string_value(json_array_get(patterns, i));
        glob_t found;
        if (!pattern || glob(pattern, 0, NULL, &found) != 0)
            continue;
        for (size_t k = 0; k < found.gl_pathc; k++)
            lock_warn(found.gl_pathv[k], &mark, json_get_text(note, "text"), own_host);
        globfree(&found);
    }
    regfree(&mark);
}
