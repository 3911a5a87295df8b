/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, for people to read, the keys in which two states of an object differ. For a file's object, judge.c
 * decides whether it differs from the server's at all.
 *
 * values_compare walks both states together, down to their leaves: scalars and lists of texts. A leaf that
 * differs goes to difference_add, which masks its secrets. struct comparison has the options of the whole
 * walk, and struct compared is the place that it has reached. */
#include "src/cli/config/differences.h"

#include <string.h>

#include "pantera/base/url_mask.h"
#include "pantera/base/url_token.h"
#include "pantera/meta/secret.h"
#include "src/cli/config/config.h"

enum strictness {
    BY_MEANING, /* "1GB" equals its number of bytes, and a secret equals its mask */
    EXACT,      /* other spellings count, and so do secrets, of which only the masks are known */
};

enum secret_keys {
    SECRETS_NONE, /* this kind of object has none */
    SECRETS_MASKED,
    SECRETS_SKIPPED, /* also masked, but a secret that both states have is not listed */
};

enum url_masking { URLS_SHOWN, URLS_MASKED_BEFORE, URLS_MASKED };

struct comparison {
    struct arena *arena;
    json_t *differences;       /* the result */
    const char *name;          /* stands in for the key if the whole value differs */
    const char *unseen_secret; /* the key of a secret that the server does not show, or NULL */
    enum strictness strictness;
    enum secret_keys secrets;
    enum url_masking urls;
    bool omits_defaults; /* only what the file spells out is listed */
};

