/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/passed.c: upstream's repodata.json for a proxy that leaves nothing out. The bytes pass
 * unchanged, unless `base_url` (CEP 15) would send clients past the proxy for the packages. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/text.h"
#include "src/formats/conda/conda.h"

/* How much of a packed index is unpacked to look for base_url. Indexers write "info" first. */
#define BEGINNING MIB(16)
#define KEY "\"base_url\""

/* Copies the object without base_url. Version 2 of repodata.json differs from version 1 only by that key. */
static void copy_without_base(struct span object, bool top, struct buf *ret)
{
    struct span_walk w = span_walk(object);
    const char *separator = "";

    (void)buf_puts(ret, "{");
    for (struct span key, value; span_next(&w, &key, &value);) {
        if (!top && span_is(key, "base_url"))
            continue;
        (void)buf_printf(ret, "%s\"%.*s\":", separator, (int)key.size, key.at);
        separator = ",";
        if (top && span_is(key, "info"))
            copy_without_base(value, false, ret);
        else if (top && span_is(key, "repodata_version"))
            (void)buf_puts(ret, "1");
        else
            (void)buf_add(ret, value.at, value.size);
    }
    (void)buf_puts(ret, "}");
}

/* False: the text names no other server, so nothing was written. */
static bool rewrite(const char *text, size_t size, struct buf *ret)
{
    struct span all;

    if (!memmem(text, size, KEY, strlen(KEY)) || !span_read(text, size, &all) ||
        !span_get(span_get(all, "info"), "base_url").at)
        return false;
    copy_without_base(all, true, ret);
    return true;
}

static bool begins_with_base(const struct document_source *s)
{
    struct buf text;
    struct why why;

    buf_init(&text, BEGINNING);
    enum err e = archive_unpack(s->data, s->size, &text, &why);
    bool found = (!e || e == ERR_TOO_BIG) && text.length && memmem(text.data, text.length, KEY, strlen(KEY));
    buf_free(&text);
    return found;
}

/* An index that is too large to be unpacked passes unchanged. */
static bool rewrite_packed(const struct document_source *s, struct buf *ret)
{
    struct buf text, changed;
    struct why why;

    buf_init(&text, CONDA_REPODATA_MOST);
    buf_init(&changed, CONDA_REPODATA_MOST);
    bool done = begins_with_base(s) && !archive_unpack(s->data, s->size, &text, &why) &&
                rewrite(text.data, text.length, &changed) && !archive_zstd(changed.data, changed.length, ret);
    buf_free(&text);
    buf_free(&changed);
    return done;
}

static enum err passed_compose(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    bool packed = text_has_suffix(q->path, ".zst");

    (void)count, (void)why;
    conda_answer(answer, packed ? "application/zstd" : "application/json");
    if (packed ? rewrite_packed(sources, ret) : rewrite(sources->data, sources->size, ret))
        return OK;
    return buf_add(ret, sources->data, sources->size);
}

const struct document_kind conda_passed_repodata = { .name = "conda-upstream",
                                                     .limit = CONDA_REPODATA_MOST,
                                                     .compose = passed_compose };
