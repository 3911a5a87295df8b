/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the settings of an existing repository, role or account with the plan. The server stores values in
 * its own spelling and masks secrets, so equal settings need not be equal JSON. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "src/cli/migrate/migrate.h"

static void key_add(struct strbuf *keys, const char *key)
{
    strbuf_printf(keys, "%s%s", keys->length ? ", " : "", key);
}

static const char *difference(struct arena *a, const char *collection, const char *name,
                              const struct strbuf *keys, const char *advice)
{
    if (!keys->length)
        return NULL;
    char *text = arena_printf(a, "%s/%s: differs from the plan in %s; change the plan, or %s", collection,
                              name, keys->text, advice);
    cli_tame(text);
    return text;
}

const char *entry_type_clash(struct arena *a, const json_t *entry, const json_t *found)
{
    if (strcmp(entry_type(found), entry_type(entry)) == 0)
        return NULL;
    return arena_printf(a, "%s exists here with the type %s; give the %s another name in the plan",
                        json_get_text(entry, "name"), entry_type(found), entry_type(entry));
}

const char *entry_difference(struct arena *a, const json_t *entry, const json_t *found)
{
    json_t *planned = json_object_get(entry, "repo"), *here = json_object_get(found, "repo"), *value;
    struct strbuf keys = strbuf_in(a);
    const char *key;

    json_object_foreach (planned, key, value)
        if (!cli_value_means(a, value, json_object_get(here, key)))
            key_add(&keys, key);
    json_object_foreach (here, key, value)
        if (!json_object_get(planned, key))
            key_add(&keys, key);
    return difference(a, "repositories", json_get_text(entry, "name"), &keys,
                      "use `pantera migrate run --replace`");
}

const char *role_difference(struct arena *a, const char *name, json_t *planned, const json_t *found)
{
    json_t *here = json_object_get(found, "permissions"), *value;
    bool adds = strcmp(name, "anonymous") == 0;
    struct strbuf keys = strbuf_in(a);
    const char *key;

    json_object_foreach (planned, key, value)
        if (!json_equal(value, json_object_get(here, key)))
            key_add(&keys, key);
    json_object_foreach (here, key, value)
        if (!adds && !json_object_get(planned, key))
            key_add(&keys, key);
    return difference(a, "roles", name, &keys,
                      adds ? "use `pantera migrate run`" : "use `pantera migrate run --replace`");
}

static bool texts_within(const json_t *some, const json_t *all)
{
    for (size_t i = 0; i < json_array_size(some); i++)
        if (!texts_have(all, json_string_value(json_array_get(some, i))))
            return false;
    return true;
}

const char *account_difference(struct arena *a, const char *collection, const json_t *account,
                               const json_t *found)
{
    const json_t *planned = json_object_get(account, "roles"), *here = json_object_get(found, "roles");
    const char *email = json_get_text(account, "email");
    struct strbuf keys = strbuf_in(a);

    if (!texts_within(planned, here) || !texts_within(here, planned))
        key_add(&keys, "roles");
    if (json_is_false(json_object_get(account, "enabled")) !=
        json_is_false(json_object_get(found, "enabled")))
        key_add(&keys, "enabled");
    if (*email && !cli_value_means(a, json_in(a, json_string(email)), json_object_get(found, "email")))
        key_add(&keys, "email");
    return difference(a, collection, json_get_text(account, "name"), &keys,
                      "the account, because no run changes an existing one");
}

void difference_say(const char *text)
{
    if (text)
        cli_say("%s", text);
}
