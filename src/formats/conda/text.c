/* SPDX-License-Identifier: Apache-2.0 */
/* The text of repodata.json as a stream (text.h). */
#include "src/formats/conda/text.h"

#include <string.h>

#include "pantera/base/json.h"

#define PACK_FROM KIB(256)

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

void repodata_open(struct repodata_reader *r, const struct document_source *s)
{
    *r = (struct repodata_reader){ .source = s };
    document_input(s, &r->in);
    if (is_packed(s))
        archive_unpack_input(&r->in);
    r->json = span_stream_of(&r->in);
    if (!span_stream_enter(&r->json))
        r->json.bad = true;
}

void repodata_abandon(struct repodata_reader *r)
{
    span_stream_release(&r->json);
    (void)!input_end(&r->in, OK, NULL);
}

bool repodata_next(struct repodata_reader *r, struct span *ret_key)
{
    r->begun = true;
    r->ended = r->ended || !span_stream_key(&r->json, ret_key);
    return !r->ended;
}

bool repodata_find(struct repodata_reader *r, const char *key)
{
    bool may_be_behind = r->begun;

    for (struct span found; repodata_next(r, &found); span_stream_skip(&r->json))
        if (span_is(found, key))
            return true;
    if (!may_be_behind || r->json.bad)
        return false;
    repodata_abandon(r);
    repodata_open(r, r->source);
    return repodata_find(r, key);
}

enum err repodata_close(struct repodata_reader *r, enum err e, struct why *why)
{
    if (e) {
        repodata_abandon(r);
        return e;
    }
    for (struct span key; repodata_next(r, &key);)
        span_stream_skip(&r->json);
    if (!span_stream_end(&r->json))
        e = fail(why, ERR_UPSTREAM, "the repodata.json of '%.60s' is not a JSON object", r->source->repo);
    return input_end(&r->in, e, why);
}

const char *repodata_base_url(struct repodata_reader *r, struct arena *a)
{
    struct span info = repodata_find(r, "info") ? span_stream_value(&r->json) : (struct span){ 0 };

    return json_string_value(json_in(a, span_json(span_get(info, "base_url"))));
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
