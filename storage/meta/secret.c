/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/secret.c: seals, unseals and masks secrets inside JSON configurations. If a client
 * sends a masked value back, the old secret is kept, but only for the address for which it was stored.
 * Every configuration with secrets passes secrets_seal on the leader, so no route can skip that rule. */
#include "pantera/meta/secret.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"

#define SECRET_DEPTH 16

bool secret_key(const char *name)
{
    static const char *const exact[] = { "accessKeyId", "access-key-id", "privateKey",
                                         "private-key", "passphrase",    "accountKey" };

    if (strcasestr(name, "password") || strcasestr(name, "secret") || strcasestr(name, "token"))
        return true;
    for (size_t i = 0; i < sizeof exact / sizeof *exact; i++)
        if (strcasecmp(name, exact[i]) == 0)
            return true;
    return false;
}

const char *secret_mask(struct arena *a, const char *clear)
{
    size_t n = strlen(clear);

    /* Four characters of a short secret are too much of it. Bytes, not characters: a cut inside a UTF-8
     * sequence would not be valid JSON. */
    if (n < 16 || (clear[0] | clear[1] | clear[n - 2] | clear[n - 1]) & 0x80)
        return "***";
    return arena_printf(a, "%.2s***%s", clear, clear + n - 2);
}

static bool looks_masked(const char *s)
{
    size_t n = strlen(s);
    return strcmp(s, "***") == 0 || (n == 7 && memcmp(s + 2, "***", 3) == 0);
}

static enum err open_one(struct arena *a, const struct seal_key *key, const char *aad, const char *sealed,
                         const char **ret, struct why *why)
{
    void *clear;
    size_t size;
    enum err e = unseal(a, key, aad, sealed, &clear, &size, why);

    if (e)
        return e;
    *ret = arena_strndup(a, clear, size);
    return OK;
}

bool secret_equals(struct arena *a, const struct seal_key *key, const char *aad, const char *sealed,
                   const char *clear)
{
    const char *stored;

    return sealed && open_one(a, key, aad, sealed, &stored, NULL) == OK && strlen(stored) == strlen(clear) &&
           equal_constant_time(stored, clear, strlen(clear));
}

/* The previous version of `element`: the one with the same url; without a url, the one at
 * `index`. */
static const json_t *old_element(const json_t *old, const json_t *element, size_t index)
{
    const char *url = json_string_value(json_object_get(element, "url"));

    if (!url)
        return json_array_get(old, index);
    for (size_t i = 0; i < json_array_size(old); i++) {
        const json_t *candidate = json_array_get(old, i);
        const char *other = json_string_value(json_object_get(candidate, "url"));
        if (other && strcmp(other, url) == 0)
            return candidate;
    }
    return NULL;
}

/* True if a member of that name helps to decide which server gets the secrets beside and below it.
 * Without TLS, every server on the way gets them. */
static bool address_key(const char *name)
{
    static const char *const endings[] = {
        "url", "host", "endpoint", "issuer", "realm", "bucket", "start-tls"
    };
    size_t size = strlen(name);

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++)
        if (size >= strlen(endings[i]) && strcasecmp(name + size - strlen(endings[i]), endings[i]) == 0)
            return true;
    return strcmp(name, "account") == 0 || strcmp(name, "container") == 0; /* of Azure */
}

/* A slash at the end leads to the same server. */
static bool address_same(const json_t *left, const json_t *right)
{
    const char *a = json_string_value(left), *b = json_string_value(right);

    if (!a || !b)
        return json_equal(left, right);
    size_t n = strlen(a), m = strlen(b);
    n -= n && a[n - 1] == '/';
    m -= m && b[m - 1] == '/';
    return n == m && memcmp(a, b, n) == 0;
}

/* The first part of the address in `object` that `other` lacks or has with another value, or NULL. */
static const char *address_differs(const json_t *object, const json_t *other)
{
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)object, name, value)
        if (address_key(name) && !address_same(value, json_object_get(other, name)))
            return name;
    return NULL;
}

/* What the previous configuration has at the place that the walk has reached. */
struct before {
    const json_t *value; /* may be NULL */
    const char *moved;   /* a part of this place's address that was changed, added or removed; or NULL */
};

/* The members of an object share its address, and that of the objects around it. */
static const char *address_moved(const json_t *object, struct before before)
{
    const char *moved = before.moved ? before.moved : address_differs(object, before.value);

    return moved ? moved : address_differs(before.value, object);
}

struct walk {
    struct arena *arena;
    const struct seal_key *key;
    const char *aad;
    struct why *why;
    /* Gives the member's new text. */
    enum err (*visit)(const struct walk *w, const char *name, const char *value, struct before old,
                      const char **ret);
};

