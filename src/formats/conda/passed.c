/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/passed.c: upstream's repodata.json for a proxy that leaves nothing out. The bytes pass
 * unchanged, unless `base_url` (CEP 15) would send clients past the proxy for the packages. */
#include "pantera/base/text.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/text.h"

/* Copies the object that was just entered, without the member `left_out` (or NULL). */
static void object_copy(struct span_stream *json, const char *left_out, struct repodata_writer *w)
{
    bool first = true;

    (void)buf_puts(w->text, "{");
    for (struct span key; span_stream_key(json, &key);) {
        struct span value = span_stream_value(json);
        if (left_out && span_is(key, left_out))
            continue;
        repodata_member(w, first, key, value);
        first = false;
    }
    (void)buf_puts(w->text, "}");
}

/* Version 2 of repodata.json differs from version 1 only by base_url. */
static enum err copy_without_base(const struct document_request *q, const struct document_source *s,
                                  bool packed, struct buf *ret, struct why *why)
{
    struct repodata_reader r;
    struct repodata_writer w;
    bool first = true;

    repodata_open(&r, s);
    repodata_begin(&w, packed, ret, q->spool);
    (void)buf_puts(w.text, "{");
    for (struct span key; repodata_next(&r, &key); first = false) {
        bool info = span_is(key, "info"), version = span_is(key, "repodata_version");
        repodata_member(&w, first, key, (struct span){ 0 });
        if (span_stream_at_object(&r.json) && span_stream_enter(&r.json)) {
            object_copy(&r.json, info ? "base_url" : NULL, &w);
            continue;
        }
        struct span value = span_stream_value(&r.json);
        (void)(version ? buf_puts(w.text, "1") : buf_add(w.text, value.at, value.size));
    }
    (void)buf_puts(w.text, "}");
    return repodata_close(&r, repodata_end(&w), why);
}

static enum err passed_compose(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    bool packed = text_has_suffix(q->path, ".zst");
    struct repodata_reader r;

    repodata_open(&r, sources);
    bool elsewhere = repodata_base_url(&r, q->arena) != NULL;
    repodata_abandon(&r);
    enum err e = elsewhere ? copy_without_base(q, sources, packed, ret, why)
                           : document_pass(q, sources, count, ret, answer, why);
    conda_answer(answer, packed ? "application/zstd" : "application/json");
    return e;
}

const struct document_kind conda_passed_repodata = {
    .name = "conda-upstream", .limit = CONDA_REPODATA_MOST, .streamed = true, .compose = passed_compose
};
