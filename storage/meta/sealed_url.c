/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens stored URLs (sealed_url.h). */
#include "storage/meta/sealed_url.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"
#include "pantera/base/url_token.h"
#include "pantera/meta/sealed_url.h"
#include "storage/meta/internal.h"

#define STARS "***"
#define SEALED_MARK STARS "#s1."

/* --- the keys --- */

/* A cluster never drops a key, so this list only grows, and readers need no lock. */
static const struct seal_key *_Atomic known_keys;

static bool key_is_known(const struct seal_key *key)
{
    for (const struct seal_key *known = known_keys; known; known = known->next)
        if (strcmp(known->id, key->id) == 0 && equal_constant_time(known->key, key->key, sizeof key->key))
            return true;
    return false;
}

void url_keys_add(const struct seal_key *keys)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

    pthread_mutex_lock(&lock);
    for (const struct seal_key *key = keys; key; key = key->next) {
        if (key_is_known(key))
            continue;
        struct seal_key *copy = malloc(sizeof *copy);
        check(copy != NULL);
        *copy = *key;
        copy->next = known_keys;
        known_keys = copy;
    }
    pthread_mutex_unlock(&lock);
}

/* --- one URL --- */

/* Returns the length of the mask, or 0 if `stored` is not sealed. */
static size_t mask_length(const char *stored)
{
    const char *hash = stored ? strchr(stored, '#') : NULL;

    if (!hash || (size_t)(hash - stored) < strlen(STARS) ||
        strncmp(hash - strlen(STARS), SEALED_MARK, strlen(SEALED_MARK)) != 0)
        return 0;
    return (size_t)(hash - stored);
}

/* NULL: it is not sealed, or no key opens it. */
static const char *try_unseal(struct arena *a, const char *stored)
{
    size_t length = mask_length(stored), size;
    void *url;

    if (!length)
        return NULL;
    const char *mask = arena_strndup(a, stored, length);
    /* A restore with a damaged key file adds a wrong key under a right id, so one failure is not final. */
    for (const struct seal_key *keys = known_keys; keys; keys = keys->next)
        if (unseal(a, keys, mask, stored + length + 1, &url, &size, NULL) == OK)
            return url;
    return NULL;
}

static const char *url_unseal(struct arena *a, const char *stored)
{
    size_t length = mask_length(stored);

    if (!length)
        return stored;
    const char *url = try_unseal(a, stored);
    return url ? url : arena_strndup(a, stored, length);
}

static bool has_more_than_host(struct arena *a, const char *url)
{
    const char *mask = url_mask(a, url);
    bool is_only_slash = text_has_suffix(url, "/") && strlen(url) + strlen(STARS) == strlen(mask);

    return strcmp(mask, url) != 0 && !is_only_slash;
}

/* A preview has a key of its own, and stores nothing. */
bool url_needs_seal(struct txn *t, const char *url)
{
    return t->key && !t->is_preview && t->connection->schema > SCHEMA_FLOOR &&
           has_more_than_host(txn_arena(t), url);
}

const char *url_seal(struct txn *t, const char *text)
{
    struct arena *a = txn_arena(t);

    if (!text)
        return NULL;
    const char *mask = url_mask(a, text);
    if (!text_has_suffix(mask, STARS))
        mask = STARS;
    return arena_printf(a, "%s#%s", mask, seal(a, t->key, mask, text, strlen(text)));
}

/* Each sealing gives another text, which would make an unchanged row look changed. */
static bool is_sealed_form(struct arena *a, const char *stored, const char *url)
{
    return mask_length(stored) && strcmp(url_unseal(a, stored), url) == 0;
}

const char *url_for_storing(struct txn *t, const char *url, const char *stored)
{
    if (is_sealed_form(txn_arena(t), stored, url))
        return arena_strdup(txn_arena(t), stored);
    return url_needs_seal(t, url) ? url_seal(t, url) : url;
}

const char *url_reseal(struct txn *t, const char *stored)
{
    const char *url = try_unseal(txn_arena(t), stored);

    return url ? url_seal(t, url) : stored;
}

/* --- the URLs in a configuration --- */

