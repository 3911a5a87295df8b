/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/marshal.c: Ruby's format for stored objects, version 4.8 (doc/marshal.rdoc in its source),
 * as far as the old indexes of RubyGems need it. Every name is written in full, which readers accept, so that
 * objects can be joined like text. */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/packages/gzip.h"
#include "src/formats/gem/gem.h"

enum { SPECIFICATION_VERSION = 4, SPECIFICATION_FIELDS = 19 };
static const char head[] = { 4, 8 };

static void put(struct buf *b, const char *bytes)
{
    (void)buf_puts(b, bytes);
}

/* "Fixnum and long": small numbers in one byte, others after their length. */
static void put_number(struct buf *b, size_t n)
{
    unsigned bytes = 0;

    if (n < 123) {
        buf_u8(b, (uint8_t)(n ? n + 5 : 0));
        return;
    }
    while (n >> (8 * bytes) && bytes < 4)
        bytes++;
    buf_u8(b, (uint8_t)bytes);
    for (unsigned i = 0; i < bytes; i++)
        buf_u8(b, (uint8_t)(n >> (8 * i)));
}

static void put_bytes(struct buf *b, const char *type, const char *text)
{
    put(b, type);
    put_number(b, strlen(text));
    put(b, text);
}

static void put_text(struct buf *b, const char *text)
{
    put_bytes(b, "I\"", text);
    put_number(b, 1); /* one attribute: the encoding is UTF-8 */
    put_bytes(b, ":", "E");
    put(b, "T");
}

static void put_list(struct buf *b, size_t count)
{
    put(b, "[");
    put_number(b, count);
}

static void put_version(struct buf *b, const char *version)
{
    put_bytes(b, "U:", "Gem::Version");
    put_list(b, 1);
    put_text(b, version);
}

/* {"requirements": [[">=", {"version": "1.0"}], ...]} */
static void put_requirement(struct buf *b, const json_t *requirement)
{
    const json_t *list = json_object_get(requirement, "requirements"), *one;
    size_t i;

    put_bytes(b, "U:", "Gem::Requirement");
    put_list(b, 1);
    put_list(b, json_array_size(list) ? json_array_size(list) : 1);
    json_array_foreach ((json_t *)list, i, one) {
        put_list(b, 2);
        put_text(b, json_string_value(json_array_get(one, 0)));
        put_version(b, json_string_value(json_object_get(json_array_get(one, 1), "version")));
    }
    if (!json_array_size(list)) {
        put_list(b, 2);
        put_text(b, ">=");
        put_version(b, "0");
    }
}

static void put_dependency(struct buf *b, const json_t *d)
{
    const json_t *requirement = json_object_get(d, "requirement");
    const char *type = json_string_value(json_object_get(d, "type"));

    put_bytes(b, "o:", "Gem::Dependency");
    put_number(b, 5);
    put_bytes(b, ":", "@name");
    put_text(b, json_string_value(json_object_get(d, "name")));
    put_bytes(b, ":", "@requirement");
    put_requirement(b, requirement);
    put_bytes(b, ":", "@type");
    put_bytes(b, ":", type && strcmp(type, ":development") == 0 ? "development" : "runtime");
    put_bytes(b, ":", "@prerelease");
    put(b, "F");
    put_bytes(b, ":", "@version_requirements");
    put_requirement(b, requirement);
}

/* The fields as Gem::Specification#_dump orders them. Those that clients read in the gem itself are empty. */
static void put_fields(struct buf *b, const struct gem_spec *s)
{
    const json_t *one;
    size_t i;

    put_list(b, SPECIFICATION_FIELDS);
    put_text(b, "3.3.15"); /* the version of RubyGems */
    put(b, "i");
    put_number(b, SPECIFICATION_VERSION);
    put_text(b, s->name);
    put_version(b, s->version);
    put(b, "0"); /* no date */
    put_text(b, s->summary);
    put_requirement(b, s->needs_ruby);
    put_requirement(b, s->needs_rubygems);
    put_text(b, s->platform);
    put_list(b, json_array_size(s->dependencies));
    json_array_foreach ((json_t *)s->dependencies, i, one)
        put_dependency(b, one);
    put_text(b, "");
    put(b, "0");
    put_list(b, json_array_size(s->authors));
    json_array_foreach ((json_t *)s->authors, i, one)
        put_text(b, json_is_string(one) ? json_string_value(one) : "");
    put(b, "00T");
    put_text(b, s->platform);
    put_list(b, 0); /* licenses */
    put(b, "{");    /* metadata */
    put_number(b, 0);
}

enum err gem_marshal_spec(const struct gem_spec *s, struct buf *ret)
{
    struct buf fields, object;

    buf_init(&fields, MIB(4));
    buf_init(&object, MIB(5));
    (void)buf_add(&fields, head, sizeof head);
    put_fields(&fields, s);
    (void)buf_add(&object, head, sizeof head);
    put_bytes(&object, "u:", "Gem::Specification");
    put_number(&object, fields.length);
    (void)buf_add(&object, fields.data, fields.length);
    enum err e =
        buf_err(&fields) || buf_err(&object) ? ERR_TOO_BIG : zlib_pack(object.data, object.length, ret);
    buf_free(&fields);
    buf_free(&object);
    return e;
}

void gem_marshal_list(struct buf *ret, unsigned count)
{
    (void)buf_add(ret, head, sizeof head);
    put_list(ret, count);
}

void gem_marshal_gem(struct buf *ret, const char *name, const char *version, const char *platform)
{
    put_list(ret, 3);
    put_text(ret, name);
    put_version(ret, version);
    put_text(ret, platform);
}
