/* SPDX-License-Identifier: Apache-2.0 */
/* One file of a project's page (PEP 691). Its fields point into the page's text, so that composing a page
 * copies them instead of parsing and writing them. Pure. */
#ifndef PYPI_PAGE_FILE_H
#define PYPI_PAGE_FILE_H

#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/parse/span.h"

/* A field is missing if it does not have the type that the PEP gives it. One such value would make uv reject
 * the whole page. */
struct page_file {
    const char *name;
    int64_t released_ms; /* 0: unknown */
    struct span whole, filename, url, hashes, requires_python, size, upload_time, yanked;
    struct span metadata;            /* true, or its hashes (PEP 658) */
    struct span version, provenance; /* only meaningful in our own documents (project.h) */
    bool has_unknown_keys;
};

/* `entry` comes from span_read. False: it has no name that can be used in a path. */
bool page_file_read(struct arena *a, struct span entry, struct page_file *ret);
bool page_file_knows(struct span key);
/* Whether an unknown field of a page or a file can be passed on. A URL could have a token, or lead to files
 * that no policy has checked, and a key with an escape could be another spelling of "url". */
bool page_field_is_harmless(struct span key, struct span value);

/* The folders between "/packages/" and the name in the upstream's URL, such as "ab/cd/0123/". A client finds
 * the file of a lock by replacing the URL's beginning, as uv's proxy indexes do. The beginning itself stays
 * hidden, because some upstreams have a token there. NULL: the URL has another form. */
const char *page_file_folders(struct arena *a, const struct page_file *file);

#endif
