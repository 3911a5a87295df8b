/* SPDX-License-Identifier: Apache-2.0 */
/* config/value.c: parses a text as the kind of its row, or says which values are accepted.
 * Not here: reading the file (yaml.c) and the variables (config.c). */
#include "src/config/keys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/destination.h"
#include "pantera/base/buf.h"
#include "pantera/base/endpoint.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/base/url.h"

enum { VALUE_MAX_BYTES = 8192, LIST_MOST = 64 };
#define NAME_BYTES "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

static bool number_parse(const char *text, long long *ret)
{
    char *end;
    const char *digits = text + (*text == '-');
    if (*digits < '0' || *digits > '9') /* strtoll accepts leading spaces and '+' */
        return false;
    errno = 0;
    long long v = strtoll(text, &end, 10);
    if (*end || errno)
        return false;
    *ret = v;
    return true;
}

static bool url_valid(const char *text)
{
    struct arena a;

    arena_init(&a);
    bool is_valid = url_is_web(text) && url_parts(&a, text).is_valid && !strpbrk(text, " ?#@\\");
    arena_release(&a);
    return is_valid;
}

static bool is_number(enum kind kind)
{
    return kind == KIND_PORT || kind == KIND_INT || kind == KIND_UINT || kind == KIND_DURATION ||
           kind == KIND_BYTES;
}

static bool is_text(enum kind kind)
{
    return kind == KIND_TEXT || kind == KIND_SECRET || kind == KIND_URL || kind == KIND_PATH ||
           kind == KIND_ADDRESS;
}

void value_expected(const struct key *k, char *ret, size_t size)
{
    static const char *const words[] = {
        [KIND_TEXT] = "a string",
        [KIND_SECRET] = "a string",
        [KIND_URL] = "a URL like https://host",
        [KIND_PATH] = "a path like /metrics",
        [KIND_ADDRESS] = "host:port or [IPv6]:port",
        [KIND_PORT] = "a port",
        [KIND_INT] = "a whole number",
        [KIND_UINT] = "a whole number",
        [KIND_BOOL] = "true or false",
        [KIND_DURATION] = "a duration like 60s, 1500 (ms) or PT1M",
        [KIND_BYTES] = "a size like 512MiB",
        [KIND_LEVEL] = "debug, info, warn or error",
        [KIND_NAMES] = "a list of names",
        [KIND_NETWORKS] = "a list of networks like 10.0.0.0/8 or fd00::/8",
        [KIND_DESTINATIONS] = "a list of hosts or networks like mirror.corp, localhost:4873 or 10.0.0.0/8",
        [KIND_PORT_ROOTS] = "a list like 5000=images, without duplicate ports",
        [KIND_HOST_ROOTS] = "a list like images.example.com=images, without duplicate hosts",
        [KIND_URLS] = "a list of URLs like https://host",
        [KIND_PEERS] = "a list of {id, address}",
    };
    if (k->kind == KIND_DURATION)
        snprintf(ret, size, "%s, %lld to %lld ms", words[k->kind], k->min, k->max);
    else if (is_number(k->kind))
        snprintf(ret, size, "%s (%lld to %lld)", words[k->kind], k->min, k->max);
    else if (k->kind == KIND_TEXT || k->kind == KIND_SECRET)
        snprintf(ret, size, "a string of %lld to %lld bytes", k->min, k->max);
    else
        snprintf(ret, size, "%s", words[k->kind]);
}

static const char *hint_for(const struct key *k, const char *text)
{
    int64_t ignored;
    if (k->kind == KIND_DURATION && typed_duration(text, &ignored) == TYPED_AMBIGUOUS)
        return "; " TYPED_DURATION_DOUBT;
    if (k->kind == KIND_BYTES && typed_size(text, &ignored) == TYPED_AMBIGUOUS)
        return "; " TYPED_SIZE_DOUBT;
    /* Kubernetes gives pods PANTERA_PORT=tcp://... if there is a service called pantera. */
    return strncmp(text, "tcp://", 6) == 0 ? "; is enableServiceLinks on?" : "";
}

