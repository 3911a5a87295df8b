/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the `field` of an error answer: the JSON path of the wrong input, such as "repo.remotes[0].url",
 * which lets a client point to it. Schema validation knows that path. Formats, stores and operations
 * report only the wrong key or value (the culprit), so this file searches the request for it. */
#include <string.h>

#include "api/input/input.h"
#include "pantera/base/text.h"

enum { FIELD_PATH_MAX = 200 };

struct field_search {
    const char *word;
    bool is_key; /* `word` is a key or a path of keys; otherwise it is a value */
    char path[FIELD_PATH_MAX];
};

static bool path_ends_with(const char *path, const char *key)
{
    return strcmp(path, key) == 0 ||
           (text_has_suffix(path, key) && path[strlen(path) - strlen(key) - 1] == '.');
}

/* Searches `value`, whose path is in s->path, depth first. If it returns true, s->path is that of the
 * first match. */
static bool field_find(struct field_search *s, json_t *value)
{
    size_t length = strlen(s->path), room = sizeof s->path - length, i;
    const char *text = json_string_value(value), *key;
    json_t *member;

    if (room <= 1)
        return false;
    if (s->is_key && (path_ends_with(s->path, s->word) || path_ends_with(s->word, s->path)))
        return true;
    if (!s->is_key && text && strcmp(text, s->word) == 0)
        return true;
    json_object_foreach (value, key, member) {
        snprintf(s->path + length, room, "%s%s", length ? "." : "", key);
        if (field_find(s, member))
            return true;
    }
    json_array_foreach (value, i, member) {
        snprintf(s->path + length, room, "[%zu]", i);
        if (field_find(s, member))
            return true;
    }
    s->path[length] = '\0';
    return false;
}

static const char *field_of_word(struct arena *a, const struct api_call *call, const char *word)
{
    struct field_search key = { .word = word, .is_key = true }, value = { .word = word };

    if ((field_find(&key, call->body) || field_find(&key, call->query)) && *key.path)
        return arena_strdup(a, key.path);
    if (field_find(&value, call->body) && *value.path)
        return arena_strdup(a, value.path);
    return NULL;
}

const char *input_field_of(struct arena *a, const struct api_call *call, const char *culprit,
                           enum cause cause)
{
    const char *field = field_of_word(a, call, culprit), *entry_end = strstr(culprit, "].");

    if (field)
        return field;
    if (entry_end) /* the entry of the list lacks this key */
        return field_of_word(a, call, arena_strndup(a, culprit, (size_t)(entry_end + 1 - culprit)));
    if (cause == CAUSE_KEY_MISSING)
        return arena_printf(a, "%s%s", json_object_get(call->body, "repo") ? "repo." : "", culprit);
    return NULL;
}
