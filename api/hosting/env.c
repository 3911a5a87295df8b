/* SPDX-License-Identifier: Apache-2.0 */
/* The environment of a service or job. Its values are stored only in a Secret, never in a record. */
#include <string.h>

#include "api/hosting/hosting.h"

#define REDACTED "***redacted***"
enum { VARIABLES_MAX = 500, VARIABLE_NAME_BYTES_MAX = 253 };

const char *env_secret_name(struct flow *f, const char *label_kind)
{
    return flow_printf(f, "%s-%s", label_kind, f->name);
}

static bool variable_name_is_valid(const char *name)
{
    size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");

    return length && !name[length] && length <= VARIABLE_NAME_BYTES_MAX && !strchr("0123456789.-", *name);
}

json_t *env_secret_read(struct flow *f, const json_t *object, const char *label_kind)
{
    json_t *secret = object_new(f, SECRETS, f->namespace, env_secret_name(f, label_kind), label_kind);
    const json_t *pairs = input_value(f, object, "env", JSON_ARRAY), *pair;
    size_t i;

    if (json_array_size(pairs) > VARIABLES_MAX)
        flow_error(f, ERR_BAD_REQUEST, "'env' can have at most %d variables", VARIABLES_MAX);
    json_array_foreach (pairs, i, pair) {
        const char *name = json_string_value(json_array_get(pair, 0));
        const char *value = json_string_value(json_array_get(pair, 1));

        if (!name || !value || json_array_size(pair) != 2)
            flow_error(f, ERR_BAD_REQUEST,
                       "'env' must be an array of string pairs, such as [[\"PORT\", \"8080\"]]");
        else if (!variable_name_is_valid(name))
            flow_error(
                f, ERR_BAD_REQUEST,
                "the name of variable %zu in 'env' must begin with a letter or '_', followed by letters, "
                "digits, '_', '.' or '-'",
                i + 1);
        else if (secret_get(f, secret, name))
            flow_error(f, ERR_BAD_REQUEST, "'env' sets %.100s more than once", name);
        else if (strcmp(value, REDACTED) == 0)
            flow_error(f, ERR_BAD_REQUEST, "the value of %.100s is a masked placeholder; send the real value",
                       name);
        else
            secret_set(f, secret, name, value);
    }
    return secret;
}

json_t *env_secret_store(struct flow *f, json_t *secret, const json_t *owner)
{
    object_set_owner(secret, owner);
    return flow_json(f, json_pack("[O*]", object_apply(f, secret)));
}

json_t *env_secrets(struct flow *f, const char *label_kind)
{
    return objects_list(f, SECRETS, f->namespace, selector_of(f, label_kind));
}

void env_describe(struct flow *f, json_t *description, const json_t *secrets)
{
    json_t *pairs = json_array(), *secret, *encoded;
    const char *name;
    size_t i;

    json_array_foreach (secrets, i, secret) {
        if (strcmp(object_label(secret, LABEL_NAME), f->name) != 0)
            continue;
        json_object_foreach (value_at(secret, "data"), name, encoded) {
            const char *value = f->level >= PROJECT_OPERATOR ? secret_get(f, secret, name) : REDACTED;
            json_array_append_new(pairs, json_pack("[s, s?]", name, value));
        }
    }
    json_object_set_new(description, "env", pairs);
}
