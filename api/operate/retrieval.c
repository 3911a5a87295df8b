/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the job that fetches a package, version or folder from a backup (src/jobs/backup/retrieval). */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/operate/jobs.h"
#include "pantera/base/json.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/job.h"
#include "pantera/meta/repositories/read_only.h"
#include "pantera/registry/document.h"
#include "pantera/registry/shipping.h"

/* That of the schedule, of the latest backup job, or of the continuous backup. */
static const char *usual_storage(struct http_request *req)
{
    const struct worker *w = worker_of(req);
    struct arena *a = &req->arena;
    const char *scheduled = backup_plan_get(w->reader, a).storage;
    struct job_outcome last;
    struct job_row row;

    if (scheduled)
        return scheduled;
    job_outcome(w->reader, "backup", &last);
    if (job_get(w->reader, a, last.id, &row) == OK)
        return json_get_text(json_in(a, json_loads(row.args, 0, NULL)), "storage");
    return arena_strdup(a, shipping_storage(w));
}

/* The caller needs what the undo will need. NULL: the error has been sent. */
static const struct repo *target_find(struct http_request *req)
{
    const char *name = json_get_text(req->call->body, "repository");
    struct why why;

    if (registry_repo(worker_of(req)->registry, name))
        return artifacts_repo_named(req, name, REPO_WRITE) ? artifacts_repo_named(req, name, REPO_DELETE)
                                                           : NULL;
    fail(&why, ERR_NOT_FOUND,
         "repository '%.100s' not found. If it was deleted, undo that, or create it again first", name);
    reply_refuse(req, ERR_NOT_FOUND, &why);
    return NULL;
}

static enum err order_check(struct http_request *req, const struct repo *repo, const char *name,
                            struct why *why)
{
    struct meta_reader *reader = worker_of(req)->reader;

    if (!*name)
        return fail_input(why, "name", "'name' is empty; specify a package, a file or a folder");
    if (name[strlen(name) - 1] == '/' && json_string_at(req->call->body, "version"))
        return fail_input(why, "version", "a folder has no version");
    if (repository_kind(repo) == REPO_GROUP)
        return fail_input(why, "repository",
                          "'%.100s' is a group, which stores no files; specify one of its hosted members",
                          repo->name);
    if (repository_kind(repo) != REPO_LOCAL || repository_is_build_cache(reader, repo->id))
        return fail_input(why, "repository",
                          "'%.100s' is a cache; single files can be restored only into hosted repositories",
                          repo->name);
    return read_only_check(reader, repo->id, why);
}

void backups_retrieve_post(struct http_request *req)
{
    const struct repo *repo = target_find(req);
    const char *name = json_get_text(req->call->body, "name");
    const char *storage = json_string_at(req->call->body, "storage");
    struct why why;

    if (!repo)
        return;
    enum err e = order_check(req, repo, name, &why);
    if (e != OK) {
        reply_refuse(req, e, &why);
        return;
    }
    if (!storage)
        storage = usual_storage(req);
    if (!api_storage_exists(req, storage))
        return;
    json_t *args = api_with_body(req, json_pack("{s:I}", "repo_id", (json_int_t)repo->id));
    json_object_set_new(args, "storage", json_string(storage));
    json_object_set_new(args, "name", json_string(name + (name[0] == '/' && name[1])));
    api_job_start(req, "retrieve", args);
}
