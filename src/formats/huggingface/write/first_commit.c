/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the empty commit with which a model begins, as on the hub, because clients expect `main`.
 *
 * That commit would hide the model of another member of the group, so it waits for a write that needs it.
 * Meanwhile the client sees the other member's head, and may name it as a parent or as the start of a branch.
 * The first commit stands in for that head in writes. It has its own id, because clients cache by id.
 *
 * Handlers call foreign_head_find, and then first_commit_ensure if they need a commit to start from. Either
 * can wait for a callback, and then continues with call->resume. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/formats/huggingface/read/read.h"
#include "src/formats/huggingface/write/write.h"

/* The message keeps the id, because rebuilds and exports preserve messages. */
#define REPLACES "Replaces: "

const char *first_commit_replaces(const struct hub_commit *commit)
{
    if (strcmp(json_get_text(commit->entry, "title"), HUB_FIRST_TITLE) != 0)
        return NULL;
    return hub_after(json_get_text(commit->entry, "message"), REPLACES);
}

struct hub_commit *start_commit_find(const struct history *h, const char *revision)
{
    struct hub_commit *commit = history_find(h, revision);
    const char *replaced = h->count ? first_commit_replaces(h->commits[0]) : NULL;

    if (!commit && replaced && strcmp(replaced, revision) == 0)
        return h->commits[0];
    return commit;
}

void first_commit_write(struct hub_call *call, const struct repo *repo, registry_done_cb *done)
{
    struct upload *u = package_change(call->req, repo, done);
    struct commit_draft *draft = draft_begin(u, call);
    const char *message =
        call->foreign_head ? arena_printf(&u->arena, REPLACES "%s", call->foreign_head) : "";
    json_t *header = json_pack("{s:s, s:{s:s, s:s}}", "key", "header", "value", "summary", HUB_FIRST_TITLE,
                               "description", message);
    struct why why;

    draft->revision = HUB_MAIN;
    draft->creates_model = true;
    check(draft_read(u, json_text(&u->arena, header), &why) == OK);
    package_change_run(u, &commit_document);
}

static void call_resume(struct hub_call *call)
{
    const struct repo *repo = hub_member(call);

    if (repo)
        call->resume(call, repo);
}

static void on_first_commit(struct http_request *req, enum err e, const struct why *why)
{
    if (e == OK || e == ERR_CONFLICT) /* Another request may have come first. */
        call_resume(req->context);
    else
        reply_fail(req, e, why);
}

void first_commit_ensure(struct hub_call *call, const struct repo *repo, const char *start, hub_handler *then)
{
    bool is_main = strcmp(start, HUB_MAIN) == 0 || strcmp(start, REF_BRANCH HUB_MAIN) == 0;

    call->resume = then;
    if (call->foreign_head && (is_main || strcmp(start, call->foreign_head) == 0))
        first_commit_write(call, repo, on_first_commit);
    else
        then(call, repo);
}

/* --- the head of another member --- */

static void on_allowed_head(struct http_request *req, enum err e, const struct why *why, const char *data,
                            size_t size, void *arg)
{
    struct hub_call *call = arg;

    if (e == OK && size == GIT_ID_LENGTH)
        call->foreign_head = arena_strndup(call->arena, data, size);
    call_resume(call);
}

static bool head_is_refused(const struct hub_call *call, const struct repo *proxy, const json_t *facts)
{
    json_int_t released_ms = json_integer_value(json_object_get(facts, "released_ms"));
    const struct policy_named head = { .package = call->at.model.package,
                                       .version = call->foreign_head,
                                       .released_ms = released_ms > 0 ? released_ms : 0 };
    int64_t until_ms;
    struct why why;

    return registry_judge(worker_of(call->req), proxy, &head, &why, &until_ms) != OK;
}

/* A failure of upstream does not stop an upload. */
static void on_head(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    struct hub_call *call = arg;
    const json_t *facts = e == OK ? json_in(call->arena, json_read(data, size, 0, NULL)) : NULL;
    const struct repo *member = registry_repo(worker_of(req)->registry, json_get_text(facts, "member"));

    call->foreign_head = json_string_at(facts, "commit");
    if (!call->foreign_head || !member || repository_kind(member) == REPO_LOCAL ||
        !head_is_refused(call, member, facts)) {
        call_resume(call);
        return;
    }
    /* Clients see an earlier commit as `main` instead. */
    struct document allowed = hub_allowed_document(call->arena, &call->at.model, call->foreign_head);
    registry_document_read(req, member, &allowed, on_allowed_head, call);
}

void foreign_head_find(struct hub_call *call, const struct repo *repo, hub_handler *then)
{
    struct registry *registry = worker_of(call->req)->registry;
    const struct repo *asked = repo_ref_get(registry, &call->asked);
    const char *history = releases_path(call->arena, call->at.model.package);
    struct registry_stat row;

    if (!asked || repository_kind(asked) != REPO_GROUP ||
        registry_stat(registry, call->arena, repo, history, &row) == OK) {
        then(call, repo);
        return;
    }
    struct document head =
        hub_document(call->arena, &hub_revision_kind, &call->at.model, "revision", HUB_MAIN);
    call->resume = then;
    registry_document_read(call->req, asked, &head, on_head, call);
}
