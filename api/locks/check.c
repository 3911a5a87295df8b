/* SPDX-License-Identifier: Apache-2.0 */
/* POST /api/v1/locks/check: says for each entry of a lock file whether the caller could download it.
 *
 * Each entry's download is rehearsed (reply/explain.h) in a request without a client, so that the download's
 * own code decides. A *slot* holds one such request. check_advance runs in its own turn of the loop whenever
 * a slot has been answered: it takes the verdicts, and fills the slots again. */
#include <stdlib.h>
#include <string.h>

#include "api/locks/locks.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/json.h"
#include "pantera/reply/explain.h"

enum { SLOTS = 16 };
enum { CHECK_MS = 20000 }; /* Clients wait for 30 seconds, and send the unfinished entries again. */

struct lock_check;

struct slot {
    struct lock_check *check;
    struct http_request *rehearsal; /* NULL: the slot is free */
    struct explanation explanation;
    size_t position; /* of its entry */
    bool is_answered;
    int status;
};

struct lock_check { /* freed when both handles are closed */
    struct http_request *req;
    const json_t *entries;
    json_t *verdicts; /* null for an entry that has none yet */
    size_t started, finished;
    struct slot slots[SLOTS];
    uv_idle_t turn;
    uv_timer_t deadline;
    unsigned open_handles;
};

/* --- the repositories --- */

static const struct repo *repository_at(struct http_request *req, size_t position)
{
    const json_t *names = json_object_get(req->call->body, "repositories");

    return registry_repo(worker_of(req)->registry, json_string_value(json_array_get(names, position)));
}

static size_t repository_count(const struct http_request *req)
{
    return json_array_size(json_object_get(req->call->body, "repositories"));
}

static const struct repo *repository_of_format(struct http_request *req, const char *format)
{
    const char *family = type_family(&req->arena, format);

    for (size_t i = 0; i < repository_count(req); i++) {
        const struct repo *repo = repository_at(req, i);
        if (repo && strcmp(type_family(&req->arena, repo->type), family) == 0)
            return repo;
    }
    return NULL;
}

const struct repo *lock_repository(struct http_request *req, const json_t *entry)
{
    return repository_of_format(req, json_get_text(entry, "format"));
}

static enum err repository_admit(struct http_request *req, const char *name, struct why *why)
{
    const struct principal *p = principal_of(req);
    const struct repo *repo = registry_repo(worker_of(req)->registry, name);

    if (!repo || !(may_repo(p, name, REPO_READ) || may_part(p, name, REPO_READ)))
        return refusal_repo(p, name, repo != NULL, REPO_READ, why);
    const struct repo *first = repository_of_format(req, repo->type);
    if (first != repo)
        return fail_input(
            why, "repositories",
            "'%.80s' and '%.80s' have the same format; specify only the one that your builds use",
            first->name, name);
    return OK;
}

bool lock_repositories_check(struct http_request *req)
{
    const json_t *name;
    struct why why;
    size_t i;

    json_array_foreach (json_object_get(req->call->body, "repositories"), i, name) {
        enum err e = repository_admit(req, json_string_value(name), &why);
        if (e != OK) {
            reply_refuse(req, e, &why);
            return false;
        }
    }
    return true;
}

/* --- one entry --- */

static void check_advance(uv_idle_t *turn);

static void verdict_set(struct lock_check *c, size_t position, json_t *verdict)
{
    json_array_set_new(c->verdicts, position, verdict);
    c->finished++;
}

/* See http_instead_cb. The format may still use the request, so a later turn of the loop ends it. */
static void on_answer(struct http_request *rehearsal, int status, const void *body, size_t size, void *arg)
{
    struct slot *slot = arg;

    slot->status = status;
    slot->is_answered = true;
    uv_idle_start(&slot->check->turn, check_advance);
}

static struct http_request *rehearsal_new(const struct http_request *req)
{
    struct http_request *rehearsal = http_own_request(req->server, req->listener, req->id);

    rehearsal->method = HTTP_M_HEAD; /* A stored file is not read from its storage. */
    rehearsal->method_text = "HEAD";
    rehearsal->principal = req->principal;
    rehearsal->peer = req->peer;
    rehearsal->host = req->host;
    return rehearsal;
}

