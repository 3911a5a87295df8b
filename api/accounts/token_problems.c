/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the tokens that clients send in vain, and the accounts whose tokens await a new sign-in. */
#include <stdlib.h>

#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/accounts/rejected_token.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/registry/search_job.h"

/* One page of a list whose items are added in order. */
struct listing {
    struct page page;
    json_t *items;
    int64_t total;
};

static void listing_add(struct listing *list, json_t *item)
{
    if (list->total++ / list->page.size == list->page.page)
        json_array_append(list->items, item);
    json_decref(item);
}

/* --- rejected tokens --- */

static void rejection_add(const struct rejected_token *token, void *list)
{
    listing_add(list, json_pack("{s:s, s:s, s:s?, s:s, s:s?, s:s, s:I, s:o, s:o}", "id", token->id, "user",
                                token->user, "label", token->label, "state", token->state, "address",
                                *token->address ? token->address : NULL, "client", token->client, "count",
                                (json_int_t)token->count, "first", api_time(token->first_ms), "last",
                                api_time(token->last_ms)));
}

void rejected_tokens_get(struct http_request *req)
{
    const char *id = json_string_at(req->call->query, "token");
    struct listing list = { .items = json_array() };

    api_page(req, 100, &list.page);
    rejected_tokens_each(worker_of(req)->reader, id && *id ? id : NULL, rejection_add, &list);
    reply_json(req, 200, api_page_json(&list.page, list.items, list.total));
}

/* --- suspensions: this reads every linked account, so it runs on the pool --- */

struct suspension {
    const char *user;
    int64_t due_ms, used_ms;
    unsigned tokens; /* that would still be valid */
};

static void tokens_count(struct meta_reader *r, int64_t now_ms, struct suspension *s)
{
    int64_t from_ms = s->due_ms > now_ms ? s->due_ms : now_ms;
    struct arena arena;
    struct token *tokens;
    unsigned count;

    arena_init(&arena);
    token_list(r, &arena, s->user, "api", &tokens, &count);
    for (unsigned i = 0; i < count; i++) {
        struct token_use use;

        if (tokens[i].expires_ms && tokens[i].expires_ms <= from_ms)
            continue;
        s->tokens++;
        if (token_use_get(r, NULL, s->user, tokens[i].id, &use) && use.used_ms > s->used_ms)
            s->used_ms = use.used_ms;
    }
    arena_release(&arena);
}

/* The latest deadline comes first, so that people who have left do not hide those who can still act. */
static int suspension_compare(const void *left, const void *right)
{
    const struct suspension *l = left, *r = right;

    return (l->due_ms < r->due_ms) - (l->due_ms > r->due_ms);
}

static void suspensions_find(struct search_job *j, struct meta_reader *r)
{
    const json_t *users = provider_dependent_users(r, &j->arena), *user;
    struct suspension *found = arena_alloc(&j->arena, (json_array_size(users) + 1) * sizeof *found);
    int64_t now_ms = clock_wall_ms();
    size_t i, count = 0;

    json_array_foreach (users, i, user) {
        struct sign_in_deadline deadline = sign_in_deadline_of(r, json_string_value(user));
        struct suspension s = { .user = json_string_value(user), .due_ms = deadline.due_ms };

        if (deadline.due_ms && deadline.notice_ms <= now_ms)
            tokens_count(r, now_ms, &s);
        if (s.tokens > 0)
            found[count++] = s;
    }
    qsort(found, count, sizeof *found, suspension_compare);
    for (const struct suspension *s = found; s < found + count; s++)
        listing_add(j->arg, json_pack("{s:s, s:o, s:b, s:i, s:o}", "user", s->user, "suspends_at",
                                      api_time(s->due_ms), "suspended", s->due_ms <= now_ms, "tokens",
                                      (int)s->tokens, "last_used_at", api_time(s->used_ms)));
}

static void suspensions_found(struct search_job *j)
{
    const struct listing *list = j->arg;

    reply_json(j->req, 200, api_page_json(&list->page, json_incref(list->items), list->total));
}

void token_suspensions_get(struct http_request *req)
{
    struct search_job *j = search_job_new(req, (const char *const[]){ NULL });

    if (!j)
        return;
    struct listing *list = arena_alloc(&j->arena, sizeof *list);
    *list = (struct listing){ .items = json_in(&j->arena, json_array()) };
    api_page(req, 100, &list->page);
    j->arg = list;
    search_job_start(j, req, suspensions_find, suspensions_found);
}
