/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a change is appended to a document's tail, and when the document is rewritten.
 * The document is a hosted index. Its *tail* has the latest entries as rows of the replica, so that a publish
 * need not store the whole object again. Readers merge the two (tail_merge).
 *
 * A tail may grow to an eighth of the stored object. The next change then rewrites the whole document, so all
 * rewrites together cost about nine times the document's final size. The same rule keeps short documents out
 * of the replica altogether. */
#include "src/registry/write/tail.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/registry/capacity.h"
#include "src/registry/write/staging.h"

enum {
    TAIL_FRACTION = 8,
    TAIL_ENTRIES_MAX = 2000, /* a rewrite deletes them in one operation */
};
#define DOCUMENT_BYTES_MIN KIB(4)
#define BASE_KEYS_BYTES_MAX MIB(2)

static size_t min_size(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* --- excerpts --- */

void tail_excerpt_init(struct tail_excerpt *x, const char *key, size_t limit)
{
    *x = (struct tail_excerpt){ .key = key };
    buf_init(&x->text, limit);
    buf_init(&x->keys, BASE_KEYS_BYTES_MAX);
}

void tail_excerpt_free(struct tail_excerpt *x)
{
    buf_free(&x->text);
    buf_free(&x->keys);
}

void tail_excerpt_add_key(struct tail_excerpt *x, const char *key)
{
    document_key_add(&x->keys, key);
    x->key_count++;
}

/* --- writing --- */

/* The last entry has everything about its own key. Any other key must be new. If the replica changes between
 * the two queries, the commit fails on the revision. */
bool tail_takes(struct meta_reader *r, struct arena *a, int64_t repo_id, const struct registry_update *order,
                struct tail_end *ret)
{
    if (!order->key || document_tail_end(r, a, repo_id, order->path, ret) != OK || ret->room_entries <= 0)
        return false;
    return strcmp(ret->key, order->key) == 0 || !document_may_have_key(r, repo_id, order->path, order->key);
}

bool tail_entry_fits(const struct tail_end *end, struct buf *entry)
{
    if (entry->length == 0)
        return false;
    if (entry->data[entry->length - 1] != '\n')
        (void)buf_puts(entry, "\n");
    return buf_err(entry) == OK && (int64_t)entry->length <= end->room_bytes;
}

static json_t *item_new(const struct registry_update *order, const struct buf *entry)
{
    return json_pack("{s:s, s:b, s:s, s:s}", "path", order->path, "hidden", true, "entry_key", order->key,
                     "entry", entry->length ? entry->data : "");
}

void commit_append(struct commit *c, const struct registry_update *order, const struct tail_end *end,
                   const struct buf *entry)
{
    json_t *item = item_new(order, entry);
    char revision[65];

    hex_encode(end->revision, sizeof end->revision, revision);
    json_object_set_new(item, "if_sha256", json_string(revision));
    commit_add(c, item, "append");
}

bool tail_is_worthwhile(size_t document_size)
{
    return document_size >= DOCUMENT_BYTES_MIN;
}

void commit_open_tail(struct commit *c, const struct registry_update *order, size_t size,
                      const struct tail_excerpt *x)
{
    size_t capacity = capacity_text_bytes(order->limit), free_bytes = capacity - min_size(size, capacity);
    size_t room_bytes = min_size(min_size(size / TAIL_FRACTION, TAIL_BYTES_MAX), free_bytes);
    size_t room_entries = TAIL_ENTRIES_MAX, keys_max = order->tail->keys_max;

    if (keys_max)
        room_entries = min_size(room_entries, keys_max - min_size(x->key_count, keys_max));
    if (x->key_count == 0 || buf_err(&x->keys) || buf_err(&x->text) || room_bytes < x->text.length)
        return;
    json_t *item = item_new(order, &x->text);
    json_object_set_new(item, "base_keys", json_string(x->keys.data));
    json_object_set_new(item, "room_bytes", json_integer((json_int_t)room_bytes));
    json_object_set_new(item, "room_entries", json_integer((json_int_t)room_entries));
    commit_add(c, item, "open_tail");
}

/* --- reading --- */

enum err tail_merge(const char *type, struct buf *document, const struct buf *tail, struct why *why)
{
    const struct meta_format *rules = type_rules(type);
    struct buf merged;
    enum err e = OK;

    if (tail->length == 0)
        return OK;
    buf_init(&merged, document->length + 2 * tail->length);
    if (rules && rules->tail_merge) {
        e = rules->tail_merge(document, tail, &merged);
    } else {
        (void)buf_add(&merged, document->data, document->length);
        (void)buf_add(&merged, tail->data, tail->length);
    }
    if (e != OK || buf_err(&merged) != OK) {
        buf_free(&merged);
        return fail(why, ERR_INTERNAL, "cannot read the package index: its most recent entries are damaged");
    }
    buf_free(document);
    *document = merged;
    return OK;
}

enum err tail_verify_and_merge(const char *type, struct buf *document, const unsigned char expected[32],
                               const struct buf *tail, struct why *why)
{
    unsigned char found[32];

    if (tail->length == 0)
        return OK;
    sha256(document->data, document->length, found);
    if (memcmp(found, expected, sizeof found) != 0)
        return fail(why, ERR_IO, "the stored index is damaged. Run `pantera check --repair`");
    return tail_merge(type, document, tail, why);
}
