/* SPDX-License-Identifier: Apache-2.0 */
/* A flight writes its bytes into a nameless scratch file, which its followers read at their own pace.
 * The pool does the writing, one piece at a time:
 *
 *   1. scratch_add collects bytes in the flight's buffer `fill`, which begins at `fill_offset` of the file.
 *   2. scratch_pump hands the buffer to a job, unless one is running. A small, fast file stays in memory.
 *   3. scratch_write_run writes it. Bytes that arrive again after a reconnection are compared instead.
 *   4. on_scratched adds the new bytes to `scratched`, the size of the file, and tells the followers.
 *
 * A flight *promises* the space that its file will still need, so that other flights do not count on it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/fault.h"
#include "pantera/base/limits.h"
#include "pantera/base/spool.h"
#include "src/registry/index/result_file.h"
#include "src/registry/proxy/flying.h"

#define SCRATCH_FULL KIB(256) /* Upstream pauses while so many bytes wait in `fill`. */
#define SLOW_TO_CLOSE MIB(16)
enum { ROOM_WAIT_MS = 2000 }; /* In this time the node's cache gives way. */

static _Atomic int64_t promised_by_all;

void scratch_unref(struct scratch *s)
{
    if (!s || --s->refs > 0)
        return;
    if (s->is_large)
        result_file_close(s->fd);
    else if (s->fd >= 0)
        close(s->fd);
    digester_free(s->digester);
    free(s->folder);
    free(s->memory);
    free(s);
}

/* --- on the pool --- */

/* A missing cache folder is an error of the server: ENOENT must not become NOT_FOUND. */
static void scratch_fail(struct scratch_job *j, const char *text)
{
    enum err e = err_from_errno(errno);

    j->err = fail(&j->why, e == ERR_NO_SPACE ? e : ERR_IO, "%s", text);
}

static int scratch_open(struct scratch_job *j)
{
    struct scratch *s = j->file;
    int fd = spool_file_open(s->folder);

    if (fd < 0)
        scratch_fail(j, "cannot create a temporary file in the cache folder");
    s->fd = fd;
    return fd;
}

static char *scratch_load(struct scratch_job *j, size_t size)
{
    char *data = malloc(size);

    if (data && pread(j->file->fd, data, size, j->offset) == (ssize_t)size)
        return data;
    free(data);
    j->err = fail(&j->why, ERR_IO, "cannot read the temporary file");
    return NULL;
}

static void scratch_read_run(struct work *work)
{
    struct scratch_job *j = container_of(work, struct scratch_job, work);

    j->data = scratch_load(j, j->size);
}

static void scratch_compare(struct scratch_job *j)
{
    char *known = scratch_load(j, j->overlap);

    if (known && memcmp(known, j->data, j->overlap) != 0)
        j->err = ERR_DIGEST_MISMATCH;
    free(known);
}

static void scratch_write_run(struct work *work)
{
    struct scratch_job *j = container_of(work, struct scratch_job, work);
    int fd = j->file->fd >= 0 ? j->file->fd : scratch_open(j);

    if (j->overlap)
        scratch_compare(j);
    if (j->digests)
        digester_update(j->file->digester, j->data, j->size);
    for (size_t done = j->overlap; done < j->size && j->err == OK;) {
        errno = fault("scratch.write");
        ssize_t n = errno ? -1 : pwrite(fd, j->data + done, j->size - done, j->offset + (int64_t)done);
        if (n > 0)
            done += (size_t)n;
        else if (n == 0 || errno != EINTR)
            scratch_fail(j, "cannot write the temporary file");
    }
}

/* --- room on the volume --- */

static void scratch_promise(struct flight *f, int64_t size)
{
    size = size > 0 ? size : 0;
    promised_by_all += size - f->promised;
    f->promised = size;
}

bool scratch_fits(const struct flight *f, int64_t length)
{
    const struct registry *r = f->worker->registry;
    struct why why;

    if (length < LARGE_FILE_BYTES)
        return true;
    /* A folder that is the store may be on the same volume. */
    if (f->stage && f->stage->store &&
        (length > INT64_MAX / 2 || blob_room(f->stage->store->blobs, 2 * length, &why) != OK))
        return false;
    uint64_t shortage = disk_shortage(r->scratch_disk, (uint64_t)length + (uint64_t)promised_by_all);
    return shortage == 0 || shortage <= blob_cache_used(f->worker->config->cache_dir);
}

/* The result is AGAIN while the cache may still make room. */
static enum err scratch_admit(struct flight *f, struct why *why)
{
    if (f->scratched < LARGE_FILE_BYTES ||
        disk_room(f->worker->registry->scratch_disk, (int64_t)f->fill_size, why) == OK) {
        f->full_since_ms = 0;
        return OK;
    }
    if (!f->full_since_ms)
        f->full_since_ms = clock_mono_ms();
    return clock_mono_ms() - f->full_since_ms < ROOM_WAIT_MS ? ERR_AGAIN : ERR_NO_SPACE;
}

/* --- on the flight's loop --- */

