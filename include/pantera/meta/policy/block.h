/* SPDX-License-Identifier: Apache-2.0 */
/* Blocks: what this cluster serves to nobody, whether it is hosted, cached or
 * upstream. A block names a package and its versions, a file by its SHA-256, or an upstream.
 * Ops:     block.add {format, package, versions?, reason, until_ms?, exempt?: [repository], by?} → {id}
 *            or, instead of the first three, digest: hex or upstream: URL. `package` and `versions`
 *            are read by package_read (meta/policy/notation.h). until_ms 0: until somebody removes the block.
 *          block.change {id, reason?, until_ms?, exempt?}: changes what is given. NOT_FOUND.
 *            Both take campaigns?: [name]. block.add adds them and `campaign`; block.change replaces all.
 *          block.remove {id}. NOT_FOUND.
 *          block.feed {records: [{id, reason, modified_ms?, blocks: [{format, package, versions,
 * registry?}]}]}
 *            → {added, removed, invalid}: afterwards each record has exactly these blocks, whose ranges
 *            are plain. It skips and counts invalid ones, because one mistake in a public feed must not
 *            stop the rest.
 * Sources: `by` is a user's name, "feed:ID" or "indicator:ID" (meta/policy/threat.h); user names have no
 * colon.
 *          A source changes only its own blocks.
 *          An upstream's quarantine is a feed's block that applies only to its proxy. artifact.cache adds or
 *          removes it, if it has `quarantine`: {package, on, remote}. `remote` is a number that stands for
 *          the remote whose index says so.
 * Parts:   block.add also blocks the other names of its subject (block_part.h), and so does block.change with
 *          `widen`.
 * Lookups: by kind and key, which is the order of the table, so they cost the same with any number of
 *          blocks. GEN_BLOCK tells caches about changes.
 * Threads: the reader's. */
#ifndef PANTERA_META_BLOCK_H
#define PANTERA_META_BLOCK_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* The kinds of blocks that do not belong to a format (type_family in meta/repositories/format.h). */
#define BLOCK_DIGEST "digest"     /* key: SHA-256, 64 lower-case hex digits */
#define BLOCK_UPSTREAM "upstream" /* key: the beginning of URLs */

struct block {
    int64_t id, created_ms, until_ms; /* until_ms: COOLDOWN_FOREVER_MS if it does not end by itself */
    const char *kind, *key, *package, *versions, *reason, *by; /* by: or NULL */
    const char *exempt;                                        /* the ids of exempt repositories: ",3,7," */
};
bool block_exempts(const struct block *b, int64_t repo_id);
/* Feeds describe public registries. Attackers publish the names of companies' internal packages there, so a
 * feed's block must not apply to a hosted package of the same name. */
bool block_is_from_feed(const struct block *b);
/* The `remote` that has reported the quarantine. 0: the block is no quarantine. */
uint32_t block_quarantine_remote(const struct block *b);

/* Checks that a block of a package has the effect that its text suggests. BAD_REQUEST: releases up to 0.2.0
 * stored any text. */
enum err block_check(struct arena *a, const struct block *b, struct why *why);
/* The key whose generation (gen_block_hash) changes with the blocks of a package. */
uint64_t blocks_hash(struct arena *a, const char *type, const char *key);
/* True if a block of a package applies in a repository. */
bool block_applies(const struct block *b, int64_t repo_id, bool is_third_party);

/* What a block is about. */
struct block_subject {
    const char *kind, *key, *package, *versions;
    const char *exempt; /* as in struct block, for a new block of a feed; or NULL */
};
/* Reads it from arguments like those of block.add. The strings belong to `a` or `args`. BAD_REQUEST. */
enum err block_subject_read(struct arena *a, const json_t *args, struct block_subject *ret, struct why *why);

/* Calls `each` for the blocks of a key; key NULL: for all blocks of a kind. Also for blocks that have
 * ended. Strings are valid until `each` returns. */
void blocks_of(struct meta_reader *r, const char *kind, const char *key,
               void (*each)(const struct block *b, void *arg), void *arg);
/* The same for all keys that can block the package `key` in a repository: its stem, itself and its
 * synonym. */
void blocks_of_package(struct meta_reader *r, const char *type, const char *key, bool is_third_party,
                       void (*each)(const struct block *b, void *arg), void *arg);
/* The same for the blocks that people have added with exempt repositories. */
void blocks_with_exemptions(struct meta_reader *r, void (*each)(const struct block *b, void *arg), void *arg);
bool blocks_exist(struct meta_reader *r, const char *kind);

/* Lists the newest first, with the names of exempt repositories. Strings are the arena's. `search`: in
 * package, versions and reason; for blocks of feeds the whole name of the package or the record; NULL: all.
 * `id` 0: all. `feeds` false: without the blocks of feeds. */
struct block_row {
    struct block block;
    json_t *exempt;    /* an array of names, for the caller */
    json_t *campaigns; /* an array of names, the arena's */
};
void block_list(struct meta_reader *r, struct arena *a, int64_t id, const char *search, bool feeds,
                int64_t offset, int64_t limit, struct block_row **ret, unsigned *ret_count,
                int64_t *ret_total);

/* A quick filter: false if none of the package's newest `limit` files came from a blocked URL. */
bool blocks_may_match_upstream(struct meta_reader *r, int64_t repo_id, const char *package, unsigned limit);

#endif
