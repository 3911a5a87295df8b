/* SPDX-License-Identifier: Apache-2.0 */
/* Finds lock files and settings in a project that would make a client bypass this server.
 * src/formats/common/setup.toml describes the keys `locks` and `mark`. */
#include <glob.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/merge.h"

#define SCHEME_END "://"
#define AUTHORITY_ENDS "/\" \t\r\n"

enum { LOCK_BYTES = 256 << 20 };

const char *setup_lock_read(struct arena *a, const char *path)
{
    struct stat about;
    bool is_usable = stat(path, &about) == 0 && S_ISREG(about.st_mode) && about.st_size <= LOCK_BYTES;
    FILE *file = is_usable ? fopen(path, "re") : NULL;
    const char *problem = "it cannot be read";

    if (file) {
        char *text = arena_alloc(a, (size_t)about.st_size + 1);
        size_t size = fread(text, 1, (size_t)about.st_size, file);
        (void)fclose(file);
        if (strlen(text) != size)
            problem = "it appears to be encoded as UTF-16. Save it as UTF-8";
        else if (strchr(text, '\r') && !strchr(text, '\n'))
            problem = "it uses CR line endings. Save it with LF or CRLF";
        else if (size == (size_t)about.st_size)
            return text;
    }
    cli_say_tamed("warning: %s was not checked, because %s.", path, problem);
    return NULL;
}

static const char *without_xml_comments(struct arena *a, const char *text)
{
    struct strbuf kept = strbuf_in(a);

    for (const char *begin, *end; (begin = strstr(text, "<!--")) && (end = strstr(begin, "-->"));) {
        strbuf_add(&kept, text, (size_t)(begin - text));
        text = end + strlen("-->");
    }
    return kept.length ? arena_printf(a, "%s%s", kept.text, text) : text;
}

const char *setup_lock_simplify(struct arena *a, const char *whole)
{
    struct strbuf kept = strbuf_in(a);

    for (const char *line = whole + typed_mark(whole, strlen(whole)); *line; line = merge_next_line(line))
        if (!strchr("#;", line[strspn(line, " \t")]))
            strbuf_add(&kept, line, (size_t)(merge_next_line(line) - line));
    const char *text = text_replace(a, without_xml_comments(a, kept.text), "\\/", "/");
    text = text_replace(a, text, "%3A%2F%2F", SCHEME_END);
    return text_replace(a, text, "%2F-%2F", "/-/");
}

/* Returns the host and port of an address without its scheme. It leaves out credentials. */
static const char *host_read(struct arena *a, const char *address)
{
    const char *authority = arena_strndup(a, address, strcspn(address, AUTHORITY_ENDS));
    const char *credentials_end = strrchr(authority, '@');
    const char *host = text_replace(a, credentials_end ? credentials_end + 1 : authority, "%2F", "/");

    host = arena_strndup(a, host, strcspn(host, "/'<;,"));
    credentials_end = strstr(host, "%40");
    return text_replace(a, credentials_end ? credentials_end + strlen("%40") : host, "%3A", ":");
}

/* Returns the words for where an address without its scheme leads, or NULL if it leads here. Under a
 * sub-path, the rest of the host belongs to other applications, such as the old registry. */
static const char *address_destination(struct arena *a, const char *address, const char *own_site)
{
    const char *host = host_read(a, address), *sub_path = own_site + strcspn(own_site, "/");

    if (strcasecmp(host, arena_strndup(a, own_site, (size_t)(sub_path - own_site))) != 0)
        return *host ? host : NULL;
    const char *path = address + strcspn(address, AUTHORITY_ENDS);
    if (!*sub_path || (strncmp(path, sub_path, strlen(sub_path)) == 0 && path[strlen(sub_path)] == '/'))
        return NULL;
    return arena_printf(a, "%s outside of %s", host, sub_path);
}

