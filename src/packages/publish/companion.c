/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an upload against the stored file that it accompanies (publish.accompanies). This is the second half
 * of the state INSPECT: it waits for the store, and then for the sandbox. */
#include <unistd.h>

#include "pantera/base/work.h"
#include "src/packages/publish/publication.h"

struct verification { /* the upload's memory */
    struct publication *publication;
    int fd;
    int64_t size;
    struct work work;
};

static void verify(struct work *work)
{
    struct verification *v = container_of(work, struct verification, work);

    v->publication->err = verify_run(v->publication, v->fd, v->size, &v->publication->why);
    close(v->fd);
}

static void on_verified(struct work *work)
{
    struct publication *p = container_of(work, struct verification, work)->publication;

    if (p->err != OK)
        publication_end(p, p->err, &p->why);
    else
        publication_enter(p, COMPARE);
}

static void on_open(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct publication *p = arg;

    if (e != OK) {
        publication_end(p, e, why);
        return;
    }
    struct verification *v = arena_alloc(&p->upload.arena, sizeof *v);
    *v = (struct verification){ .publication = p, .fd = fd, .size = size };
    work_submit_parser(WORK_REWRITES, (struct work_input){ .streamed = (size_t)size }, &v->work,
                       &p->worker->loop, verify, on_verified);
}

void companion_verify(struct publication *p)
{
    const struct repo *repo = publication_repo(p);
    struct upload *u = &p->upload;
    struct registry_stat stat;

    if (!repo)
        return;
    const char *path = p->kind->accompanies(u);
    struct registry *r = p->worker->registry;
    /* COMPARE has the better answer if the caller lacks the permission, if the stored file is missing, or if
     * the upload's own path exists. */
    if (upload_claim_name(u, u->package, &p->why) != OK ||
        registry_stat(r, &u->arena, repo, path, &stat) != OK ||
        registry_stat(r, &u->arena, repo, u->release.files[0].path, &stat) == OK)
        publication_enter(p, COMPARE);
    else
        registry_fd(p->worker, repo, path, INT64_MAX, on_open, p);
}
