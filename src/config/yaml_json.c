/* SPDX-License-Identifier: Apache-2.0 */
/* src/config/yaml_json.c: converts untrusted YAML to JSON, by libyaml's events. */
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "pantera/base/budget.h"
#include "pantera/base/buf.h"
#include "pantera/base/json.h"
#include "pantera/config/yaml.h"

enum { DEPTH = 64, COPIES = 100000, COPY_BYTES = 64, ANCHORS = 4096 };

struct anchor {
    char *name;
    json_t *value; /* a reference */
};

struct convert {
    yaml_parser_t parser;
    struct why *why;
    unsigned depth, anchor_count;
    bool prunes;
    size_t copies; /* values copied for aliases, and 1 for each COPY_BYTES of text */
    struct anchor *anchors;
    struct yaml_file *file; /* NULL for yaml_to_json */
    const char *text;       /* of `file` */
};

/* --- lines, which only yaml_file_read notes --- */

/* Takes the message. */
static void mistake_note(struct convert *c, yaml_mark_t at, json_t *message)
{
    json_array_append_new(c->file->mistakes,
                          json_pack("{s:i, s:o}", "line", (int)at.line + 1, "message", message));
}

/* The address of a node is the key of its place. */
static void place_note(struct convert *c, const json_t *node, yaml_mark_t at, bool plain)
{
    uintptr_t key = (uintptr_t)node;

    json_object_setn_new_nocheck(c->file->places, (const char *)&key, sizeof key,
                                 json_pack("[i, b]", (int)at.line + 1, plain));
}

struct yaml_place yaml_place_of(const struct yaml_file *file, const json_t *node)
{
    uintptr_t key = (uintptr_t)node;
    const json_t *place = json_object_getn(file->places, (const char *)&key, sizeof key);

    return (struct yaml_place){ (int)json_integer_value(json_array_get(place, 0)),
                                json_is_true(json_array_get(place, 1)) };
}

static void syntax_note(struct convert *c, const char *what)
{
    const yaml_parser_t *p = &c->parser;
    yaml_mark_t at =
        p->error == YAML_SCANNER_ERROR || p->error == YAML_PARSER_ERROR ? p->problem_mark : p->mark;

    if (p->error == YAML_READER_ERROR) {
        at.line = 0;
        for (size_t i = 0; i < p->problem_offset; i++)
            at.line += c->text[i] == '\n';
        mistake_note(c, at, json_sprintf("%s; save the file as UTF-8", what));
        return;
    }
    if (p->error == YAML_SCANNER_ERROR && *p->buffer.pointer == '\t')
        mistake_note(c, at, json_string("not valid YAML: indent with spaces, not with tabs"));
    else if (p->context)
        mistake_note(c, at,
                     json_sprintf("not valid YAML: %s, %s from line %zu. Check the indentation, and quote "
                                  "strings that contain any of * @ { } :",
                                  what, p->context, p->context_mark.line + 1));
    else
        mistake_note(c, at, json_sprintf("not valid YAML: %s", what));
}

/* Other tools decrypt or include by tags, so a value without its tag would be wrong. */
static void node_note(struct convert *c, const yaml_event_t *event, const yaml_char_t *tag,
                      const json_t *node)
{
    bool plain = event->type == YAML_SCALAR_EVENT && event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;

    if (tag && strcmp((const char *)tag, YAML_STR_TAG) != 0)
        mistake_note(c, event->start_mark,
                     json_string("tags are not supported; quote strings that begin with !"));
    place_note(c, node, event->start_mark, plain && !tag);
}