/* Fails with one line, whatever the value holds: "x: expected a port (0 to 65535), got 'http'". */
static enum err refuse(const struct key *k, const char *text, const char *where, struct why *why)
{
    char expected[128], shown[48];
    size_t n = 0;
    value_expected(k, expected, sizeof expected);
    if (k->kind == KIND_SECRET)
        return fail(why, ERR_BAD_REQUEST, "%s: expected %s", where, expected);
    for (const char *s = text; *s && n < sizeof shown - 1; s++)
        shown[n++] = (unsigned char)*s < ' ' || *s == 127 ? '?' : *s;
    shown[n] = '\0';
    return fail(why, ERR_BAD_REQUEST, "%s: expected %s, got '%s'%s", where, expected, shown,
                hint_for(k, text));
}

static bool number_read(const struct key *k, const char *text, long long *ret)
{
    int64_t quantity;
    bool ok = number_parse(text, ret); /* without a unit: milliseconds or bytes */
    if ((k->kind == KIND_DURATION && typed_duration(text, &quantity) == TYPED_GOOD) ||
        (k->kind == KIND_BYTES && typed_size(text, &quantity) == TYPED_GOOD)) {
        *ret = quantity;
        ok = true;
    }
    return ok && *ret >= k->min && *ret <= k->max;
}

static bool text_fits(const struct key *k, const char *text)
{
    struct endpoint endpoint;
    long long n = (long long)strlen(text);
    if (n < k->min || n > k->max || !utf8_valid(text, (size_t)n))
        return false;
    for (const char *s = text; *s; s++)
        if ((unsigned char)*s < ' ' || *s == 127)
            return false;
    return k->kind == KIND_URL       ? url_valid(text)
           : k->kind == KIND_PATH    ? text[0] == '/' && !strpbrk(text, " ?#")
           : k->kind == KIND_ADDRESS ? endpoint_parse(text, &endpoint)
                                     : true;
}

/* Stores the value of a STORE row in config.storage, at its path there. Takes `json`. */
static void store_json(struct build *b, const struct key *k, json_t *json)
{
    char path[PATH_MAX_BYTES], *save = NULL;
    snprintf(path, sizeof path, "%s", k->path + strlen("meta.storage."));
    if (!b->config.storage)
        b->config.storage = json_object();
    json_t *object = b->config.storage;
    char *name = strtok_r(path, ".", &save), *next;
    while ((next = strtok_r(NULL, ".", &save))) {
        if (!json_object_get(object, name))
            json_object_set_new(object, name, json_object());
        object = json_object_get(object, name);
        name = next;
    }
    json_object_set_new(object, name, json);
}

static void store_number(struct build *b, const struct key *k, long long v)
{
    void *field = (char *)&b->config + k->offset;
    if (k->place == PLACE_STORAGE)
        store_json(b, k, json_integer(v));
    else if (k->kind == KIND_UINT)
        *(unsigned *)field = (unsigned)v;
    else if (k->kind == KIND_DURATION || k->kind == KIND_BYTES)
        *(uint64_t *)field = (uint64_t)v;
    else
        *(int *)field = (int)v;
}

static enum err names_from_text(struct build *b, const struct key *k, char *text, const char *where,
                                struct why *why)
{
    const char *names[LIST_MOST + 1]; /* one too many is refused with the others' message */
    unsigned n = 0;
    char *save = NULL;
    for (char *s = strtok_r(text, ",", &save); s && n <= LIST_MOST; s = strtok_r(NULL, ",", &save))
        names[n++] = typed_trim(&b->arena, s);
    return value_set_names(b, k, names, n, where, why);
}

