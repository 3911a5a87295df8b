/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, for people to read, the keys in which a file's object differs from the server's. Whether the object
 * differs at all is decided in judge.c. */
#include <string.h>

#include "pantera/base/url_mask.h"
#include "src/cli/config/config.h"

struct comparison {
    struct config_run *run;
    struct config_item *object;
    bool exact; /* other spellings count, and so do secrets, of which only the masks are known */
};

struct compared {
    const char *path, *key;
    json_t *from, *to, *written; /* each may be NULL */
};

static bool is_list_of_texts(const json_t *value)
{
    const json_t *item;
    size_t i;

    json_array_foreach (value, i, item)
        if (!json_is_string(item))
            return false;
    return true;
}

static bool node_has_reference(struct arena *a, json_t *node)
{
    return config_has_reference(json_text(a, json_incref(node)));
}

/* A value from a reference can be a secret, as the path of a chat's webhook is. A reviewer must still see to
 * which server or folder it leads. Returns a new reference. */
static json_t *referenced_value_show(struct arena *a, const char *key, json_t *value)
{
    const char *text = json_string_value(value);

    if (strcmp(key, "path") == 0 || strcmp(key, "bucket") == 0 || strcmp(key, "container") == 0)
        return json_incref(value);
    if (!text || strchr(text, '@')) /* a password with a slash would pass as a host */
        return json_string("***");
    return json_string(url_mask(a, text));
}

static json_t *value_show(struct comparison *c, struct compared at, json_t *value)
{
    if (!value)
        return NULL;
    if (config_is_secret(c->object, at.key) && (json_is_string(at.from) || json_is_string(at.to)))
        return json_string("***");
    /* The files no longer tell whether the old address came from a reference. */
    bool is_old_url = value == at.from && strcmp(at.key, "url") == 0;
    if (is_old_url || node_has_reference(c->run->arena, at.written))
        return referenced_value_show(c->run->arena, at.key, value);
    return json_incref(value);
}

static void difference_add(struct comparison *c, struct compared at)
{
    const char *key = *at.path ? at.path : c->object->name;
    bool are_secrets =
        config_is_secret(c->object, at.key) && json_is_string(at.from) && json_is_string(at.to);

    if (are_secrets && c->run->judge == CONFIG_PREVIEW)
        return;
    json_array_append_new(c->object->differences,
                          json_pack("{s:s, s:o*, s:o*}", "key", key, "from", value_show(c, at, at.from), "to",
                                    value_show(c, at, at.to)));
}

static void values_compare(struct comparison *c, struct compared at);

static void member_compare(struct comparison *c, struct compared at, const char *key)
{
    const char *path = arena_printf(c->run->arena, "%s%s%s", at.path, *at.path ? "." : "", key);

    values_compare(c, (struct compared){ path, key, json_object_get(at.from, key),
                                         json_object_get(at.to, key), json_object_get(at.written, key) });
}

static bool has_parts(const json_t *value)
{
    return json_object_size(value) || !is_list_of_texts(value);
}

static void values_compare(struct comparison *c, struct compared at)
{
    const char *key, *unseen = config_kinds[c->object->kind].unseen_secret;
    json_t *child;

    if (json_is_null(at.to) && !at.written) /* a default */
        at.to = NULL;
    if (json_equal(at.from, at.to) ||
        (!at.to && (!at.from || (json_is_null(at.from) && !strchr(at.path, '.')))))
        return;
    if (!c->exact &&
        (cli_value_means(c->run->arena, at.to, at.from) || (unseen && strcmp(unseen, at.path) == 0)))
        return;
    if (!has_parts(at.from) && !has_parts(at.to)) {
        if (c->object->current || at.written)
            difference_add(c, at);
        return;
    }
    json_object_foreach (at.to, key, child)
        member_compare(c, at, key);
    json_object_foreach (at.from, key, child)
        if (!json_object_get(at.to, key))
            member_compare(c, at, key);
    for (size_t i = 0; i < json_array_size(at.from) || i < json_array_size(at.to); i++) {
        const char *path = arena_printf(c->run->arena, "%s[%zu]", at.path, i);
        values_compare(c, (struct compared){ path, at.key, json_array_get(at.from, i),
                                             json_array_get(at.to, i), json_array_get(at.written, i) });
    }
}

void config_differences(struct config_run *run, struct config_item *o)
{
    struct compared whole = { "", "", o->current, o->wanted, o->written };

    o->differences = json_in(run->arena, json_array());
    values_compare(&(struct comparison){ run, o, .exact = false }, whole);
    if (!json_array_size(o->differences))
        values_compare(&(struct comparison){ run, o, .exact = true }, whole);
}
