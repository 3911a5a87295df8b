/* SPDX-License-Identifier: Apache-2.0 */
/* Fills in the configuration files of clients.def. Some clients run their configuration
 * as code, and anybody with the permission chooses a repository's name. So the name is only filled in
 * percent-encoded, or as {id} without special characters. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"

static const struct {
    const char *client, *formats, *path, *how, *text;
} rows[] = {
#define KEYS "keys"
#define JSON "json"
#define OWN "own"
#define PULL(...)
#define SETUP(client, formats, path, how, text) { #client, formats, path, how, text },
#include "src/formats/common/clients.def"
#undef SETUP
#undef PULL
};
enum { ROWS = sizeof rows / sizeof *rows };

struct value {
    const char *name, *text; /* NULL: there is none */
};

/* Is `word` one of the words in `list`? */
static bool lists(const char *list, const char *word)
{
    size_t n = strlen(word);

    for (const char *at = list; *at; at += strcspn(at, " "), at += *at == ' ')
        if (strcspn(at, " ") == n && strncmp(at, word, n) == 0)
            return true;
    return false;
}

static const char *id_of(struct arena *a, const char *repo)
{
    char *id = arena_strdup(a, repo);

    for (char *c = id; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("-_.", *c))
            *c = '-';
    return id;
}

/* NULL: a value is missing. */
static const char *line_fill(struct arena *a, const char *line, const struct value *values)
{
    for (; values->name; values++) {
        if (!strstr(line, values->name))
            continue;
        if (!values->text)
            return NULL;
        line = text_replace(a, line, values->name, values->text);
    }
    return line;
}

static const char *text_fill(struct arena *a, const char *text, const struct value *values)
{
    struct strbuf filled = strbuf_in(a);
    const char *line;

    for (size_t n; *text; text += n + (text[n] == '\n')) {
        n = strcspn(text, "\n");
        if ((line = line_fill(a, arena_strndup(a, text, n), values)))
            strbuf_printf(&filled, "%s\n", line);
    }
    return filled.text;
}

unsigned format_setup(struct arena *a, const char *format, const struct pull_place *place, const char *repo,
                      struct setup_file ret[SETUP_FILES])
{
    const char *address = strstr(place->url, "://"), *encoded = percent_encode(a, repo, false);
    size_t scheme = address ? (size_t)(address - place->url) : 0;
    bool plain = scheme == 4; /* "http" */
    const char *port = strrchr(place->host, ':');
    size_t host = port && !strchr(port, ']') ? (size_t)(port - place->host) : strlen(place->host);
    const struct value values[] = {
        { "{repo_url}", arena_printf(a, "%s/%s", place->url, encoded) },
        { "{address}", arena_printf(a, "%s/%s", address ? address + 3 : place->url, encoded) },
        { "{scheme}", arena_strndup(a, place->url, scheme) },
        { "{host}", place->host },
        { "{plain_host}", plain ? arena_strndup(a, place->host, host) : NULL },
        { "{plain}", plain ? "" : NULL },
        { "{id}", id_of(a, repo) },
        { NULL, NULL },
    };
    unsigned count = 0;

    for (unsigned i = 0; i < ROWS && count < SETUP_FILES; i++) {
        const char *text = lists(rows[i].formats, format) ? text_fill(a, rows[i].text, values) : "";
        if (*text)
            ret[count++] =
                (struct setup_file){ rows[i].client, line_fill(a, rows[i].path, values), rows[i].how, text };
    }
    return count;
}