static struct scratch_job *scratch_job_new(struct flight *f, int64_t offset, size_t size)
{
    struct scratch_job *j = calloc(1, sizeof *j);

    check(j != NULL);
    *j = (struct scratch_job){ .flight = f, .file = f->scratch, .size = size, .offset = offset };
    f->scratch->refs++;
    return j;
}

void scratch_job_free(struct scratch_job *j)
{
    scratch_unref(j->file);
    free(j->data);
    free(j);
}

struct scratch_job *scratch_read(struct flight *f, int64_t offset, int64_t end, void (*done)(struct work *))
{
    size_t left = (size_t)(end - offset);
    struct scratch_job *j = scratch_job_new(f, offset, left < SCRATCH_FULL ? left : SCRATCH_FULL);

    work_submit(&j->work, &f->worker->loop, scratch_read_run, done);
    return j;
}

static void change_written(struct flight *f, void *arg)
{
    int64_t length = f->view.length;

    (void)arg;
    f->view.fd = f->scratch->fd; /* It stays open while the flight lives. */
    /* The last byte waits until the digests are verified, so no client takes a damaged file for
     * complete. */
    f->view.visible = length >= 0 && f->scratched >= length ? length - 1 : f->scratched;
    if (f->view.visible < 0)
        f->view.visible = 0;
}

static void scratch_grown(struct flight *f, size_t size)
{
    f->scratched += (int64_t)size;
    f->scratch->is_large = f->scratched >= (int64_t)SLOW_TO_CLOSE;
    scratch_promise(f, f->promised - (int64_t)size);
    disk_wrote(f->worker->registry->scratch_disk, size);
    if (size)
        flight_changed(f, change_written, NULL);
    flight_pump(f);
}

static void on_scratched(struct work *work)
{
    struct scratch_job *j = container_of(work, struct scratch_job, work);
    struct flight *f = j->flight;

    if (f) { /* Otherwise it has dropped these bytes. */
        f->job = NULL;
        if (j->err == OK)
            scratch_grown(f, j->size - j->overlap);
        else if (j->err == ERR_DIGEST_MISMATCH)
            flight_differs(f);
        else
            intake_scratch_failed(f, j->err, &j->why);
    }
    scratch_job_free(j);
}

static char *fill_take(struct flight *f)
{
    char *data = f->fill;

    f->fill_offset += (int64_t)f->fill_size;
    f->fill = NULL;
    f->fill_size = f->fill_capacity = 0;
    return data;
}

static void scratch_submit(struct flight *f)
{
    struct scratch_job *j = scratch_job_new(f, f->fill_offset, f->fill_size);
    size_t known = (size_t)(f->scratched - f->fill_offset);

    j->overlap = known < j->size ? known : j->size;
    j->digests = flight_is_waiting(f);
    j->data = fill_take(f);
    f->job = j;
    work_submit(&j->work, &f->worker->loop, scratch_write_run, on_scratched);
}

void scratch_begin(struct flight *f, int64_t length)
{
    f->scratch = calloc(1, sizeof *f->scratch);
    check(f->scratch != NULL);
    f->scratch->refs = 1;
    f->scratch->fd = -1;
    f->scratch->folder = strdup(f->worker->config->cache_dir);
    check(f->scratch->folder != NULL);
    scratch_promise(f, length);
}

void scratch_add(struct flight *f, const void *data, size_t size)
{
    if (f->fill_size + size > f->fill_capacity) {
        size_t capacity = f->fill_capacity ? f->fill_capacity : KIB(16);
        while (capacity < f->fill_size + size)
            capacity *= 2;
        f->fill = realloc(f->fill, capacity);
        check(f->fill != NULL);
        f->fill_capacity = capacity;
    }
    memcpy(f->fill + f->fill_size, data, size);
    f->fill_size += size;
}

bool scratch_has_room(const struct flight *f)
{
    return f->fill_size < SCRATCH_FULL;
}

/* A scratch file costs more than everything else that a small file needs. So the bytes stay in memory until
 * the file turns out to be large or slow. */
static bool stays_in_memory(const struct flight *f)
{
    return !f->scratched && !f->view.slow && f->view.length < (int64_t)SCRATCH_FULL &&
           f->fill_size < SCRATCH_FULL;
}

bool scratch_pump(struct flight *f)
{
    struct why why = { "" };

    if (f->job || !f->fill_size)
        return true;
    if (stays_in_memory(f)) {
        if (f->state != FLIGHT_FETCH) {
            f->scratched = (int64_t)f->fill_size;
            f->scratch->memory = fill_take(f);
        }
        return true;
    }
    enum err e = scratch_admit(f, &why);
    if (e == OK)
        scratch_submit(f);
    if (e == ERR_NO_SPACE)
        intake_scratch_failed(f, e, &why);
    return e != ERR_NO_SPACE;
}

void scratch_stop(struct flight *f)
{
    if (f->job)
        f->job->flight = NULL;
    f->job = NULL;
    free(fill_take(f));
    f->scratched = f->fill_offset = 0;
    f->full_since_ms = 0;
    scratch_promise(f, 0);
}
