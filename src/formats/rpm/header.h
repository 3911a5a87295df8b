/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/header.h: reads the headers of an rpm package (RPM reference manual, "RPM V4 Package
 * format"). A package is a lead, a header with signatures, a header that describes it, and the files. Each
 * header has an index of tags, and a store with their values; all numbers are big-endian.
 * Not here: what the tags mean.
 * Pure. No package can make these functions read outside its bytes. */
#ifndef FORMATS_RPM_HEADER_H
#define FORMATS_RPM_HEADER_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/err.h"

struct rpm_header {
    const unsigned char *index, *store; /* `index` has 16 bytes for each tag */
    size_t tags, size;                  /* size: bytes of the store */
};

struct rpm_headers {
    struct rpm_header signature, main;
    size_t begin, end; /* offsets of `main` in the package */
};

/* `data`: the package's first bytes. *ret_need: how many the function needs next; AGAIN: that is more than
 * `size`. BAD_REQUEST: not an rpm package. */
enum err rpm_headers_read(const void *data, size_t size, struct rpm_headers *ret, size_t *ret_need,
                          struct why *why);

/* The values of one tag: texts or numbers. */
struct rpm_values {
    unsigned type, count;
    const unsigned char *at, *end;
};
struct rpm_values rpm_find(const struct rpm_header *h, unsigned tag); /* count 0: the tag is not there */
/* The next text; NULL: there are no more. */
const char *rpm_next(struct rpm_values *v);
uint64_t rpm_number(const struct rpm_values *v, unsigned i); /* 0 if value i is missing */

#endif
