/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/index.c: reads, changes and writes a repository's index. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/config/yaml.h"
#include "src/formats/helm/chart.h"

enum err helm_index_read(const char *data, size_t size, json_t **ret, struct why *why)
{
    json_t *index = NULL;
    enum err e = OK;

    if (!data) {
        *ret = json_pack("{s:s, s:{}}", "apiVersion", "v1", "entries");
        return OK;
    }
    if (size && *data == '{')
        index = json_read(data, size, 0, NULL);
    if (!index)
        e = yaml_to_json(data, size, &index, why);
    if (!e && !json_is_object(json_object_get(index, "entries"))) {
        /* "entries:" without a value: an empty repository */
        if (json_is_object(index) && json_is_null(json_object_get(index, "entries")))
            json_object_set_new(index, "entries", json_object());
        else
            e = fail(why, ERR_UPSTREAM, "not a valid chart index");
    }
    if (e) {
        json_decref(index);
        return ERR_UPSTREAM;
    }
    *ret = index;
    return OK;
}

static size_t find_in(const json_t *list, const char *version)
{
    size_t i = 0;

    while (i < json_array_size(list) &&
           strcmp(json_get_text(json_array_get(list, i), "version"), version) != 0)
        i++;
    return i;
}

json_t *helm_index_find(const json_t *index, const char *name, const char *version)
{
    const json_t *list = json_object_get(json_object_get(index, "entries"), name);

    return json_array_get(list, find_in(list, version));
}

void helm_index_put(json_t *index, json_t *entry)
{
    json_t *entries = json_object_get(index, "entries"), *list;
    const char *name = json_get_text(entry, "name");
    size_t at;

    list = json_object_get(entries, name);
    if (!json_is_array(list)) {
        list = json_array();
        json_object_set_new(entries, name, list);
    }
    at = find_in(list, json_get_text(entry, "version"));
    if (at < json_array_size(list))
        json_array_set_new(list, at, entry);
    else
        json_array_append_new(list, entry);
}

static int by_version(const void *x, const void *y)
{
    return helm_version_compare(json_get_text(*(json_t *const *)y, "version"),
                                json_get_text(*(json_t *const *)x, "version"));
}

static void list_sort(json_t *list)
{
    size_t n = json_array_size(list);
    json_t **items = calloc(n + 1, sizeof *items);

    check(items != NULL);
    for (size_t i = 0; i < n; i++)
        items[i] = json_incref(json_array_get(list, i));
    qsort(items, n, sizeof *items, by_version);
    for (size_t i = 0; i < n; i++)
        json_array_set_new(list, i, items[i]);
    free(items);
}

void helm_index_sort(json_t *index)
{
    const char *name;
    json_t *list;

    json_object_foreach (json_object_get(index, "entries"), name, list)
        list_sort(list);
}

enum err helm_index_write(json_t *index, struct buf *ret)
{
    char time[32];

    json_object_set_new(index, "generated", json_string(clock_rfc3339(clock_wall_ms(), time)));
    (void)json_write(ret, index, JSON_SORT_KEYS);
    (void)buf_puts(ret, "\n");
    return buf_err(ret);
}
