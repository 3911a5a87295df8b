/* SPDX-License-Identifier: Apache-2.0 */
/* Notices a base without its log, and a log without its base. An interrupted copy or a lifecycle rule leaves
 * such parts, and an older state must not pass for the newest one then. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "src/jobs/backup/continuous/log.h"

/* Even an idle cluster ships the entries up to its base, and pruning keeps that piece. */
enum err base_log_check(struct job *j, struct blob_store *s, const struct backup_entry *base, struct why *why)
{
    struct line line = line_of_base(base);
    struct blob_list pieces = { .count = 0 };
    char folder[64];
    enum err e = store_list_page(j, s, line_folder(&line, folder), "", &pieces, why);

    if (e == OK && pieces.count == 0)
        e = fail(why, ERR_NOT_FOUND, "the log '%s' is missing", folder);
    blob_list_free(&pieces);
    return e;
}

static bool line_has_base(const struct catalog *c, const struct line *line)
{
    for (const struct backup_entry *b = c->entries; b < c->entries + c->count; b++)
        if (b->line == line->number)
            return true;
    return false;
}

/* A name has only the time of the piece's first entry, so the index tells whether its last one came later. */
static bool piece_ends_after(const struct piece_name *piece, const struct line *line,
                             const struct backup_entry *plain)
{
    uint64_t applied = (uint64_t)json_integer_value(json_object_get(plain->manifest, "applied"));

    if (strcmp(line->cluster, plain->cluster) == 0 && piece->after < applied && applied < piece->last)
        return true;
    return piece->first_ms > json_integer_value(json_object_get(plain->manifest, "named_ms"));
}

static enum err baseless_line_check(struct job *j, struct blob_store *s, const struct line *line,
                                    const struct backup_entry *plain, struct why *why)
{
    struct blob_list pieces = { .count = 0 };
    struct piece_name last = { .first_ms = 0 };
    char time[32];
    enum err e = pieces_list(j, s, line, 0, &pieces, why);

    if (pieces.count)
        piece_name_read(pieces.entries[pieces.count - 1].name, &last);
    blob_list_free(&pieces);
    if (e != OK || !piece_ends_after(&last, line, plain))
        return e;
    return fail(why, ERR_NOT_FOUND,
                "the backup log continues until %s, but its base backup is missing or unreadable",
                clock_rfc3339(last.first_ms, time));
}

/* Returns the cluster's last base, or NULL if that is so old that shipping had ended by `time_ms`. */
static const struct backup_entry *base_in_use(const struct catalog *c, const char *cluster, int64_t time_ms)
{
    for (size_t i = c->count; i--;) {
        const struct backup_entry *b = &c->entries[i];
        if (b->line && strcmp(b->cluster, cluster) == 0)
            return batch_id_time(b->history.batch_id) + BASE_EVERY_MS_MAX > time_ms ? b : NULL;
    }
    return NULL;
}

enum err later_log_check(struct job *j, struct blob_store *s, const struct catalog *c,
                         const struct backup_entry *plain, struct why *why)
{
    int64_t made_ms = json_integer_value(json_object_get(plain->manifest, "named_ms"));
    const struct backup_entry *base = base_in_use(c, plain->cluster, made_ms);
    struct lines lines;
    enum err e = lines_load(j, s, &lines, why);

    if (e == OK && lines_have_cluster(&lines, plain->cluster)) {
        const struct line *newest = &lines.all[lines.count - 1];
        if (!line_has_base(c, newest))
            e = baseless_line_check(j, s, newest, plain, why);
    }
    free(lines.all);
    if (e == OK && base)
        e = base_log_check(j, s, base, why);
    return e;
}
