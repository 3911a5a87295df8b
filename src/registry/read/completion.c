/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the questions of pantera/registry/completion.h on to the metadata. */
#include "pantera/registry/completion.h"

#include "src/registry/internal.h"

bool registry_release_is_complete(struct registry *r, const struct repo *repo, const char *path)
{
    return release_is_complete(r->worker->reader, repo->id, repo->type, path);
}

bool registry_folder_has_complete_release(struct registry *r, const struct repo *repo, const char *folder)
{
    return folder_has_complete_release(r->worker->reader, repo->id, repo->type, folder);
}

bool registry_folder_has_open_uploads(struct registry *r, const struct repo *repo, const char *folder)
{
    return folder_has_open_uploads(r->worker->reader, repo->id, folder);
}

unsigned registry_incomplete_releases(struct registry *r, struct arena *a, const struct repo *repo,
                                      const char *folder, unsigned limit, struct incomplete_release *ret)
{
    return incomplete_releases(r->worker->reader, a, repo->id, folder, limit, ret);
}

int64_t registry_build_arrival_ms(struct registry *r, const struct repo *repo, const char *prefix)
{
    return build_arrival_ms(r->worker->reader, repo->id, prefix);
}
