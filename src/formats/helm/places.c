/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/places.c: lists the URLs of an index's charts as sorted lines. Each download of
 * a chart needs one line, and parsing a large index each time would be slow. Pure; any thread.
 *
 *     lib 1.0.0\t<url>\t<sha256 in hex, or nothing>\t<released, in ms>\t<helm_line_write> */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/formats/helm/chart.h"

struct line {
    const char *text;
    size_t at; /* position in the index: of two equal versions the first counts */
};

static size_t key_of(const char *text)
{
    return strcspn(text, "\t") + 1;
}

static bool same_key(const char *a, const char *b)
{
    return key_of(a) == key_of(b) && memcmp(a, b, key_of(a)) == 0;
}

static int by_key(const void *x, const void *y)
{
    const struct line *a = x, *b = y;

    if (same_key(a->text, b->text))
        return a->at < b->at ? -1 : 1;
    return strcmp(a->text, b->text);
}

/* NULL: the entry has no usable name, version or URL. */
static const char *line_of(struct arena *a, const char *name, const json_t *entry)
{
    const char *version = json_get_text(entry, "version"), *sha256 = json_get_text(entry, "digest");
    const char *url = json_string_value(json_array_get(json_object_get(entry, "urls"), 0));
    unsigned char digest[32];
    struct buf whole;

    sha256 += strncmp(sha256, "sha256:", 7) == 0 ? 7 : 0;
    if (!url || !*url || strpbrk(url, "\t\r\n") || !helm_name_good(name) || !helm_version_good(version))
        return NULL;
    buf_init(&whole, KIB(256));
    helm_line_write(a, name, entry, &whole);
    const char *text = arena_printf(a, "%s %s\t%s\t%s\t%lld\t%s", name, version, url,
                                    strlen(sha256) == 64 && hex_decode(sha256, 64, digest) ? sha256 : "",
                                    (long long)rfc3339_ms(json_get_text(entry, "created")),
                                    whole.length && !buf_err(&whole) ? whole.data : "\n");
    buf_free(&whole);
    return text;
}

enum err helm_places_write(json_t *index, struct arena *a, struct spool *spool, struct buf *ret)
{
    json_t *entries = json_object_get(index, "entries"), *list, *entry;
    size_t count = 0, most = 0, i;
    struct line *lines;
    const char *name;

    json_object_foreach (entries, name, list)
        most += json_array_size(list);
    lines = arena_alloc(a, (most + 1) * sizeof *lines);
    json_object_foreach (entries, name, list)
        json_array_foreach (list, i, entry) {
            lines[count] = (struct line){ line_of(a, name, entry), count };
            count += lines[count].text != NULL;
            if (list->refcount == 1) /* A YAML alias can give a list to several charts. */
                json_array_set_new(list, i, json_null());
        }
    if (count)
        qsort(lines, count, sizeof *lines, by_key);
    (void)buf_puts(ret, "");
    for (i = 0; i < count; i++) {
        if (!i || !same_key(lines[i - 1].text, lines[i].text))
            (void)buf_puts(ret, lines[i].text);
        spool_drain(spool, ret);
    }
    return buf_err(ret);
}

/* The start of the line that contains `at`. */
static size_t begin_of(const char *data, size_t at)
{
    while (at > 0 && data[at - 1] != '\n')
        at--;
    return at;
}

bool helm_places_find(const char *data, size_t size, struct arena *a, const char *name, const char *version,
                      struct helm_place *ret)
{
    const char *key = arena_printf(a, "%s %s\t", name, version);
    size_t low = 0, high = size, n = strlen(key);

    while (low < high) {
        size_t at = begin_of(data, low + (high - low) / 2), length = strcspn(data + at, "\n");
        int order = strncmp(data + at, key, n);
        char *line, *url, *sha256;
        if (order < 0) {
            low = at + length + 1;
        } else if (order > 0) {
            high = at;
        } else {
            line = arena_strndup(a, data + at + n, length - n);
            url = strsep(&line, "\t");
            sha256 = strsep(&line, "\t");
            const char *released = strsep(&line, "\t");
            *ret = (struct helm_place){ url, sha256 ? sha256 : "", released ? strtoll(released, NULL, 10) : 0,
                                        line && *line ? arena_printf(a, "%s\n", line) : NULL };
            return true;
        }
    }
    return false;
}