/* Each of the three values is NULL if it has no such key. */
struct compared {
    const char *path, *key; /* "remotes[0].url" and "url"; both are "" at the top */
    json_t *before;         /* the server's present value, or the older of two */
    json_t *after;          /* the wanted value, with its defaults and resolved references; or the newer */
    json_t *written;        /* `after` as the file has it. NULL: it is a default, or there is no file */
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

static bool is_secret(const struct comparison *c, struct compared at)
{
    return c->secrets != SECRETS_NONE && secret_key(at.key);
}

/* Returns a new reference. */
static json_t *feeds_show(struct arena *a, const json_t *urls)
{
    json_t *shown = json_array(), *url;
    size_t i;

    json_array_foreach (urls, i, url) {
        const char *text = json_string_value(url);
        json_array_append_new(shown, url_has_token(text) ? json_string(url_mask(a, text)) : json_incref(url));
    }
    return shown;
}

/* `value` is at.before or at.after. Returns a new reference, or NULL. */
static json_t *value_show(struct comparison *c, struct compared at, json_t *value)
{
    if (!value)
        return NULL;
    if (is_secret(c, at) && (json_is_string(at.before) || json_is_string(at.after)))
        return json_string("***");
    if (json_is_array(value) && strcmp(at.key, "sources") == 0 && !node_has_reference(c->arena, at.written))
        return feeds_show(c->arena, value);
    bool hides_url = c->urls == URLS_MASKED || (c->urls == URLS_MASKED_BEFORE && value == at.before);
    if ((hides_url && strcmp(at.key, "url") == 0) || node_has_reference(c->arena, at.written))
        return referenced_value_show(c->arena, at.key, value);
    return json_incref(value);
}

static void difference_add(struct comparison *c, struct compared at)
{
    const char *key = *at.path ? at.path : c->name;
    bool are_secrets = is_secret(c, at) && json_is_string(at.before) && json_is_string(at.after);

    if (are_secrets && c->secrets == SECRETS_SKIPPED)
        return;
    json_array_append_new(c->differences,
                          json_pack("{s:s, s:o*, s:o*}", "key", key, "from", value_show(c, at, at.before),
                                    "to", value_show(c, at, at.after)));
}

static void values_compare(struct comparison *c, struct compared at);

static void member_compare(struct comparison *c, struct compared at, const char *key)
{
    const char *path = arena_printf(c->arena, "%s%s%s", at.path, *at.path ? "." : "", key);

    values_compare(c, (struct compared){ path, key, json_object_get(at.before, key),
                                         json_object_get(at.after, key), json_object_get(at.written, key) });
}

static bool has_parts(const json_t *value)
{
    return json_object_size(value) || !is_list_of_texts(value);
}

static bool are_equivalent(const struct comparison *c, struct compared at)
{
    bool is_nested = strchr(at.path, '.') != NULL;
    bool was_unset = !at.before || (json_is_null(at.before) && !is_nested);

    if (json_equal(at.before, at.after) || (was_unset && !at.after))
        return true;
    if (c->strictness == EXACT)
        return false;
    return cli_value_means(c->arena, at.after, at.before) ||
           (c->unseen_secret && strcmp(c->unseen_secret, at.path) == 0);
}

static void values_compare(struct comparison *c, struct compared at)
{
    const char *key;
    json_t *child;

    if (json_is_null(at.after) && !at.written) /* a default */
        at.after = NULL;
    if (are_equivalent(c, at))
        return;
    if (!has_parts(at.before) && !has_parts(at.after)) {
        if (!c->omits_defaults || at.written)
            difference_add(c, at);
        return;
    }
    json_object_foreach (at.after, key, child)
        member_compare(c, at, key);
    json_object_foreach (at.before, key, child)
        if (!json_object_get(at.after, key))
            member_compare(c, at, key);
    for (size_t i = 0; i < json_array_size(at.before) || i < json_array_size(at.after); i++) {
        const char *path = arena_printf(c->arena, "%s[%zu]", at.path, i);
        values_compare(c, (struct compared){ path, at.key, json_array_get(at.before, i),
                                             json_array_get(at.after, i), json_array_get(at.written, i) });
    }
}

/* If nothing differs in meaning, a second, exact pass shows why the object counts as changed. */
void config_differences(struct config_run *run, struct config_item *o)
{
    struct compared whole = { "", "", o->current, o->wanted, o->written };
    struct comparison c = {
        .arena = run->arena,
        .differences = json_in(run->arena, json_array()),
        .name = o->name,
        .unseen_secret = config_kinds[o->kind].unseen_secret,
        .strictness = BY_MEANING,
        .secrets = SECRETS_NONE,
        .urls = URLS_MASKED_BEFORE, /* The files no longer tell whether they came from references. */
        .omits_defaults = !o->current,
    };

    if (config_kinds[o->kind].has_secrets)
        c.secrets = run->judge == CONFIG_PREVIEW ? SECRETS_SKIPPED : SECRETS_MASKED;
    values_compare(&c, whole);
    if (json_array_size(c.differences) == 0) {
        c.strictness = EXACT;
        values_compare(&c, whole);
    }
    o->differences = c.differences;
}

json_t *differences_between(struct arena *a, json_t *before, json_t *after, bool hides_urls)
{
    struct comparison c = {
        .arena = a,
        .differences = json_in(a, json_array()),
        .name = "value",
        .strictness = EXACT,
        .secrets = SECRETS_MASKED,
        .urls = hides_urls ? URLS_MASKED : URLS_SHOWN,
    };

    values_compare(&c, (struct compared){ "", "", before, after, NULL });
    return c.differences;
}

static void side_print(struct arena *a, char sign, const char *key, json_t *value, FILE *out)
{
    if (!value)
        return;
    char *line = arena_printf(a, "  %c %s: %s", sign, key, json_text(a, json_incref(value)));
    cli_tame(line);
    (void)fprintf(out, "%s\n", line);
}

void differences_print(struct arena *a, const json_t *differences, FILE *out)
{
    const json_t *difference;
    size_t i;

    json_array_foreach (differences, i, difference) {
        const char *key = json_get_text(difference, "key");
        side_print(a, '-', key, json_object_get(difference, "from"), out);
        side_print(a, '+', key, json_object_get(difference, "to"), out);
    }
}