/* "1=host:port,2=host:port" */
static enum err peers_from_text(struct build *b, const struct key *k, char *text, const char *where,
                                struct why *why)
{
    struct config_peer peers[LIST_MOST + 1];
    unsigned n = 0;
    char *save = NULL;
    for (char *s = strtok_r(text, ",", &save); s && n <= LIST_MOST; s = strtok_r(NULL, ",", &save)) {
        char *equals = strchr(s, '=');
        if (!equals)
            return fail(why, ERR_BAD_REQUEST, "%s: expected 1=host:port,2=host:port", where);
        *equals = '\0';
        enum err e =
            value_peer(typed_trim(&b->arena, s), typed_trim(&b->arena, equals + 1), &peers[n++], where, why);
        if (e)
            return e;
    }
    return value_set_peers(b, k, peers, n, where, why);
}

/* Removes what people add without meaning it. In a text or a secret, spaces can be meant. */
static const char *text_tidy(struct build *b, const struct key *k, const char *text)
{
    if (k->kind == KIND_TEXT || k->kind == KIND_SECRET) {
        size_t n = strlen(text += typed_mark(text, strlen(text)));
        while (n && (text[n - 1] == '\n' || text[n - 1] == '\r'))
            n--; /* editors and echo add a newline */
        return arena_strndup(&b->arena, text, n);
    }
    char *tidy = k->kind == KIND_LEVEL ? typed_word(&b->arena, text) : typed_trim(&b->arena, text);
    for (size_t n = strlen(tidy); k->kind == KIND_URL && n && tidy[n - 1] == '/'; n--)
        tidy[n - 1] = '\0';
    return tidy;
}

enum err value_set(struct build *b, const struct key *k, const char *typed, const char *where,
                   struct why *why)
{
    const char *text = text_tidy(b, k, typed);
    void *field = (char *)&b->config + k->offset;
    long long number;
    if (is_number(k->kind)) {
        if (!number_read(k, text, &number))
            return refuse(k, text, where, why);
        store_number(b, k, number);
    } else if (is_text(k->kind)) {
        if (!text_fits(k, text))
            return refuse(k, text, where, why);
        if (k->place == PLACE_STORAGE)
            store_json(b, k, json_string(text));
        else
            *(const char **)field = arena_strdup(&b->arena, text);
    } else if (k->kind == KIND_BOOL) {
        bool on;
        if (typed_switch(text, &on) != TYPED_GOOD)
            return refuse(k, text, where, why);
        if (k->place == PLACE_STORAGE)
            store_json(b, k, json_boolean(on));
        else
            *(bool *)field = on;
    } else if (k->kind == KIND_LEVEL) {
        if (!log_level_parse(text, field))
            return refuse(k, text, where, why);
    } else {
        char *copy = arena_strdup(&b->arena, text);
        enum err e = k->kind != KIND_PEERS ? names_from_text(b, k, copy, where, why)
                                           : peers_from_text(b, k, copy, where, why);
        if (e)
            return e;
    }
    b->where[k - keys] = arena_strdup(&b->arena, where);
    return OK;
}

