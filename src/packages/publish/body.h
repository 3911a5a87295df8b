/* SPDX-License-Identifier: Apache-2.0 */
/* Divides the body of an upload into texts, which it keeps, and one file, which it
 * passes on. No I/O: bytes in, callbacks out. */
#ifndef PACKAGES_BODY_H
#define PACKAGES_BODY_H

#include "pantera/base/memory.h"
#include "pantera/packages/multipart.h"
#include "pantera/packages/package.h"
#include "src/packages/publish/json_file.h"

struct body {
    struct upload *upload; /* gets the parts and the file's name */
    const struct publish *kind;
    /* Gets the bytes of the file. */
    enum err (*file)(const void *data, size_t size, void *arg, struct why *why);
    void *arg;
    /* private */
    bool in_file;
    struct buf text; /* the current part, unless it is the file */
    size_t text_size;
    struct body_memory memory; /* of all texts */
    struct multipart multipart;
    struct json_file json;
    unsigned char length[4]; /* of a frame */
    unsigned length_bytes, frame;
    uint32_t left;
};

/* `b` has its first four members. `content_type` can be NULL. */
enum err body_init(struct body *b, const char *content_type, struct why *why);
enum err body_feed(struct body *b, const void *data, size_t size, struct why *why);
enum err body_finish(struct body *b, struct why *why);
void body_free(struct body *b);

#endif
