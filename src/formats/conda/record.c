/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/record.c: reads the record of one file (CEP 36), from repodata.json or from a shard. It
 * is the one place that decides whether clients can read a record: uploads that fail are refused, and records
 * of an upstream that fail are left out. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"

enum { DEPTH_MAX = 32 }; /* some clients stop at 128 levels for the whole document */

/* --- both forms --- */

const struct conda_map conda_maps[CONDA_MAP_COUNT] = {
    { "packages", "packages", "", false },
    { "packages.conda", "packages.conda", "", false },
    { "v3/conda", "conda", ".conda", true },
    { "v3/tar.bz2", "tar.bz2", ".tar.bz2", true },
};

const char *const conda_digest_keys[] = { "md5", "sha256", NULL };

const struct conda_map *conda_map_of(struct span key, bool is_in_v3)
{
    for (const struct conda_map *map = conda_maps; map < conda_maps + CONDA_MAP_COUNT; map++)
        if (map->is_in_v3 == is_in_v3 && span_is(key, map->key))
            return map;
    return NULL;
}

/* `indexed_timestamp` is when the channel got the package (CEP 47), so it counts before `timestamp`, which
 * the publisher chooses. Old records have seconds instead of milliseconds. */
static int64_t release_date(int64_t indexed, int64_t built)
{
    int64_t time = indexed > 0 ? indexed : built;

    if (time < 0)
        return 0;
    return time < 100000000000 ? time * 1000 : time;
}

/* "[EPOCH!]VERSION[+LOCAL]" without empty components. One underscore may end a version, as in "1.1.1_". */
static bool version_readable(const char *s)
{
    size_t epoch = strspn(s, "0123456789");
    bool local = false;

    if (!conda_version(s))
        return false;
    for (s += epoch && s[epoch] == '!' ? epoch + 1 : 0;; s++) {
        size_t n = strcspn(s, "._+!");
        s += n;
        s += *s == '_' && (!s[1] || s[1] == '+');
        if (!n || *s == '!' || (*s == '+' && local))
            return false;
        if (!*s)
            return true;
        local = local || *s == '+';
    }
}

/* A text that is too long stays empty, which no check accepts. */
static void word_copy(char ret[CONDA_WORD_MOST + 1], const char *text, size_t size)
{
    size = text && size <= CONDA_WORD_MOST ? size : 0;
    memcpy(ret, size ? text : "", size);
    ret[size] = 0;
}

static void digest_set(struct conda_record *r, unsigned kind, const char *data, size_t size, bool hex)
{
    unsigned char *bytes = kind == DIGEST_MD5 ? r->digests.md5 : r->digests.sha256;
    size_t wanted = kind == DIGEST_MD5 ? sizeof r->digests.md5 : sizeof r->digests.sha256;

    if (hex ? size != 2 * wanted || !hex_decode(data, size, bytes) : size != wanted)
        return;
    if (!hex)
        memcpy(bytes, data, size);
    r->digests.kinds |= kind;
}

/* Cached files always have a SHA-256, but an MD5 only if the record had nothing better. */
static void digest_choose(struct conda_record *r)
{
    if (r->digests.kinds & DIGEST_SHA256)
        r->digests.kinds = DIGEST_SHA256;
}

/* --- JSON --- */

static bool is_text(struct span value)
{
    return *value.at == '"';
}

static bool is_count(struct span value)
{
    size_t digits = 0;

    while (digits < value.size && isdigit((unsigned char)value.at[digits]))
        digits++;
    return digits == value.size && digits < 19;
}

static bool is_text_list(struct span value)
{
    struct span_walk w = span_items(value);

    for (struct span item; span_next_item(&w, &item);)
        if (!is_text(item))
            return false;
    return *value.at == '[';
}

static bool is_shallow(struct span value, unsigned levels)
{
    struct span_walk members = span_walk(value), items = span_items(value);
    struct span key, inner;

    while (*value.at == '{' ? span_next(&members, &key, &inner)
                            : *value.at == '[' && span_next_item(&items, &inner))
        if (!levels || !is_shallow(inner, levels - 1))
            return false;
    return true;
}

static const struct field {
    const char *name;
    bool (*valid)(struct span value);
    const char *expected;
    bool strict;   /* only some clients insist, so only uploads are checked */
    bool nullable; /* null is as good as a missing field */
} fields[] = {
    { "build", is_text, "a string", false, false },
    { "build_number", is_count, "a non-negative integer", false, false },
    { "depends", is_text_list, "a list of strings", false, true },
    { "constrains", is_text_list, "a list of strings", false, true },
    { "timestamp", is_count, "a non-negative integer", true, true },
    { "license", is_text, "a string", true, true },
    { "license_family", is_text, "a string", true, true },
    { "features", is_text, "a string", true, true },
};

