/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers how long this node's promises and the leaders' leases last (lease.c). Settings differ between
 * nodes, and change with a restart, so both durations are kept in a file. A longer one is stored before
 * anybody relies on it. A shorter one replaces it only when the longer promises or leases have ended. While
 * all nodes have the same settings, the file is written once.
 *
 * A *promise* binds a node to vote for no other leader, for its election_ms. A *lease* lets a node answer
 * reads, for the leader's lease_ms. durations_step copies the `longest` ones that may still run to the file,
 * and `stored` is what the file is known to have. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"

#define DURATIONS_FILE "durations.json"

enum { RETRY_MS = 10000 };

static unsigned larger(unsigned a, unsigned b)
{
    return a > b ? a : b;
}

static bool is_duration(int ms)
{
    return ms > 0 && ms <= DURATION_MAX_MS;
}

static bool file_read(const struct cluster_options *o, struct durations *ret)
{
    char path[4096];
    int promise_ms = 0, lease_ms = 0;

    folder_path(o, DURATIONS_FILE, path);
    json_t *file = json_load_file(path, 0, NULL);
    json_unpack(file, "{s:i, s:i}", "promise_ms", &promise_ms, "lease_ms", &lease_ms);
    json_decref(file);
    if (!is_duration(promise_ms) || !is_duration(lease_ms))
        return false;
    *ret = (struct durations){ (unsigned)promise_ms, (unsigned)lease_ms };
    return true;
}

/* Without the file, as after an upgrade from 0.7.0, the node can only assume its present settings. */
void durations_load(struct cluster *c)
{
    struct known_durations *d = &c->durations;
    const struct cluster_options *o = c->options;

    d->stored = (struct durations){ o->election_ms, o->lease_ms };
    d->is_file_missing = !c->alone && !file_read(o, &d->stored);
    d->longest = (struct durations){ larger(d->stored.promise_ms, o->election_ms), d->stored.lease_ms };
}

void durations_note_lease(struct cluster *c, unsigned lease_ms)
{
    struct known_durations *d = &c->durations;

    if (lease_ms > d->longest.lease_ms ||
        clock_mono_us() >= d->term_began_us + at_most_us(d->longest.lease_ms))
        d->longest.lease_ms = lease_ms;
}

bool durations_are_stored(const struct cluster *c, unsigned lease_ms)
{
    const struct durations *stored = &c->durations.stored;

    return stored->promise_ms >= c->options->election_ms && stored->lease_ms >= lease_ms;
}

static void file_write(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, durations.work);
    struct known_durations *d = &c->durations;
    char text[64];

    snprintf(text, sizeof text, "{\"promise_ms\": %u, \"lease_ms\": %u}\n", d->writing.promise_ms,
             d->writing.lease_ms);
    d->error = folder_write(c->options, DURATIONS_FILE, text) ? 0 : errno;
}

static void file_written(struct work *work)
{
    struct known_durations *d = container_of(work, struct known_durations, work);

    d->is_writing = false;
    if (d->error) {
        log_warn("cluster",
                 "cannot write " DURATIONS_FILE " in the data folder: %s. If election_ms or lease_ms were "
                 "raised, the cluster may stop serving until this is fixed",
                 strerror(d->error));
        d->retry_at_ms = clock_mono_ms() + RETRY_MS;
        return;
    }
    d->stored = d->writing;
    d->is_file_missing = false;
}

void durations_step(struct cluster *c)
{
    struct known_durations *d = &c->durations;

    if (c->alone || c->stopping || d->is_writing || clock_mono_ms() < d->retry_at_ms)
        return;
    /* By then, all promises from before the restart have ended. */
    if (clock_mono_us() >= c->started_us + at_most_us(d->longest.promise_ms))
        d->longest.promise_ms = c->options->election_ms;
    /* The node's own lease_ms is stored ahead, so that it need not wait for the disk when it is elected. */
    d->writing =
        (struct durations){ d->longest.promise_ms, larger(d->longest.lease_ms, c->options->lease_ms) };
    if (!d->is_file_missing && memcmp(&d->writing, &d->stored, sizeof d->stored) == 0)
        return;
    if (d->writing.lease_ms < d->stored.lease_ms) /* The file may change at any moment from now on. */
        d->stored.lease_ms = d->writing.lease_ms;
    d->is_writing = true;
    work_submit(&d->work, &c->loop, file_write, file_written);
}
