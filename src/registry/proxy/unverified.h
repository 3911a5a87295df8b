/* SPDX-License-Identifier: Apache-2.0 */
/* Notes about bytes that clients have got of a fetch which ended unverified. A client may keep them and ask
 * for the rest, so serve_resume.c first compares them with the verified file.
 * Threads: the worker's loop. */
#ifndef REGISTRY_UNVERIFIED_H
#define REGISTRY_UNVERIFIED_H

#include "src/registry/internal.h"

enum { NOTE_LIFE_MS = 7 * 24 * 3600 * 1000 };

struct unverified_note {
    int64_t repo_id;
    const char *key;
    int64_t size; /* Clients have at most so many bytes, from the beginning. */
    const char *sha256;
};

/* Digests the first bytes of a file on the pool. */
struct prefix_digest {
    struct work work;
    int fd;
    int64_t size;
    char sha256[65]; /* the result; "": the bytes cannot be read */
};
void prefix_digest_submit(struct prefix_digest *d, struct worker *w, void (*done)(struct work *work));

/* Several paths can have one file, so its digest names it if the request knows that. */
const char *unverified_file_name(struct arena *a, const char *path, const struct digest_values *expected);
/* Borrows `file_name` and `fd` until `done`, which runs once, later, when all nodes have the note. */
void unverified_note_write(struct worker *w, int64_t repo_id, const char *file_name, int fd, int64_t size,
                           void (*done)(void *arg), void *arg);
/* Finds the file's first note whose key is above `after`, and that is at most so old. */
bool unverified_note_find(struct worker *w, struct arena *a, int64_t repo_id, const char *file_name,
                          const char *after, int64_t age_max_ms, struct unverified_note *ret);
void unverified_note_delete(struct worker *w, const struct unverified_note *note);

#endif
