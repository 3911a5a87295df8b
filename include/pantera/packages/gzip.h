/* SPDX-License-Identifier: Apache-2.0 */
/* Gzip members in memory. Members can be joined: the result is a gzip file of the
 * joined texts (RFC 1952 §2.2). Blocks: pool thread. */
#ifndef PANTERA_GZIP_H
#define PANTERA_GZIP_H

#include "pantera/base/buf.h"

/* Appends `data` as one member. The same bytes always give the same member. */
enum err gzip_pack(const void *data, size_t size, struct buf *ret);
/* The same in the form that Ruby calls Zlib (RFC 1950). */
enum err zlib_pack(const void *data, size_t size, struct buf *ret);
/* The same without compression, so the bytes depend on nothing but the text, which has up to 64 KiB, and the
 * comment in the member's header ("": none), which readers skip. */
void gzip_store(const char *text, const char *comment, struct buf *ret);
/* Unpacks one member that gzip_pack made. False: damaged, or over the limit of `ret`. */
bool gzip_unpack(const void *data, size_t size, struct buf *ret);
bool zlib_unpack(const void *data, size_t size, struct buf *ret); /* the same for zlib_pack */
/* Unpacks the first of several members, and returns its packed size. 0: as false above. */
size_t gzip_unpack_first(const void *data, size_t size, struct buf *ret);

#endif
