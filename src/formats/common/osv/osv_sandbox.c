/* SPDX-License-Identifier: Apache-2.0 */
/* The jobs of the sandbox that unpack feeds and read their records.
 *
 * Both work with a *batch*, which has each record's file name and then its text, each followed by a NUL.
 * osv_unpack writes the records of an archive as a batch, and osv_read parses a batch. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "pantera/archive.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/format/osv.h"
#include "pantera/sandbox.h"

#define HELPER_NAME ".advisories" /* no repository can have this name */
enum { READ_CPU_MS = 10000, UNPACK_CPU_MS = 240000 };

/* Replaces NUL bytes, which would end the record early. */
void osv_batch_append(struct buf *batch, const void *data, size_t size)
{
    if (!size || buf_add(batch, data, size) != OK)
        return;
    char *end = batch->data + batch->length;
    for (char *at = end - size; (at = memchr(at, 0, (size_t)(end - at)));)
        *at = '\x01';
}

/* --- reading --- */

struct batch_call {
    struct arena *arena;
    const char *batch;
    size_t size;
    bool only_malware;
    json_t *records, *problems; /* the arena's */
};

static void batch_arguments(struct parcel *p, void *call)
{
    struct batch_call *c = call;

    c->arena = parcel_arena(p);
    parcel_bytes(p, &c->batch, &c->size);
    parcel_bool(p, &c->only_malware);
}

static enum err batch_run(void *call, struct why *why)
{
    struct batch_call *c = call;

    c->records = json_in(c->arena, json_array());
    c->problems = json_in(c->arena, json_array());
    for (size_t at = 0; at < c->size;) {
        const char *name = c->batch + at, *text = name + strlen(name) + 1;
        struct osv_reading reading = osv_record_read(c->arena, name, text, strlen(text));
        at += strlen(name) + strlen(text) + 2;
        if (reading.result && (reading.is_malware || !c->only_malware))
            json_array_append(c->records, reading.result);
        if (reading.problem) {
            const char *problem = arena_printf(c->arena, "%.200s: %s", name, reading.problem);
            json_array_append_new(c->problems, json_text_foreign(problem, strlen(problem)));
        }
    }
    return OK;
}

static void batch_results(struct parcel *p, void *call, enum err e)
{
    struct batch_call *c = call;

    parcel_json(p, &c->records);
    parcel_json(p, &c->problems);
    parcel_require(p, json_is_array(c->records) && json_is_array(c->problems));
    for (size_t i = 0; i < json_array_size(c->problems); i++)
        parcel_require(p, json_is_string(json_array_get(c->problems, i)));
}

enum err osv_read(struct arena *a, const struct buf *batch, bool only_malware, json_t **ret, struct why *why)
{
    static const struct sandbox_job job = {
        .name = "advisories",
        .call_size = sizeof(struct batch_call),
        .result_most = MIB(64),
        .arguments = batch_arguments,
        .run = batch_run,
        .results = batch_results,
    };
    struct batch_call c = { .arena = a,
                            .batch = batch->length ? batch->data : "",
                            .size = batch->length,
                            .only_malware = only_malware };
    const struct sandbox_order order = {
        .repo = HELPER_NAME,
        .file = "the OSV records",
        .arena = a,
        .input_bytes = c.size,
        .content = c.batch,
        .content_size = c.size,
        .cpu_ms = READ_CPU_MS,
        .blame = ERR_BAD_REQUEST,
    };

    if (buf_err(batch) != OK)
        return fail(why, ERR_TOO_BIG, "the OSV records are too large");
    enum err e = sandbox_run(&job, &c, &order, why);
    if (e == OK)
        *ret = json_in(a, json_pack("{s:O, s:O}", "records", c.records, "problems", c.problems));
    return e;
}

/* --- unpacking --- */

struct unpack_call {
    int archive_fd, batch_fd;
    struct buf record;
};

static void unpack_arguments(struct parcel *p, void *call)
{
    struct unpack_call *c = call;

    parcel_file(p, &c->archive_fd);
    parcel_output_file(p, &c->batch_fd);
}

static enum archive_step unpack_member(const struct archive_member *m, void *arg)
{
    struct unpack_call *c = arg;

    buf_clear(&c->record);
    (void)buf_add(&c->record, m->path, strlen(m->path) + 1);
    return m->file && osv_is_record_file(m->path) ? ARCHIVE_READ : ARCHIVE_SKIP;
}

/* A file that is too large is cut off, so that osv_read names it, and the other records count. */
static enum err unpack_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                            struct why *why)
{
    struct unpack_call *c = arg;
    size_t room = OSV_FILE_MOST - 1 - c->record.length;

    if (data) {
        osv_batch_append(&c->record, data, size < room ? size : room);
        return OK;
    }
    buf_u8(&c->record, 0);
    errno = ENOSPC; /* the reason of a short write */
    if (write(c->batch_fd, c->record.data, c->record.length) != (ssize_t)c->record.length)
        return fail(why, ERR_IO, "cannot write the unpacked records: %s", strerror(errno));
    return buf_err(&c->record);
}

static enum err unpack_run(void *call, struct why *why)
{
    static const struct archive_limits limits = { .members = 2000000, .any_time = true };
    struct unpack_call *c = call;
    const struct archive_visit visit = { unpack_member, unpack_data, c };

    buf_init(&c->record, OSV_FILE_MOST);
    enum err e = archive_walk(c->archive_fd, ARCHIVE_ZIP | ARCHIVE_TAR, &limits, &visit, why);
    buf_free(&c->record);
    return e;
}

static void unpack_results(struct parcel *p, void *call, enum err e)
{
}

enum err osv_unpack(int archive_fd, int batch_fd, struct why *why)
{
    static const struct sandbox_job job = {
        .name = "feed",
        .call_size = sizeof(struct unpack_call),
        .result_most = KIB(4),
        .arguments = unpack_arguments,
        .run = unpack_run,
        .results = unpack_results,
    };
    struct unpack_call c = { .archive_fd = archive_fd, .batch_fd = batch_fd };
    char attempt[33]; /* each download is new input, and the schedule already spaces the attempts */
    struct arena a;
    const struct sandbox_order order = {
        .repo = "",
        .file = "the archive",
        .arena = &a,
        .input_bytes = OSV_FILE_MOST,
        .content = attempt,
        .content_size = sizeof attempt,
        .cpu_ms = UNPACK_CPU_MS,
        .blame = ERR_UPSTREAM,
    };

    random_hex(attempt, 16);
    arena_init(&a);
    enum err e = sandbox_run(&job, &c, &order, why);
    arena_release(&a);
    return e;
}
