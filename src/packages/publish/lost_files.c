/* SPDX-License-Identifier: Apache-2.0 */
/* Repairs lost files with the bytes of a repeated upload.
 *
 * A file that the repository already has is not committed again. If the store has lost its object, the
 * success would be false, so the answer waits for the repair. Before publication_end reports a success, it
 * calls lost_files_repair, which deals with one file:
 *
 *   the main file      Its stage has already asked the store: stage_repair → on_step_done
 *   a file in memory   such as a manifest: registry_held → on_checked. If the store lacks the object:
 *                      stage_bytes → on_staged → stage_repair → on_step_done
 *
 * on_step_done calls publication_end again, which goes on with the next file, or reports the error. */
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
    struct named *n = &p->names[p->checked_count - 1]; /* the file that was checked */

    if (e != ERR_NOT_FOUND) { /* The store has the object, or cannot be asked. */
        on_step_done(e, why, p);
        return;
    }
    const struct repo *repo = publication_repo(p);
    if (!repo) /* publication_repo has already ended the publication with an error. */
        return;
    stage_drop(n->stage);
    n->stage = stage_bytes(p->worker, repo, n->file.data, n->file.size, 0, on_staged, p);
}

/* Returns true if it has begun to check or repair a file, so the caller must not answer yet. Returns false
 * once no file is left. */
bool lost_files_repair(struct publication *p)
{
    const struct repo *repo = repo_ref_get(p->worker->registry, &p->repo);

    if (stage_can_repair(p->file)) {
        stage_repair(p->file, on_step_done, p);
        return true;
    }
    /* p->names lists the upload's files. `held` marks those that the repository already had. */
    while (repo && p->checked_count < p->name_count) {
        const struct named *n = &p->names[p->checked_count++];
        if (n->file.data && n->held) {
            registry_held(p->worker, repo, n->file.path, on_checked, p);
            return true;
        }
    }
    return false;
}
