/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the text of repodata.json as a stream, plain or packed with zstd, because a public channel
 * has hundreds of megabytes. Pure; pool threads. */
#ifndef FORMATS_CONDA_TEXT_H
#define FORMATS_CONDA_TEXT_H

#include "pantera/archive/stream.h"
#include "pantera/parse/span_stream.h"
#include "src/formats/conda/conda.h"

/* Must not move while it is open. */
struct repodata_reader {
    struct span_stream json; /* inside the outermost object */
    /* Set it to an object to collect the keys that the reader passes and does not know. Each gets the text of
     * its value, or null if it must be left out. The caller owns it. */
    json_t *unknown;
    /* private */
    struct input in;
    const struct document_source *source;
    json_t *info;
    bool ended, is_in_v3;
    bool has_seen_all;             /* The text was read to its end once. */
    bool has_map[CONDA_MAP_COUNT]; /* as far as it was read */
};
void repodata_open(struct repodata_reader *r, const struct document_source *s);
/* Enters a map of records, which the caller must then read to its end. Maps in the order of the text need
 * only one pass. False: it has no records. */
bool repodata_enter(struct repodata_reader *r, const struct conda_map *map);
/* The value of "info", which the reader owns; or NULL. */
json_t *repodata_info(struct repodata_reader *r);
/* Reads on until `unknown` is complete. */
void repodata_see_all(struct repodata_reader *r);
/* Instead of the functions above: reads the next key of the outermost object. */
bool repodata_next(struct repodata_reader *r, struct span *ret_key);
/* Reads the rest and frees the reader. Returns an error of the text, or else `e`. */
enum err repodata_close(struct repodata_reader *r, enum err e, struct why *why);
/* Frees the reader without looking at the rest. */
void repodata_abandon(struct repodata_reader *r);
/* The value of info.base_url in the arena, or NULL. */
const char *repodata_base_url(struct repodata_reader *r, struct arena *a);

struct repodata_writer {
    struct buf *text; /* append to it */
    /* private */
    struct buf *ret, unpacked;
    struct spool *spool;
    struct archive_packer *packer;
};
void repodata_begin(struct repodata_writer *w, bool packed, struct buf *ret, struct spool *spool);
/* Appends `"KEY":VALUE`, after a comma unless it is the first member, and passes the text on. */
void repodata_member(struct repodata_writer *w, bool first, struct span key, struct span value);
enum err repodata_end(struct repodata_writer *w);

#endif
