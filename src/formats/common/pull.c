/* SPDX-License-Identifier: Apache-2.0 */
/* Fills in the download commands of a format. Users paste them into shells, and
 * uploaders choose the paths, so every word with special characters is quoted. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/values.h"

/* Fills in a line word by word. NULL: the line must be left out. */
static const char *line_fill(struct arena *a, const json_t *values, char *words)
{
    struct strbuf line = strbuf_in(a);

    for (const char *written; (written = strsep(&words, " "));) {
        const char *word = values_fill(a, values, written, strlen(written));

        /* A value with a leading '-' would be taken for an option. */
        if (!word || (*written == '{' && *word == '-'))
            return NULL;
        strbuf_puts(&line, line.length ? " " : "");
        if (strchr(written, '"')) /* the table quotes this word itself, and puts only safe names into it */
            strbuf_puts(&line, word);
        else
            strbuf_puts(&line, shell_quote(a, word));
    }
    return line.text;
}

static const char *unless_empty(const char *text)
{
    return text && *text ? text : NULL;
}

static json_t *values_of_package(struct arena *a, const char *format, const struct pull_place *place,
                                 const char *repo, const char *path)
{
    json_t *values = values_of_place(a, place, repo);
    struct file_identity at = { 0 };

    if (!path)
        at = (struct file_identity){ .package = place->name, .version = place->version };
    else if (format_rules(format))
        format_rules(format)->identify(a, path, &at);
    const char *name = unless_empty(at.name ? at.name : at.package);
    const char *version = unless_empty(at.reference ? at.reference : at.version);
    values_set(values, "file_url",
               unless_empty(path) ? arena_printf(a, "%s/%s/%s", place->url, percent_encode(a, repo, false),
                                                 percent_encode(a, path, true))
                                  : NULL);
    values_set(values, "repo", repo);
    values_set(values, "known_as", place->known_as ? place->known_as : repo);
    values_set(values, "package", unless_empty(at.package));
    values_set(values, "group", unless_empty(at.group));
    values_set(values, "name", name);
    values_set(values, "version", version);
    values_set_condition(a, values, "named", name && version);
    return values;
}

unsigned format_pull(struct arena *a, const char *format, const struct pull_place *place, const char *repo,
                     const char *path, const char *ret[PULL_LINES])
{
    const json_t *values = values_of_package(a, format, place, repo, path);
    const struct format_clients *clients = format_clients(format);
    const char *pull = clients->pull;
    unsigned n = 0;

    if (place->image && clients->image_pull)
        pull = clients->image_pull(a, place->image, place->version,
                                   json_is_string(json_object_get(values, "if_http")));
    for (char *lines = pull ? arena_strdup(a, pull) : NULL; lines && n < PULL_LINES;) {
        const char *text = line_fill(a, values, strsep(&lines, "\n"));
        if (text)
            ret[n++] = text;
    }
    return n || strcmp(format, "file") == 0 ? n : format_pull(a, "file", place, repo, path, ret);
}
