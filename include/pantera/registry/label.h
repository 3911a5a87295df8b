/* SPDX-License-Identifier: Apache-2.0 */
/* A *label* is the metadata inside a package's file that states its name and version, such as DESCRIPTION.
 * What:    some upstreams redirect a request for an old version to the current one. If no index has the
 *          file's digest, only its label shows that, so a proxy compares it with what was requested. A file
 *          whose label cannot be read is accepted.
 * Threads: any; pure. label_check belongs in the sandbox. */
#ifndef PANTERA_REGISTRY_LABEL_H
#define PANTERA_REGISTRY_LABEL_H

#include <jansson.h>

#include "pantera/meta/repositories/format.h"
#include "pantera/registry/response.h"

/* Returns the label as a new object, or NULL if it is malformed. A NUL follows the text. */
typedef json_t *label_read_fn(struct arena *a, const char *text, size_t size);

/* A format has a list of these, up to a row without `file`. The names of files are patterns of fnmatch(3). */
struct package_label {
    const char *file;   /* the package's path */
    const char *member; /* the label in that archive; NULL: the path of the first member is the label */
    label_read_fn *read;
    const char *name_key, *version_key; /* for json_get_nested */
    const char *inner;                  /* the archive in the file that has the member; or NULL */
};

/* The row for the file at `path`, or NULL. */
const struct package_label *label_find(const struct meta_format *format, const char *path);
/* UPSTREAM: the file is not the wanted package and version. */
enum err label_check(const struct meta_format *format, const struct response *r, struct why *why);

#endif
