/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the sync flag, whose absence tells a restore that the shipper was failing (log.h). */
#include <stdio.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/jobs/backup/continuous/log.h"

static const char *flag_key(const char *cluster, char ret[64])
{
    snprintf(ret, 64, LOG_FOLDER "/%.8s.synced", cluster);
    return ret;
}

enum err sync_flag_get(struct job *j, struct blob_store *s, const char *cluster, bool *ret, struct why *why)
{
    struct blob_list names;
    char key[64];
    const char *name = path_file_name(flag_key(cluster, key));
    enum err e = store_list(j, s, LOG_FOLDER, &names, why);

    *ret = false;
    for (size_t i = 0; e == OK && i < names.count; i++)
        *ret |= strcmp(names.entries[i].name, name) == 0;
    blob_list_free(&names);
    return e;
}

/* Some storages refuse to replace an object, so this looks before it writes. */
enum err sync_flag_set(struct job *j, struct blob_store *s, bool is_synced, struct why *why)
{
    const char *cluster = cluster_name(j->worker.cluster);
    char key[64];
    bool exists;

    flag_key(cluster, key);
    if (!is_synced)
        return store_delete(j, s, key, why);
    enum err e = sync_flag_get(j, s, cluster, &exists, why);
    if (e == OK && !exists)
        e = store_write_urgent(j, s, key, "", 0, why);
    return e == ERR_CONFLICT ? OK : e; /* The last leader has written it meanwhile. */
}
