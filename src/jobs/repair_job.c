/* SPDX-License-Identifier: Apache-2.0 */
/* Repairs the objects that the ledger has as missing or damaged, without being asked. It takes only steps
 * that lose nothing, so it leaves the rebuilding of indexes to `pantera check --repair`. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/meta/artifacts/object_notes.h"
#include "pantera/registry.h"
#include "src/jobs/check.h"

/* Reads the object again first, because a bad response or a file that was put back leaves a wrong note. */
static enum err object_repair(struct repair *r, struct blob_store *store, const struct bad_object_row *row,
                              struct why *why)
{
    struct bad_object bad = { .size = row->size };
    struct transfer t = TRANSFER_INIT;
    const char *from = NULL;

    t.from = store;
    t.size = row->size;
    t.expected = row->sha256;
    snprintf(t.from_key, sizeof t.from_key, "%s", row->key);
    enum err e = transfer_run(r->job, &t, why);
    if (e == OK)
        job_add(r->job, "intact", 1);
    if (!err_is_loss(e) && e != ERR_IO)
        return e;
    bad.archived = e == ERR_IO; /* An unreadable object may be intact too, so only a good copy replaces it. */
    snprintf(bad.name, sizeof bad.name, "%s", strrchr(row->key, '/') + 1);
    memcpy(bad.sha256, row->sha256, sizeof bad.sha256);
    e = repair_object(r, store, row->store, &bad, &from, why);
    job_add(r->job, from ? "repaired" : "unrepaired", 1);
    if (from)
        log_warn("jobs", "repair: object %s in storage '%s' was %s: repaired from %s", row->key, row->store,
                 row->problem, from);
    return e;
}

static enum err store_repair(struct repair *r, const char *name, struct why *why)
{
    struct blob_store *store = NULL;
    struct bad_object_row row;
    char after[96] = "";
    enum err e = OK;

    for (bool more = true; more && e == OK;) {
        struct arena a;
        arena_init(&a);
        more = bad_object_next(r->job->worker.reader, &a, after, &row);
        if (more && strcmp(row.store, name) == 0) {
            e = store ? OK : registry_store_open(&r->job->worker, name, &store, why);
            e = e ? e : object_repair(r, store, &row, why);
            e = e ? e : job_step(r->job, why);
        }
        if (more)
            snprintf(after, sizeof after, "%s", row.key);
        arena_release(&a);
    }
    blob_store_close(store);
    return e;
}

/* What it cannot repair stays in the ledger, which `pantera status` reports. */
enum err job_repair(struct job *j, struct why *why)
{
    struct repair r;
    enum err e = OK;

    repair_open(&r, j);
    for (unsigned i = 0; i < r.store_count; i++)
        (void)repair_add_backups(&r, r.stores[i], why); /* Most storages have none. */
    for (unsigned i = 0; i < r.store_count && e != ERR_CANCELED; i++) {
        e = store_repair(&r, r.stores[i], why);
        if (e != OK && e != ERR_CANCELED)
            job_warn(j, "could not repair storage '%.60s': %s", r.stores[i], why_text(why, e));
    }
    repair_close(&r);
    job_notes_flush(j);
    return e == ERR_CANCELED ? e : OK;
}
