/* SPDX-License-Identifier: Apache-2.0 */
/* POST /config/plan: a dry run of a whole list of changes ("steps"). They run on a draft, which is a private
 * copy of the configuration, so each step sees the effects of the earlier ones. A refused step is tried again
 * after the others, because it may need a later one: a new administrator must exist before the old one is
 * deleted. The loop serves other requests between any two steps. */
#include "api/config/plan.h"

#include <stdatomic.h>

#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/base/work.h"
#include "pantera/registry/task.h"

enum { ROUNDS_MAX = 8, DRAFTS_MAX = 16 };

static atomic_int open_drafts;

struct plan {
    struct request_task task; /* The JSON below belongs to the request, and is gone once task.req is NULL. */
    struct work work;
    struct meta_draft *draft;
    enum err err; /* The draft could not be opened, or is no longer usable. */
    struct why why;
    bool is_preview;
    json_t *steps, *answers;
    json_t *order; /* the positions of the accepted steps */
    size_t position, accepted_before_round;
    unsigned round;
};

static json_int_t answer_status(const json_t *answer)
{
    return json_integer_value(json_object_get(answer, "status"));
}

/* Stops at the first request that fails. Returns the last answer. */
static json_t *step_try(struct plan *plan, const json_t *requests)
{
    json_t *answer = NULL, *request;
    size_t i;

    json_array_foreach (requests, i, request) {
        json_decref(answer);
        answer = trial_run(plan->task.req, plan->draft, plan->is_preview, request);
        if (answer_status(answer) != 200)
            break;
    }
    return answer;
}

/* The requests of a step succeed or fail together. */
static void step_take(struct plan *plan)
{
    plan->err = meta_draft_begin(plan->draft, &plan->why);
    if (plan->err != OK)
        return;
    json_t *answer = step_try(plan, json_array_get(plan->steps, plan->position));
    meta_draft_end(plan->draft, answer_status(answer) == 200);

    if (answer_status(answer) == 200)
        json_array_append_new(plan->order, json_integer((json_int_t)plan->position));
    if (plan->round == 0)
        json_array_append(plan->answers, answer);
    else if (answer_status(answer) !=
             412) /* a later step has changed the object; the first reason says more */
        json_array_set(plan->answers, plan->position, answer);
    json_decref(answer);
    plan->position++;
}

/* Moves to the next step that is not accepted yet. False: trying again would not help. */
static bool step_find(struct plan *plan)
{
    for (; plan->round < ROUNDS_MAX; plan->round++) {
        for (; plan->position < json_array_size(plan->steps); plan->position++)
            if (answer_status(json_array_get(plan->answers, plan->position)) != 200)
                return true;
        if (json_array_size(plan->order) == plan->accepted_before_round)
            return false;
        plan->accepted_before_round = json_array_size(plan->order);
        plan->position = 0;
    }
    return false;
}

/* Runs on the pool before each step. Later calls only give the loop a turn, in a way that a stopping node
 * waits for. */
static void draft_prepare(struct work *work)
{
    struct plan *plan = container_of(work, struct plan, work);

    if (plan->draft)
        return;
    plan->draft = meta_draft_open(cluster_data_dir(plan->task.worker->cluster), plan->is_preview, &plan->why);
    if (!plan->draft)
        plan->err = ERR_IO;
}

static void plan_continue(struct work *work)
{
    struct plan *plan = container_of(work, struct plan, work);

    if (plan->task.req && plan->err == OK && step_find(plan)) {
        step_take(plan);
        work_submit(work, &plan->task.worker->loop, draft_prepare, plan_continue);
        return;
    }
    if (plan->task.req && plan->err == OK)
        reply_json(plan->task.req, 200,
                   json_pack("{s:b, s:O, s:O}", "preview", plan->is_preview, "answers", plan->answers,
                             "order", plan->order));
    else if (plan->task.req)
        reply_fail(plan->task.req, plan->err, &plan->why);
    meta_draft_close(plan->draft);
    atomic_fetch_sub(&open_drafts, 1);
    task_free(&plan->task);
}

void config_plan_post(struct http_request *req)
{
    struct worker *worker = worker_of(req);
    json_t *steps = json_object_get(req->call->body, "steps");
    bool is_preview = json_flag_at(req->call->body, "preview") && caller_gets_preview(req->principal);
    struct why why;

    if (!json_array_size(steps)) {
        reply_json(req, 200, json_pack("{s:b, s:[], s:[]}", "preview", is_preview, "answers", "order"));
        return;
    }
    if (!is_preview && !may_change_objects(req->principal)) {
        fail(&why, ERR_FORBIDDEN,
             "permission denied: you are not allowed to change the configuration. Previewing a plan only "
             "requires 'read' in 'api_config_permissions'");
        reply_refuse(req, ERR_FORBIDDEN, &why);
        return;
    }
    if (atomic_fetch_add(&open_drafts, 1) >= DRAFTS_MAX) {
        atomic_fetch_sub(&open_drafts, 1);
        reply_fail_text(req, ERR_UNAVAILABLE,
                        "this node is busy previewing other configuration plans; try again");
        return;
    }
    struct plan *plan = task_new(sizeof *plan, req, NULL);
    plan->is_preview = is_preview;
    plan->steps = steps;
    plan->answers = json_in(&req->arena, json_array());
    plan->order = json_in(&req->arena, json_array());
    work_submit_to(WORK_SEARCHES, &plan->work, &worker->loop, draft_prepare, plan_continue);
}
