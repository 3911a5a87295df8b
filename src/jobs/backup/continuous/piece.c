/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and reads the pieces of the shipped log; log.h has their format. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/text.h"
#include "src/jobs/backup/continuous/log.h"

#define MAGIC "PNL1"
#define SORTED_INDEX "%012" PRIu64

enum {
    MAGIC_BYTES = 4,
    KEY_ID_BYTES = 8,
    SEAL_AT = MAGIC_BYTES + KEY_ID_BYTES,
    CONTENT_AT = SEAL_AT + SEAL_HEAD_BYTES,
    NAME_RANDOM_BYTES = 4
};

bool piece_name_read(const char *name, struct piece_name *ret)
{
    *ret = (struct piece_name){ .last = name_number(name, 0),
                                .after = name_number(name, 1),
                                .first_ms = (int64_t)name_number(name, 2) };
    return ret->last > ret->after && ret->first_ms > 0 && name[strspn(name, "0123456789abcdef-")] == '\0';
}

const char *piece_key(const struct line *l, const char *name, char ret[96])
{
    char folder[64];

    snprintf(ret, 96, "%.36s/%.56s", line_folder(l, folder), name);
    return ret;
}

enum err pieces_reach(struct job *j, struct blob_store *s, const struct line *l, uint64_t *at, bool *ret_more,
                      struct why *why)
{
    uint64_t begin = *at;
    struct piece_name piece;
    struct blob_list page;
    char folder[64], from[24];

    snprintf(from, sizeof from, SORTED_INDEX, begin + 1);
    enum err e = store_list_page(j, s, line_folder(l, folder), from, &page, why);
    for (size_t i = 0; e == OK && i < page.count; i++)
        if (piece_name_read(page.entries[i].name, &piece) && piece.after <= *at && piece.last > *at)
            *at = piece.last;
    *ret_more = *at > begin && page.more;
    blob_list_free(&page);
    return e;
}

enum err pieces_list(struct job *j, struct blob_store *s, const struct line *l, uint64_t index,
                     struct blob_list *ret, struct why *why)
{
    struct piece_name piece;
    char folder[64], from[24];
    size_t count = 0;

    snprintf(from, sizeof from, SORTED_INDEX, index);
    enum err e = store_list_after(j, s, line_folder(l, folder), from, ret, why);
    for (size_t i = 0; e == OK && i < ret->count; i++)
        if (piece_name_read(ret->entries[i].name, &piece))
            ret->entries[count++] = ret->entries[i];
    ret->count = count;
    return e;
}

enum err piece_put(struct job *j, struct blob_store *s, const struct line *l, const struct shipment *shipment,
                   struct meta_history *at, struct why *why)
{
    const struct seal_key *key = cluster_seal_key(j->worker.cluster);
    char head[CONTENT_AT] = MAGIC, random[2 * NAME_RANDOM_BYTES + 1], name[80], object_key[96];
    struct meta_history end = *at;
    struct buf b;

    memcpy(head + MAGIC_BYTES, key->id, KEY_ID_BYTES);
    buf_init(&b, PIECE_BYTES_MAX);
    buf_add(&b, head, sizeof head);
    buf_u64(&b, at->chain);
    for (size_t i = 0; i < shipment->count; i++) {
        const struct log_entry *entry = shipment->entries[i];
        buf_u64(&b, entry->index);
        buf_u64(&b, entry->batch_id);
        buf_u32(&b, entry->migration);
        buf_blob(&b, entry->changeset, entry->size);
        history_advance(&end, entry);
    }
    check(buf_err(&b) == OK);

    random_hex(random, NAME_RANDOM_BYTES);
    snprintf(name, sizeof name, SORTED_INDEX "-%" PRIu64 "-%" PRId64 "-%s", end.index, at->index,
             batch_id_time(shipment->entries[0]->batch_id), random);
    seal_in_place(key, piece_key(l, name, object_key), (unsigned char *)b.data + SEAL_AT,
                  b.length - CONTENT_AT);
    enum err e = store_write_urgent(j, s, object_key, b.data, b.length, why);
    buf_free(&b);
    if (e == OK)
        *at = end;
    return e;
}

enum err piece_open(const char *object_key, const struct seal_key *keys, struct buf *bytes,
                    struct piece_reader *ret, struct why *why)
{
    unsigned char id[KEY_ID_BYTES / 2];
    struct piece_name name;

    if (bytes->length < CONTENT_AT || memcmp(bytes->data, MAGIC, MAGIC_BYTES) != 0 ||
        !piece_name_read(path_file_name(object_key), &name))
        return fail(why, ERR_DIGEST_MISMATCH, "'%s' is damaged", object_key);
    ret->key = seal_key_find(keys, bytes->data + MAGIC_BYTES, KEY_ID_BYTES);
    if (!ret->key && hex_decode(bytes->data + MAGIC_BYTES, KEY_ID_BYTES, id))
        return fail(why, ERR_FORBIDDEN,
                    "decrypting '%s' requires key %.8s; use the original cluster's latest cluster.key file",
                    object_key, bytes->data + MAGIC_BYTES);
    if (!ret->key || !unseal_in_place(ret->key, object_key, (unsigned char *)bytes->data + SEAL_AT,
                                      bytes->length - CONTENT_AT))
        return fail(why, ERR_DIGEST_MISMATCH, "'%s' is damaged", object_key);
    ret->rest = cursor_of(bytes->data + CONTENT_AT, bytes->length - CONTENT_AT);
    ret->at = (struct meta_history){ .index = name.after, .chain = cursor_u64(&ret->rest) };
    return OK;
}

bool piece_next(struct piece_reader *r, struct log_entry *ret)
{
    ret->index = cursor_u64(&r->rest);
    ret->batch_id = cursor_u64(&r->rest);
    ret->migration = cursor_u32(&r->rest);
    ret->changeset = cursor_blob(&r->rest, &ret->size);
    if (r->rest.bad)
        return false;
    history_advance(&r->at, ret);
    return true;
}
