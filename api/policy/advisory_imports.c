/* SPDX-License-Identifier: Apache-2.0 */
/* Imports OSV records: all of them, or only those of malware.
 *
 *     import_begin -> import_read (pool) -> import_done -> advisory.import, or block.feed for malware
 *
 * osv_read takes a *batch*, which has an id and a JSON text for each record, each followed by a NUL. */
#include <string.h>

#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/format/osv.h"
#include "pantera/registry/task.h"

struct osv_import {
    struct request_task task;
    struct work work;
    struct buf batch;
    bool only_malware;
    json_t *read;
    enum err err;
    struct why why;
};

static void import_read(struct work *work)
{
    struct osv_import *im = container_of(work, struct osv_import, work);

    im->err = osv_read(&im->task.arena, &im->batch, im->only_malware, &im->read, &im->why);
}

static void blocks_imported(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_incref(result));
}

static void advisories_imported(struct http_request *req, json_t *result)
{
    json_object_set(result, "problems", json_object_get(req->call->body, "problems"));
    reply_done(req, 200, json_incref(result));
}

/* The writer's thread gets the records, so this thread must keep no reference to them. */
static void import_propose(struct osv_import *im)
{
    json_t *body = im->task.req->call->body;
    json_t *args = json_pack("{s:O}", "records", json_object_get(im->read, "records"));

    json_object_set(body, "problems", json_object_get(im->read, "problems")); /* for the answer */
    arena_release(&im->task.arena);
    if (im->only_malware) {
        api_propose(im->task.req, "block.feed", args, blocks_imported);
        return;
    }
    json_object_set_new(args, "source", json_string(json_string_at(body, "source")));
    api_propose(im->task.req, "advisory.import", args, advisories_imported);
}

static void import_done(struct work *work)
{
    struct osv_import *im = container_of(work, struct osv_import, work);

    if (im->task.req && im->err != OK)
        reply_fail(im->task.req, im->err, &im->why);
    else if (im->task.req)
        import_propose(im);
    buf_free(&im->batch);
    task_free(&im->task);
}

static void import_begin(struct http_request *req, bool only_malware)
{
    struct osv_import *im = task_new(sizeof *im, req, NULL);
    const json_t *record;
    size_t i;

    im->only_malware = only_malware;
    buf_init(&im->batch, OSV_FILE_MOST);
    json_array_foreach (json_object_get(req->call->body, "records"), i, record) {
        const char *id = json_get_text(record, "id");
        (void)buf_add(&im->batch, id, strlen(id) + 1);
        (void)json_write(&im->batch, record, 0);
        buf_u8(&im->batch, 0);
    }
    work_submit_parser(WORK_UPLOADS, (struct work_input){ .parsed = im->batch.length }, &im->work,
                       &worker_of(req)->loop, import_read, import_done);
}

void advisories_import(struct http_request *req)
{
    import_begin(req, false);
}

void blocks_import(struct http_request *req)
{
    import_begin(req, true);
}
