/* SPDX-License-Identifier: Apache-2.0 */
/* Answers GET /artifact?upstream=true, with which an export finds the files that were taken down. */
#include "api/artifacts/upstream_state.h"

#include "pantera/base/json.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/document.h"
#include "pantera/registry/presence.h"
#include "pantera/reply.h"

struct upstream_query {
    struct request_task task;
    struct cache_copy copy;
    struct presence_check check;
    json_t *file;
};

static void state_reply(struct http_request *req, json_t *file, const char *state)
{
    json_object_set_new(file, "upstream", json_string(state));
    reply_json(req, 200, file);
}

/* A signed URL that has expired is refused too, so a refusal does not prove a removal. */
static const char *state_of(const struct presence_check *check)
{
    if (check->answer == PRESENCE_THERE)
        return "present";
    return check->answer == PRESENCE_VANISHED && !check->is_concealed ? "removed" : "unknown";
}

static void on_checked(struct presence_check *check)
{
    struct upstream_query *query = container_of(check, struct upstream_query, check);
    struct http_request *req = query->task.req;
    json_t *file = json_incref(query->file);
    const char *state = state_of(check);

    task_free(&query->task);
    if (req)
        state_reply(req, file, state);
    else
        json_decref(file);
}

static void on_request_end(void *task)
{
    presence_cancel(&((struct upstream_query *)task)->check);
}

void upstream_state_reply(struct http_request *req, const struct repo *holder, const char *path, json_t *file)
{
    if (repository_kind(holder) != REPO_PROXY || holder->settings->keep_vanished) {
        state_reply(req, file, "irrelevant");
        return;
    }
    struct upstream_query *query = task_begin(sizeof *query, req, on_request_end);
    struct arena *a = &query->task.arena;
    query->file = json_in(a, file);
    query->copy = cache_copy_origin(worker_of(req)->reader, a, holder->id, arena_strdup(a, path));
    if (!presence_confirm(&query->check, worker_of(req), holder, &query->copy, on_checked))
        on_checked(&query->check);
}
