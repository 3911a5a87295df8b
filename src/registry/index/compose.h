/* SPDX-License-Identifier: Apache-2.0 */
/* A cache of composed documents, shared by all workers. A document is made
 * once for the same sources and kept while there is room. Its key is a digest of its sources. A
 * changed source gives a new key, so entries need no invalidation. They expire when a block ends.
 * All but the smallest are kept on the node's disk (result_file.h), and sent from there.
 * Threads: any worker's loop; a result is immutable once it is finished. */
#ifndef REGISTRY_COMPOSE_H
#define REGISTRY_COMPOSE_H

#include <stdatomic.h>

#include "src/registry/index/result_file.h"
#include "src/registry/index/owners.h"
#include "src/registry/index/source.h"

struct composed_file {
    struct document_file pub; /* strings are the arena's */
    char etag[67];
};

struct composed {
    struct cache_entry cached;
    struct composed *next_in_file, **link_in_file, *next_suite;
    atomic_uint refs;
    enum err err;
    const struct why *why;
    unsigned char key[32], packed_key[32];
    char *data;
    struct result_file *file; /* has the bytes at `offset`, instead of `data`; or NULL */
    size_t offset, size;
    uint64_t subject; /* a hash of the request: a newer document with the same one replaces this */
    char etag[67];
    /* Where its readers can take the bytes from. The maker sets this and the next five. */
    enum { PLACE_ANY, PLACE_MEMORY_OR_OWN_FILE, PLACE_MEMORY } place;
    int64_t repo_id;                  /* of the request's URL */
    const char *partial;              /* names of unreadable members, or NULL */
    struct signer *signer;            /* for the maker; NULL: the document is not signed */
    struct entry_owners *owners;      /* borrowed like the sources; or NULL */
    struct name_owners *name_owners;  /* likewise */
    const char *digest;               /* Repr-Digest; NULL: the kind is not `resumed` */
    struct document_answer answer;    /* strings are the arena's */
    struct composed_file *files;      /* answer.files */
    const struct document_kind *kind; /* NULL: no format has composed it */
    struct deciding_files deciding;   /* it is outdated when one of them is deleted */
    _Atomic uint64_t purge_stamp;     /* when it was last served as the current one (gather_end.c) */
    int64_t replaced_ms;              /* for has_only_current_files; 0: it is current */
    struct compose_wait *waiting;
    struct arena arena;
    ARENA_ROOM(room, 192);
};
struct compose_wait {
    struct compose_wait *next;
    struct task task;
    struct loop *home;
    struct composed *composed;
    void (*done)(struct compose_wait *wait, struct composed *c); /* on home; takes a reference */
};

/* Each registry opens and closes the cache once. The last close frees all entries. */
void composed_open(uint64_t disk_limit);
void composed_close(void);
void composed_trim(bool disk_is_low); /* every second */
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
/* A cached document of the repository that has the stamp and the file, with a reference, or NULL. */
struct composed *composed_with(const struct document_kind *kind, int64_t repo_id, uint64_t purge_stamp,
                               const char *file);
void composed_drop(struct composed *c); /* frees its key for a new document, and releases it */
void composed_release(struct composed *c);
struct composed_figures {
    uint64_t made, compressed;
    size_t bytes, file_bytes;
};
struct composed_figures composed_figures(void);

/* packed.c: the document in gzip, as composed_join gives it. */
bool composed_is_packable(const struct composed *c);
struct composed *composed_packed(struct composed *text, struct worker *w, struct compose_wait *wait);

/* --- for makers --- */
void composed_set_error(struct composed *c, enum err e, const struct why *why); /* also OK */
/* Takes the finished text. If it takes the spool's file, spool->fd becomes -1. Blocks. */
void composed_take_bytes(struct composed *c, struct spool *spool, struct buf *out, const char *folder);
void composed_forget(struct composed *c); /* only the waiting requests get it */
void composed_finish(struct composed *c); /* wakes them, and drops the maker's reference */

#endif
