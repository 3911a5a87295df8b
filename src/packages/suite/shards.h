/* SPDX-License-Identifier: Apache-2.0 */
/* A large index that consists of shards.
 * What:      the entries of an index are sorted by key and divided into shards of some hundred entries.
 *            Each shard is a file: its entries packed as one gzip member, then a packed table of their keys.
 *            The joined members of all shards are the packed index, which no file contains as a whole. The
 *            list of shards (shards_write) has the sizes, and what is needed to continue the digests.
 * Costs:     a change packs only the shards that contain the changed packages. A changed shard moves to the
 *            end of the index, because the digest of the index must be calculated again from the first
 *            change on. So packages that change often cost little.
 * Threads:   pure, but for the reads and writes through struct shard_files. Pool thread. */
#ifndef PACKAGES_SHARDS_H
#define PACKAGES_SHARDS_H

#include "pantera/base/buf.h"
#include "pantera/base/digest.h"

struct shard {
    const char *file;  /* its name, random: a shard never changes */
    const char *first; /* it has the keys from here up to the next higher `first`; "": the lowest */
    unsigned entries;
    int64_t packed, plain;                         /* bytes of the entries */
    int64_t size;                                  /* bytes of the file: `packed`, and the table of keys */
    struct sha256_state packed_until, plain_until; /* digests of the index up to the end of this shard */
};

/* A text before or behind all entries, for example the first and last tag of an XML document. */
struct shard_frame {
    const char *text;
    const char *packed; /* as gzip member */
    size_t size;        /* of `packed` */
};

/* Everything belongs to the arena. */
struct shards {
    struct arena *arena;
    struct shard_frame before, after;
    const char *label;  /* a comment in the packed form of `before` */
    struct shard *list; /* in the order of the index */
    unsigned count;
};

struct shard_entry {
    const char *key;  /* "PACKAGE VERSION VARIANT", unique in the index */
    const char *text; /* everything that the index contains for it, separators included */
    size_t size;
};

/* The new entries of a package. They replace all its old ones, or with `only_adds` those with their keys. */
struct shard_change {
    const char *package;
    struct shard_entry *entries;
    unsigned count;
    bool only_adds;
};
bool shard_changes_replace(const struct shard_change *changes, unsigned count, const char *key);

/* Gives access to the files of shards. `read`: NULL: the file is requested, and will be there later. `done`:
 * the bytes are not needed any more. `write` copies. `retire`: no index names the file any more. `gone`: the
 * changed index does not have the entry any more. */
struct shard_files {
    const struct buf *(*read)(struct shard_files *f, const char *file);
    void (*done)(struct shard_files *f, const char *file);
    void (*write)(struct shard_files *f, const char *file, const void *data, size_t size);
    void (*retire)(struct shard_files *f, const char *file);
    void (*gone)(struct shard_files *f, const struct shard_entry *e);
};

/* A change of an index. `s`, the changes and `files` must live until the change is freed. `changes`: each
 * package once. */
struct shard_work;
struct shard_work *shard_work_new(struct shards *s, const struct shard_change *changes, unsigned count,
                                  struct shard_files *files);
void shard_work_free(struct shard_work *w);
/* AGAIN: files were requested; call it again when they are there. OK: `s` is the changed index, if
 * *ret_changed; false: all entries were there already. INTERNAL: a file is damaged. */
enum err shard_work_run(struct shard_work *w, bool *ret_changed, struct why *why);

/* Appends all entries to `ret`, in the arena of `s`. AGAIN: files were requested. */
enum err shards_entries(const struct shards *s, struct shard_files *files, struct shard_entry **ret,
                        unsigned *ret_count, struct why *why);

/* Sets the texts around the entries of a new index. They never change afterwards. `label` is no part of the
 * text, but changes the digest of the packed index: indexes with equal entries then have different names. */
void shards_frame(struct shards *s, const char *before, const char *after, const char *label);
/* The list of shards as text. `data` NULL: a new, empty index. INTERNAL: damaged. */
enum err shards_read(struct shards *s, struct arena *a, const char *data, size_t size, struct why *why);
enum err shards_write(const struct shards *s, struct buf *ret);
/* Sizes and digests of the whole index. */
struct shards_total {
    uint64_t packed, plain;
    unsigned char packed_sha256[32], plain_sha256[32];
    unsigned entries;
};
void shards_total(const struct shards *s, struct shards_total *ret);

#endif
