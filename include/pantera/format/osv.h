/* SPDX-License-Identifier: Apache-2.0 */
/* Reads records of the Open Source Vulnerability format.
 * A batch:   for each record its name, a NUL, its JSON text and a NUL.
 * A result:  {id, modified_ms, reason, blocks, advisory}, as block.feed and advisory.import take it.
 * `advisory`
 *            has the columns of that table, `aliases`, and `packages` unless they are the `blocks`.
 * Threads:   any. The functions that use the sandbox block.
 * Ownership: results belong to the arena. */
#ifndef PANTERA_FORMAT_OSV_H
#define PANTERA_FORMAT_OSV_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"

enum {
    OSV_FILE_MOST = 16 << 20,
    OSV_RECORD_MAX = 900 << 10, /* without its prose */
    OSV_BATCH_BYTES = 32 << 10, /* other writes wait while the leader stores a batch */
};

struct osv_reading {
    json_t *result;      /* NULL: the document is not a record */
    json_t *shortened;   /* the record with less prose, which gives the same result */
    const char *problem; /* why all or a part of it cannot be used, or NULL */
    const char *warning; /* names a version that could not be read, or is NULL */
    unsigned foreign;    /* entries about commits, or about ecosystems without a format here */
    bool is_malware;
};
/* Outside the sandbox only for the command line. A JSON document that does not look like a record, such as
 * the index of a feed, gives neither a result nor a problem. */
struct osv_reading osv_record_read(struct arena *a, const char *name, const char *text, size_t size);
bool osv_is_record_file(const char *path);

/* Appends a part of a name or a text to a batch, and replaces NUL by a byte that is just as wrong in JSON. */
void osv_batch_append(struct buf *batch, const void *data, size_t size);
/* In the sandbox. *ret: {records: [result], problems: ["NAME: text"]}. */
MUST_USE enum err osv_read(struct arena *a, const struct buf *batch, bool only_malware, json_t **ret,
                           struct why *why);
/* In the sandbox: writes the records of a zip or tar archive to an empty file, as one batch. */
MUST_USE enum err osv_unpack(int archive_fd, int batch_fd, struct why *why);

#endif
