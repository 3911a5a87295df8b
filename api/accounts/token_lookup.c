/* SPDX-License-Identifier: Apache-2.0 */
/* Finds any account's token by its id, to show or revoke it, or to list its downloads. No index leads from an
 * id to these rows, so the searches run on the thread pool. */
#include "api/affected/affected.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/accounts/token.h"

struct token_lookup {
    const char *id;
    struct page page;
    const char *unreachable; /* for download_period_get */
    json_t *response;
};

static void lookup_respond(struct search_job *j)
{
    const struct token_lookup *lookup = j->arg;

    reply_json(j->req, 200, json_incref(lookup->response));
}

static void lookup_start(struct http_request *req, void (*run)(struct search_job *j, struct meta_reader *r),
                         void (*then)(struct search_job *j))
{
    struct search_job *j = search_job_new(req, (const char *const[]){ NULL });

    if (!j)
        return;
    struct token_lookup *lookup = arena_alloc(&j->arena, sizeof *lookup);
    lookup->id = arena_strdup(&j->arena, req->params[0]);
    lookup->unreachable = json_text(&j->arena, cluster_unreachable(worker_of(req)->cluster));
    api_page(req, 100, &lookup->page);
    j->arg = lookup;
    search_job_start(j, req, run, then);
}

static const char *token_state(struct meta_reader *r, const char *owner, const struct token *token)
{
    int64_t now_ms = clock_wall_ms(), due_ms = sign_in_deadline_of(r, owner).due_ms;

    if (token->revoked)
        return "revoked";
    if (token->expires_ms && token->expires_ms <= now_ms)
        return "expired";
    return due_ms && due_ms <= now_ms ? "suspended" : "valid";
}

static void token_describe(struct search_job *j, struct meta_reader *r)
{
    struct token_lookup *lookup = j->arg;
    struct arena *a = &j->arena;
    const char *owner = token_owner_find(r, a, lookup->id);
    struct token_use use = { 0 };
    struct token token;

    j->err = token_get(r, a, owner ? owner : "", lookup->id, &token, &j->why);
    if (j->err != OK)
        return;
    (void)token_use_get(r, a, owner, token.id, &use);
    lookup->response =
        json_in(a, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s*, s:o, s:o, s:o}", "id", token.id, "user", owner,
                             "type", token.type, "label", token.label ? token.label : "", "state",
                             token_state(r, owner, &token), "scope", use.scope, "created_at",
                             api_time(token.created_ms), "expires_at", api_time(token.expires_ms),
                             "last_used_at", api_time(use.used_ms)));
}

void token_lookup_get(struct http_request *req)
{
    lookup_start(req, token_describe, lookup_respond);
}

static void lookup_revoke(struct search_job *j)
{
    const struct token_lookup *lookup = j->arg;

    token_revoke(j->req, json_get_text(lookup->response, "user"), lookup->id, "api");
}

void token_lookup_delete(struct http_request *req)
{
    lookup_start(req, token_describe, lookup_revoke);
}

static void download_add(const struct token_download *d, void *items)
{
    json_array_append_new(items, json_pack("{s:s?, s:s, s:s, s:s, s:s?, s:o, s:o, s:I}", "repository",
                                           d->repository, "format", d->format, "package", d->name, "version",
                                           d->version, "address", d->address, "first", api_time(d->first_ms),
                                           "last", api_time(d->last_ms), "count", (json_int_t)d->count));
}

static void downloads_list(struct search_job *j, struct meta_reader *r)
{
    struct token_lookup *lookup = j->arg;
    const struct page *page = &lookup->page;

    if (page->page * page->size > TOKEN_DOWNLOADS_OFFSET_MAX) {
        j->err = fail(&j->why, ERR_BAD_REQUEST,
                      "only the latest %d downloads of a token can be listed; use `pantera affected` to find "
                      "older downloads of a package",
                      TOKEN_DOWNLOADS_OFFSET_MAX);
        return;
    }
    struct download_period period = download_period_get(r, &j->arena, clock_wall_ms(), lookup->unreachable);
    json_t *items = json_array();
    int64_t total =
        token_downloads_each(r, lookup->id, page->page * page->size, page->size, download_add, items);

    lookup->response = json_in(&j->arena, api_page_json(page, items, total));
    /* The record outlives tokens. But for a mistyped id, an empty list would look like good news. */
    if (total == 0 && !token_owner_find(r, &j->arena, lookup->id))
        j->err = fail(&j->why, ERR_NOT_FOUND, "Token not found");
    json_object_set_new(lookup->response, "complete", download_period_json(&period));
}

void token_downloads_get(struct http_request *req)
{
    lookup_start(req, downloads_list, lookup_respond);
}
