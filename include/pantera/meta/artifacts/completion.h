/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether a release is complete. Some clients send a release in several requests, and can break off.
 * The files of an incomplete release are readable, but nothing may offer, count or choose the release.
 * Words:   a release is a version, or one build of a version that has builds. It has the files whose paths
 *          begin with its prefix (file_identity.release_prefix). A version is complete if one of its
 *          releases is.
 * Writes:  the leader updates the state and announces the release (storage/meta/artifacts/arrival.c).
 * Threads: the reader's. */
#ifndef PANTERA_META_COMPLETION_H
#define PANTERA_META_COMPLETION_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* What an uploaded file contributes to its release. The numbers are stored. */
enum release_part {
    PART_MAIN = 0,       /* enough for a release, such as a jar or a parent POM */
    PART_SUPPLEMENT = 3, /* never enough, such as sources, a signature or the POM of a jar */
    RELEASE_PARTS
};

/* True unless the file `path` belongs to an incomplete release. A proxy has only complete releases. */
bool release_is_complete(struct meta_reader *r, int64_t repo_id, const char *type, const char *path);
/* True if a visible file below `folder` belongs to a complete release. */
bool folder_has_complete_release(struct meta_reader *r, int64_t repo_id, const char *type,
                                 const char *folder);
/* False if no upload below `folder` is unfinished. One seek, so it saves a question about each file. */
bool folder_has_open_uploads(struct meta_reader *r, int64_t repo_id, const char *folder);
/* When the last file of the build with this prefix was first uploaded. A promotion keeps that time. */
int64_t build_arrival_ms(struct meta_reader *r, int64_t repo_id, const char *prefix);

struct incomplete_release {
    const char *prefix, *version;
    bool has_content; /* the files would be enough, but their client has not finished */
};
/* Lists the incomplete releases with the prefix FOLDER/VERSION/, most recently changed first. */
unsigned incomplete_releases(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder,
                             unsigned limit, struct incomplete_release *ret);

#endif
