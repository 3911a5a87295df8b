/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the planned changes would be accepted, without writing anything. The "judge" is the way
 * of asking: a plan that the server tries as a whole, a dry run for each object, or the offline checks of
 * `validate`.
 *
 * Each object gets the answer as its `verdict`, with an HTTP status. plan.c reads those verdicts. */
#include <string.h>

#include "pantera/api/offline.h"
#include "pantera/base/text.h"
#include "src/cli/config/config.h"

enum { OPTIONAL_ASSUMPTIONS_BYTES = 6000 }; /* proxies limit a header to 8 KiB */

/* --- one object at a time --- */

/* The header that names what earlier steps will have created, or NULL. */
static const char *assumptions_header(struct config_run *run, const struct config_item *o)
{
    struct strbuf header = strbuf_in(run->arena);

    for (const struct config_target *t = config_targets(run, o, o->wanted); t->object; t++) {
        const struct config_item *other = t->object;
        if (other->listed || !other->file ||
            (t->link->optional && header.length > OPTIONAL_ASSUMPTIONS_BYTES))
            continue;
        const char *name = other->kind == CONFIG_OWN_STORAGE ? path_file_name(other->name) : other->name;
        const char *type = other->kind == CONFIG_REPOSITORY ? json_get_text(other->wanted, "type") : NULL;
        if (!type || *type)
            cli_assume(&header, config_kinds[t->link->to].name, name, type);
    }
    return header.length ? header.text : NULL;
}

static struct config_answer dry_run(struct config_run *run, const struct config_item *o, json_t *value)
{
    struct cli_request request = config_request(run, o, value, true);

    /* The storage of a repository that does not exist yet has no address. Global storages have the same
     * rules. */
    if (o->kind == CONFIG_OWN_STORAGE &&
        !config_find_or_add(run, CONFIG_REPOSITORY, config_owner_name(run, o))->listed)
        request.path =
            cli_path(run->cli, "storages", text_replace(run->arena, o->name, "/", " of "), "?dry_run=true");
    request.headers[1] = assumptions_header(run, o);
    return config_send(run, request, config_body(run, o, value));
}

static struct config_answer dry_run_verdict(struct config_run *run, const struct config_item *o)
{
    struct config_answer answer = dry_run(run, o, o->wanted);
    bool is_storage = o->kind == CONFIG_STORAGE || o->kind == CONFIG_OWN_STORAGE;

    /* Earlier steps may free a storage; guards.c finds the repositories that would still use it. */
    if (o->change == CONFIG_DELETE && is_storage && answer.status == 409)
        answer.status = 200;
    return answer;
}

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

    if (answer.status == 404 || answer.status == 409) {
        run->judge = CONFIG_DRY_RUNS;
        cli_say("note: clusters running version 0.4.0 validate each object separately, so `apply` can still "
                "fail if objects conflict with each other");
    } else if (answer.status != 200) {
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
    struct config_answer answer = dry_run(run, o, json_in(run->arena, json_pack("{s:O}", "url", url)));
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
    if (run->judge == CONFIG_PLAN || run->judge == CONFIG_PREVIEW)
        return plan_evaluate(run, objects);
    for (size_t i = 0; i < objects.count; i++) {
        struct config_item *o = objects.items[i];
        if (o->verdict.status != 200 && !o->is_given_up)
            o->verdict = run->judge == CONFIG_OFFLINE ? offline_verdict(run, o) : dry_run_verdict(run, o);
    }
    return (struct config_items){ 0 };
}
