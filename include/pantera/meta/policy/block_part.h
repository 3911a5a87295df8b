/* SPDX-License-Identifier: Apache-2.0 */
/* A block reaches its subject under other names too. Each such name is a *part* of the block:
 *
 *   the block names        its parts
 *   tags of an image       the digests that the tags had when it was added, with their own platforms
 *   a deb, rpm or apk      the source package of that name, and so everything that was built from it
 *
 * A platform is an image's own unless an index that is not blocked lists it too.
 * A part is a row of `block` that is enforced like any other. It follows its block's reason, end and
 * exemptions, is removed with it, and is not listed by itself. Blocks from before 0.9.0 have no parts.
 * Threads: the reader's. */
#ifndef PANTERA_META_BLOCK_PART_H
#define PANTERA_META_BLOCK_PART_H

#include "pantera/meta/policy/block.h"

struct block_parts {
    struct block_subject *list; /* of a digest, `package` is the image's name, and `versions` is the tag */
    unsigned count;
    int64_t
        cached_ms; /* If a search found an image under a proxy's tag: when that was cached. Otherwise 0. */
};

/* The parts that a block has. */
struct block_parts block_parts_of(struct meta_reader *r, struct arena *a, const struct block *b);
/* The same, with those that it would have got on the day of its creation. */
struct block_parts block_parts_widened(struct meta_reader *r, struct arena *a, const struct block *b);
/* The parts that it would have if it were added now. A tag that a block in force already names keeps
 * the image that it had then, unless it was not stored then. */
struct block_parts block_parts_if_added(struct meta_reader *r, struct arena *a, const struct block *b,
                                        int64_t now_ms);
/* The images that its tags name now, each before its platforms. */
struct block_parts block_present_images(struct meta_reader *r, struct arena *a, const struct block *b);
/* True if somebody's block is in force and has no parts, although it would get some. */
bool block_is_narrow(struct meta_reader *r, struct arena *a, const struct block *b);
/* The ids of all such blocks, as a JSON array that the arena owns. */
json_t *blocks_narrow(struct meta_reader *r, struct arena *a);

struct tag_place {
    int64_t repo_id;
    const char *image;
};
struct tag_places {
    struct tag_place *list;
    unsigned count;
};
/* The repositories in which a block of an image applies, once for each name that the image has there. */
struct tag_places block_tag_places(struct meta_reader *r, struct arena *a, const struct block *b);

struct index_platform {
    const char *hex; /* its digest */
    bool is_shared;  /* with an index that is not blocked */
};
struct index_platforms {
    struct index_platform *list;
    unsigned count;
};
/* The platforms of the image with the digest `index`. The digests in the text `blocked` count as blocked. */
struct index_platforms index_platforms(struct meta_reader *r, struct arena *a, struct tag_place place,
                                       const char *index, const char *blocked, int64_t now_ms);

/* The kind of the parts that name the source packages of a format. NULL: the format has none. */
const char *block_source_kind(struct arena *a, const char *type);
/* Calls `each` for the blocks that reach the package `key` ("": any) of a repository through its source
 * package: once for each version that the repository has stored, and as if the block named that version. */
void blocks_of_binaries(struct meta_reader *r, int64_t repo_id, const char *type, const char *key,
                        void (*each)(const struct block *b, void *arg), void *arg);

struct txn;
/* For the operation that has stored the links of a content_file. If that is an index and a part of a block,
 * its platforms become parts too. */
void block_platforms_add(struct txn *t, int64_t file_id);

#endif
