/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the text of repodata.json as a stream, plain or packed with zstd, because a public channel
 * has hundreds of megabytes. Pure; pool threads. */
#ifndef FORMATS_CONDA_TEXT_H
#define FORMATS_CONDA_TEXT_H

#include "pantera/archive/stream.h"
#include "pantera/parse/span_stream.h"
#include "pantera/registry/document.h"

/* Must not move while it is open. */
struct repodata_reader {
    struct span_stream json; /* inside the outermost object */
    struct input in;
    const struct document_source *source;
    bool begun, ended; /* a key of that object was read; all were */
};
void repodata_open(struct repodata_reader *r, const struct document_source *s);
/* Moves to the value of a key of the outermost object, which the caller must then read to its end. Keys in
 * the order of the text need only one pass. False: there is no such key. */
bool repodata_find(struct repodata_reader *r, const char *key);
/* Reads the next key of the outermost object. */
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
