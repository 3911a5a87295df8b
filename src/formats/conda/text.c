/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the text of repodata.json as a stream (text.h).
 *
 * The records are in *maps* (conda_maps), either at the top or inside the object "v3". The reader only moves
 * forward, one key in each call of `key_read`, and notes on its way "info", the unknown keys and the maps
 * that exist. If a caller wants a map that lies behind, repodata_enter opens the text again. */
#include "src/formats/conda/text.h"

#include <string.h>

#include "pantera/base/json.h"

#define PACK_FROM KIB(256)
#define UNKNOWN_BYTES_MAX MIB(16) /* of one value */

/* --- reading --- */

static bool is_packed(const struct document_source *s)
{
    static const char frame[] = "\x28\xb5\x2f\xfd", skipped_frame[] = "\x50\x2a\x4d\x18"; /* RFC 8878 §3.1 */
    struct input in;

    document_input(s, &in);
    bool packed =
        input_need(&in, 4) && (memcmp(in.at, frame, 4) == 0 || memcmp(in.at, skipped_frame, 4) == 0);
    return !input_end(&in, OK, NULL) && packed;
}

static void text_open(struct repodata_reader *r)
{
    document_input(r->source, &r->in);
    if (is_packed(r->source))
        archive_unpack_input(&r->in);
    r->json = span_stream_of(&r->in);
    r->ended = false;
    if (!span_stream_enter(&r->json))
        r->json.bad = true;
}

static void text_abandon(struct repodata_reader *r)
{
    span_stream_release(&r->json);
    (void)!input_end(&r->in, OK, NULL);
}

void repodata_open(struct repodata_reader *r, const struct document_source *s)
{
    *r = (struct repodata_reader){ .source = s };
    text_open(r);
}

void repodata_abandon(struct repodata_reader *r)
{
    text_abandon(r);
    json_decref(r->info);
}

bool repodata_next(struct repodata_reader *r, struct span *ret_key)
{
    r->ended = r->ended || !span_stream_key(&r->json, ret_key);
    r->has_seen_all |= r->ended;
    return !r->ended;
}

/* Skips the rest of the object that was entered. Returns whether it had members. */
static bool members_skip(struct span_stream *json)
{
    bool has_members = false;

    for (struct span key; span_stream_key(json, &key); has_members = true)
        span_stream_skip(json);
    return has_members;
}

/* An object is read member by member, because it may be too large to keep. */
static void value_copy(struct span_stream *json, struct buf *ret)
{
    if (!span_stream_at_object(json) || !span_stream_enter(json)) {
        struct span value = span_stream_value(json);
        (void)buf_add(ret, value.at, value.size);
        return;
    }
    (void)buf_puts(ret, "{");
    for (struct span key; span_stream_key(json, &key);) {
        (void)buf_printf(ret, "%s\"%.*s\":", ret->length > 1 ? "," : "", (int)key.size, key.at);
        struct span value = span_stream_value(json);
        (void)buf_add(ret, value.at, value.size);
    }
    (void)buf_puts(ret, "}");
}

/* Reads a value that could be passed on. Returns its text, or null. */
static json_t *passed_value_read(struct span_stream *json)
{
    struct buf text;

    buf_init(&text, UNKNOWN_BYTES_MAX);
    value_copy(json, &text);
    bool is_passed =
        !json->bad && !buf_err(&text) && !conda_may_hold_records((struct span){ text.data, text.length });
    json_t *value = is_passed ? json_stringn_nocheck(text.data, text.length) : json_null();
    buf_free(&text);
    return value;
}

static void unknown_read(struct repodata_reader *r, struct span key)
{
    struct arena a;

    arena_init(&a);
    const char *name = arena_printf(&a, "%s%.*s", r->is_in_v3 ? "v3/" : "", (int)key.size, key.at);
    enum conda_passing passing = r->is_in_v3 ? CONDA_LEAVE_OUT : conda_key_passing(name);
    if (passing == CONDA_REPLACE)
        span_stream_skip(&r->json);
    else if (passing == CONDA_PASS)
        json_object_set_new(r->unknown, name, passed_value_read(&r->json));
    else if (!span_stream_enter(&r->json) || members_skip(&r->json)) /* An empty map is no loss. */
        json_object_set_new(r->unknown, name, json_null());
    arena_release(&a);
}

