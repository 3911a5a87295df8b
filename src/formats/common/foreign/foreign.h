/* SPDX-License-Identifier: Apache-2.0 */
/* The functions that foreign.def names, and their helpers. */
#ifndef FORMATS_FOREIGN_H
#define FORMATS_FOREIGN_H

#include "pantera/format/foreign.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/verbs.h"

typedef const char *foreign_path_fn(struct http_request *req, const struct repo *repo, const char *path);
foreign_path_fn cargo_foreign_path, deb_foreign_path, nuget_foreign_path, pypi_foreign_path, rpm_foreign_path;

typedef void foreign_names_fn(struct arena *a, const char *path, struct foreign_names *names);
foreign_names_fn file_foreign_names, maven_foreign_names, npm_foreign_names;

const char *maven_foreign_folder(struct arena *a, const char *group, const char *name);
extern const struct foreign_form maven_foreign_form;

/* For files that the other systems keep in any folder: returns PACKAGE/VERSION/FILE if the repository or a
 * hosted member has it, otherwise `path`, because proxies keep the paths of their upstream. Names of files
 * lack the epoch of a version, so the folder's name only has to end with `version`. */
const char *foreign_find(struct http_request *req, const struct repo *repo, const char *path,
                         const char *package, const char *version, const char *file);

#endif