static enum err field_check(struct span key, struct span value, bool upload, struct why *why)
{
    for (const struct field *f = fields; f < fields + sizeof fields / sizeof *fields; f++)
        if (span_is(key, f->name) && (upload || !f->strict) && !(f->nullable && *value.at == 'n'))
            return f->valid(value)
                       ? OK
                       : fail(why, ERR_BAD_REQUEST, "'%s' in index.json must be %s", f->name, f->expected);
    return is_shallow(value, DEPTH_MAX)
               ? OK
               : fail(why, ERR_BAD_REQUEST, "index.json cannot be nested more than %d levels deep",
                      DEPTH_MAX);
}

static void word_read(char ret[CONDA_WORD_MOST + 1], struct span value)
{
    if (is_text(value) && !memchr(value.at, '\\', value.size)) {
        word_copy(ret, value.at + 1, value.size - 2);
        return;
    }
    json_t *text = is_text(value) ? span_json(value) : NULL;
    word_copy(ret, json_string_value(text), json_string_length(text));
    json_decref(text);
}

enum err conda_record_read(struct span record, bool upload, struct conda_record *ret, struct why *why)
{
    struct span_walk w = span_walk(record);
    int64_t indexed = 0, built = 0;
    enum err e = OK;

    *ret = (struct conda_record){ 0 };
    for (struct span key, value; !e && span_next(&w, &key, &value);) {
        if (span_is(key, "name"))
            word_read(ret->name, value);
        else if (span_is(key, "version"))
            word_read(ret->version, value);
        else if (span_is(key, "size"))
            ret->size = strtoll(value.at, NULL, 10);
        else if (span_is(key, "timestamp"))
            built = strtoll(value.at, NULL, 10);
        else if (span_is(key, "indexed_timestamp"))
            indexed = strtoll(value.at, NULL, 10);
        else if ((span_is(key, "sha256") || span_is(key, "md5")) && is_text(value))
            digest_set(ret, span_is(key, "md5") ? DIGEST_MD5 : DIGEST_SHA256, value.at + 1, value.size - 2,
                       true);
        e = field_check(key, value, upload, why);
    }
    ret->released_ms = release_date(indexed, built);
    digest_choose(ret);
    if (!e && !(conda_name(ret->name) && version_readable(ret->version)))
        e = fail(why, ERR_BAD_REQUEST,
                 "invalid name or version '%s %s'; a version looks like 1.2, 2!1.0rc1 or 1.0+local",
                 ret->name, ret->version);
    if (!e && upload && !span_get(record, "build_number").at)
        e = fail(why, ERR_BAD_REQUEST, "index.json must have a 'build_number'");
    return e;
}

/* --- MessagePack --- */

bool conda_map_enter(struct cursor *c, const struct conda_map *map)
{
    return (!map->is_in_v3 || msgpack_enter(c, "v3")) && msgpack_enter(c, map->key);
}

bool conda_record_unpack(struct cursor *c, struct conda_record *ret)
{
    struct msgpack_item record = msgpack_next(c);
    int64_t indexed = 0, built = 0;

    *ret = (struct conda_record){ 0 };
    for (uint32_t i = 0; record.type == MSGPACK_MAP && i < record.size && !c->bad; i++) {
        struct msgpack_item key = msgpack_next(c);
        struct cursor ahead = *c;
        struct msgpack_item value = msgpack_next(&ahead);
        msgpack_skip(c);
        if (msgpack_is(&key, "name"))
            word_copy(ret->name, value.data, value.size);
        else if (msgpack_is(&key, "version"))
            word_copy(ret->version, value.data, value.size);
        else if (msgpack_is(&key, "size"))
            ret->size = value.number;
        else if (msgpack_is(&key, "timestamp"))
            built = value.number;
        else if (msgpack_is(&key, "indexed_timestamp"))
            indexed = value.number;
        else if ((msgpack_is(&key, "sha256") || msgpack_is(&key, "md5")) && value.data)
            digest_set(ret, msgpack_is(&key, "md5") ? DIGEST_MD5 : DIGEST_SHA256, value.data, value.size,
                       value.type == MSGPACK_TEXT);
    }
    ret->released_ms = release_date(indexed, built);
    digest_choose(ret);
    return !c->bad && conda_name(ret->name) && version_readable(ret->version);
}
