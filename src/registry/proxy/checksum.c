/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches a file's checksum at the same time as the file (file_want.index_is_checksum). Clients get no byte
 * before the checksum is here, so they see the same outcomes as if it had been fetched first.
 *
 * The file's row will have the digest, so the checksum is stored only if the proxy has rivals. While the file
 * is slow, fails or is refused, it then tells every node that this proxy is the owner (serve_owner.c).
 *
 * *Rivals* are other members of the group that could answer. checksum_fetch starts both requests, and either
 * can end first:
 *
 *   the checksum   on_checksum → checksum_apply, which gives the flight its digest, or ends it
 *   the flight     checksum_settle delays the news of its end (CHECKSUM_DELAYS_END) until on_checksum */
#include "pantera/meta/artifacts/package.h"
#include "src/registry/proxy/flying.h"

/* While more checksums are awaited, a further file is fetched only after its checksum. Otherwise a burst
 * would need twice as many places in the upstream's queue. */
enum { OVERLAPPING_MAX = 32 };

static _Atomic unsigned awaited_count;

void checksum_settle(void *flight)
{
    struct flight *f = flight;

    if (f->checksum == CHECKSUM_AWAITED && !f->worker->registry->closing) {
        f->checksum = CHECKSUM_DELAYS_END;
        return;
    }
    if (f->checksum == CHECKSUM_READ && !f->order.has_rivals)
        unstored_drop(f->repo.id, f->order.file.index->path);
    flight_announce_end(f);
}

/* For flight_changed: tells the followers whether they must still wait for the checksum. */
static void change_awaits(struct flight *f, void *arg)
{
    f->awaits_checksum = f->checksum == CHECKSUM_AWAITED;
}

static void checksum_apply(struct flight *f, struct outcome outcome)
{
    if (outcome.err == OK)
        outcome.err = digests_judge(f->worker->registry, f->repo.id, &f->facts.digests, &outcome.why);
    if (outcome.err != OK) {
        flight_end_with(f, outcome);
        return;
    }
    if (f->stage) {
        const struct digest_values wanted = flight_wanted_digests(f);
        validation_reconsider(f);
        flight_show_head(f, f->view.length, &wanted);
    }
    flight_changed(f, change_awaits, NULL);
    if (f->state == FLIGHT_LOCATE) /* The fetch of the file has not begun. */
        fetch_located(f);
    else if (f->stage) /* Its bytes are arriving, or are waiting to be verified. */
        flight_pump(f);
    else if (f->has_no_remote_left)
        flight_next(f);
}

static void on_checksum(const struct located *found, void *flight)
{
    struct flight *f = flight;
    bool is_end_due = f->checksum == CHECKSUM_DELAYS_END;

    f->checksum = CHECKSUM_READ;
    awaited_count--;
    if (found->outcome.err == OK)
        f->facts.digests = found->facts->digests;
    else if (is_end_due)
        f->outcome = found->outcome;
    if (is_end_due)
        checksum_settle(f);
    else if (f->state != FLIGHT_OVER)
        checksum_apply(f, found->outcome);
    flight_unref(f);
}

static void eviction_note(const struct package_file_facts *evicted, void *ret_is_found)
{
    *(bool *)ret_is_found = true;
}

/* The date of such a file depends on its digest, so the policy cannot be asked without the checksum. */
static bool was_evicted(const struct flight *f)
{
    bool is_found = false;

    evicted_file_facts(f->worker->reader, f->repo.id, f->order.file.path, eviction_note, &is_found);
    return is_found;
}

void checksum_fetch(struct flight *f, const struct repo *proxy)
{
    struct file_want want = f->order.file;
    struct document checksum = *want.index;

    checksum.is_transient = !f->order.has_rivals;
    want.index = &checksum;
    f->checksum = CHECKSUM_AWAITED;
    flight_changed(f, change_awaits, NULL);
    bool overlaps = ++awaited_count <= OVERLAPPING_MAX && !was_evicted(f);
    flight_ref(f); /* for on_checksum */
    flight_ref(f); /* on_checksum can end the flight inside the next call. */
    index_locate(f->worker, proxy, &want, f->order.caller, on_checksum, f);
    if (overlaps && f->state == FLIGHT_LOCATE)
        fetch_located(f);
    flight_unref(f);
}
