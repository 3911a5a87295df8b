/* SPDX-License-Identifier: Apache-2.0 */
/* Receives the body of a fetch from upstream. The bytes go into a *stage*, which digests and stores them.
 * They also go into a *scratch file* for waiting clients, if it fits on the volume. Upstream pauses while the
 * buffer of either is full. Until the store has the bytes, the scratch file serves as a copy (unstored.h).
 *
 * The fetch calls intake_stage and intake_begin, and then intake_add for each piece. The callbacks of the
 * stage all lead to flight_pump, which takes whichever step has become possible:
 *
 *   FLIGHT_RECEIVED   Upstream has sent everything. Finish the stage, and wait for the scratch file.
 *   FLIGHT_SEAL       The stage is still storing. Clients may get the verified bytes meanwhile.
 *   FLIGHT_STAGED     The stage has ended (on_staged). flight_land does the rest.
 *
 * A *refill* feeds the stage from the scratch file, after this node has taken over another node's fetch. */
#include <string.h>

#include "pantera/base/log.h"
#include "src/registry/proxy/relay.h"

static void on_digested(struct stage *s, void *arg)
{
    (void)s;
    flight_pump(arg);
}

static void on_room(struct stage *s, void *arg)
{
    struct flight *f = arg;

    (void)s;
    f->room = true;
    flight_pump(f);
}

static void on_staged(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct flight *f = arg;
    bool has_bytes_to_release = flight_is_unstored(f) && !f->view.good;

    (void)s;
    if (e && e != ERR_STORE_DOWN && !has_bytes_to_release) {
        flight_end(f, e == ERR_TOO_BIG ? ERR_UPSTREAM : e, why); /* It is not the client's fault. */
        return;
    }
    flight_enter(f, FLIGHT_STAGED);
    if (e && !f->scratch) { /* Only the store has got the bytes. */
        f->skips_store = true;
        flight_restart(f);
        return;
    }
    flight_pump(f);
}

int64_t intake_limit(const struct flight *f)
{
    int64_t limit =
        f->document.kind->limit ? (int64_t)f->document.kind->limit : (int64_t)f->worker->config->max_download;

    return limit ? limit : -1;
}

void intake_stage(struct flight *f, const struct repo *repo, int64_t length)
{
    unsigned kinds = f->order.file.digest_kinds | f->order.file.expected.kinds | f->facts.digests.kinds |
                     f->announced.kinds;

    if (length < 0 && kinds & DIGEST_GIT_BLOB) /* That digest begins with the size. */
        length = f->facts.size;
    if (f->skips_store)
        f->stage = stage_without_store(f->worker, repo, intake_limit(f), kinds);
    else
        f->stage = stage_new(f->worker, repo, length, intake_limit(f), kinds);
    if (f->order.document) /* An index is read at once, however large it is. */
        f->stage->keep_bytes_max = INT64_MAX;
    f->room = true;
}

void intake_begin(struct flight *f, const char *text)
{
    int64_t length = f->request.length;
    bool needs_scratch =
        f->skips_store || (f->stage->store && blob_is_down(f->stage->store->blobs, BLOB_WRITE));
    bool wants_scratch = !f->order.document || flight_stores_in_bucket(f);

    if (needs_scratch || (wants_scratch && scratch_fits(f, length)))
        scratch_begin(f, length);
    else if (!f->order.document)
        log_warn("registry",
                 "no space for a temporary copy of '%s' (repository '%s'), so clients must wait until the "
                 "whole file is in storage",
                 f->order.file.path, f->repo.name);
    if (text) {
        f->room = stage_write(f->stage, text, strlen(text), on_room, f);
        if (f->scratch && *text)
            scratch_add(f, text, strlen(text));
    } else if (f->request.status == 206) {
        f->room = resume_write(f, on_room);
        if (f->scratch)
            scratch_add(f, f->before, f->before_size - 1);
    }
}

bool intake_has_room(const struct flight *f)
{
    return (f->room || f->refills) && scratch_has_room(f);
}

/* A broken stage enforces no limits any more. */
static enum err unstored_admit(const struct flight *f, size_t more, struct why *why)
{
    int64_t size = f->fill_offset + (int64_t)(f->fill_size + more);

