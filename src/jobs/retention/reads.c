/* SPDX-License-Identifier: Apache-2.0 */
/* Reads small stored files into memory, several at a time (reads.h). */
#include "src/jobs/retention/reads.h"

#include <string.h>
#include <unistd.h>

#include "pantera/base/limits.h"

#define SMALL_FILE KIB(256)
#define LARGE_FILE MIB(4) /* To limit memory, only one such file is read at a time. */

struct reads {
    struct transfers transfers;
    struct judge *judge;
    read_ended_fn *ended;
    void *arg;
};

enum err read_fail(const char *path, enum err e, struct why *why)
{
    struct why cause = *why;

    return fail(why, e, "cannot read '%.200s': %.200s", path, why_text(&cause, e));
}

static enum err on_transferred(struct transfers *transfers, const struct transfer *t, enum err e,
                               struct why *why)
{
    const struct reads *all = transfers->arg;
    struct buf content;

    buf_init(&content, (size_t)t->size + 1);
    if (e == OK)
        e = look_read(t->to_fd, &content, why);
    close(t->to_fd);
    e = all->ended(all->arg, t->arg, e, &content, why);
    buf_free(&content);
    return e;
}

struct reads *reads_begin(struct judge *j, struct arena *a, read_ended_fn *ended, void *arg)
{
    struct reads *all = arena_alloc(a, sizeof *all);

    all->transfers.job = j->job;
    all->transfers.ended = on_transferred;
    all->transfers.arg = all;
    all->judge = j;
    all->ended = ended;
    all->arg = arg;
    return all;
}

enum err reads_add(struct reads *all, struct stored_read *file, struct why *why)
{
    struct judge *j = all->judge;
    bool changes_store = !j->store || strcmp(j->store_name, file->store) != 0;
    enum err e = judge_step(j, why);

    if (e == OK && (changes_store || file->size > (int64_t)LARGE_FILE))
        e = reads_end(all, why);
    if (e != OK)
        return e;
    e = judge_open(j, file->store, why);
    if (e != OK)
        return read_fail(file->path, e, why);
    struct transfer t = TRANSFER_INIT;
    t.from = j->store;
    t.size = file->size;
    t.arg = file;
    snprintf(t.from_key, sizeof t.from_key, "%s", file->key);
    t.to_fd = memory_file(why);
    if (t.to_fd < 0)
        return read_fail(file->path, ERR_IO, why);
    all->transfers.is_next_small = j->is_preview && file->size <= (int64_t)SMALL_FILE;
    e = transfers_add(&all->transfers, &t, why);
    if (e != OK)
        close(t.to_fd);
    return e;
}

enum err reads_end(struct reads *all, struct why *why)
{
    return transfers_end(&all->transfers, why);
}