/* Reads one key. If its value is the map `wanted`, enters it and returns true. */
static bool key_read(struct repodata_reader *r, const struct conda_map *wanted)
{
    struct span key;

    if (r->is_in_v3 ? !span_stream_key(&r->json, &key) : !repodata_next(r, &key)) {
        r->is_in_v3 = false;
        return false;
    }
    const struct conda_map *map = conda_map_of(key, r->is_in_v3);
    if (map) {
        bool is_entered = span_stream_enter(&r->json);
        r->has_map[map - conda_maps] |= is_entered && (map == wanted || members_skip(&r->json));
        return is_entered && map == wanted;
    }
    if (!r->is_in_v3 && span_is(key, "v3"))
        r->is_in_v3 = span_stream_enter(&r->json);
    else if (!r->is_in_v3 && !r->info && span_is(key, "info"))
        r->info = span_json(span_stream_value(&r->json));
    else if (r->unknown && !r->has_seen_all)
        unknown_read(r, key);
    else
        span_stream_skip(&r->json);
    return false;
}

static bool enter_ahead(struct repodata_reader *r, const struct conda_map *map)
{
    while (!r->ended)
        if (key_read(r, map))
            return true;
    return false;
}

bool repodata_enter(struct repodata_reader *r, const struct conda_map *map)
{
    const bool *has_map = &r->has_map[map - conda_maps];

    if ((*has_map || !r->has_seen_all) && enter_ahead(r, map))
        return true;
    if (!*has_map || r->json.bad)
        return false;
    text_abandon(r);
    text_open(r);
    return enter_ahead(r, map);
}

json_t *repodata_info(struct repodata_reader *r)
{
    while (!r->info && !r->has_seen_all)
        key_read(r, NULL);
    return r->info;
}

void repodata_see_all(struct repodata_reader *r)
{
    while (!r->has_seen_all)
        key_read(r, NULL);
}

enum err repodata_close(struct repodata_reader *r, enum err e, struct why *why)
{
    if (e) {
        repodata_abandon(r);
        return e;
    }
    enter_ahead(r, NULL);
    if (!span_stream_end(&r->json))
        e = fail(why, ERR_UPSTREAM, "the repodata.json of '%.60s' is not a JSON object", r->source->repo);
    json_decref(r->info);
    return input_end(&r->in, e, why);
}

const char *repodata_base_url(struct repodata_reader *r, struct arena *a)
{
    const char *url = json_string_value(json_object_get(repodata_info(r), "base_url"));

    return url ? arena_strdup(a, url) : NULL;
}

/* --- writing --- */

void repodata_begin(struct repodata_writer *w, bool packed, struct buf *ret, struct spool *spool)
{
    *w = (struct repodata_writer){ .text = packed ? &w->unpacked : ret, .ret = ret, .spool = spool };
    buf_init(&w->unpacked, 2 * INPUT_WINDOW_MAX);
    w->packer = packed ? archive_packer_new(ret) : NULL;
}

static void pack(struct repodata_writer *w)
{
    archive_packer_add(w->packer, w->unpacked.data, w->unpacked.length);
    buf_clear(&w->unpacked);
}

void repodata_member(struct repodata_writer *w, bool first, struct span key, struct span value)
{
    (void)buf_puts(w->text, first ? "\"" : ",\n\"");
    (void)buf_add(w->text, key.at, key.size);
    (void)buf_puts(w->text, "\":");
    (void)buf_add(w->text, value.at, value.size);
    if (w->unpacked.length >= PACK_FROM)
        pack(w);
    spool_drain(w->spool, w->ret);
}

enum err repodata_end(struct repodata_writer *w)
{
    if (!w->packer)
        return buf_err(w->ret);
    if (w->unpacked.length)
        pack(w);
    buf_free(&w->unpacked);
    return archive_packer_end(w->packer);
}
