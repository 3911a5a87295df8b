/* SPDX-License-Identifier: Apache-2.0 */
/* Edits JSON files. They have no comments, and their clients write them anew too, so the layout may
 * change. */
#include <stdlib.h>

#include "pantera/base/json.h"
#include "src/cli/setup/merge.h"

enum { DIGITS = 15 }; /* with more, 0.1 is written as 0.10000000000000001 */

static void item_set(json_t *list, json_t *ours)
{
    const char *key = json_object_iter_key(json_object_iter(ours));
    json_t *item;
    size_t i;

    json_array_foreach (list, i, item)
        if (key ? json_equal(json_object_get(item, key), json_object_get(ours, key))
                : json_equal(item, ours)) {
            json_array_set(list, i, ours);
            return;
        }
    json_array_append(list, ours);
}

static bool members_set(const struct merge *m, json_t *object, json_t *ours)
{
    json_t *value, *item;
    const char *key;
    size_t i;

    json_object_foreach (ours, key, value) {
        json_t *old = json_object_get(object, key);
        bool is_container = json_is_object(value) || json_is_array(value);

        if (!is_container || (!json_object_size(old) && !json_array_size(old)))
            json_object_set(object, key, value);
        else if (json_typeof(old) != json_typeof(value))
            return merge_refuse(m, "'%s' is not %s", key, json_is_array(value) ? "a list" : "an object");
        else if (json_is_object(value) && !members_set(m, old, value))
            return false;
        else
            json_array_foreach (value, i, item)
                item_set(old, item);
    }
    return true;
}

/* With a `credsStore`, docker ignores the `auths` of a host unless that host has the empty helper. */
static void helpers_bypass(struct arena *a, const json_t *old, json_t *ours)
{
    json_t *helpers = json_in(a, json_object()), *login;
    const char *host;

    json_object_foreach (json_object_get(ours, "auths"), host, login)
        if (json_object_get(old, "credsStore") || json_object_get(json_object_get(old, "credHelpers"), host))
            json_object_set_new(helpers, host, json_string(""));
    if (json_object_size(helpers))
        json_object_set(ours, "credHelpers", helpers);
}

const char *merge_json(const struct merge *m, const char *old)
{
    json_error_t error;
    json_t *all = json_in(m->arena, json_loads(old, JSON_REJECT_DUPLICATES, &error));
    json_t *ours = json_in(m->arena, json_loads(m->entries, 0, NULL));
    const char *text;
    char *dump;

    if (!all)
        return merge_refuse(m, "line %d is not valid JSON: %s", error.line, json_error_reason(&error));
    if (!json_is_object(all) || !json_is_object(ours))
        return merge_refuse(m, "it is not a JSON object");
    helpers_bypass(m->arena, all, ours);
    if (merge_contains(all, ours))
        return old;
    if (!members_set(m, all, ours))
        return NULL;
    dump = json_dumps(all, JSON_INDENT(2) | JSON_REAL_PRECISION(DIGITS));
    text = dump ? arena_printf(m->arena, "%s\n", dump)
                : merge_refuse(m, "the updated configuration cannot be encoded as JSON");
    free(dump);
    return text;
}
