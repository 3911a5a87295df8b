/* SPDX-License-Identifier: Apache-2.0 */
/* `panterad --restore` gives a single node its database back from its continuous backup.
 *
 *   start a new cluster in a scratch folder → run the usual restore there → move the node's database and log
 *   aside, and the restored database into their place
 *
 * So the node's database and log stay in place unless the restore has succeeded. */
#include "src/restore_node.h"

#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/client.h"
#include "pantera/cluster/key.h"
#include "pantera/jobs/own_restore.h"
#include "pantera/meta/scrub.h"
#include "src/config_apply.h"
#include "src/home_move.h"
#include "src/process.h"

#define SEE_MANUAL "see \"A damaged database\" in docs/operate/recovery.md"

enum { LEADER_WAIT_MS = 60000, POLL_INTERVAL_US = 10000, OPEN_FOLDERS_MAX = 8 };
enum { FREE_BYTES_MIN = 8 << 20 }; /* one segment of the scratch cluster's log */

static bool has_other_nodes(const struct config *config)
{
    return config->cluster_listen && config->peer_count > 1;
}

static bool home_has(const struct config *config, const char *name)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", config->home, name);
    return access(path, F_OK) == 0;
}

static struct {
    const struct config *config;
    char command_advice[PATH_MAX + 200];
} advertised;

/* The backup may begin while the node runs. */
static const char *damage_advice(void)
{
    return home_has(advertised.config, BACKUP_LOCATION_FILE)
               ? advertised.command_advice
               : "This node has no continuous backup; " SEE_MANUAL;
}

void restore_node_advertise(const struct config *config, const char *config_file)
{
    char path[PATH_MAX];

    if (has_other_nodes(config))
        return;
    bool has_file = config_file && realpath(config_file, path);
    advertised.config = config;
    snprintf(advertised.command_advice, sizeof advertised.command_advice,
             "To restore the continuous backup, stop this node and run `panterad %s%s%s--restore`",
             has_file ? "-f " : "", has_file ? path : "", has_file ? " " : "");
    meta_set_damage_advice(damage_advice);
}

void restore_node_refuse_loss(const struct config *config)
{
    if (has_other_nodes(config) || home_has(config, "node.json") || home_has(config, META_FILE) ||
        !home_has(config, CLUSTER_KEY_FILE) || !home_has(config, BACKUP_LOCATION_FILE))
        return;
    log_fatal("main",
              "'%s/" META_FILE "' is missing, although this folder has been used. %s. To start an empty "
              "registry instead, use an empty data folder",
              config->home, meta_damage_advice());
}

/* The node could not read the files that root creates. */
static enum err owner_become(const char *home, struct why *why)
{
    struct stat folder;

    if (stat(home, &folder) != 0)
        return fail(why, ERR_IO,
                    "cannot open the data folder '%.150s': %s. Pass the node's configuration with -f", home,
                    strerror(errno));
    if (geteuid() != 0 || folder.st_uid == 0)
        return OK;
    if (process_become(folder.st_uid, folder.st_gid))
        return OK;
    return fail(why, ERR_IO, "cannot become the owner of '%.150s': %s", home, strerror(errno));
}

static enum err node_check(const struct config *config, struct why *why)
{
    if (has_other_nodes(config))
        return fail(
            why, ERR_CONFLICT,
            "--restore is for a single node, but meta.cluster.peers lists others. Start this node with an "
            "empty data folder, and it fetches the database from them");
    enum err e = owner_become(config->home, why);
    if (e == OK && process_runs_in(config->home))
        return fail(why, ERR_CONFLICT, "this node is running. Stop it first");
    e = e ? e : process_claim(config->home, why);
    if (e == OK && !home_has(config, BACKUP_LOCATION_FILE))
        return fail(why, ERR_NOT_FOUND,
                    "'%.60s' has no continuous backup, because " BACKUP_LOCATION_FILE
                    " is missing. It is off while the registry is empty, until an upgrade from 0.8.0 has "
                    "finished, and if meta.backup.automatic is false",
                    config->home);
    return e;
}

/* The scratch cluster would fail too, but with errors that do not name the cause. */
static enum err needs_check(const struct config *config, struct why *why)
{
    struct statvfs volume;

    if (!home_has(config, CLUSTER_KEY_FILE) && !config->seal_key_file)
        return fail(why, ERR_NOT_FOUND,
                    "'%.150s/" CLUSTER_KEY_FILE "' is missing. Put your copy of the cluster key there",
                    config->home);
    if (statvfs(config->home, &volume) == 0 && volume.f_bavail * volume.f_frsize < FREE_BYTES_MIN)
        return fail(why, ERR_NO_SPACE,
                    "the volume of '%.150s' is full. Make room for a second database and its log",
                    config->home);
    return OK;
}

