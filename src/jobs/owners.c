/* SPDX-License-Identifier: Apache-2.0 */
/* Lets jobs wait for the proof of ownership, and read the markers of other clusters. */
#include "src/jobs/owners.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/repositories/alias.h"
#include "src/jobs/backup/backup.h"

enum { ASK_EVERY_MS = 100 };

enum err owner_await(struct job *j, const char *storage, enum claim_subject subject, struct why *why)
{
    for (;;) {
        enum err e = owner_check(&j->worker, storage, subject, why);
        if (e != ERR_AGAIN)
            return e;
        job_pause(j, ASK_EVERY_MS);
        e = job_step(j, why);
        if (e != OK)
            return e;
    }
}

json_t *claim_ids(struct job *j, struct meta_reader *metadata, const char *cluster,
                  enum claim_subject subject)
{
    json_t *ids = json_in(&j->arena, json_array());
    const char **stores;
    unsigned count;

    alias_stores(metadata, &j->arena, &stores, &count);
    for (unsigned i = 0; i < count; i++) {
        struct storage_claim claim;
        char id[CLAIM_ID_SIZE];
        (void)storage_claim_get(metadata, stores[i], subject, &claim);
        claim_id(&claim, cluster, id);
        json_array_append_new(ids, json_string(id));
    }
    return ids;
}

enum err marker_newest(struct job *j, struct blob_store *s, const json_t *ids, const char *after,
                       char name[MARKER_NAME_SIZE], struct why *why)
{
    struct blob_list names;
    struct marker m;
    enum err e = store_list_after(j, s, MARKER_FOLDER, after, &names, why);

    for (size_t i = 0; e == OK && i < names.count; i++)
        if (marker_read(names.entries[i].name, &m) && json_has_text(ids, m.claim))
            memcpy(name, names.entries[i].name, MARKER_NAME_SIZE);
    blob_list_free(&names);
    return e;
}

enum err owner_refuse_shared(struct job *j, struct blob_store *s, struct why *why)
{
    const json_t *ours = claim_ids(j, j->worker.reader, cluster_name(j->worker.cluster), CLAIM_ARTIFACTS);
    struct blob_list names;
    struct marker m;
    enum err e = store_list(j, s, MARKER_FOLDER, &names, why);

    for (size_t i = 0; e == OK && i < names.count; i++)
        if (marker_read(names.entries[i].name, &m) && marker_subject(&m) == CLAIM_ARTIFACTS &&
            !json_has_text(ours, m.claim) && !is_this_cluster(j, m.cluster))
            e = fail(why, ERR_CONFLICT,
                     "cluster %s also has objects in this storage, and they would be treated as "
                     "unreferenced. If they are no longer needed, delete '" MARKER_FOLDER "/*-%s-*' first",
                     m.cluster, m.claim);
    blob_list_free(&names);
    return e;
}