static void member_note(struct convert *c, const json_t *object, const yaml_event_t *key,
                        const yaml_event_t *event, const json_t *item)
{
    const char *name = (const char *)key->data.scalar.value;
    const json_t *earlier = json_object_get(object, name);

    if (earlier && strcmp(name, "<<") == 0)
        mistake_note(c, key->start_mark, json_string("a mapping can have only one '<<'; write <<: [*a, *b]"));
    else if (earlier)
        mistake_note(c, key->start_mark,
                     json_sprintf("duplicate key '%s', first defined on line %d", name,
                                  yaml_place_of(c->file, earlier).line));
    if (event->type != YAML_ALIAS_EVENT)
        place_note(c, item, key->start_mark, yaml_place_of(c->file, item).plain);
}

/* A mapping's own keys win, and then those of earlier mappings. */
static void merge_resolve(struct convert *c, json_t *object, yaml_mark_t at)
{
    json_t *merged = json_object_get(object, "<<"), *one;
    size_t i;

    if (!merged)
        return;
    bool good = json_is_array(merged) || json_object_update_missing(object, merged) == 0;
    json_array_foreach (merged, i, one)
        good = good && json_object_update_missing(object, one) == 0;
    if (!good)
        mistake_note(c, at, json_string("'<<' takes a mapping, such as *NAME, or a list of mappings"));
    json_object_del(object, "<<");
}

/* --- events --- */

static enum err bad(struct convert *c, const char *what)
{
    if (c->file)
        syntax_note(c, what);
    return fail(c->why, ERR_BAD_REQUEST, "not valid YAML: %s (line %zu)", what, c->parser.mark.line + 1);
}

static enum err next(struct convert *c, yaml_event_t *ret)
{
    if (yaml_parser_parse(&c->parser, ret))
        return OK;
    if (c->parser.error == YAML_MEMORY_ERROR)
        return fail(c->why, ERR_TOO_BIG, "the YAML document needs too much memory to read");
    return bad(c, c->parser.problem ? c->parser.problem : "not readable");
}

static enum err value(struct convert *c, const yaml_event_t *event, json_t **ret);

/* --- anchors and aliases --- */

static enum err anchor_set(struct convert *c, const yaml_char_t *name, json_t *of)
{
    if (!name)
        return OK;
    if (c->anchor_count == ANCHORS)
        return bad(c, "too many anchors");
    if (!c->anchors) {
        c->anchors = calloc(ANCHORS, sizeof *c->anchors);
        check(c->anchors != NULL);
    }
    c->anchors[c->anchor_count].name = strdup((const char *)name);
    check(c->anchors[c->anchor_count].name != NULL);
    c->anchors[c->anchor_count++].value = json_incref(of);
    return OK;
}

/* Counts what a copy of `of` costs. False: too much, or the copy would nest deeper than DEPTH. */
static bool count_values(struct convert *c, const json_t *of, unsigned depth)
{
    const char *key;
    const json_t *item;
    size_t i;

    c->copies += 1 + json_string_length(of) / COPY_BYTES;
    if (c->copies > COPIES || depth > DEPTH)
        return false;
    json_object_foreach ((json_t *)of, key, item) {
        c->copies += strlen(key) / COPY_BYTES;
        if (!count_values(c, item, depth + 1))
            return false;
    }
    json_array_foreach ((json_t *)of, i, item)
        if (!count_values(c, item, depth + 1))
            return false;
    return true;
}

static enum err alias(struct convert *c, const yaml_char_t *name, json_t **ret)
{
    for (unsigned i = c->anchor_count; i-- > 0;) {
        if (strcmp(c->anchors[i].name, (const char *)name) != 0)
            continue;
        if (!count_values(c, c->anchors[i].value, c->depth))
            return bad(c, "aliases make the document too large or too deeply nested");
        *ret = c->file ? json_incref(c->anchors[i].value) : json_deep_copy(c->anchors[i].value);
        return OK;
    }
    return bad(c, "alias refers to an undefined anchor");
}

/* --- values --- */

static enum err scalar(struct convert *c, const yaml_event_t *e, json_t **ret)
{
    const char *text = (const char *)e->data.scalar.value;
    size_t n = e->data.scalar.length;