/* Returns the words for where the text leads, or NULL if it leads only here. */
static const char *destination_find(struct arena *a, const char *text, const regex_t *mark,
                                    const char *own_site)
{
    const regoff_t length = (regoff_t)strlen(text);
    regmatch_t match = { .rm_so = 0, .rm_eo = length };
    bool needs_own_site = false;

    while (regexec(mark, text, 1, &match, REG_STARTEND) == 0 && match.rm_eo > match.rm_so) {
        const char *address =
            memmem(text + match.rm_so, (size_t)(match.rm_eo - match.rm_so), SCHEME_END, strlen(SCHEME_END));
        if (address) {
            const char *destination = address_destination(a, address + strlen(SCHEME_END), own_site);
            if (destination)
                return destination;
        } else {
            needs_own_site = true;
        }
        match = (regmatch_t){ .rm_so = match.rm_eo, .rm_eo = length };
    }
    if (needs_own_site && !strstr(text, arena_printf(a, "%s/", own_site)))
        return SETUP_OTHER_SOURCES;
    return NULL;
}

const char *setup_lock_destination(struct arena *a, const char *text, const json_t *note,
                                   const char *own_site)
{
    regex_t mark;

    if (regcomp(&mark, json_get_text(note, "mark"), REG_EXTENDED | REG_NEWLINE) != 0) {
        cli_say(
            "warning: some lock files were not checked, because the server sent an invalid search pattern");
        return NULL;
    }
    const char *destination = destination_find(a, setup_lock_simplify(a, text), &mark, own_site);
    regfree(&mark);
    return destination;
}

void setup_lock_warn(const char *path, const char *destination, const json_t *note)
{
    cli_say_tamed("warning: %s points to %.100s. %s", path, destination, json_get_text(note, "text"));
}

static bool is_folder(const char *path)
{
    struct stat about;

    return stat(path, &about) == 0 && S_ISDIR(about.st_mode);
}

/* Adds the note to the files that match the pattern, except those in `left_out`. */
static void pattern_files_find(json_t *files, json_t *note, const char *pattern, const json_t *left_out)
{
    glob_t found;

    if (glob(pattern, 0, NULL, &found) != 0)
        return;
    for (char **path = found.gl_pathv; *path; path++) {
        if (json_object_get(left_out, *path) || is_folder(*path))
            continue;
        if (!json_object_get(files, *path))
            json_object_set_new_nocheck(files, *path, json_array());
        if (!merge_has_item(json_object_get(files, *path), note))
            json_array_append(json_object_get(files, *path), note);
    }
    globfree(&found);
}

static void note_files_find(struct arena *a, json_t *files, json_t *note, const json_t *folders,
                            const json_t *left_out)
{
    const json_t *folder, *pattern;
    size_t i, k;

    json_array_foreach (folders, i, folder)
        json_array_foreach (json_object_get(note, "locks"), k, pattern)
            if (json_is_string(pattern))
                pattern_files_find(
                    files, note,
                    arena_printf(a, "%s%s", json_string_value(folder), json_string_value(pattern)), left_out);
}

json_t *setup_locks_find(struct arena *a, const json_t *notes, const json_t *folders)
{
    json_t *files = json_in(a, json_object()), *note;
    size_t i;

    json_array_foreach (notes, i, note)
        if (!json_flag_at(note, "others"))
            note_files_find(a, files, note, folders, NULL);
    const json_t *known = json_in(a, json_copy(files));
    json_array_foreach (notes, i, note)
        if (json_flag_at(note, "others"))
            note_files_find(a, files, note, folders, known);
    return files;
}

void setup_locks_warn(struct arena *a, const json_t *notes, const char *own_site)
{
    const json_t *note;
    json_t *own_notes;
    const char *path;
    size_t i;

    json_t *files = setup_locks_find(a, notes, setup_folders(a, 1)); /* The current folder may be a home. */
    json_object_foreach (files, path, own_notes) {
        const char *text = setup_lock_read(a, path);
        json_array_foreach (own_notes, i, note) {
            const char *destination = text ? setup_lock_destination(a, text, note, own_site) : NULL;
            if (destination)
                setup_lock_warn(path, destination, note);
        }
    }
}
