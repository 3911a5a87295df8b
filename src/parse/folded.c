/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps JSON containers as text within a tree of jansson (pantera/parse/folded.h).
 *
 * jansson has no room for further types, so a folded value is a string with the bytes of a `struct fold`.
 * Its mark is not valid UTF-8, so no parsed string can be taken for one. */
#include "pantera/parse/folded.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"

struct fold {
    [[gnu::nonstring]] char mark[8];
    struct span text;
};
static const struct fold blank = { .mark = "\0\377folded" };

/* Returns false for an ordinary value. */
static bool fold_text(const json_t *value, struct span *ret)
{
    struct fold fold;

    if (json_string_length(value) != sizeof fold)
        return false;
    memcpy(&fold, json_string_value(value), sizeof fold);
    *ret = fold.text;
    return memcmp(fold.mark, blank.mark, sizeof fold.mark) == 0;
}

/* --- reading --- */

json_t *folded_from(struct span value)
{
    struct fold fold = blank;

    if (!value.at || (*value.at != '{' && *value.at != '['))
        return span_json(value);
    fold.text = value;
    return json_stringn_nocheck((const char *)&fold, sizeof fold);
}

/* `key` is as written, without its quotes. */
static bool member_add(json_t *object, struct span key, struct span value)
{
    if (!memchr(key.at, '\\', key.size))
        return json_object_setn_new_nocheck(object, key.at, key.size, folded_from(value)) == 0;
    json_t *name = span_json((struct span){ key.at - 1, key.size + 2 });
    int result =
        json_object_setn_new(object, json_string_value(name), json_string_length(name), folded_from(value));
    json_decref(name);
    return result == 0;
}

static json_t *object_open(struct span_walk walk)
{
    json_t *object = json_object();

    for (struct span key, value; span_next(&walk, &key, &value);) {
        if (budget_spent() || !member_add(object, key, value)) {
            json_decref(object);
            return NULL;
        }
    }
    return object;
}

static json_t *array_open(struct span_walk walk)
{
    json_t *array = json_array();

    for (struct span item; span_next_item(&walk, &item);) {
        if (budget_spent() || json_array_append_new(array, folded_from(item)) != 0) {
            json_decref(array);
            return NULL;
        }
    }
    return array;
}

json_t *folded_read(const char *data, size_t size)
{
    struct span_walk walk;

    return span_read_object(data, size, &walk) ? object_open(walk) : NULL;
}

json_t *folded_open(json_t *value)
{
    struct span text;

    if (!fold_text(value, &text))
        return json_incref(value);
    return span_object(text) ? object_open(span_walk(text)) : array_open(span_items(text));
}

json_t *folded_parse(json_t *value)
{
    struct span text;

    return fold_text(value, &text) ? span_json(text) : json_incref(value);
}

json_t *folded_open_member(json_t *object, const char *key)
{
    json_t *opened = folded_open(json_object_get(object, key));

    return json_object_set_new(object, key, opened) == 0 ? opened : NULL;
}

json_t *folded_get(const json_t *object, const char *key)
{
    struct span text;

    if (fold_text(object, &text))
        return folded_from(span_get(text, key));
    return json_incref(json_object_get(object, key));
}

const char *folded_get_text(struct arena *a, const json_t *object, const char *key)
{
    json_t *member = folded_get(object, key);
    const char *text = json_is_string(member) ? arena_strdup(a, json_string_value(member)) : "";

    json_decref(member);
    return text;
}

bool folded_has(const json_t *object, const char *key)
{
    struct span text;

    if (fold_text(object, &text))
        return span_get(text, key).at != NULL;
    return json_object_get(object, key) != NULL;
}

/* --- writing --- */

static void value_write(struct buf *b, json_t *value, size_t flags);

static int key_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

static void object_write(struct buf *b, json_t *object, size_t flags)
{
    const char **keys = calloc(json_object_size(object) + 1, sizeof *keys);
    size_t count = 0;

    check(keys != NULL);
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at))
        keys[count++] = json_object_iter_key(at);
    if (flags & JSON_SORT_KEYS)
        qsort(keys, count, sizeof *keys, key_compare);
    (void)buf_puts(b, "{");
    for (size_t i = 0; i < count; i++) {
        json_t *name = json_string_nocheck(keys[i]);
        (void)buf_puts(b, i ? "," : "");
        (void)json_write(b, name, 0);
        (void)buf_puts(b, ":");
        value_write(b, json_object_iter_value(json_object_key_to_iter(keys[i])), flags);
        json_decref(name);
    }
    (void)buf_puts(b, "}");
    free(keys);
}

static void array_write(struct buf *b, json_t *array, size_t flags)
{
    (void)buf_puts(b, "[");
    for (size_t i = 0; i < json_array_size(array); i++) {
        (void)buf_puts(b, i ? "," : "");
        value_write(b, json_array_get(array, i), flags);
    }
    (void)buf_puts(b, "]");
}

static void value_write(struct buf *b, json_t *value, size_t flags)
{
    struct span text;

    if (fold_text(value, &text))
        (void)buf_add(b, text.at, text.size);
    else if (json_is_object(value))
        object_write(b, value, flags);
    else if (json_is_array(value))
        array_write(b, value, flags);
    else
        (void)json_write(b, value, flags);
}

enum err folded_write(struct buf *b, json_t *value, size_t flags)
{
    value_write(b, value, flags);
    return buf_err(b);
}
