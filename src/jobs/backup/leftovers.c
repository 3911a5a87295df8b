/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the *leftovers* of backups: files that have no manifest, because an attempt to write or to delete
 * the backup was interrupted. A backup that is still being written looks the same, so leftovers stay for
 * as long as a complete backup of their age would. */
#include <string.h>

#include "src/jobs/backup/backup.h"

/* The rest of a backup's name tells its cluster, and whether it is a base. */
enum { TIME_LENGTH = sizeof "2025-06-01T12-00-00Z" - 1 };

struct leftovers {
    const struct catalog *catalog;
    const char *limit;
};

static bool has_manifest(const struct catalog *c, const char *file, size_t name_length)
{
    for (size_t i = 0; i < c->count; i++)
        if (strncmp(c->entries[i].name, file, name_length) == 0)
            return true;
    return false;
}

static bool file_stays(const char *file, void *arg)
{
    const struct leftovers *l = arg;
    size_t length = strlen(l->limit);

    if (length <= TIME_LENGTH || strcspn(file, ".") != length ||
        strncmp(file + TIME_LENGTH, l->limit + TIME_LENGTH, length - TIME_LENGTH) != 0)
        return true;
    if (strcmp(file + length, ".db") != 0 && strcmp(file + length, ".objects") != 0)
        return true;
    return strncmp(file, l->limit, TIME_LENGTH) >= 0 || has_manifest(l->catalog, file, length);
}

enum err leftovers_delete(struct job *j, struct blob_store *s, const struct catalog *c, const char *limit,
                          struct why *why)
{
    return store_sift(j, s, BACKUPS, file_stays, &(struct leftovers){ c, limit }, why);
}