/* True if names[i] is PLACE=REPOSITORY, and no earlier name has that place. */
static bool root_fits(const struct key *k, const char **names, unsigned i)
{
    static const char host[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_:";
    const char *text = names[i];
    size_t n = strspn(text, k->kind == KIND_PORT_ROOTS ? "0123456789" : host);

    if (!n || text[n] != '=' || !name_valid(text + n + 1) || strchr(text, ' '))
        return false;
    for (unsigned j = 0; j < i; j++)
        if (strncasecmp(names[j], text, n + 1) == 0)
            return false;
    return k->kind != KIND_PORT_ROOTS || (*text != '0' && strtol(text, NULL, 10) <= UINT16_MAX);
}

enum err value_set_names(struct build *b, const struct key *k, const char **names, unsigned count,
                         const char *where, struct why *why)
{
    const char **list = arena_alloc(&b->arena, (count + 1) * sizeof *list);
    struct network network;
    if (count > k->max)
        return fail(why, ERR_BAD_REQUEST, "%s: expected at most %lld entries", where, k->max);
    for (unsigned i = 0; i < count; i++) {
        if (k->kind == KIND_NETWORKS && !network_parse(names[i], &network))
            return refuse(k, names[i], where, why);
        if (k->kind == KIND_DESTINATIONS && !destination_parse(names[i], &(struct destination){ .port = 0 }))
            return refuse(k, names[i], where, why);
        if ((k->kind == KIND_PORT_ROOTS || k->kind == KIND_HOST_ROOTS) && !root_fits(k, names, i))
            return refuse(k, names[i], where, why);
        if (k->kind == KIND_NAMES && !name_valid(names[i]))
            return fail(why, ERR_BAD_REQUEST, "%s: expected names without / \\ %% ? # :", where);
        for (unsigned j = 0; j < i; j++)
            if (strcmp(names[i], names[j]) == 0)
                return fail(why, ERR_BAD_REQUEST, "%s: duplicate entry '%.60s'", where, names[i]);
        list[i] = arena_strdup(&b->arena, names[i]);
    }
    *(const char ***)((char *)&b->config + k->offset) = list;
    b->where[k - keys] = arena_strdup(&b->arena, where);
    return OK;
}

enum err value_peer(const char *id, const char *address, struct config_peer *ret, const char *where,
                    struct why *why)
{
    const struct key *id_key = key_find("meta.cluster.id");
    const struct key *address_key = key_find("meta.cluster.advertise");
    long long number;
    if (!number_read(id_key, id, &number))
        return refuse(id_key, id, where, why);
    if (!text_fits(address_key, address))
        return refuse(address_key, address, where, why);
    *ret = (struct config_peer){ .id = (int)number, .address = address };
    return OK;
}

enum err value_set_peers(struct build *b, const struct key *k, const struct config_peer *peers,
                         unsigned count, const char *where, struct why *why)
{
    struct config_peer *list = arena_alloc(&b->arena, (count + 1) * sizeof *list);
    if (count > k->max)
        return fail(why, ERR_BAD_REQUEST, "%s: expected at most %lld peers", where, k->max);
    for (unsigned i = 0; i < count; i++) {
        for (unsigned j = 0; j < i; j++) {
            if (peers[i].id == peers[j].id)
                return fail(why, ERR_BAD_REQUEST, "%s: duplicate id %d", where, peers[i].id);
            if (strcmp(peers[i].address, peers[j].address) == 0)
                return fail(why, ERR_BAD_REQUEST, "%s: duplicate address %.60s", where, peers[i].address);
        }
        list[i] = (struct config_peer){ peers[i].id, arena_strdup(&b->arena, peers[i].address) };
    }
    b->config.peers = list;
    b->config.peer_count = count;
    b->where[k - keys] = arena_strdup(&b->arena, where);
    return OK;
}

enum err value_expand(struct arena *a, const char *text, const char *where, const char **ret, struct why *why)
{
    struct buf out;
    enum err e = OK;
    buf_init(&out, VALUE_MAX_BYTES);
    for (const char *s = text; *s && !e;) {
        const char *end;
        if (strncmp(s, "$${", 3) == 0) {
            buf_puts(&out, "${");
            s += 3;
        } else if (strncmp(s, "${", 2) != 0) {
            buf_add(&out, s++, 1);
        } else if ((end = s + 2 + strspn(s + 2, NAME_BYTES)) == s + 2 || *end != '}') {
            e = fail(why, ERR_BAD_REQUEST, "%s: expected ${NAME}", where);
        } else {
            const char *name = arena_strndup(a, s + 2, (size_t)(end - s - 2));
            const char *value = getenv(name);
            if (value)
                buf_puts(&out, value);
            else
                e = fail(why, ERR_BAD_REQUEST, "%s: the variable '%.60s' is not set", where, name);
            s = end + 1;
        }
    }
    if (!e && buf_err(&out))
        e = fail(why, ERR_BAD_REQUEST, "%s: longer than %d bytes", where, VALUE_MAX_BYTES);
    if (!e)
        *ret = arena_strdup(a, out.length ? out.data : "");
    buf_free(&out);
    return e;
}
