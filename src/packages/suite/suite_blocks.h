/* SPDX-License-Identifier: Apache-2.0 */
/* A member's index as blocks of entries, for suite_join.c.
 *
 * Unpacking, parsing and packing Debian's largest index takes seconds, and a group writes it again after each
 * upload. So that work is done once for each index of an upstream, and the blocks are cached as a derived
 * document (suite_joint.blocks). A block whose entries are all allowed is then only copied. Pure. */
#ifndef PACKAGES_SUITE_BLOCKS_H
#define PACKAGES_SUITE_BLOCKS_H

#include "src/packages/suite/suite_member.h"

struct suite_block {
    struct cursor entries; /* for suite_block_entry */
    const char *text;      /* of all entries */
    size_t size, read;     /* read: by suite_block_entry */
    const char *packed;    /* the text as a gzip member, unless packed_size is 0 */
    size_t packed_size;
};

/* Must not move while it is open. */
struct suite_blocks {
    unsigned damaged;  /* entries so far that clients could not read; they are in no block */
    struct why damage; /* of the first one */
    /* private */
    bool stored;
    struct input in;            /* if `stored` */
    struct suite_reader reader; /* otherwise */
    struct buf entries, text;
    struct why failure;
};
/* Only for an index that has entries. */
void suite_blocks_open(struct suite_blocks *b, const struct suite_joint *j, const struct suite_member *m,
                       unsigned part);
/* The block is valid until the next call. False: the end, or an error. */
bool suite_blocks_next(struct suite_blocks *b, struct suite_block *ret);
enum err suite_blocks_close(struct suite_blocks *b, struct why *why);

/* Reads the block's next entry. Of its downloads it gives only the path of the first, in `download`. */
bool suite_block_entry(struct suite_block *block, struct suite_entry *ret, struct suite_download *download);

#endif