    if (!c->file && e->data.scalar.style == YAML_PLAIN_SCALAR_STYLE) {
        if (strcmp(text, "true") == 0 || strcmp(text, "True") == 0 || strcmp(text, "TRUE") == 0)
            *ret = json_true();
        else if (strcmp(text, "false") == 0 || strcmp(text, "False") == 0 || strcmp(text, "FALSE") == 0)
            *ret = json_false();
        else if (!n || strcmp(text, "~") == 0 || strcmp(text, "null") == 0)
            *ret = json_null();
    }
    if (!*ret)
        *ret = strlen(text) == n ? json_stringn(text, n) : NULL;
    return *ret ? OK : bad(c, "a string is not UTF-8 or contains a NUL character");
}

static enum err mapping(struct convert *c, json_t *object)
{
    yaml_event_t key, event;
    json_t *item;
    enum err e;

    for (;;) {
        if ((e = next(c, &key)))
            return e;
        if (key.type != YAML_SCALAR_EVENT) {
            bool over = key.type == YAML_MAPPING_END_EVENT;
            yaml_event_delete(&key);
            return over ? OK : bad(c, "mapping keys must be strings");
        }
        if ((e = next(c, &event))) {
            yaml_event_delete(&key);
            return e;
        }
        item = NULL;
        e = value(c, &event, &item);
        if (!e && c->file)
            member_note(c, object, &key, &event, item);
        if (!e && json_object_set_new(object, (const char *)key.data.scalar.value, item))
            e = bad(c, "a key is not UTF-8");
        else if (e)
            json_decref(item);
        yaml_event_delete(&event);
        yaml_event_delete(&key);
        if (e)
            return e;
    }
}

static enum err sequence(struct convert *c, json_t *array)
{
    yaml_event_t event;
    json_t *item;
    enum err e;

    for (;;) {
        if ((e = next(c, &event)))
            return e;
        if (event.type == YAML_SEQUENCE_END_EVENT) {
            yaml_event_delete(&event);
            return OK;
        }
        item = NULL;
        e = value(c, &event, &item);
        yaml_event_delete(&event);
        if (e) {
            json_decref(item);
            return e;
        }
        json_array_append_new(array, item);
    }
}

/* Reads to the end of the collection that has just begun. */
static enum err collection_skip(struct convert *c)
{
    enum err e = OK;

    for (size_t open = 1; open > 0 && e == OK;) {
        yaml_event_t event;
        e = next(c, &event);
        if (e != OK)
            return e;
        if (event.type == YAML_MAPPING_START_EVENT || event.type == YAML_SEQUENCE_START_EVENT)
            open++;
        else if (event.type == YAML_MAPPING_END_EVENT || event.type == YAML_SEQUENCE_END_EVENT)
            open--;
        yaml_event_delete(&event);
        e = budget_check("the YAML document", c->why);
    }
    return e;
}

static enum err collection(struct convert *c, const yaml_event_t *event, json_t **ret)
{
    bool map = event->type == YAML_MAPPING_START_EVENT;
    enum err e;

    if (c->depth == DEPTH && !c->prunes)
        return bad(c, "nested too deeply");
    *ret = map ? json_object() : json_array();
    if (c->depth == DEPTH)
        return collection_skip(c);
    c->depth++;
    e = map ? mapping(c, *ret) : sequence(c, *ret);
    c->depth--;
    if (!e && c->file)
        merge_resolve(c, *ret, event->start_mark);
    return e;
}

static enum err value(struct convert *c, const yaml_event_t *event, json_t **ret)
{
    const yaml_char_t *anchor = NULL, *tag = NULL;
    enum err e = budget_check("the YAML document", c->why);

