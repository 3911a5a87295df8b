/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, finds and deletes the "lines" of the continuous backup, which are sequences of log entries without
 * a gap (log.h). Also decides which cluster's log a storage holds. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/setting.h"
#include "pantera/registry/owner.h"
#include "src/jobs/backup/continuous/log.h"

const char *line_folder(const struct line *l, char ret[64])
{
    snprintf(ret, 64, LOG_FOLDER "/%06u-%s", l->number, l->cluster);
    return ret;
}

static const char *line_key(const struct line *l, char ret[96])
{
    snprintf(ret, 96, LOG_FOLDER "/%06u-%s-%u-%" PRIu64 "-%" PRId64 ".line", l->number, l->cluster,
             l->recoveries, l->after, l->begun_ms);
    return ret;
}

uint64_t name_number(const char *name, unsigned field)
{
    for (; field && strchr(name, '-'); field--)
        name = strchr(name, '-') + 1;
    return field ? 0 : strtoull(name, NULL, 10);
}

/* A name is ours if its values give the same name again. */
static bool line_read(const char *name, struct line *ret)
{
    const char *dash = strchr(name, '-');
    char key[96];

    *ret = (struct line){ .number = (unsigned)name_number(name, 0),
                          .recoveries = (unsigned)name_number(name, 2),
                          .after = name_number(name, 3),
                          .begun_ms = (int64_t)name_number(name, 4) };
    snprintf(ret->cluster, sizeof ret->cluster, "%.8s", dash ? dash + 1 : "");
    return strcmp(path_file_name(line_key(ret, key)), name) == 0;
}

struct line line_of_base(const struct backup_entry *base)
{
    struct line l = { .number = base->line };

    memcpy(l.cluster, base->cluster, sizeof l.cluster);
    return l;
}

enum err lines_load(struct job *j, struct blob_store *s, struct lines *ret, struct why *why)
{
    struct blob_list names;
    enum err e = store_list(j, s, LOG_FOLDER, &names, why);

    *ret = (struct lines){ .all = calloc(names.count + 1, sizeof *ret->all) };
    check(ret->all != NULL);
    for (size_t i = 0; e == OK && i < names.count; i++)
        if (line_read(names.entries[i].name, &ret->all[ret->count]))
            ret->count++;
    blob_list_free(&names);
    return e;
}

bool lines_have_cluster(const struct lines *lines, const char *cluster)
{
    for (size_t i = 0; i < lines->count; i++)
        if (strcmp(lines->all[i].cluster, cluster) == 0)
            return true;
    return false;
}

enum err line_newest(struct job *j, struct blob_store *s, struct line *ret, struct why *why)
{
    struct lines lines;
    enum err e = lines_load(j, s, &lines, why);

    *ret = lines.count ? lines.all[lines.count - 1] : (struct line){ .number = 0 };
    free(lines.all);
    return e;
}

enum err line_announce(struct job *j, struct blob_store *s, const struct line *l, struct why *why)
{
    char key[96];

    return store_write(j, s, line_key(l, key), "", 0, why);
}

static bool is_no_piece(const char *name, void *arg)
{
    struct piece_name piece;

    return !piece_name_read(name, &piece);
}

/* The announcement goes last, so that the next attempt finds the rest. */
enum err line_delete(struct job *j, struct blob_store *s, const struct line *l, struct why *why)
{
    char folder[64], key[96];
    enum err e = store_sift(j, s, line_folder(l, folder), is_no_piece, NULL, why);

    return e ? e : store_delete(j, s, line_key(l, key), why);
}

bool line_is_ours(const struct job *j, const struct line *l)
{
    return is_this_cluster(j, l->cluster) && l->recoveries == cluster_recoveries(j->worker.cluster);
}

/* A restore names the clusters that this one follows. A dispute shows another one. */
static bool is_related(struct job *j, const char *storage, const char *cluster)
{
    struct storage_claim claim;
    struct marker rival;

    if (json_has_text(setting_now(j->worker.reader, PREDECESSORS_SETTING), cluster))
        return true;
    return storage_claim_get(j->worker.reader, storage, CLAIM_ARTIFACTS, &claim) &&
           marker_read(claim.rival, &rival) && strcmp(rival.cluster, cluster) == 0;
}

enum err line_refuse_foreign(struct job *j, const char *storage, const struct line *newest, struct why *why)
{
    if (!newest->number || is_this_cluster(j, newest->cluster))
        return OK;
    if (takeover_get(j->worker.reader).is_copy)
        return fail(why, ERR_CONFLICT,
                    "this cluster is a copy of another cluster, so it cannot continue the backup log of "
                    "cluster %s. If the original no longer exists, run `pantera backup take-over`",
                    newest->cluster);
    if (is_related(j, storage, newest->cluster))
        return OK;
    return fail(why, ERR_CONFLICT,
                "this storage location contains the log of cluster %s. Use another location, or, if that "
                "cluster no longer exists, run `pantera backup restore %.50s --keep-storages` with its key",
                newest->cluster, storage);
}
