/* SPDX-License-Identifier: Apache-2.0 */
/* How Nexus and Artifactory name a format and its files, for the dialects that stand in for them.
 * Not here:  permissions and rules. A translated path goes to the format like any other path.
 * Threads:   `path` runs on the worker's loop; everything else is pure.
 * Ownership: texts belong to the arena or to the arguments. */
#ifndef PANTERA_FORMAT_FOREIGN_H
#define PANTERA_FORMAT_FOREIGN_H

#include <jansson.h>
#include <stddef.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

struct http_request;
struct repo;

/* The coordinates of a file in Nexus. Those that do not apply are "". */
struct foreign_names {
    const char *group, *name, *version;
    const char *base_version, *extension, *classifier;
    bool is_prerelease;
};

/* A parameter of Nexus' searches that only one format has. */
struct foreign_parameter {
    const char *name;
    size_t member; /* of struct foreign_names */
};

/* For a format whose uploads by a form name coordinates instead of paths. `fields`: the form's texts. */
struct foreign_form {
    const char *descriptor; /* the extension of the file that has the coordinates too */
    const char *generate;   /* the field that asks the server to make that file */
    /* Adds the descriptor's coordinates to an empty object. BAD_REQUEST. */
    enum err (*read)(const char *data, size_t size, json_t *ret_fields, struct why *why);
    const char *(*make)(struct arena *a, const json_t *fields);
    /* BAD_REQUEST names the coordinate that is missing. */
    enum err (*place)(struct arena *a, const json_t *fields, const char *classifier, const char *extension,
                      const char **ret_path, struct why *why);
};

struct foreign_format {                       /* every member is optional */
    const char *format, *nexus, *artifactory; /* its names */
    const char *apis[2]; /* what stands between "api/" and the repository in Artifactory */
    /* Our path for what the other systems have at `path`; `path` itself if they agree. */
    const char *(*path)(struct http_request *req, const struct repo *repo, const char *path);
    bool has_other_urls; /* our protocol does not download files by their stored paths */
    /* The endings of files that Artifactory takes by a PUT of any path, while our protocol does not. */
    const char *plain_uploads[3];
    /* Properties of an upload to Artifactory that are parameters of our upload: {property, parameter}. */
    const char *upload_parameters[2][2];
    /* Corrects `names`, which has the package and the version of the file `path`. */
    void (*names)(struct arena *a, const char *path, struct foreign_names *names);
    struct foreign_parameter parameters[5];
    /* The text with which the paths of a group's packages begin. `name` can be "". */
    const char *(*folder)(struct arena *a, const char *group, const char *name);
    const struct foreign_form *form;
};

const struct foreign_format *format_foreign(const char *format); /* never NULL */
const struct foreign_format *format_foreign_at(size_t i);        /* NULL after the last one */

#endif
