/* SPDX-License-Identifier: Apache-2.0 */
/* Splits a JSON object that contains a file in base64, as it arrives.
 * What:    `member` has the keys that lead to the file, as "_attachments *.tgz data": at most
 *          JSON_FILE_LEVELS, and '*' stands for the beginning of a key. The decoded file goes to `data`, and
 *          an empty string replaces it. The rest is kept for a JSON parser.
 * Not:     validation: the JSON parser must check the kept text.
 * Limits:  `limit` bytes are kept (TOO_BIG); one file (BAD_REQUEST).
 * Threads: one at a time. */
#ifndef PACKAGES_JSON_FILE_H
#define PACKAGES_JSON_FILE_H

#include <stdint.h>

#include "pantera/base/buf.h"

enum { JSON_FILE_KEY = 512, JSON_FILE_LEVELS = 3 };

struct json_file {
    /* Gets the decoded file, in pieces no larger than what was fed. */
    enum err (*data)(const void *data, size_t size, void *arg, struct why *why);
    void *arg;
    struct buf kept; /* NUL-terminated */
    bool found;      /* there is a file */
    /* The state between two calls of json_file_feed. */
    const char *member;
    unsigned depth; /* of '{' and '[' */
    bool object[JSON_FILE_LEVELS + 1];
    bool value; /* after a ':' of the object at `depth` */
    char key[JSON_FILE_LEVELS + 1][JSON_FILE_KEY];
    size_t key_length[JSON_FILE_LEVELS + 1];
    enum { IN_NOTHING, IN_KEY, IN_TEXT, IN_FILE } in;
    /* IN_TEXT and IN_KEY: 1 after '\'; IN_FILE: length of the escape so far */
    unsigned escape;
    char escaped[5];
    uint32_t bits; /* of base64 */
    unsigned bit_count, padding;
};

void json_file_init(struct json_file *s, const char *member, size_t limit,
                    enum err (*data)(const void *data, size_t size, void *arg, struct why *why), void *arg);
void json_file_free(struct json_file *s);
enum err json_file_feed(struct json_file *s, const char *text, size_t size, struct why *why);
enum err json_file_finish(struct json_file *s, struct why *why);

#endif
