/* SPDX-License-Identifier: Apache-2.0 */
/* Helps to replace a file that the server wrote itself, such as an index, after its bytes were lost.
 *
 *   stored_files_each   lists the rows from which the file is computed again, some in each turn of the loop.
 *   registry_repair     stores the result. on_staged repairs the object alone if it can, and the new bytes
 *                       are the lost ones. Otherwise row_replace commits a new row, or deletes the row if
 *                       there is no result. Every path ends in repair_end.
 *   registry_rebuild    calls the formats, which compute the file. They are in a higher layer, so they
 *                       register their functions here. */
#include "pantera/registry/mend.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/registry/write/staging.h"

enum { ROWS_IN_A_TURN = 256 };

/* --- the rows that remain --- */

enum err stored_file_get(struct worker *w, struct arena *a, int64_t repo_id, const char *path,
                         struct stored_file *ret)
{
    struct artifact_row row;

    if (artifact_get(w->reader, a, repo_id, path, &row))
        return ERR_NOT_FOUND;
    *ret = (struct stored_file){ .path = arena_strdup(a, path),
                                 .content_type = row.content_type,
                                 .owner = row.owner,
                                 .name = row.name,
                                 .version = row.version,
                                 .size = row.size,
                                 .created_ms = row.created_ms,
                                 .modified_ms = row.modified_ms,
                                 .digests = row.digests,
                                 .hidden = row.hidden };
    return OK;
}

struct scan {
    struct task task;
    struct worker *worker;
    int64_t repo_id;
    char *path;
    char *after; /* the last path of the previous turn; NULL: this is the first turn */
    void (*each)(const struct stored_file *file, void *arg);
    void (*done)(void *arg);
    void *arg;
};

static void scan_give(const struct scan *s, struct arena *a, const char *path)
{
    struct stored_file file;

    if (!stored_file_get(s->worker, a, s->repo_id, path, &file))
        s->each(&file, s->arg);
}

static void on_turn(struct task *task)
{
    struct scan *s = container_of(task, struct scan, task);
    struct artifact_file files[ROWS_IN_A_TURN];
    struct arena a;
    unsigned given = 0;

    arena_init(&a);
    const char *folder = *s->path ? arena_printf(&a, "%s/", s->path) : "";
    if (!s->after)
        scan_give(s, &a, s->path);
    unsigned count = artifact_files(s->worker->reader, &a, s->repo_id, s->after ? s->after : folder,
                                    ROWS_IN_A_TURN, files);
    for (; given < count && strncmp(files[given].path, folder, strlen(folder)) == 0; given++)
        scan_give(s, &a, files[given].path);
    free(s->after);
    if (given == ROWS_IN_A_TURN) {
        s->after = strdup(files[given - 1].path);
        check(s->after != NULL);
        loop_post(&s->worker->loop, &s->task);
    } else {
        s->done(s->arg);
        free(s->path);
        free(s);
    }
    arena_release(&a);
}

void stored_files_each(struct worker *w, int64_t repo_id, const char *path,
                       void (*each)(const struct stored_file *file, void *arg), void (*done)(void *arg),
                       void *arg)
{
    struct scan *s = malloc(sizeof *s);

    check(s != NULL);
    *s = (struct scan){ .task.run = on_turn,
                        .worker = w,
                        .repo_id = repo_id,
                        .path = strdup(path),
                        .each = each,
                        .done = done,
                        .arg = arg };
    check(s->path != NULL);
    loop_post(&w->loop, &s->task);
}

/* --- replacing --- */

struct mend {
    struct worker *worker;
    struct repo_ref repo;
    const struct stored_file *lost;
    char lost_sha256[65];
    const char *queue;
    struct stage *stage; /* NULL: the row is deleted */
    commit_cb *done;
    void *arg;
};

static void repair_end(struct mend *m, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };

    stage_drop(m->stage);
    m->done(e, &text, m->arg);
    free(m);
}

static void on_committed(enum err e, const struct why *why, void *arg)
{
    struct mend *m = arg;

    if (!e)
        m->stage = NULL; /* the commit took it */
    repair_end(m, e, why);
}

/* The commit is not in the audit log. So it counts as upkeep, which read-only marks and quotas allow. */
static void row_replace(struct mend *m, const struct repo *repo)
{
    const struct stored_file *lost = m->lost;
    struct commit *c = commit_new_as(m->worker, repo, lost->owner, NULL);

    if (m->stage)
        commit_put(c, lost->path, m->stage,
                   &(struct commit_what){ .content_type = lost->content_type,
                                          .name = lost->name,
                                          .version = lost->version,
                                          .hidden = lost->hidden,
                                          .if_sha256 = m->lost_sha256 });
    else
        commit_delete(c, lost->path, m->lost_sha256, true);
    if (m->queue)
        commit_queue(c, m->queue);
    commit_run(c, on_committed, m);
}

static void on_replaced(enum err e, const struct why *why, void *arg)
{
    repair_end(arg, e, why);
}

static void on_staged(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct mend *m = arg;
    const struct repo *repo = repo_ref_get(m->worker->registry, &m->repo);

    if (e || !repo)
        repair_end(m, e ? e : ERR_NOT_FOUND, why);
    else if (stage_can_repair(s) && memcmp(stage_digests(s)->sha256, m->lost->digests.sha256, 32) == 0)
        stage_repair(s, on_replaced, m);
    else
        row_replace(m, repo);
}

void registry_repair(struct worker *w, const struct repo *repo, const struct stored_file *lost,
                     const char *data, size_t size, const char *queue, commit_cb *done, void *arg)
{
    struct mend *m = malloc(sizeof *m);

    check(m != NULL);
    *m = (struct mend){
        .worker = w, .repo = repo_ref_of(repo), .lost = lost, .queue = queue, .done = done, .arg = arg
    };
    if (lost->size >= 0)
        hex_encode(lost->digests.sha256, 32, m->lost_sha256);
    if (data)
        m->stage = stage_bytes(w, repo, data, size, 0, on_staged, m);
    else
        row_replace(m, repo);
}

/* --- the formats' part --- */

static registry_rebuild_fn *rebuild_by_format;
static registry_relist_fn *relist_by_format;

void registry_set_rebuild(registry_rebuild_fn *rebuild, registry_relist_fn *relist)
{
    rebuild_by_format = rebuild;
    relist_by_format = relist;
}

void registry_rebuild(struct worker *w, const struct repo *repo, const char *path,
                      const unsigned char lost_sha256[32], commit_cb *done, void *arg)
{
    check(rebuild_by_format != NULL);
    rebuild_by_format(w, repo, path, lost_sha256, done, arg);
}

void registry_relist(struct worker *w, const struct repo *repo, const struct relisting *order,
                     commit_cb *done, void *arg)
{
    check(relist_by_format != NULL);
    relist_by_format(w, repo, order, done, arg);
}
