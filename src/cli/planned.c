/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a value that `migrate` or `config` wants to store with the server's. Also writes the header that
 * tells a dry run to assume objects which earlier steps will create. */
#include "src/cli/planned.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/base/url_mask.h"

bool texts_have(const json_t *texts, const char *text)
{
    const json_t *item;
    size_t i;

    json_array_foreach (texts, i, item)
        if (text && json_is_string(item) && strcmp(json_string_value(item), text) == 0)
            return true;
    return false;
}

static bool text_means(struct arena *a, const char *planned, const json_t *found)
{
    const char *text = json_string_value(found);
    int64_t number, other;
    bool on;

    if (json_is_boolean(found))
        return typed_switch(planned, &on) == TYPED_GOOD && on == json_is_true(found);
    if (json_is_integer(found))
        return typed_size(planned, &number) == TYPED_GOOD && number == json_integer_value(found);
    if (!text)
        return false;
    if (typed_duration(planned, &number) == TYPED_GOOD && typed_duration(text, &other) == TYPED_GOOD)
        return number == other;
    bool masked = strstr(text, "***") && !url_is_masked(a, text);
    return masked || strcmp(planned, text) == 0 || strcmp(typed_trim(a, planned), text) == 0 ||
           strcmp(typed_word(a, planned), text) == 0;
}

bool cli_value_means(struct arena *a, json_t *planned, const json_t *found)
{
    const char *key;
    json_t *value;
    size_t i;

    if (json_is_string(planned))
        return text_means(a, json_string_value(planned), found);
    if (!json_is_object(planned) && !json_is_array(planned))
        return json_equal(planned, found);
    bool same = found && json_typeof(planned) == json_typeof(found) &&
                json_object_size(planned) == json_object_size(found) &&
                json_array_size(planned) == json_array_size(found);
    json_object_foreach (planned, key, value)
        same = same && cli_value_means(a, value, json_object_get(found, key));
    json_array_foreach (planned, i, value)
        same = same && cli_value_means(a, value, json_array_get(found, i));
    return same;
}

void cli_assume(struct strbuf *header, const char *kind, const char *name, const char *type)
{
    struct arena *a = header->arena;

    strbuf_printf(header, "%s%s:%s", header->length ? "," : "Pantera-Assume: ", kind,
                  percent_encode(a, name, false));
    if (type)
        strbuf_printf(header, ":%s", percent_encode(a, typed_word(a, type), false));
}
