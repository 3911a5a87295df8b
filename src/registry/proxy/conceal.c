/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the token in a remote's URL out of the indexes that a proxy stores and serves.
 *
 * An index repeats that token in its links. It is replaced by its alias (pantera/base/url_token.h) before the
 * bytes reach the intake, so neither the store nor a format nor a client sees it. conceal_undo puts it
 * back when a link is followed. Readers need not know whether a copy has tokens or aliases. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/release.h"
#include "pantera/base/url_token.h"
#include "src/registry/proxy/flying.h"

struct concealer {
    struct buf pending;             /* ends with a word whose rest has not arrived */
    struct digest_values announced; /* These describe upstream's bytes, so the stage cannot check them. */
    struct digester *digester;      /* NULL: nothing was announced */
    bool is_compressed;
};

/* A digest or a signature covers each byte. Linux distributions sign all their indexes. */
static bool must_stay_unchanged(const struct flight *f, const struct repo *proxy)
{
    const struct document_kind *kind = f->document.kind;

    return f->order.file.expected.kinds || kind->digest_header || kind->resumed ||
           type_rules(proxy->type)->distributions;
}

/* Nodes of the previous release read the same copies, and cannot follow a link with an alias. */
static bool conceal_applies(struct flight *f)
{
    const struct repo *proxy = f->order.document && url_has_token(f->remote_url) ? flight_repo(f) : NULL;

    return proxy && !must_stay_unchanged(f, proxy) && meta_reader_schema(f->worker->reader) > SCHEMA_FLOOR;
}

const char *conceal_url(struct flight *f, const char *url)
{
    return conceal_applies(f) ? url_tokens_hide(&f->arena, url, f->remote_url) : url;
}

const char *conceal_undo(struct flight *f, const char *url)
{
    return url_tokens_restore(&f->arena, url, f->remote_url);
}

void conceal_begin(struct flight *f)
{
    if (!conceal_applies(f))
        return;
    struct concealer *c = calloc(1, sizeof *c);
    check(c != NULL);
    buf_init(&c->pending, SIZE_MAX / 2);
    c->announced = f->announced;
    c->digester = c->announced.kinds ? digester_new(c->announced.kinds) : NULL;
    f->announced.kinds = 0;
    f->concealer = c;
}

/* The magic numbers of gzip, xz and zstd have an unprintable byte among their first two. */
static bool begins_as_text(const char *data, size_t size)
{
    static const char byte_order_mark[] = "\xef\xbb";

    for (size_t i = 0; i < size && i < strlen(byte_order_mark); i++)
        if (!isprint((unsigned char)data[i]) && !isspace((unsigned char)data[i]) &&
            data[i] != byte_order_mark[i])
            return false;
    return true;
}

/* Passes the first `size` pending bytes to the intake. */
static enum err pending_pass(struct flight *f, size_t size, struct why *why)
{
    struct concealer *c = f->concealer;

    if (size == 0)
        return OK;
    if (f->received == 0)
        c->is_compressed = !begins_as_text(c->pending.data, size);
    if (!c->is_compressed)
        links_tokens_hide(c->pending.data, size, f->remote_url, f->final_url ? f->final_url : f->remote_url);
    enum err e = intake_add(f, c->pending.data, size, why);
    buf_drop_front(&c->pending, size);
    return e;
}

enum err conceal_add(struct flight *f, const char *data, size_t size, struct why *why)
{
    struct concealer *c = f->concealer;

    if (c->digester)
        digester_update(c->digester, data, size);
    check(buf_add(&c->pending, data, size) == OK);
    return pending_pass(f, links_last_word(c->pending.data, c->pending.length), why);
}

enum err conceal_finish(struct flight *f, struct why *why)
{
    struct concealer *c = f->concealer;
    struct digest_values received;
    struct why cause;

    if (c->digester) {
        digester_final(c->digester, &received);
        if (announced_compare(&c->announced, &received, &cause) != OK)
            return fail(why, ERR_UPSTREAM, "the upstream file failed verification: %s", cause.text);
    }
    return pending_pass(f, c->pending.length, why);
}

void conceal_drop(struct flight *f)
{
    if (!f->concealer)
        return;
    buf_free(&f->concealer->pending);
    digester_free(f->concealer->digester);
    free(f->concealer);
    f->concealer = NULL;
}