static int entry_remove(const char *path, const struct stat *entry, int type, struct FTW *walk)
{
    return remove(path);
}

static void scratch_remove(const char *path)
{
    (void)nftw(path, entry_remove, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

static enum err scratch_start(const struct cluster_options *o, struct cluster **ret, struct why *why)
{
    scratch_remove(o->data_dir); /* of an attempt that was killed */
    if (mkdir(o->data_dir, 0700) != 0)
        return fail(why, ERR_IO, "cannot create '%.150s': %s", o->data_dir, strerror(errno));
    enum err e = cluster_start(o, ret, why);
    for (uint64_t until_ms = clock_mono_ms() + LEADER_WAIT_MS;
         e == OK && !(cluster_is_leader(*ret) && cluster_current(*ret)); usleep(POLL_INTERVAL_US))
        if (clock_mono_ms() > until_ms)
            e = fail(why, ERR_IO, "cannot create a database in '%.150s'", o->data_dir);
    return e;
}

/* On success, `aside` has the node's old files. */
static enum err restore(const struct config *config, struct arena *a, const char *aside, json_t *progress,
                        struct why *why)
{
    const char *own_keys = arena_printf(a, "%s/" CLUSTER_KEY_FILE, config->home);
    bool has_lost_keys = !home_has(config, CLUSTER_KEY_FILE) && config->seal_key_file;
    struct cluster_options o = { .data_dir = arena_printf(a, "%s/restoring", config->home),
                                 .id = config->node_id,
                                 .seal_key_file = has_lost_keys ? config->seal_key_file : own_keys };
    struct cluster *scratch = NULL;
    enum err e = scratch_start(&o, &scratch, why);

    e = e ? e : own_restore_run(scratch, config, home_former_paths(a, config), progress, why);
    if (scratch)
        cluster_retire(scratch, 0);
    if (e == OK)
        cluster_replace_folder(scratch, config->home, aside);
    scratch_remove(o.data_dir);
    return e;
}

static int result_print(const json_t *progress, const char *aside)
{
    const json_t *text;
    size_t i;

    json_array_foreach (json_object_get(progress, "warnings"), i, text)
        printf("warning: %s\n", json_string_value(text));
    printf("restore point: %s\n", json_get_text(progress, "reached"));
    if (json_string_at(progress, "last_seen"))
        printf("the node last wrote to the backup's storage at %s\n", json_get_text(progress, "last_seen"));
    printf("The old database is in '%s'. Delete that folder once you are sure that nothing is missing.\n",
           aside);
    if (!json_string_at(progress, "losses")) {
        puts("restored: start the node now");
        return 0;
    }
    printf("partially restored: %s\nStart the node. Deletions and webhooks are paused until you run `pantera "
           "backup allow-deletions`.\n",
           json_get_text(progress, "losses"));
    return 1;
}

/* The service's environment may have secrets that this shell lacks, and that the restore does not need. */
static enum err config_read(const char *config_file, struct config **ret, struct why *why)
{
    return config_load(config_file, ret, why) == OK ? OK : config_load_offline(config_file, ret, why);
}

int restore_node(const char *config_file)
{
    struct why why = { "" };
    struct config *config;
    struct arena a;
    char time[32];

    process_prepare();
    enum err e = config_read(config_file, &config, &why);
    if (e != OK)
        fprintf(stderr, "panterad: %s\n", why_text(&why, e));
    if (e != OK || !config_apply(config))
        return 2;
    arena_init(&a);
    json_t *progress = json_in(&a, json_object());
    const char *aside =
        arena_printf(&a, "%s/damaged-%.19s", config->home, clock_rfc3339(clock_wall_ms(), time));
    e = cluster_check_library(&why);
    e = e ? e : node_check(config, &why);
    e = e ? e : needs_check(config, &why);
    if (e == OK) {
        process_limits(config->core_dumps);
        log_init(LOG_ERROR, 0);
        (void)client_proxies_prepare();
        log_start();
        work_pool_start(0);
        fprintf(stderr, "Restoring the database. This takes at least a few seconds.\n");
        e = restore(config, &a, aside, progress, &why);
        log_flush(1000);
    }
    if (e != OK)
        fprintf(stderr, "panterad: %s\nThe database was not replaced. For other ways, " SEE_MANUAL "\n",
                why_text(&why, e));
    int status = e == OK ? result_print(progress, aside) : 1;
    fflush(stdout);
    return status;
}
