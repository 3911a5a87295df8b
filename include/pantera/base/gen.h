/* SPDX-License-Identifier: Apache-2.0 */
/* Generations: counters that tell a cache whether its entries are still current.
 * What:   after each change the cluster thread increments the counters of the changed rows, when
 *         the replica has the change and before this node confirms it. To fill a cache entry, read
 *         the counters first, then the replica, and keep both. The entry may be used while the
 *         counters are the same and the lease is valid (cluster_current). If a counter differs,
 *         read the replica again.
 *         Readers see a change some time before its commit returns. So the counters are held during the
 *         commit: each look then gives a new value, and no cache can contradict the replica.
 * Thread: any. */
#ifndef PANTERA_GEN_H
#define PANTERA_GEN_H

#include <stdint.h>

enum gen_kind {
    /* kind          hash for gen_get               what has changed */
    GEN_USER,     /* of the user's name             the user, its roles, tokens, second factor */
    GEN_POLICY,   /* 0                              implied roles, settings, keys, providers, exceptions */
    GEN_REPO,     /* 0                              repositories, storage aliases and waivers */
    GEN_ARTIFACT, /* gen_artifact_hash(repo, path)  the artifact at a path */
    GEN_BLOB,     /* 0                              an object was found to be bad, or was replaced */
    GEN_UPSTREAM, /* as GEN_ARTIFACT                what a proxy knows about the path */
    GEN_CLAIM,    /* as GEN_ARTIFACT                which node fetches the path; who owns it; "": any path */
    GEN_PURGE,    /* the repository's id            a purge; a proxy forgot a miss, or a group an owner */
    GEN_COOLDOWN, /* gen_artifact_hash(repo, key)   blocks and decisions of a package; "": of any package */
    GEN_QUEUE,    /* the repository's id            packages that its indexes do not show yet */
    GEN_BLOCK,    /* gen_block_hash(kind, key)      blocks of a key; key "": of a whole kind */
    GEN_FOLDER, /* as GEN_ARTIFACT                any artifact below a folder, at any depth; a retired name */
    GEN_PACKAGE,  /* gen_package_hash(repo, name)   the visible files of a package; "": of any package */
    GEN_USE,      /* of the family's name           the set of versions that were downloaded */
    GEN_CONTENTS, /* 0                             the contents of any file, a scan, an advisory or a block */
    GEN_COMMIT,   /* 0                              any row */
    GEN_KINDS
};
#define GEN_BUCKETS 4096

uint64_t gen_get(enum gen_kind kind, uint64_t hash);
void gen_bump(enum gen_kind kind, uint64_t hash);
void gen_bump_all(void); /* after the whole replica was replaced */

/* For an entry that depends on many counters: their numbers, and the sum of their values. */
uint16_t gen_number(enum gen_kind kind, uint64_t hash);
uint64_t gen_sum(const uint16_t *numbers, unsigned count);

struct gen_held { /* begins zeroed */
    unsigned count;
    uint16_t counters[GEN_KINDS * GEN_BUCKETS];
};
void gen_hold(struct gen_held *h, enum gen_kind kind, uint64_t hash); /* before the commit */
void gen_hold_all(struct gen_held *h);
void gen_release(struct gen_held *h); /* after it: bumps all that are held */

uint64_t gen_artifact_hash(int64_t repo_id, const char *path);
uint64_t gen_package_hash(int64_t repo_id, const char *name); /* the same for all spellings of a name */
uint64_t gen_block_hash(const char *kind, const char *key);

#endif
