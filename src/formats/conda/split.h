/* SPDX-License-Identifier: Apache-2.0 */
/* Turns records into one document whose files are the shards, each named by its digest in hex, and their
 * list, CONDA_SHARD_LIST. Pure; for `compose`. */
#ifndef FORMATS_CONDA_SPLIT_H
#define FORMATS_CONDA_SPLIT_H

#include "src/formats/conda/conda.h"

struct conda_split { /* private */
    struct arena *arena;
    struct spool *spool;
    struct buf *out;
    enum err err;
    struct buf text, records; /* the records at hand, which are of one package */
    const char *package, *member;
    int64_t recent_from_ms;
    struct buf shard; /* scratch space */
    struct shard_visitor visitor;
    struct split_piece *pieces;
    size_t piece_count;
    struct document_file *files;
    unsigned file_count;
};

void conda_split_begin(struct conda_split *s, const struct document_request *q, struct buf *ret);
/* `member`: the repository that supplies the package. `file` and `json`: a pair of `map`, which was read into
 * `r`. `is_recent`: another node may have a list from before the build was listed. */
void conda_split_add(struct conda_split *s, const char *member, const struct conda_map *map, struct span file,
                     struct span json, const struct conda_record *r, bool is_recent);
/* Adds the packages to `list`, writes it, and frees the split. */
enum err conda_split_end(struct conda_split *s, struct shard_list *list, struct document_answer *answer);

#endif