/* The URL of a feed is also the name of its source, so only a token in it is kept secret. */
static void feed_urls_collect(const json_t *sources, json_t *urls)
{
    json_t *url;
    size_t i;

    json_array_foreach (sources, i, url)
        if (mask_length(json_string_value(url)) || url_has_token(json_string_value(url)))
            json_array_append(urls, url);
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the configuration, whose nesting is limited */
static void urls_collect(const json_t *value, json_t *urls)
{
    const char *name;
    json_t *child;
    size_t i;

    json_array_foreach (value, i, child)
        urls_collect(child, urls);
    json_object_foreach ((json_t *)value, name, child) {
        if (json_is_string(child) && strcmp(name, "url") == 0)
            json_array_append(urls, child);
        else if (strcmp(name, "sources") == 0)
            feed_urls_collect(child, urls);
        else
            urls_collect(child, urls);
    }
}

/* The list shares its strings with `config`, so changing one changes the configuration. */
static json_t *urls_in(struct arena *a, const json_t *config)
{
    json_t *urls = json_in(a, json_array());

    urls_collect(config, urls);
    return urls;
}

void config_urls_seal(struct txn *t, json_t *config, const json_t *stored)
{
    struct arena *a = txn_arena(t);
    json_t *urls = urls_in(a, config), *old_urls = urls_in(a, stored), *url, *old;
    size_t i, k;

    json_array_foreach (urls, i, url) {
        const char *same = NULL;
        json_array_foreach (old_urls, k, old)
            if (is_sealed_form(a, json_string_value(old), json_string_value(url)))
                same = json_string_value(old);
        json_string_set(url, url_for_storing(t, json_string_value(url), same));
    }
}

void config_urls_unseal(json_t *config)
{
    struct arena a;
    json_t *url;
    size_t i;

    arena_init(&a);
    json_t *urls = urls_in(&a, config);
    json_array_foreach (urls, i, url)
        json_string_set(url, url_unseal(&a, json_string_value(url)));
    arena_release(&a);
}

typedef const char *url_function(struct txn *t, const char *stored);

/* Returns the number of URLs. */
static size_t urls_map(struct txn *t, json_t *config, url_function *function)
{
    json_t *urls = urls_in(txn_arena(t), config), *url;
    size_t i;

    json_array_foreach (urls, i, url)
        json_string_set(url, function(t, json_string_value(url)));
    return json_array_size(urls);
}

void config_urls_reseal(struct txn *t, json_t *config)
{
    urls_map(t, config, url_reseal);
}

static const char *url_redact(struct txn *t, const char *stored)
{
    enum { DIGEST_BYTES = 4 };
    struct arena *a = txn_arena(t);
    const char *url = url_unseal(a, stored);
    unsigned char mac[32];
    char hex[(2 * DIGEST_BYTES) + 1];

    if (!has_more_than_host(a, url))
        return url;
    hmac_sha256(t->key->key, sizeof t->key->key, url, strlen(url), mac);
    hex_encode(mac, DIGEST_BYTES, hex);
    return arena_printf(a, "%s#%s", url_mask(a, url), hex);
}

void config_urls_redact(struct txn *t, json_t *config)
{
    urls_map(t, config, url_redact);
}

/* --- the functions for SQL --- */

static const char *function_url_unseal(struct txn *t, const char *stored)
{
    return url_unseal(txn_arena(t), stored);
}

/* Different URLs can have the same mask, so one that no key opens keeps its stored text. */
static const char *function_url_comparable(struct txn *t, const char *stored)
{
    const char *url = try_unseal(txn_arena(t), stored);

    return url ? url : stored;
}

/* Also seals again what an earlier key has sealed. */
static const char *function_url_seal(struct txn *t, const char *stored)
{
    if (!t->key)
        return stored;
    if (mask_length(stored))
        return url_reseal(t, stored);
    return url_needs_seal(t, stored) ? url_seal(t, stored) : stored;
}

static const char *function_url_tokens_hide(struct txn *t, const char *url)
{
    return url_tokens_hide(txn_arena(t), url, url);
}

static const char *config_map(struct txn *t, const char *stored, url_function *function)
{
    struct arena *a = txn_arena(t);
    json_t *config = json_in(a, json_loads(stored, 0, NULL));

    return urls_map(t, config, function) ? json_text(a, json_incref(config)) : stored;
}

static const char *function_config_unseal(struct txn *t, const char *stored)
{
    return strstr(stored, SEALED_MARK) ? config_map(t, stored, function_url_unseal) : stored;
}

static const char *function_config_seal(struct txn *t, const char *stored)
{
    return config_map(t, stored, function_url_seal);
}

static void function_call(sqlite3_context *context, sqlite3_value *argument, url_function *function)
{
    struct connection *c = sqlite3_user_data(context);
    const char *stored = (const char *)sqlite3_value_text(argument);
    struct txn t = { .connection = c, .key = c->rewrite_key };

    if (!stored)
        return;
    arena_init(&t.arena);
    sqlite3_result_text(context, function(&t, stored), -1, SQLITE_TRANSIENT);
    arena_release(&t.arena);
}

static void sql_url_seal(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    function_call(context, arguments[0], function_url_seal);
}

static void sql_url_unseal(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    function_call(context, arguments[0], function_url_unseal);
}

static void sql_url_comparable(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    function_call(context, arguments[0], function_url_comparable);
}

static void sql_url_tokens_hide(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    function_call(context, arguments[0], function_url_tokens_hide);
}

static void sql_config_seal(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    function_call(context, arguments[0], function_config_seal);
}

static void sql_config_unseal(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    function_call(context, arguments[0], function_config_unseal);
}

void url_functions_register(struct connection *c)
{
    static const struct {
        const char *name;
        void (*run)(sqlite3_context *context, int count, sqlite3_value **arguments);
    } functions[] = {
        { "url_seal", sql_url_seal },
        { "url_unseal", sql_url_unseal },
        { "url_comparable", sql_url_comparable },
        { "url_tokens_hide", sql_url_tokens_hide },
        { "config_seal", sql_config_seal },
        { "config_unseal", sql_config_unseal },
    };

    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        check(sqlite3_create_function(c->db, functions[i].name, 1, SQLITE_UTF8, c, functions[i].run, NULL,
                                      NULL) == SQLITE_OK);
}
