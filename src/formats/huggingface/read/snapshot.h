/* SPDX-License-Identifier: Apache-2.0 */
/* A snapshot lists the files and folders of one commit. All functions are pure.
 *
 * It is a text that is composed once and then cached, so that a download finds its file by a binary search
 * and parses no JSON. The first line is a JSON object with facts about the model. The others are sorted by
 * path:
 *
 *     PATH <tab> SIZE <tab> GIT ID <tab> SHA-256 */
#ifndef HUGGINGFACE_SNAPSHOT_H
#define HUGGINGFACE_SNAPSHOT_H

#include "pantera/registry/document.h"
#include "src/formats/huggingface/hub.h"

enum { SIZE_OF_FOLDER = -1 };

#define SNAPSHOT_UNSERVED "unservedFile" /* This fact names a file of upstream that is left out. */
#define SNAPSHOT_BLOCKED "hasBlockedFile"

struct snapshot_entry {
    const char *path;
    int64_t size;
    const char *git_id; /* For a file in LFS, this is the id of its pointer. */
    const char *sha256; /* It is "" unless the file is in LFS. */
};

struct snapshot { /* This is a position among the entries. */
    const char *at, *end;
};

/* --- snapshot.c --- */
extern const struct document_kind snapshot_kind; /* Its document is "revision" of a commit's id. */

/* --- entries.c --- */
struct snapshot snapshot_open(const char *data, size_t size);
/* Moves on to the first entry whose path is not before `path`. */
void snapshot_seek(struct snapshot *s, const char *path);
bool snapshot_next(struct snapshot *s, struct arena *a, struct snapshot_entry *ret);
bool snapshot_find(struct snapshot s, struct arena *a, const char *path, struct snapshot_entry *ret);
/* Returns the length of the text that git has in the place of a file in LFS. */
int64_t lfs_pointer_size(int64_t file_size);

#endif
