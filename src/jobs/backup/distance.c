/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether one failure could destroy both a backup and what it protects. */
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "pantera/base/json.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/store_objects.h"
#include "src/jobs/backup/backup.h"

static bool are_on_one_volume(const char *path, const char *other)
{
    struct stat a, b;

    return stat(path, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev;
}

/* Memory, or the layers of a container. */
static bool volume_is_temporary(const char *path)
{
    struct statfs volume;

    return statfs(path, &volume) == 0 &&
           (volume.f_type == TMPFS_MAGIC || volume.f_type == OVERLAYFS_SUPER_MAGIC);
}

/* The prefix does not count. Google Cloud offers one bucket under two types, with different endpoints. */
static bool are_in_one_place(const json_t *config, const json_t *other)
{
    static const char *const names[] = { "bucket", "account", "container" };
    const char *path = json_string_at(config, "path"), *other_path = json_string_at(other, "path");

    if (path || other_path)
        return path && other_path && are_on_one_volume(path, other_path);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(json_get_text(config, names[i]), json_get_text(other, names[i])) != 0)
            return false;
    return strcmp(json_get_text(config, "endpoint"), json_get_text(other, "endpoint")) == 0 ||
           strcmp(json_get_text(config, "type"), json_get_text(other, "type")) != 0;
}

static const json_t *config_of(struct job *j, const char *store)
{
    struct alias_row row;

    if (alias_of_store(j->worker.reader, &j->arena, store, &row) != OK)
        return NULL;
    return json_in(&j->arena, json_loads(row.config, 0, NULL));
}

const char *backup_location_risk(struct job *j, const char *storage)
{
    struct meta_reader *r = j->worker.reader;
    const json_t *config = config_of(j, storage);
    const char *path = json_string_at(config, "path"), **stores;
    unsigned count;

    if (path && are_on_one_volume(path, cluster_data_dir(j->worker.cluster)))
        return "is on the same volume as the database";
    alias_stores(r, &j->arena, &stores, &count);
    for (unsigned i = 0; i < count; i++)
        if ((store_has_objects(r, stores[i]) || storage_is_named(r, stores[i])) &&
            are_in_one_place(config, config_of(j, stores[i])))
            return arena_printf(&j->arena, "is %s as the files in '%s'",
                                path ? "on the same volume" : "in the same bucket", stores[i]);
    return path && volume_is_temporary(path) ? "is on a temporary file system" : NULL;
}
