/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/index.c: reads, changes and writes a repository's index.
 *
 * A hosted index can have 64 MiB. So a change opens only the lists of the charts that it touches, and leaves
 * every entry folded (pantera/parse/folded.h). */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/config/yaml.h"
#include "pantera/parse/folded.h"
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
        e = yaml_to_json_pruned(data, size, &index, why);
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

enum err helm_index_open(const char *data, size_t size, json_t **ret, struct why *why)
{
    if (!data)
        return helm_index_read(NULL, 0, ret, why);
    json_t *index = folded_read(data, size);
    if (!json_is_object(folded_open_member(index, "entries"))) {
        json_decref(index);
        return fail(why, ERR_INTERNAL, "the stored chart index is damaged");
    }
    *ret = index;
    return OK;
}

json_t *helm_index_versions(json_t *index, const char *name)
{
    return folded_open_member(json_object_get(index, "entries"), name);
}

const char *helm_entry_path(struct arena *a, const json_t *entry)
{
    json_t *urls = folded_get(entry, "urls"), *opened = folded_open(urls);
    const char *path = arena_strdup_or_null(a, json_string_value(json_array_get(opened, 0)));

    json_decref(opened);
    json_decref(urls);
    return path;
}

static size_t find_in(const json_t *list, const char *version)
{
    struct arena a;
    size_t i = 0;

    arena_init(&a);
    while (i < json_array_size(list) &&
           strcmp(folded_get_text(&a, json_array_get(list, i), "version"), version) != 0)
        i++;
    arena_release(&a);
    return i;
}

json_t *helm_index_find(json_t *index, const char *name, const char *version)
{
    const json_t *list = helm_index_versions(index, name);

    return json_array_get(list, find_in(list, version));
}

void helm_index_add(json_t *index, const char *name, json_t *entry)
{
    if (!json_is_array(helm_index_versions(index, name)))
        json_object_set_new(json_object_get(index, "entries"), name, json_array());
    json_array_append(helm_index_versions(index, name), entry);
}

void helm_index_put(json_t *index, json_t *entry)
{
    const char *name = json_get_text(entry, "name");
    json_t *list = helm_index_versions(index, name);

    json_array_remove(list, find_in(list, json_get_text(entry, "version")));
    helm_index_add(index, name, entry);
    json_decref(entry);
}

struct listed_entry {
    const char *version;
    json_t *entry;
};

static int by_version(const void *left, const void *right)
{
    const struct listed_entry *a = left, *b = right;

    return helm_version_compare(b->version, a->version);
}

static void list_sort(json_t *list)
{
    size_t count = json_array_size(list);
    struct arena a;

    arena_init(&a);
    struct listed_entry *items = arena_alloc(&a, (count + 1) * sizeof *items);
    for (size_t i = 0; i < count; i++) {
        items[i].entry = json_incref(json_array_get(list, i));
        items[i].version = folded_get_text(&a, items[i].entry, "version");
    }
    qsort(items, count, sizeof *items, by_version);
    for (size_t i = 0; i < count; i++)
        json_array_set_new(list, i, items[i].entry);
    arena_release(&a);
}

enum err helm_index_write(json_t *index, struct buf *ret)
{
    json_t *entries = json_object_get(index, "entries"), *list;
    const char *name;
    char time[32];
    void *next;

    json_object_foreach_safe (entries, next, name, list) {
        if (json_array_size(list) > 0)
            list_sort(list);
        else if (json_is_array(list))
            json_object_del(entries, name);
    }
    json_object_set_new(index, "generated", json_string(clock_rfc3339(clock_wall_ms(), time)));
    (void)folded_write(ret, index, JSON_SORT_KEYS);
    (void)buf_puts(ret, "\n");
    return buf_err(ret);
}
