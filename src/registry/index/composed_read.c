/* SPDX-License-Identifier: Apache-2.0 */
/* Reads one file of a composed document on the pool (composed_read.h). */
#include "src/registry/index/composed_read.h"

#include <unistd.h>

#include "pantera/base/limits.h"
#include "pantera/base/work.h"
#include "pantera/http/tether.h"

#define READ_FILE_MAX MIB(8) /* The format handles the bytes on the loop. */

struct file_reading {
    struct work work;
    struct http_request *req; /* NULL: it has ended */
    struct composed *composed;
    const struct document_file *file;
    document_cb *done;
    void *arg;
    char *data;
    enum err err;
    struct why why;
};

static void file_load(struct work *work)
{
    struct file_reading *r = container_of(work, struct file_reading, work);
    off_t from = (off_t)(r->composed->offset + r->file->from);

    r->data = calloc(r->file->size + 1, 1);
    check(r->data != NULL);
    if (pread(r->composed->file->fd, r->data, r->file->size, from) != (ssize_t)r->file->size)
        r->err = fail(&r->why, ERR_IO, "cannot read the index from the cache folder");
}

static void on_loaded(struct work *work)
{
    struct file_reading *r = container_of(work, struct file_reading, work);

    if (r->req)
        r->done(r->req, r->err, &r->why, r->data, r->file->size, r->arg);
    composed_release(r->composed);
    free(r->data);
    tether_free(r);
}

void composed_file_read(struct http_request *req, struct composed *c, const struct composed_file *file,
                        document_cb *done, void *arg)
{
    struct why why = { "" };

    if (file->pub.size > READ_FILE_MAX) {
        done(req, fail(&why, ERR_NOT_FOUND, "'%.200s' is too large", file->pub.name), &why, NULL, 0, arg);
        return;
    }
    if (!c->file) {
        done(req, OK, &why, c->data + file->pub.from, file->pub.size, arg);
        return;
    }
    struct file_reading *r = tether_new(sizeof *r);
    *r = (struct file_reading){ .composed = c, .file = &file->pub, .done = done, .arg = arg };
    c->refs++;
    tether_tie(r, req, &r->req);
    work_submit_to(WORK_SHORT, &r->work, &worker_of(req)->loop, file_load, on_loaded);
}
