/* SPDX-License-Identifier: Apache-2.0 */
/* Computes a lost index again from the files of its repository.
 * What:      the engine replays the uploads of the stored files in memory, oldest first, with the format's
 *            own `inspect` and `change` (package.h) and with the date and owner of each file's row. It stores
 *            only the lost file. Indexes of a whole repository (suite.h) are written again from the lists of
 *            releases.
 * Not here:  noticing the loss and storing the result (mend.h); checking all objects (src/jobs).
 * Formats:   a format that has lists of releases, and accepts a file under its stored path, only sets
 *            `publish` and `loses` of its model (model.h).
 * Threads:   the functions of a package_model only use their arguments. `plan` runs on the loop, the others
 *            on a pool thread.
 *
 *     lost path → plan → rows → uploads → inspect, change (for each upload) → finish → one commit */
#ifndef PANTERA_REBUILD_H
#define PANTERA_REBUILD_H

#include "pantera/packages/model.h"
#include "pantera/registry/mend.h"

/* Where the facts of a lost file are. */
enum { REBUILD_FOLDERS = 3 };
struct rebuild_plan {
    const char *package; /* for the report; NULL: the file is about the whole repository */
    /* The engine reads the rows at and below these paths, and replays the files that are not hidden.
     * Without any, the lost file is deleted. */
    const char *folders[REBUILD_FOLDERS];
    const char *loses; /* what only the lost file knew: "yanks"; NULL: nothing */
};

/* A stored file as an upload. */
struct rebuild_upload {
    const struct stored_file *file;
    const char *path, *query; /* of the request */
    int64_t released_ms;
    const struct publish *kind;
};

struct rebuild { /* one rebuild, as a format sees it */
    struct arena arena;
    const json_t *config; /* the repository's: {"type", "storage", ...} */
    struct stored_file lost;
    struct rebuild_plan plan;
    struct stored_file *files; /* in the plan's folders, hidden ones too; oldest first */
    unsigned file_count;
};
/* For package_model.uploads: replays `upload`. Its strings must be constants or the arena's. */
void rebuild_add(struct rebuild *r, const struct rebuild_upload *upload);
/* The row among r->files, or NULL. */
const struct stored_file *rebuild_file(const struct rebuild *r, const char *path);
/* Adds a sentence to the report. */
void rebuild_note(struct rebuild *r, const char *format, ...) PRINTF_LIKE(2, 3);

/* The plan for a list of releases, and for a hidden file in the folder of a release (upload_add). */
bool rebuild_plan_releases(struct rebuild *r);
bool rebuild_plan_nothing(struct rebuild *r); /* for a format that derives no files */
/* The text of the lost path between `before` and `after`; NULL: the path has another form. */
const char *rebuild_between(struct rebuild *r, const char *before, const char *after);

/* for registry_set_rebuild */
registry_rebuild_fn package_rebuild;
registry_relist_fn package_relist;

#endif
