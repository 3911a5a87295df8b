/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the `field` of errors that the schema cannot see: those of formats, stores and operations. Their
 * messages quote the key or the value that is wrong, also when a leader of an older release wrote them. */
#include <stdlib.h>
#include <string.h>

#include "api/input/input.h"
#include "pantera/base/text.h"

enum { FIELD_PATH_MOST = 200 };

struct field_search {
    const char *word;
    bool is_key;    /* the word and the path have the same end; otherwise it is a value */
    size_t ordinal; /* "rule 2:" names an entry of a list; 0 stands for any */
    char path[FIELD_PATH_MOST];
};

static bool path_ends_with(const char *path, const char *key)
{
    return strcmp(path, key) == 0 ||
           (text_has_suffix(path, key) && path[strlen(path) - strlen(key) - 1] == '.');
}

/* s->path is that of `value`. True: s->path has become that of the first match. */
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
        if ((!s->ordinal || s->ordinal == i + 1) && field_find(s, member))
            return true;
    }
    s->path[length] = '\0';
    return false;
}

/* A later word counts only if it narrows the place down, as in "'retention', rule 2: 'older_than'". */
const char *input_field_named(struct arena *a, const struct api_call *call, const char *message)
{
    const char *rule = strstr(message, ", rule "), *field = NULL;
    bool is_of_storage = strncmp(message, "storage: ", strlen("storage: ")) == 0; /* "storage: KEY: reason" */
    char *rest = arena_strdup(a, is_of_storage ? text_replace(a, message, ": ", "'")
                                               : text_replace(a, message, "[].", "''"));

    while (strsep(&rest, "'") && rest) {
        struct field_search s = { .word = strsep(&rest, "'"), .is_key = true };
        s.ordinal = rule ? strtoul(rule + strlen(", rule "), NULL, 10) : 0;
        bool found = field_find(&s, call->body) || field_find(&s, call->query);
        s.is_key = false;
        found = found || field_find(&s, call->body);
        if (found && *s.path && (!field || strncmp(s.path, field, strlen(field)) == 0))
            field = arena_strdup(a, s.path);
    }
    if (!field && *message == '\'' && strstr(message, "' is required"))
        return arena_printf(a, "%s%.*s", json_object_get(call->body, "repo") ? "repo." : "",
                            (int)strcspn(message + 1, "'"), message + 1);
    return field;
}
