/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the allowed versions of @latest or a branch, and tries them in turn. */
#include "src/formats/go/moving.h"

#include <string.h>

#include "pantera/reply.h"
#include "pantera/reply/explain.h"

/* A version above the current one was retracted, or its branch was reset. */
struct targets go_candidates(struct arena *a, const struct document_source *s, const char *current,
                             bool is_allowed)
{
    const struct targets all = former_targets(a, s->target_history, ONLY_NAME, current);
    struct targets allowed = { .list = arena_alloc(a, (all.count + 1) * sizeof *all.list) };

    if (is_allowed && all.count)
        allowed.list[allowed.count++] = (struct target){ .version = current };
    for (const struct target *t = all.list; t < all.list + all.count; t++)
        if (go_version_compare(t->version, current) < 0 &&
            policy_judge(s->policy, t->version, t->date_ms, NULL).allowed)
            allowed.list[allowed.count++] = *t;
    return allowed;
}

enum err go_candidates_write(const char *current, struct targets candidates, struct buf *ret)
{
    (void)buf_printf(ret, "?%.*s", (int)strcspn(current, " "), current);
    for (unsigned i = 0; i < candidates.count; i++)
        (void)buf_printf(ret, " %s", candidates.list[i].version);
    return buf_err(ret);
}

struct moving_query { /* the request's memory */
    struct repo_ref repo;
    struct go_path path;
    struct document document;
    const char *current;
    char *untried; /* versions with spaces between them; or NULL */
};

static void candidate_try(struct http_request *req);

static void on_candidate_failed(struct http_request *req, enum err e, const struct why *why)
{
    candidate_try(req);
}

static void candidate_try(struct http_request *req)
{
    struct moving_query *q = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &q->repo);
    const char *version = strsep(&q->untried, " ");

    if (!repo) {
        reply_fail(req, ERR_NOT_FOUND, NULL);
    } else if (version) {
        const struct document info = go_info_document(&req->arena, &q->path, version);
        const char *name = q->path.version ? q->path.version : "latest";
        if (strcmp(version, q->current) != 0)
            explain_waiting(req, &(struct waiting_target){ name, version, q->current });
        registry_document(req, repo, &info, on_candidate_failed);
    } else { /* Without the variant, the document has the current version or the reason for rejecting it. */
        explain_waiting(req, NULL);
        registry_document(req, repo, &q->document, reply_fail);
    }
}

static void on_candidates(struct http_request *req, enum err e, const struct why *why, const char *data,
                          size_t size, void *query)
{
    struct moving_query *q = query;

    if (e != OK) {
        reply_fail(req, e, why);
        return;
    }
    q->untried = arena_strndup(&req->arena, data + strlen("?"), size - strlen("?"));
    q->current = strsep(&q->untried, " ");
    req->context = q;
    candidate_try(req);
}

void go_moving_get(struct http_request *req, const struct repo *repo, const struct go_path *p,
                   struct document d)
{
    struct moving_query *q = arena_alloc(&req->arena, sizeof *q);

    *q = (struct moving_query){ .repo = repo_ref_of(repo), .path = *p, .document = d };
    d.variant = VARIANT_MOVING;
    registry_document_read(req, repo, &d, on_candidates, q);
}
