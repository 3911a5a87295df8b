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

/* A bucket can have several endpoints, and two services can have buckets of one name. So this looks for the
 * backup through the other location's endpoint. */
static bool backup_is_visible(struct job *j, const char *backup, const json_t *config, const json_t *other)
{
    struct worker *w = &j->worker;
    struct blob_store_options options = { .loop = &w->loop, .client = w->client };
    json_t *probe = json_in(&j->arena, json_deep_copy(other));
    struct blob_store *store = NULL;
    struct blob_list files = { .count = 0 };
    struct why ignored;

    json_object_del(probe, "prefix");
    if (json_object_get(config, "prefix"))
        json_object_set(probe, "prefix", json_object_get(config, "prefix"));
    bool is_visible = blob_store_open(&options, probe, &store, &ignored) == OK &&
                      store_list_page(j, store, BACKUPS, backup, &files, &ignored) == OK &&
                      listed_size(&files, arena_printf(&j->arena, "%s.json", backup)) >= 0;
    blob_list_free(&files);
    blob_store_close(store);
    return is_visible;
}

/* The prefix does not count. */
static bool are_in_one_place(struct job *j, const char *backup, const json_t *config, const json_t *other)
{
    static const char *const names[] = { "bucket", "account", "container" };
    const char *path = json_string_at(config, "path"), *other_path = json_string_at(other, "path");

    if (path || other_path)
        return path && other_path && are_on_one_volume(path, other_path);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(json_get_text(config, names[i]), json_get_text(other, names[i])) != 0)
            return false;
    return strcmp(json_get_text(config, "endpoint"), json_get_text(other, "endpoint")) == 0 ||
           backup_is_visible(j, backup, config, other);
}

static const json_t *config_of(struct job *j, const char *store)
{
    return json_in(&j->arena,
                   alias_config_open(j->worker.reader, cluster_seal_key(j->worker.cluster), store));
}

const char *backup_location_risk(struct job *j, const char *storage, const char *backup)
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
            are_in_one_place(j, backup, config, config_of(j, stores[i])))
            return arena_printf(&j->arena, "is %s as the files in '%s'",
                                path ? "on the same volume" : "in the same bucket", stores[i]);
    return path && volume_is_temporary(path) ? "is on a temporary file system" : NULL;
}
