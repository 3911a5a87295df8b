/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the continuous backup could be restored to any point in time, before anybody needs to. A
 * restore starts from a base (a backup of the metadata) and replays a line (a gapless run of log entries),
 * which is stored in pieces; see log.h. So the pieces must lead from each base to the next one, and from
 * the last base to the end of its line. */
#include "pantera/base/clock.h"
#include "src/jobs/backup/continuous/log.h"

enum { SHIPPER_CATCHES_UP_MS = 2000 };

static int64_t next_base_ms(const struct catalog *c, const struct backup_entry *base)
{
    for (const struct backup_entry *b = base + 1; b < c->entries + c->count; b++)
        if (b->line == base->line)
            return batch_id_time(b->history.batch_id);
    return INT64_MAX;
}

/* The log changes while it is read: the base may have been pruned, or the next one may be ahead of the
 * pieces. */
static enum err walk_again(struct walk *w, struct why *why)
{
    struct backup_entry *base;
    struct catalog now;

    job_pause(w->job, SHIPPER_CATCHES_UP_MS);
    enum err e = catalog_load(w->job, w->store, &now, why);
    w->entries = 0;
    if (e == OK && catalog_choose(&now, w->base->name, &base, why) == OK)
        e = walk_line(w, why);
    catalog_release(&now);
    return e;
}

enum err log_verify(struct job *j, struct blob_store *s, const struct catalog *c,
                    const struct backup_entry *first, bool *ret_needs_base, struct why *why)
{
    char time[32];

    for (const struct backup_entry *b = first; b < c->entries + c->count; b++) {
        struct walk w = { .job = j,
                          .store = s,
                          .catalog = c,
                          .base = b,
                          .keys = cluster_seal_key(j->worker.cluster),
                          .until_ms = next_base_ms(c, b) };
        if (!b->line)
            continue;
        enum err e = walk_line(&w, why);
        if (err_is_loss(e))
            e = walk_again(&w, why);
        job_add(j, "entries", (int64_t)w.entries);
        *ret_needs_base = e != OK;
        if (err_is_loss(e) || e == ERR_FORBIDDEN)
            job_lose(j, "the log from %s until the next base backup (%s)",
                     clock_rfc3339(batch_id_time(w.at.batch_id), time), why->text);
        else if (e)
            return e;
    }
    return OK;
}
