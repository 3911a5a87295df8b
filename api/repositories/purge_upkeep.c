/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's periodic work for purges: it orders erasures (pantera/meta/erasure.h), and removes purged
 * files from the indexes that still have them (pantera/meta/artifacts/purge.h).
 *
 *     repository_next → path_next → on_indexes_dropped → purge.unlisted → repository_next
 *                           ⇅
 *          on_unlisted, or on_collected for a layer */
#include "api/repositories/purge.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/purge.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/erasure.h"
#include "pantera/packages/model.h"
#include "pantera/packages/suite.h"
#include "pantera/registry.h"
#include "pantera/registry/parts.h"

/* One order serves all purges of a grace period. A clock that was set back must not delay it. */
void erasure_order(struct periodic_run *run)
{
    int64_t wanted_ms = erasure_wanted_ms(run->worker->reader), waited_ms = clock_wall_ms() - wanted_ms;

    if (wanted_ms && (waited_ms >= (int64_t)run->worker->config->gc_grace_ms || waited_ms < 0))
        periodic_propose(run, "erasure.order", json_object(), periodic_done);
    else
        periodic_done(run);
}

struct unlisting {
    struct periodic_run *run;
    struct purged_listing listing;
    size_t next; /* in listing.paths */
    bool has_changed;
    struct http_listener_options listener; /* names the worker for the request */
    struct http_request *req;
    struct task request_end;
    enum err request_err;
    enum err err; /* of the last repository that has failed */
    struct why why;
};

static void repository_next(struct periodic_run *run);
static void path_next(struct periodic_run *run);

/* One repository, such as a read-only one, does not hold up the others. */
static void repository_fail(struct unlisting *u, enum err e, const struct why *why)
{
    u->err = fail(&u->why, e, "repository '%.100s': %.200s", u->listing.repository, why_text(why, e));
}

static void on_indexes_dropped(enum err e, const struct why *why, void *arg)
{
    struct unlisting *u = arg;

    if (e != OK) {
        repository_fail(u, e, why);
        periodic_continue(u->run, repository_next);
        return;
    }
    u->has_changed = true;
    periodic_propose(
        u->run, "purge.unlisted",
        json_pack("{s:I, s:O}", "repo_id", (json_int_t)u->listing.repo_id, "paths", u->listing.paths),
        repository_next);
}

static void request_end(struct task *task)
{
    struct unlisting *u = container_of(task, struct unlisting, request_end);

    http_own_end(u->req);
    periodic_continue(u->run, u->request_err == OK ? path_next : repository_next);
}

/* NOT_FOUND: no index lists the file. The caller may still use the request, so a task ends it. */
static void on_unlisted(struct http_request *req, enum err e, const struct why *why)
{
    struct unlisting *u = container_of(req->listener, struct unlisting, listener);

    u->request_err = e == ERR_NOT_FOUND ? OK : e;
    if (u->request_err != OK)
        repository_fail(u, e, why);
    u->request_end.run = request_end;
    loop_post(&u->run->worker->loop, &u->request_end);
}

static void on_collected(enum err e, const struct why *why, const struct parts_collected *sum, void *arg)
{
    struct unlisting *u = arg;

    if (e != OK)
        repository_fail(u, e, why);
    periodic_continue(u->run, e == OK ? path_next : repository_next);
}

/* The restore has left this layer, because it could not read the manifests. It stays if one names it. */
static void layer_collect(struct unlisting *u, const struct repo *repo, const char *path, int64_t modified_ms)
{
    const char *package = arena_strndup(&u->run->arena, path, (size_t)(strstr(path, LAYERS_FOLDER) - path));

    parts_collect(u->run->worker, &(struct parts_order){ .repo = repo_ref_of(repo),
                                                         .package = package,
                                                         .unnamed_before_ms = modified_ms + 1,
                                                         .done = on_collected,
                                                         .arg = u });
}

static void path_next(struct periodic_run *run)
{
    struct unlisting *u = run->state;
    struct worker *w = run->worker;
    const struct repo *repo = registry_repo(w->registry, u->listing.repository);
    const char *path = json_string_value(json_array_get(u->listing.paths, u->next++));
    struct artifact_row row;
    bool is_stored = path && artifact_get(w->reader, &run->arena, u->listing.repo_id, path, &row) == OK;

    if (!repo || repo->id != u->listing.repo_id) {
        repository_next(run);
    } else if (!path) {
        suite_drop_earlier(w, repo, on_indexes_dropped, u);
    } else if (type_has_parts(repo->type) && strstr(path, LAYERS_FOLDER)) {
        layer_collect(u, repo, path, is_stored ? row.modified_ms : 0);
    } else if (is_stored) { /* published again */
        periodic_continue(run, path_next);
    } else {
        u->req = http_own_request(w->http, &u->listener, "purge");
        if (package_model(repo->type)->forget)
            package_forget(u->req, repo, path, on_unlisted);
        else
            format_remove(u->req, repo, path, false, on_unlisted);
    }
}

static void repository_next(struct periodic_run *run)
{
    struct unlisting *u = run->state;

    u->next = 0;
    if (purged_listing_next(run->worker->reader, &run->arena, u->listing.repo_id, &u->listing))
        path_next(run);
    else if (u->err != OK)
        periodic_fail(run, u->err, &u->why);
    else if (u->has_changed)
        periodic_again(run);
    else
        periodic_done(run);
}

void purged_files_unlist(struct periodic_run *run)
{
    struct unlisting *u = run->state = arena_alloc(&run->arena, sizeof *u);

    *u = (struct unlisting){ .run = run, .listener.context = run->worker };
    repository_next(run);
}
