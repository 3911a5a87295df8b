/* SPDX-License-Identifier: Apache-2.0 */
/* Follows a line of the shipped log from a base, entry by entry. The chain proves that nothing is left out.
 *
 * A bad piece ends the walk only if no other piece has its entries: a leader that dies may leave half a
 * piece, and the next one ships the same entries again. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/registry/stage.h"
#include "src/jobs/backup/continuous/log.h"

enum { AHEAD_PIECES = 4 * TRANSFERS };

/* A day has up to 86,400 small pieces, so several are fetched at once. */
struct ahead {
    size_t first, count;
    int fds[AHEAD_PIECES];
};

struct walker {
    struct walk *walk;
    struct line line;
    struct blob_list pieces;
    struct ahead ahead;
    /* This is the first fault since the walk last advanced. */
    enum err fault;
    struct why fault_why;
};

/* --- fetching --- */

static void ahead_close(struct ahead *ahead)
{
    while (ahead->count)
        close(ahead->fds[--ahead->count]);
}

/* A piece that has vanished leaves its file short, and so counts as damaged. */
static enum err on_fetched(struct transfers *all, const struct transfer *t, enum err e, struct why *why)
{
    return err_is_loss(e) ? OK : e;
}

static enum err fetch_ahead(struct walker *k, size_t first, struct why *why)
{
    struct transfers *all = calloc(1, sizeof *all);
    struct ahead *ahead = &k->ahead;
    struct why ignored;
    int64_t bytes = 0;
    enum err e = OK;

    check(all != NULL);
    all->job = k->walk->job;
    all->ended = on_fetched;
    ahead_close(ahead);
    ahead->first = first;
    for (size_t i = first;
         e == OK && i < k->pieces.count && ahead->count < AHEAD_PIECES && bytes < PIECE_BYTES; i++) {
        struct transfer t = TRANSFER_INIT;
        t.to_fd = memory_file(why);
        if (t.to_fd < 0) {
            e = ERR_IO;
            break;
        }
        ahead->fds[ahead->count++] = t.to_fd;
        t.from = k->walk->store;
        t.size = k->pieces.entries[i].size;
        bytes += t.size;
        piece_key(&k->line, k->pieces.entries[i].name, t.from_key);
        if (t.size > 0 && t.size <= PIECE_BYTES_MAX)
            e = transfers_add(all, &t, why);
    }
    enum err rest = transfers_end(all, e ? &ignored : why);
    free(all);
    return e ? e : rest;
}

static enum err piece_fetch(struct walker *k, size_t number, struct buf *ret, struct why *why)
{
    enum err e = number < k->ahead.first + k->ahead.count ? OK : fetch_ahead(k, number, why);

    return e ? e : look_read(k->ahead.fds[number - k->ahead.first], ret, why);
}

/* --- following --- */

static enum err entries_follow(struct walk *w, const char *key, struct piece_reader *piece, struct why *why)
{
    struct log_entry entry;

    while (piece->at.index < w->at.index && piece_next(piece, &entry))
        continue;
    if (piece->at.index != w->at.index || piece->at.chain != w->at.chain)
        return fail(why, ERR_DIGEST_MISMATCH,
                    "'%s' belongs to a different log history, so it cannot be replayed", key);
    w->key = piece->key;
    while (piece_next(piece, &entry)) {
        w->has_later = batch_id_time(entry.batch_id) > w->until_ms;
        if (w->has_later)
            break;
        enum err e = w->replay ? replay_entry(w->replay, &entry, why) : OK;
        if (e)
            return e;
        w->at = piece->at;
        w->entries++;
    }
    return OK;
}

static enum err entries_missing(const struct walker *k, uint64_t last, struct why *why)
{
    char folder[64];

    return fail(why, ERR_NOT_FOUND, "'%s' lacks the entries %" PRIu64 " to %" PRIu64,
                line_folder(&k->line, folder), k->walk->at.index + 1, last);
}

static enum err piece_follow(struct walker *k, size_t number, const struct piece_name *name, struct why *why)
{
    struct walk *w = k->walk;
    struct piece_reader piece;
    struct buf bytes;
    char key[96];

    if (name->after > w->at.index)
        return entries_missing(k, name->after, why);
    w->has_later = name->after == w->at.index && name->first_ms > w->until_ms;
    if (w->has_later)
        return OK;
    piece_key(&k->line, k->pieces.entries[number].name, key);
    buf_init(&bytes, PIECE_BYTES_MAX);
    enum err e = piece_fetch(k, number, &bytes, why);
    e = e ? e : piece_open(key, w->keys, &bytes, &piece, why);
    e = e ? e : entries_follow(w, key, &piece, why);
    buf_free(&bytes);
    return e;
}

static enum err pieces_follow(struct walker *k, struct why *why)
{
    struct walk *w = k->walk;
    struct piece_name name;

    for (size_t i = 0; i < k->pieces.count && !w->has_later; i++) {
        if (!piece_name_read(k->pieces.entries[i].name, &name) || name.last <= w->at.index)
            continue;
        enum err e = job_step(w->job, why);
        e = e ? e : piece_follow(k, i, &name, why);
        if (e && !err_is_loss(e))
            return e;
        if (e == OK || k->fault == OK) {
            k->fault = e;
            k->fault_why = *why;
        }
    }
    *why = k->fault_why;
    return k->fault;
}

/* A later base proves that the line went on, even if all later pieces are gone. */
static enum err end_check(const struct walker *k, struct why *why)
{
    const struct walk *w = k->walk;

    for (size_t i = 0; i < w->catalog->count; i++) {
        const struct backup_entry *b = &w->catalog->entries[i];
        if (b->line == k->line.number && b->history.index > w->at.index)
            return entries_missing(k, b->history.index, why);
    }
    return OK;
}

enum err walk_line(struct walk *w, struct why *why)
{
    struct walker k = { .walk = w, .line = line_of_base(w->base) };

    w->at = w->base->history;
    enum err e = pieces_list(w->job, w->store, &k.line, w->at.index + 1, &k.pieces, why);
    e = e ? e : pieces_follow(&k, why);
    if (e == OK && !w->has_later)
        e = end_check(&k, why);
    if (e == OK && k.pieces.count == 0)
        e = base_log_check(w->job, w->store, w->base, why);
    ahead_close(&k.ahead);
    blob_list_free(&k.pieces);
    return e;
}
