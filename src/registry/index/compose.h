/* SPDX-License-Identifier: Apache-2.0 */
/* A cache of composed documents, shared by all workers. A document is made
 * once for the same sources and kept while there is room. Its key is a digest of its sources. A
 * changed source gives a new key, so entries need no invalidation. They expire when a block ends.
 * Large documents are files without a name in the cache folder, so the system frees them after a crash.
 * Threads: any worker's loop; a result is immutable once it is `ready`. */
#ifndef REGISTRY_COMPOSE_H
#define REGISTRY_COMPOSE_H

#include <stdatomic.h>

#include "src/registry/index/source.h"

struct composed_file {
    struct document_file pub; /* strings are the arena's */
    char etag[67];
};

struct composed {
    struct composed *next; /* in its bucket */
    struct composed *newer, *older;
    atomic_uint refs;
    unsigned char key[32];
    bool ready, kept;
    enum err err;
    struct why why;
    char *data;
    int fd; /* has the bytes instead of `data`; or -1 */
    size_t size;
    uint64_t subject; /* a hash of the request: a newer document with the same one replaces this */
    char etag[67];
    const char *digest; /* Repr-Digest; NULL: the kind is not `resumed` */
    struct arena arena;
    struct document_answer answer; /* strings are the arena's */
    struct composed_file *files;   /* answer.files */
    const struct document_kind *kind;
    int64_t repo_id;       /* of the request's URL; set by the maker, like the next three */
    bool in_memory;        /* its readers need `data` */
    const char *partial;   /* names of unreadable members, or NULL */
    struct signer *signer; /* for the maker; NULL: the document is not signed */
    int64_t made_ms;
    struct compose_wait *waiting;
};
struct compose_wait {
    struct compose_wait *next;
    struct task task;
    struct loop *home;
    struct composed *composed;
    void (*done)(struct compose_wait *wait, struct composed *c); /* on home; takes a reference */
};

/* Each registry opens and closes the cache once. The last close frees all entries. */
void composed_open(void);
void composed_close(void);
/* The finished document of that key, with a reference. NULL: wait->done runs later on `home`. If
 * *ret_make is set, the caller must call composed_make or composed_fail once. */
struct composed *composed_join(const unsigned char key[32], struct compose_wait *wait, struct loop *home,
                               struct composed **ret_make);
/* Makes the document on the pool. Borrows the sources, which must have been read, until the maker's own
 * wait->done runs. If their `key` has changed since composed_join, the waiting requests get the newer
 * document, but the cache drops it. */
void composed_make(struct composed *c, struct worker *w, const unsigned char key[32],
                   const struct document *d, const char *repo, const char *base, bool whole,
                   struct source **sources, unsigned count);
void composed_fail(struct composed *c, enum err e, const struct why *why);
/* The file of a document; NULL: it has no such file. */
const struct composed_file *composed_file(const struct composed *c, const char *name);
/* A cached document of the repository that has the file, with a reference, or NULL. */
struct composed *composed_with(const struct document_kind *kind, int64_t repo_id, const char *file);
void composed_release(struct composed *c);
struct composed_figures {
    uint64_t made;
    size_t bytes, file_bytes;
};
struct composed_figures composed_figures(void);

#endif
