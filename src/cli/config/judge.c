/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the planned changes would be accepted, without writing anything. The "judge" is the way
 * of asking: a plan that the server tries as a whole, or the offline checks of `validate`.
 *
 * Each object gets the answer as its `verdict`, with an HTTP status. plan.c reads those verdicts. */
#include <string.h>

#include "pantera/api/offline.h"
#include "src/cli/config/config.h"

/* --- one object at a time --- */

static struct config_answer offline_verdict(struct config_run *run, const struct config_item *o)
{
    json_t *body = json_in(run->arena, json_deep_copy(config_body(run, o, o->wanted)));
    struct why why = { "" };

    if (o->has_unknown_value ||
        api_object_check(run->arena, config_kinds[o->kind].name, o->name, body, &why) == OK)
        return (struct config_answer){ .status = 200 };
    json_t *error = json_pack("{s:o}", "message", json_text_foreign(why.text, strlen(why.text)));
    return (struct config_answer){ .status = 400, .body = json_in(run->arena, error) };
}

/* --- all objects together --- */

static struct config_answer plan_send(struct config_run *run, json_t *steps, bool accepts_preview)
{
    json_t *body = json_in(run->arena, json_pack("{s:O, s:b}", "steps", steps, "preview", accepts_preview));

    return config_send(run, (struct cli_request){ .method = "POST", .path = "/config/plan" }, body);
}

void config_judge_choose(struct config_run *run, bool accepts_preview)
{
    struct config_answer answer = plan_send(run, json_in(run->arena, json_array()), accepts_preview);

    if (answer.status != 200) {
        config_request_failed(run, "/config/plan", answer);
    } else if (json_flag_at(answer.body, "preview")) {
        run->judge = CONFIG_PREVIEW;
        cli_say("note: you have read-only access, so secrets are not compared. The rest of the plan is the "
                "same as for an administrator");
    } else {
        run->judge = CONFIG_PLAN;
    }
}

/* The requests that config_write will send. */
static json_t *step_describe(struct config_run *run, struct config_item *o)
{
    struct config_writes writes = config_writes_of(run, o);
    json_t *requests = json_in(run->arena, json_array());
    const char *etag = run->judge == CONFIG_PLAN ? o->etag : NULL; /* a preview has other tags */

    for (const struct config_write *w = writes.items; w < writes.items + writes.count; w++) {
        struct cli_request request = config_request(run, w->object, w->value, false);
        if (w->object->kind == CONFIG_EXEMPTION &&
            !config_server_manages(run, &config_kinds[CONFIG_EXEMPTION]))
            config_release_mismatch(run, "change exemptions");
        json_array_append_new(requests, json_pack("{s:s, s:s, s:O*, s:s*}", "method", request.method, "path",
                                                  request.path, "body", config_body(run, w->object, w->value),
                                                  "if_match", etag));
    }
    return requests;
}

/* A plan connects to nothing, but the server learns only by connecting whether a receiver is forbidden. */
static void receiver_check(struct config_run *run, struct config_item *o)
{
    json_t *url = json_object_get(o->wanted, "url");

    if (!url || json_equal(url, json_object_get(o->current, "url")))
        return;
    json_t *receiver = json_in(run->arena, json_pack("{s:O}", "url", url));
    struct config_answer answer =
        config_send(run, config_request(run, o, receiver, true), config_body(run, o, receiver));
    if (answer.status == 200)
        o->verdict.warnings = answer.warnings;
    else
        o->verdict = answer;
}

static void verdict_take(struct config_run *run, struct config_item *o, const json_t *answer)
{
    o->verdict = (struct config_answer){
        .status = (int)json_integer_value(json_object_get(answer, "status")),
        .body = json_object_get(answer, "body"),
        .warnings = json_object_get(json_object_get(answer, "body"), "warnings"),
    };
    if (o->verdict.status >= 500)
        config_request_failed(run, config_title(run, o), o->verdict);
    if (o->verdict.status == 200 && o->kind == CONFIG_WEBHOOK && run->judge == CONFIG_PLAN)
        receiver_check(run, o);
}

/* Sends the requests of all objects as one plan. Returns those that the server has accepted, in the order in
 * which they must be written. */
static struct config_items plan_evaluate(struct config_run *run, struct config_items objects)
{
    struct config_items sent = { 0 }, accepted = { 0 };
    json_t *steps = json_in(run->arena, json_array()), *position;
    size_t i;

    for (i = 0; i < objects.count; i++) {
        json_t *requests = step_describe(run, objects.items[i]);
        objects.items[i]->verdict = (struct config_answer){ .status = 200 };
        if (json_array_size(requests)) {
            json_array_append(steps, requests);
            config_items_add(run->arena, &sent, objects.items[i]);
        }
    }
    if (!sent.count)
        return accepted;
    struct config_answer answer = plan_send(run, steps, run->judge == CONFIG_PREVIEW);
    if (answer.status == 403) {
        for (i = 0; i < sent.count; i++)
            sent.items[i]->verdict = answer;
        return accepted;
    }
    if (answer.status != 200)
        config_request_failed(run, "/config/plan", answer);
    for (i = 0; i < sent.count; i++)
        verdict_take(run, sent.items[i], json_array_get(json_object_get(answer.body, "answers"), i));
    json_array_foreach (json_object_get(answer.body, "order"), i, position)
        if ((size_t)json_integer_value(position) < sent.count)
            config_items_add(run->arena, &accepted, sent.items[json_integer_value(position)]);
    return accepted;
}

struct config_items config_judge(struct config_run *run, struct config_items objects)
{
    if (run->judge != CONFIG_OFFLINE)
        return plan_evaluate(run, objects);
    for (size_t i = 0; i < objects.count; i++) {
        struct config_item *o = objects.items[i];
        if (o->verdict.status != 200 && !o->is_given_up)
            o->verdict = offline_verdict(run, o);
    }
    return (struct config_items){ 0 };
}