    if (e)
        return e;
    switch (event->type) {
    case YAML_ALIAS_EVENT: return alias(c, event->data.alias.anchor, ret);
    case YAML_SCALAR_EVENT:
        anchor = event->data.scalar.anchor;
        tag = event->data.scalar.tag;
        e = scalar(c, event, ret);
        break;
    case YAML_MAPPING_START_EVENT:
        anchor = event->data.mapping_start.anchor;
        tag = event->data.mapping_start.tag;
        e = collection(c, event, ret);
        break;
    case YAML_SEQUENCE_START_EVENT:
        anchor = event->data.sequence_start.anchor;
        tag = event->data.sequence_start.tag;
        e = collection(c, event, ret);
        break;
    default: return bad(c, "unexpected content");
    }
    if (!e && c->file)
        node_note(c, event, tag, *ret);
    return e ? e : anchor_set(c, anchor, *ret);
}

/* Skips the start events of the stream and the document, then converts the first value. */
static enum err document(struct convert *c, json_t **ret)
{
    yaml_event_t event;
    enum err e;

    for (;;) {
        yaml_event_type_t type;
        if ((e = next(c, &event)))
            return e;
        type = event.type;
        if (type != YAML_STREAM_START_EVENT && type != YAML_DOCUMENT_START_EVENT) {
            e = type == YAML_STREAM_END_EVENT ? bad(c, "the document is empty") : value(c, &event, ret);
            yaml_event_delete(&event);
            return e;
        }
        yaml_event_delete(&event);
    }
}

/* Gives libyaml its next piece of input, or fails if the budget is spent. Asking between events is not
 * enough: libyaml compares each %TAG directive with all earlier ones before it reports the document. */
static int on_input(void *arg, unsigned char *buffer, size_t room, size_t *ret_size)
{
    struct cursor *input = arg;

    *ret_size = cursor_left(input) < room ? cursor_left(input) : room;
    if (*ret_size)
        memcpy(buffer, cursor_bytes(input, *ret_size), *ret_size);
    return !budget_spent();
}

static void convert_end(struct convert *c)
{
    yaml_parser_delete(&c->parser);
    for (unsigned i = 0; i < c->anchor_count; i++) {
        free(c->anchors[i].name);
        json_decref(c->anchors[i].value);
    }
    free(c->anchors);
}

static enum err text_convert(const char *text, size_t size, bool prunes, json_t **ret, struct why *why)
{
    struct cursor input = cursor_of(text, size);
    struct convert c = { .why = why, .prunes = prunes };
    json_t *result = NULL;
    enum err e;

    if (!yaml_parser_initialize(&c.parser))
        return fail(why, ERR_INTERNAL, "out of memory");
    yaml_parser_set_input(&c.parser, on_input, &input);
    budget_begin(size);
    e = budget_end(document(&c, &result), "the YAML document", why);
    convert_end(&c);
    if (e)
        json_decref(result);
    else
        *ret = result;
    return e;
}

enum err yaml_to_json(const char *text, size_t size, json_t **ret, struct why *why)
{
    return text_convert(text, size, false, ret, why);
}

enum err yaml_to_json_pruned(const char *text, size_t size, json_t **ret, struct why *why)
{
    return text_convert(text, size, true, ret, why);
}

struct yaml_file yaml_file_read(struct arena *a, const char *text, size_t size)
{
    struct yaml_file file = { json_in(a, json_array()), json_in(a, json_array()), json_in(a, json_object()) };
    struct convert c = { .file = &file, .text = text };
    yaml_event_type_t previous = YAML_NO_EVENT;
    yaml_event_t event;
    enum err e = OK;

    check(yaml_parser_initialize(&c.parser));
    yaml_parser_set_input_string(&c.parser, (const unsigned char *)text, size);
    while (e == OK && previous != YAML_STREAM_END_EVENT && (e = next(&c, &event)) == OK) {
        json_t *root = NULL;
        if (previous == YAML_DOCUMENT_START_EVENT && (e = value(&c, &event, &root)) == OK)
            json_array_append(file.documents, root);
        json_decref(root);
        previous = event.type;
        yaml_event_delete(&event);
    }
    if (e == ERR_TOO_BIG)
        syntax_note(&c, "it needs too much memory");
    convert_end(&c);
    return file;
}
