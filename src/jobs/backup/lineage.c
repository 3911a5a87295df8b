/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which backups belong to this registry: those of this cluster, and those of the clusters that it has
 * replaced. A restored cluster may also be a fork that runs beside the original, so an earlier cluster counts
 * as replaced only if it has written no ownership marker to the storage since this one took over. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/setting.h"
#include "pantera/registry/owner.h"
#include "src/jobs/backup/continuous/log.h"

/* A cluster that ran until the takeover gets the time to write its next marker. */
static enum err cluster_is_replaced(struct job *j, struct blob_store *s, const char *cluster, bool *ret,
                                    struct why *why)
{
    int64_t takeover_ms = setting_updated_ms(j->worker.reader, TAKEOVER_SETTING), marker_ms;
    int64_t silence_ms = marker_silence_ms(MARKER_INTERVAL_MAX_S);
    enum err e = last_marker_time(j, s, cluster, takeover_ms, &marker_ms, why);
    int64_t wait_ms = marker_ms + silence_ms - clock_wall_ms();

    if (e == OK && marker_ms <= takeover_ms && wait_ms > 0) {
        job_pause(j, (unsigned)(wait_ms < silence_ms ? wait_ms : silence_ms));
        e = last_marker_time(j, s, cluster, takeover_ms, &marker_ms, why);
    }
    *ret = e == OK && marker_ms <= takeover_ms;
    return e;
}

/* A folder of objects passes from one cluster to the next, so it also reveals the earlier generations. */
static bool is_of_ancestor(struct job *j, const struct catalog *c, const struct backup_entry *b)
{
    if (json_has_text(setting_now(j->worker.reader, PREDECESSORS_SETTING), b->cluster))
        return true;
    for (const struct backup_entry *later = b + 1; later < c->entries + c->count; later++)
        if (later->is_ours && strcmp(later->folder, b->folder) == 0)
            return true;
    return false;
}

enum err lineage_mark(struct job *j, struct blob_store *s, struct catalog *c, struct why *why)
{
    struct meta_reader *r = j->worker.reader;
    /* The previous release looks for the objects of a backup in its cluster's own folder. */
    bool inherits = takeover_get(r).id && !cluster_may_be_copy(r) && meta_job_available(r, "backup_setup");
    json_t *replaced = json_in(&j->arena, json_object()); /* by cluster */
    enum err e = OK;

    for (size_t i = c->count; e == OK && i--;) {
        struct backup_entry *b = &c->entries[i];
        b->is_ours = !b->is_base && is_this_cluster(j, b->cluster);
        if (b->is_ours || b->is_base || !inherits || !is_of_ancestor(j, c, b))
            continue;
        b->is_ours = json_flag_at(replaced, b->cluster);
        if (!json_object_get(replaced, b->cluster))
            e = cluster_is_replaced(j, s, b->cluster, &b->is_ours, why);
        json_object_set_new(replaced, b->cluster, json_boolean(b->is_ours));
    }
    return e;
}

bool folder_is_ours(const struct catalog *c, const char *folder)
{
    for (const struct backup_entry *b = c->entries; b < c->entries + c->count; b++)
        if (!b->is_base && !b->is_ours && strcmp(b->folder, folder) == 0)
            return false;
    return true;
}

const char *lineage_folder(const struct job *j, const struct catalog *c)
{
    for (size_t i = c->count; i--;) {
        const struct backup_entry *b = &c->entries[i];
        if (b->is_ours && b->manifest && !b->metadata_only && folder_is_ours(c, b->folder))
            return b->folder;
    }
    return cluster_name(j->worker.cluster);
}