    if (f->stage->limit >= 0 && size > f->stage->limit)
        return fail(why, ERR_UPSTREAM, "the upstream response is larger than %lld bytes",
                    (long long)f->stage->limit);
    if (cluster_disk(f->worker->cluster) != DISK_OK && !f->document.is_transient)
        return fail(why, ERR_STORE_DOWN,
                    "the storage backend is failing, and this node has no disk space to buffer the file");
    return OK;
}

enum err intake_add(struct flight *f, const char *data, size_t size, struct why *why)
{
    size_t repeated = (size_t)(f->received - f->position);

    f->position += (int64_t)size;
    if (repeated < size) {
        f->received = f->position;
        if (!f->refills)
            f->room = stage_write(f->stage, data + repeated, size - repeated, on_room, f);
    }
    enum err e = flight_is_unstored(f) ? unstored_admit(f, size, why) : OK;
    if (e == OK && f->scratch)
        scratch_add(f, data, size);
    return e;
}

void intake_finish(struct flight *f)
{
    f->stage->on_digested = on_digested;
    stage_finish(f->stage, on_staged, f);
}

/* After a take-over the stage lacks the relayed bytes. It catches up from the scratch file at its own pace,
 * so that the clients need not wait for it. */
static bool stage_is_behind(const struct flight *f)
{
    return f->refills && f->stage && stage_err(f->stage) == OK && f->stage->taken < f->received;
}

static void on_refill_read(struct work *work)
{
    struct scratch_job *j = container_of(work, struct scratch_job, work);
    struct flight *f = j->flight;

    if (f && j->err != OK) {
        flight_end(f, j->err, &j->why);
    } else if (f) {
        f->refill_job = NULL;
        if (stage_is_behind(f))
            f->room = stage_write(f->stage, j->data, j->size, on_room, f);
        flight_pump(f);
    }
    scratch_job_free(j);
}

void flight_pump(struct flight *f)
{
    if (!scratch_pump(f))
        return;
    if (flight_is_waiting(f)) {
        relay_pump(f);
        return;
    }
    if (f->ask == ASK_PAUSED && intake_has_room(f))
        flight_ask_resume(f);
    if (stage_is_behind(f)) {
        if (f->room && !f->refill_job && f->stage->taken < f->scratched)
            f->refill_job = scratch_read(f, f->stage->taken, f->scratched, on_refill_read);
        return;
    }
    if (f->state == FLIGHT_RECEIVED && f->stage && !f->stage->ended)
        intake_finish(f);
    if (!scratch_is_written(f))
        return;
    if (f->state == FLIGHT_RECEIVED)
        flight_enter(f, FLIGHT_SEAL);
    if (f->checksum == CHECKSUM_AWAITED)
        return;
    if ((f->state == FLIGHT_SEAL || f->state == FLIGHT_STAGED) && !validation_is_over(f))
        return;
    if (f->state == FLIGHT_SEAL)
        flight_release_early(f);
    else if (f->state == FLIGHT_STAGED)
        flight_land(f);
}

void intake_drop(struct flight *f)
{
    relay_close(f);
    conceal_drop(f);
    scratch_stop(f);
    stage_drop(f->stage);
    f->stage = NULL;
    if (f->refill_job)
        f->refill_job->flight = NULL;
    f->refill_job = NULL;
    f->refills = false;
    f->received = f->position = 0;
    f->reconnect = (struct reconnect){ 0 };
    f->page = 0;
    f->next_page = NULL;
}

/* Discards the scratch file, unless a reply has begun or the bytes are verified. *arg: it was discarded. */
static void scratch_discard_if_unused(struct flight *f, void *arg)
{
    bool *done = arg;

    *done = !f->begun && !f->view.good;
    if (!*done)
        return;
    scratch_unref(f->scratch);
    f->scratch = NULL;
    f->view.fd = -1;
    f->view.visible = 0;
    f->view.length = -1;
}

void intake_scratch_failed(struct flight *f, enum err e, const struct why *why)
{
    bool is_dropped = false;

    if (f->order.document && f->stage && stage_err(f->stage) == OK)
        flight_changed(f, scratch_discard_if_unused, &is_dropped);
    if (!is_dropped) {
        flight_end(f, e, why);
        return;
    }
    scratch_stop(f);
    flight_pump(f);
}

bool intake_forget(struct flight *f)
{
    bool done = false;

    flight_changed(f, scratch_discard_if_unused, &done);
    if (done)
        intake_drop(f);
    return done;
}
