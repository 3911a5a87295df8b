/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an object by reading it, for a caller that is about to discard another copy of the same bytes. */
#include <stdio.h>
#include <string.h>

#include "store.h"

enum {
    BUCKET_BYTES_MAX = 1 << 20,   /* Reading this much costs about the same as asking for the object. */
    FOLDER_BYTES_MAX = 256 << 20, /* Even a slow disk reads this much before a client gives up. */
};

static void on_end(struct blob_get *get, enum err e, const struct why *why, void *check)
{
    blob_check_end(check, e, why);
    blob_get_close(get);
}

static void on_file(struct blob_get *get, int fd, void *check)
{
    on_end(get, OK, NULL, check);
}

static void on_data(struct blob_get *get, const void *data, size_t size, void *check)
{
    blob_get_more(get);
}

void blob_check_content(struct blob_store *s, struct blob_check *c, const char *key, int64_t size,
                        const unsigned char sha256[32],
                        void (*on_done)(struct blob_check *c, enum err e, const struct why *why), void *arg)
{
    static const struct blob_sink sink = { on_file, on_data, on_end, .skips_cache = true };
    struct why why;

    if (size == 0 || size > (blob_is_bucket(s) ? BUCKET_BYTES_MAX : FOLDER_BYTES_MAX)) {
        blob_check(s, c, key, size, on_done, arg);
        return;
    }
    *c = (struct blob_check){ .store = s, .size = size, .on_done = on_done, .arg = arg };
    snprintf(c->key, sizeof c->key, "%s", key);
    memcpy(c->sha256, sha256, sizeof c->sha256);
    enum err e = blob_get_by_digest(s, &c->get, key, c->sha256, size, 0, size, &sink, c, &why);
    if (e != OK)
        blob_check_end(c, e, &why);
}
