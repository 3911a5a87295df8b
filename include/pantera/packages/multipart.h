/* SPDX-License-Identifier: Apache-2.0 */
/* Parses multipart/form-data (RFC 7578) as a stream, and decodes parts in base64. Buffers only the
 * headers of the current part, or a piece of its base64. No I/O: bytes in, callbacks out. */
#ifndef PACKAGES_MULTIPART_H
#define PACKAGES_MULTIPART_H

#include "pantera/base/buf.h"

enum {
    MULTIPART_BOUNDARY = 70, /* RFC 2046 §5.1.1 */
    MULTIPART_HEAD = 8192,   /* bytes of one part's headers */
    MULTIPART_PARTS = 4096,
    MULTIPART_NAME = 255, /* of a field or a file */
};

struct multipart_part {
    char name[MULTIPART_NAME + 1];
    char file_name[MULTIPART_NAME + 1]; /* "" unless has_file_name */
    bool has_file_name;
};

/* Called for each part. An error that a callback returns ends the parsing. */
struct multipart_calls {
    enum err (*begin)(const struct multipart_part *part, void *arg, struct why *why);
    enum err (*data)(const void *data, size_t size, void *arg, struct why *why);
    enum err (*end)(void *arg, struct why *why);
};

enum multipart_state {
    MULTIPART_PREAMBLE,
    MULTIPART_TAIL,
    MULTIPART_HEADERS,
    MULTIPART_BODY,
    MULTIPART_OVER
};

struct multipart {
    const struct multipart_calls *calls;
    void *arg;
    char delimiter[MULTIPART_BOUNDARY + 5]; /* "\r\n--boundary" */
    size_t length, matched;                 /* `matched`: delimiter bytes seen so far */
    enum multipart_state state;
    unsigned parts;
    struct buf head; /* headers of a part, the rest of a delimiter's line, or undecoded base64 */
    bool is_base64;  /* the current part */
    struct multipart_part part;
};

/* Reads the boundary from a request's Content-Type. MEDIA_TYPE: not a form; BAD_REQUEST: no valid
 * boundary. Call multipart_free after an error too. */
enum err multipart_init(struct multipart *m, const char *content_type, const struct multipart_calls *calls,
                        void *arg, struct why *why);
enum err multipart_feed(struct multipart *m, const void *data, size_t size, struct why *why);
/* Call it after the last byte. BAD_REQUEST: the closing delimiter is missing. */
enum err multipart_finish(const struct multipart *m, struct why *why);
void multipart_free(struct multipart *m);

#endif
