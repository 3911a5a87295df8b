/* SPDX-License-Identifier: Apache-2.0 */
/* Repairs lost files with the bytes of a repeated upload.
 *
 * A file that the repository already has is not committed again. If the store has lost its object, the
 * success would be false, so the answer waits for the repair. The upload's main file is in a stage, which has
 * asked the store. A file in memory, such as a manifest, is stored only if the store lacks it. */
#include "src/packages/publish/publication.h"

static void on_step_done(enum err e, const struct why *why, void *publication)
{
    publication_end(publication, e, why); /* which calls lost_files_repair for the next file */
}

static void on_staged(struct stage *s, enum err e, const struct why *why, void *publication)
{
    if (e == OK && stage_can_repair(s))
        stage_repair(s, on_step_done, publication);
    else
        on_step_done(e, why, publication);
}

static void on_checked(enum err e, const struct why *why, void *publication)
{
    struct publication *p = publication;
    struct named *n = &p->names[p->checked_count - 1];

    if (e != ERR_NOT_FOUND) {
        on_step_done(e, why, p);
        return;
    }
    const struct repo *repo = publication_repo(p);
    if (!repo)
        return;
    stage_drop(n->stage);
    n->stage = stage_bytes(p->worker, repo, n->file.data, n->file.size, 0, on_staged, p);
}

bool lost_files_repair(struct publication *p)
{
    const struct repo *repo = repo_ref_get(p->worker->registry, &p->repo);

    if (stage_can_repair(p->file)) {
        stage_repair(p->file, on_step_done, p);
        return true;
    }
    while (repo && p->checked_count < p->name_count) {
        const struct named *n = &p->names[p->checked_count++];
        if (n->file.data && n->held) {
            registry_held(p->worker, repo, n->file.path, on_checked, p);
            return true;
        }
    }
    return false;
}
