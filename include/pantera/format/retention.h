/* SPDX-License-Identifier: Apache-2.0 */
/* What a format tells retention about the files of a hosted repository.
 * What:     facts only: which names lead to a version, and which files belong to or need other files.
 * Not here: the decision, which src/jobs/retention/verdict.c makes for all formats; the rules
 * (meta/artifacts/retention.h).
 * Names:    a name is a way in which clients reach a version without knowing its number: a tag, a suite, a
 *           platform. Of all versions with the same name, the newest stays. A name is written as the reason
 *           that users read: "the newest version for linux_amd64".
 * Threads:  any. All functions are pure, and their strings are constants or the arena's. */
#ifndef PANTERA_FORMAT_RETENTION_H
#define PANTERA_FORMAT_RETENTION_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

/* What the path of a file says. NULL in any member: it does not apply. */
struct retention_role {
    /* The version has several builds, which the rules thin out. Later builds sort higher by strverscmp. */
    const char *build;
    /* A name of the file's version or, if the file has a build, of that build within its version. */
    const char *name;
    const char *name_needs; /* the name counts only while the file with this path exists */
    /* The file is a companion, such as a signature, of the file with this path. A companion does not count as
     * a version, and stays as long as that file does. */
    const char *belongs_to;
    /* The files below this folder were made from the version. Their changes and downloads count for the
     * version, and they are deleted with it. */
    const char *derived;
    /* Clients see the file's version only while the file with this path exists. Without that file, the
     * version does not count as newer than others, and has no name. */
    const char *completed_by;
};

struct retention_kind { /* static const; every member can be NULL */
    void (*role)(struct arena *a, const char *path, struct retention_role *ret);
    /* The path of the document that has the names of a package's versions, and its reader, which calls
     * retention_name for each name of each version. */
    const char *(*document)(struct arena *a, const char *package);
    enum err (*names)(struct arena *a, const char *data, size_t size, json_t *names, struct why *why);
    /* Files whose path ends in `linking` can make a version useless without another one. `links` appends
     * keys to two arrays: a version stays while a file that stays needs a key that the version offers. The
     * first offered key stands for this very file, the others for its version as a whole. An error means
     * that the file might need anything; `offers` then has all that the file might offer. */
    const char *linking;
    enum err (*links)(struct arena *a, const char *path, const char *data, size_t size, json_t *needs,
                      json_t *offers, struct why *why);
};

static inline void retention_name(json_t *names, const char *name, const char *version)
{
    json_array_append_new(names, json_pack("[s, s]", name, version));
}

#endif