static enum err walk(const struct walk *w, json_t *at, struct before old, unsigned depth)
{
    const char *name, *text;
    json_t *value;
    size_t i;
    void *next;
    enum err e = OK;

    if (depth > SECRET_DEPTH)
        return fail(w->why, ERR_BAD_REQUEST, "configuration is nested too deeply");
    if (json_is_array(at)) { /* each element is a server of its own */
        json_array_foreach (at, i, value)
            if ((e = walk(w, value, (struct before){ old_element(old.value, value, i), NULL }, depth + 1)))
                return e;
        return OK;
    }
    if (!json_is_object(at))
        return OK;
    const char *moved = old.value ? address_moved(at, old) : NULL;
    json_object_foreach_safe (at, next, name, value) {
        struct before before = { json_object_get(old.value, name), moved };
        if (!json_is_string(value) || !secret_key(name)) {
            e = walk(w, value, before, depth + 1);
        } else if (!(e = w->visit(w, name, json_string_value(value), before, &text))) {
            if (json_string_set(value, text))
                e = fail_input(w->why, name, "'%s' is not valid UTF-8", name);
        }
        if (e)
            return e;
    }
    return OK;
}

/* Decides whether the stored secret may take the place of its mask. */
static enum err secret_keep(const struct walk *w, const char *name, const char *mask, struct before old,
                            const char **ret)
{
    const char *sealed = json_string_value(old.value), *clear;

    if (!sealed || open_one(w->arena, w->key, w->aad, sealed, &clear, NULL) ||
        strcmp(secret_mask(w->arena, clear), mask) != 0)
        return fail_input(
            w->why, name,
            "'%s' is a masked placeholder, but no secret is stored for this address; enter the secret again",
            name);
    if (old.moved)
        return fail_input(
            w->why, old.moved,
            "'%.60s' has changed, and a stored secret is never sent to a new address; enter '%.60s' again",
            old.moved, name);
    *ret = arena_strdup(w->arena, sealed);
    return OK;
}

static enum err visit_seal(const struct walk *w, const char *name, const char *value, struct before old,
                           const char **ret)
{
    if (looks_masked(value))
        return secret_keep(w, name, value, old, ret);
    const char *sealed = json_string_value(old.value);
    /* Each sealing gives another text, which would make an unchanged configuration look changed. */
    if (secret_equals(w->arena, w->key, w->aad, sealed, value))
        *ret = arena_strdup(w->arena, sealed);
    else
        *ret = seal(w->arena, w->key, w->aad, value, strlen(value));
    return OK;
}

static enum err visit_unseal(const struct walk *w, const char *name, const char *value, struct before old,
                             const char **ret)
{
    (void)name, (void)old;
    return open_one(w->arena, w->key, w->aad, value, ret, w->why);
}

static enum err visit_mask(const struct walk *w, const char *name, const char *value, struct before old,
                           const char **ret)
{
    const char *clear;

    (void)name, (void)old;
    *ret = open_one(w->arena, w->key, w->aad, value, &clear, NULL) ? "***" : secret_mask(w->arena, clear);
    return OK;
}

const char *secret_reseal(struct arena *a, const struct seal_key *key, const char *aad, const char *sealed)
{
    void *clear;
    size_t size;

    return unseal(a, key, aad, sealed, &clear, &size, NULL) ? sealed : seal(a, key, aad, clear, size);
}

static enum err visit_reseal(const struct walk *w, const char *name, const char *value, struct before old,
                             const char **ret)
{
    (void)name, (void)old;
    *ret = arena_strdup(w->arena, secret_reseal(w->arena, w->key, w->aad, value));
    return OK;
}

void secrets_reseal(struct arena *a, const struct seal_key *key, const char *aad, json_t *config)
{
    struct walk w = { a, key, aad, NULL, visit_reseal };

    (void)walk(&w, config, (struct before){ 0 }, 0); /* secrets_seal has refused what is nested too deeply */
}

enum err secrets_seal(struct arena *a, const struct seal_key *key, const char *aad, json_t *config,
                      const json_t *old, struct why *why)
{
    struct walk w = { a, key, aad, why, visit_seal };
    return walk(&w, config, (struct before){ old, NULL }, 0);
}

enum err secrets_unseal(struct arena *a, const struct seal_key *key, const char *aad, json_t *config,
                        struct why *why)
{
    struct walk w = { a, key, aad, why, visit_unseal };
    return walk(&w, config, (struct before){ 0 }, 0);
}

void secrets_mask(struct arena *a, const struct seal_key *key, const char *aad, json_t *config)
{
    struct walk w = { a, key, aad, NULL, visit_mask };

    if (walk(&w, config, (struct before){ 0 }, 0))
        json_object_clear(config); /* nested deeper than secrets_seal allows */
}
