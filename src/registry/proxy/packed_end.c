/* SPDX-License-Identifier: Apache-2.0 */
/* Unpacks a compressed answer without a digest in the sandbox, to see whether it has its end (end_check.h).
 * The bytes come from the scratch file. An index has none, so it is read from the store before it gets its
 * name. In doubt an answer counts as whole. */
#include <stdlib.h>

#include "pantera/archive/stream.h"
#include "pantera/base/work.h"
#include "pantera/sandbox.h"
#include "src/registry/index/result_file.h"
#include "src/registry/proxy/flying.h"

enum { PACKED_BYTES_MAX = 64 << 20 }; /* Clients wait for the check. */

struct packed_call {
    const char *memory; /* NULL: the bytes are in `fd`. */
    int fd;
    size_t size;
    bool is_cut;
};

struct packed_job {
    struct scratch_job job;
    struct loop *home;
    struct arena arena;
    const char *repo, *path;
    int stored_fd; /* or -1 */
    bool is_cut;
};

static void packed_arguments(struct parcel *p, void *arg)
{
    struct packed_call *call = arg;
    size_t memory_size = call->memory ? call->size : 0;

    parcel_bytes(p, &call->memory, &memory_size);
    parcel_file(p, &call->fd);
    PARCEL_NUMBER(p, call->size);
}

static enum err packed_read(void *arg, struct why *why)
{
    struct packed_call *call = arg;

    call->is_cut = archive_packed_is_cut(call->memory, call->fd, call->size);
    return OK;
}

static void packed_results(struct parcel *p, void *arg, enum err e)
{
    parcel_bool(p, &((struct packed_call *)arg)->is_cut);
}

static const struct sandbox_job unpack_job = {
    .name = "unpack",
    .call_size = sizeof(struct packed_call),
    .result_most = KIB(4),
    .arguments = packed_arguments,
    .run = packed_read,
    .results = packed_results,
};

static void packed_run(struct work *work)
{
    struct packed_job *p = container_of(work, struct packed_job, job.work);
    struct packed_call call = { .fd = p->stored_fd, .size = p->job.size };
    const struct sandbox_order order = {
        .repo = p->repo, .file = p->path, .arena = &p->arena, .input_bytes = call.size, .blame = ERR_UPSTREAM
    };
    struct why why;

    if (p->job.file) {
        call.memory = p->job.file->memory;
        call.fd = p->job.file->fd;
    }
    if (call.memory || call.fd >= 0)
        p->is_cut = sandbox_run(&unpack_job, &call, &order, &why) == OK && call.is_cut;
}

static void on_unpacked(struct work *work)
{
    struct packed_job *p = container_of(work, struct packed_job, job.work);
    struct flight *f = p->job.flight;
    struct why why;

    if (f) { /* Otherwise the flight has dropped these bytes. */
        f->job = NULL;
        f->needs_unpacking = false;
        f->is_doubtful =
            p->is_cut && f->order.in_folder && !f->record.has_copy; /* A plain file can be any part. */
        if (p->is_cut && !f->is_doubtful)
            flight_again(f, fail(&why, ERR_UPSTREAM, "upstream sent '%.150s' without its end", f->order.path),
                         &why);
        else
            flight_pump(f);
    }
    scratch_unref(p->job.file);
    result_file_close(p->stored_fd);
    arena_release(&p->arena);
    free(p);
}

static void packed_submit(struct packed_job *p)
{
    work_submit_index((struct work_input){ .streamed = p->job.size }, &p->job.work, p->home, packed_run,
                      on_unpacked);
}

static void on_stored_fd(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct packed_job *p = arg;

    if (e == OK)
        p->stored_fd = fd;
    packed_submit(p);
}

bool packed_end_is_settled(struct flight *f)
{
    if (!f->needs_unpacking || f->received > PACKED_BYTES_MAX)
        return true;
    if (stage_err(f->stage) != OK && !flight_is_unstored(f)) /* The flight ends with the stage's error. */
        return true;
    if (!f->scratch && f->state != FLIGHT_STAGED)
        return false;
    struct packed_job *p = calloc(1, sizeof *p);
    check(p != NULL);
    p->job = (struct scratch_job){ .flight = f, .file = f->scratch };
    p->job.size = (size_t)(f->scratch ? f->scratched : f->received);
    p->home = &f->worker->loop;
    arena_init(&p->arena);
    p->repo = arena_strdup(&p->arena, f->repo.name);
    p->path = arena_strdup(&p->arena, f->order.path);
    p->stored_fd = -1;
    f->job = &p->job;
    if (f->scratch) {
        f->scratch->refs++;
        packed_submit(p);
    } else {
        stage_fd(f->stage, PACKED_BYTES_MAX, on_stored_fd, p);
    }
    return false;
}
