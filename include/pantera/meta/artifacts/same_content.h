/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the files with one SHA-256 digest, in all repositories and storage locations. */
#ifndef PANTERA_META_ARTIFACTS_SAME_CONTENT_H
#define PANTERA_META_ARTIFACTS_SAME_CONTENT_H

#include "pantera/meta.h"

enum content_state { CONTENT_STORED, CONTENT_DELETED };

/* Its strings are valid during the callback. */
struct content_copy {
    enum content_state state; /* The files of a deleted repository count as deleted. */
    int64_t repo_id;
    const char *type; /* of the repository */
    const char *path;
    const char *name, *version; /* can be NULL */
    bool is_hidden;             /* a layer, or an index */
    int64_t file_id;            /* of its row among the deleted files, or 0 */
    int64_t deletion_id;        /* whose undo would bring it back, or 0 */
};

void content_copies_each(struct meta_reader *r, const unsigned char sha256[32],
                         void (*each)(const struct content_copy *copy, void *arg), void *arg);
/* When the registry received this content. 0: it has no file with it, not even a deleted one. */
int64_t content_arrival_ms(struct meta_reader *r, const unsigned char sha256[32]);

#endif
