/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the dialect that owns a path of the repository port. */
#include "api/dialects/stand_in/stand_in.h"

#include <stdatomic.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/base/log.h"

static const struct stand_in *const stand_ins[] = { &stand_in_nexus, &stand_in_artifactory };
enum { STAND_INS = sizeof stand_ins / sizeof *stand_ins };

const char *after_start(const char *text, const char *start)
{
    size_t length = strlen(start);

    return strncmp(text, start, length) == 0 ? text + length : NULL;
}

static bool owns(const struct stand_in *s, const char *path)
{
    for (const char *const *root = s->roots; *root; root++)
        if (after_start(path, *root))
            return true;
    return false;
}

/* *ret_own: the part of `whole` that the dialect owns. A dialect comes before a global prefix of the same
 * name, because it answers the same addresses and more. */
static const struct stand_in *owner_of(struct http_request *req, const char *whole, const char **ret_own)
{
    const char *config = (const char *)worker_of(req)->config;

    for (unsigned i = 0; i < STAND_INS; i++) {
        const struct stand_in *s = stand_ins[i];
        if (!*(const bool *)(config + s->enabled))
            continue;
        *ret_own = owns(s, whole) ? whole : without_global_prefix(req, whole);
        if (owns(s, *ret_own))
            return s;
    }
    return NULL;
}

static const struct stand_in *owner_of_target(struct http_request *req, const char **ret_own)
{
    return owner_of(req, req->target + (*req->target == '/'), ret_own);
}

/* Repositories can get their names at any time and on any node, so the first request tells the operator. */
static void warn_if_hidden(struct http_request *req, const struct stand_in *s, const char *own)
{
    static atomic_bool warned[STAND_INS];
    atomic_bool *once = &warned[s != stand_ins[0]];
    const char *name = arena_strndup(&req->arena, own, strcspn(own, "/"));

    if (!*once && registry_repo(worker_of(req)->registry, name) && !atomic_exchange(once, true))
        log_warn("dialects",
                 "meta.dialects.%s.enabled takes paths below /%s/ from the repository '%s': "
                 "use its address /api/%s/, or rename it",
                 s->name, name, name, name);
}

bool stand_in_enter(struct http_request *req)
{
    const char *own;
    const struct stand_in *s = owner_of_target(req, &own);

    if (s)
        warn_if_hidden(req, s, own);
    return false;
}

const char *stand_in_address(struct http_request *req, const char *whole)
{
    const char *own;
    const struct stand_in *s = owner_of(req, whole, &own);

    return s ? s->address(own) : NULL;
}

void stand_in_serve(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *own;
    const struct stand_in *s = owner_of_target(req, &own);

    if (s)
        s->serve(req, repo, path);
    else
        format_serve(req, format_find(repo->format), repo, path);
}