/* Begins the next entry. The slot stays free if the entry needs no rehearsal. */
static void slot_fill(struct lock_check *c, struct slot *slot)
{
    size_t position = c->started++;
    const json_t *entry = json_array_get(c->entries, position);
    const struct repo *repo = lock_repository(c->req, entry);
    json_t *verdict = verdict_if_foreign(c->req, repo, entry);

    if (verdict) {
        verdict_set(c, position, verdict);
        return;
    }
    struct http_request *rehearsal = rehearsal_new(c->req);
    const char *target = verdict_target(&rehearsal->arena, repo, entry);
    *slot = (struct slot){
        .check = c, .rehearsal = rehearsal, .explanation.trusts_index = true, .position = position
    };
    rehearsal->explanation = &slot->explanation;
    if (!target) {
        on_answer(rehearsal, 0, NULL, 0, slot);
        return;
    }
    rehearsal->target = rehearsal->untidy_target = target;
    http_rehearse(rehearsal, on_answer, slot);
    api_repository_rehearse(rehearsal);
}

static void slot_free(struct slot *slot)
{
    if (!slot->rehearsal)
        return;
    http_rehearse(slot->rehearsal, NULL, NULL);
    http_own_end(slot->rehearsal);
    *slot = (struct slot){ 0 };
}

static void slot_finish(struct lock_check *c, struct slot *slot)
{
    const json_t *entry = json_array_get(c->entries, slot->position);
    const struct repo *repo = lock_repository(c->req, entry);

    if (repo)
        verdict_set(c, slot->position, verdict_of_rehearsal(slot->rehearsal, repo, entry, slot->status));
    else
        verdict_set(c, slot->position, verdict_unchecked("unavailable", "the repository has been deleted"));
    slot_free(slot);
}

/* --- the request --- */

static void check_stop(struct lock_check *c)
{
    for (struct slot *slot = c->slots; slot < c->slots + SLOTS; slot++)
        slot_free(slot);
    uv_idle_stop(&c->turn);
    uv_timer_stop(&c->deadline);
}

static void check_reply(struct lock_check *c)
{
    const json_t *verdict;
    size_t i;

    check_stop(c);
    json_array_foreach (c->verdicts, i, verdict)
        if (json_is_null(verdict))
            json_array_set_new(c->verdicts, i,
                               verdict_unchecked("timeout", "the upstream has not responded in time"));
    reply_json(c->req, 200, json_pack("{s:O}", "items", c->verdicts));
}

static void check_advance(uv_idle_t *turn)
{
    struct lock_check *c = turn->data;
    size_t count = json_array_size(c->entries);

    uv_idle_stop(turn);
    for (struct slot *slot = c->slots; slot < c->slots + SLOTS; slot++) {
        if (slot->is_answered)
            slot_finish(c, slot);
        while (!slot->rehearsal && c->started < count)
            slot_fill(c, slot);
    }
    if (c->finished == count)
        check_reply(c);
}

static void on_deadline(uv_timer_t *deadline)
{
    check_reply(deadline->data);
}

static void on_closed(uv_handle_t *handle)
{
    struct lock_check *c = handle->data;

    if (--c->open_handles == 0)
        free(c);
}

static void on_request_end(void *arg)
{
    struct lock_check *c = arg;

    check_stop(c);
    uv_close((uv_handle_t *)&c->turn, on_closed);
    uv_close((uv_handle_t *)&c->deadline, on_closed);
}

void locks_check_post(struct http_request *req)
{
    uv_loop_t *loop = &worker_of(req)->loop.uv;

    if (!lock_repositories_check(req))
        return;
    struct lock_check *c = calloc(1, sizeof *c);
    check(c != NULL);
    c->req = req;
    c->entries = json_object_get(req->call->body, "versions");
    c->verdicts = json_in(&req->arena, json_array());
    for (size_t i = 0; i < json_array_size(c->entries); i++)
        json_array_append_new(c->verdicts, json_null());

    uv_idle_init(loop, &c->turn);
    uv_timer_init(loop, &c->deadline);
    c->turn.data = c->deadline.data = c;
    c->open_handles = 2;
    http_on_end(req, on_request_end, c);
    uv_idle_start(&c->turn, check_advance);
    uv_timer_start(&c->deadline, on_deadline, CHECK_MS, 0);
}
