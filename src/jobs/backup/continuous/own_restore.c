/* SPDX-License-Identifier: Apache-2.0 */
/* Notes where a node's continuous backup is, and restores it from there (pantera/jobs/own_restore.h). */
#include "pantera/jobs/own_restore.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/local_path.h"
#include "pantera/base/log.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/secret.h"
#include "src/jobs/backup/continuous/log.h"

/* --- while the node runs --- */

static bool note_write(struct arena *a, const char *path, const json_t *note)
{
    const char *partial = arena_printf(a, "%s.new", path);
    int fd = open(partial, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0)
        return false;
    bool is_written =
        json_dumpfd(note, fd, JSON_COMPACT) == 0 && fsync(fd) == 0 && rename(partial, path) == 0;
    close(fd);
    return is_written;
}

void backup_location_note(struct job *j, const char *storage)
{
    struct alias_row *rows;
    struct arena a;
    unsigned count;

    arena_init(&a);
    const char *path = arena_printf(&a, "%s/" BACKUP_LOCATION_FILE, cluster_data_dir(j->worker.cluster));
    json_t *locations = json_object();
    alias_list(j->worker.reader, &a, 0, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        json_object_set_new(locations, rows[i].name, json_loads(rows[i].config, 0, NULL));
    json_t *note = json_in(&a, json_pack("{s:s, s:o}", "storage", storage, "locations", locations));
    if (!json_equal(note, json_in(&a, json_load_file(path, 0, NULL))) && !note_write(&a, path, note))
        log_warn("jobs", "cannot write '%s', which `panterad --restore` needs: %s", path, strerror(errno));
    arena_release(&a);
}

/* --- after the damage --- */

void own_location_follow(struct job *j, json_t *config)
{
    const char *path = json_string_at(config, "path");
    const json_t *home;
    size_t i;

    if (!path || job_has_row(j))
        return;
    json_array_foreach (json_object_get(j->args, "former_homes"), i, home) {
        const char *place = local_path_below(&j->arena, path, json_string_value(home));
        const char *moved = place ? local_path_join(&j->arena, j->worker.config->home, place) : NULL;
        if (moved && access(moved, F_OK) == 0) {
            json_object_set_new(config, "path", json_string(moved));
            return;
        }
    }
}

static enum err locations_define(struct job *j, json_t *locations, struct why *why)
{
    const char *name;
    json_t *config;

    json_object_foreach (locations, name, config) {
        own_location_follow(j, config);
        enum err e = secrets_unseal(&j->arena, cluster_seal_key(j->worker.cluster),
                                    alias_aad(&j->arena, name), config, why);
        e = e ? e
              : job_propose(j, "alias.put", json_pack("{s:s, s:O}", "name", name, "config", config), NULL,
                            why);
        if (e != OK)
            return e;
    }
    return OK;
}

static enum err restore_from_note(struct job *j, json_t *former_homes, struct why *why)
{
    const char *path = arena_printf(&j->arena, "%s/" BACKUP_LOCATION_FILE, j->worker.config->home);
    json_t *note = json_in(&j->arena, json_load_file(path, 0, NULL));
    const char *storage = json_string_at(note, "storage");
    struct why cause = { "" };

    if (!storage)
        return fail(why, ERR_NOT_FOUND, "'%.150s' is damaged", path);
    j->args = json_in(&j->arena, json_pack("{s:s, s:b, s:O}", "storage", storage, "keep_storages", true,
                                           "former_homes", former_homes));
    json_t *locations = json_object_get(note, "locations");
    enum err e = locations_define(j, locations, &cause);
    e = e ? e : job_restore(j, &cause);
    if (e == OK)
        return OK;
    const char *folder = json_string_at(json_object_get(locations, storage), "path");
    if (folder && e == ERR_NOT_FOUND && !json_object_get(j->progress, "backup"))
        return fail(why, e, "storage '%.40s' in '%.100s': %s", storage, folder, why_text(&cause, e));
    return fail(why, e, "storage '%.40s': %s", storage, why_text(&cause, e));
}

enum err own_restore_run(struct cluster *scratch, const struct config *config, json_t *former_homes,
                         json_t *progress, struct why *why)
{
    /* The id is for the row that the restored database gets. */
    struct job j = {
        .worker = { .config = config, .cluster = scratch }, .id = 1, .kind = "restore", .progress = progress
    };

    arena_init(&j.arena);
    loop_init(&j.worker.loop, "job", -1);
    j.worker.client = client_new(&j.worker.loop);
    j.worker.reader = meta_reader_open(cluster_data_dir(scratch), why);
    enum err e = j.worker.reader ? restore_from_note(&j, former_homes, why) : ERR_IO;
    client_free(j.worker.client);
    meta_reader_close(j.worker.reader);
    loop_release(&j.worker.loop);
    arena_release(&j.arena);
    return e;
}
