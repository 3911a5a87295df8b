/* SPDX-License-Identifier: Apache-2.0 */
/* Exemptions from cooldown: name patterns of packages that are never blocked, with a reason and an
 * expiry time. exceptions.c releases single versions. */
#include <stdlib.h>
#include <string.h>

#include "api/advice.h"
#include "api/internal.h"
#include "api/policy/exception_targets.h"
#include "api/policy/exceptions.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/notation.h"

/* The caller may see exemptions of readable repositories, and those that apply to all proxies. To
 * create one for all proxies, the caller must be allowed to read all repositories (repo_granted). */
static bool concerns(const struct principal *p, const struct cooldown_exemption *e)
{
    return !e->repo_id || (e->repo && may_repo(p, e->repo, REPO_READ));
}

static json_t *exemption_json(const struct cooldown_exemption *e, int64_t now)
{
    return json_pack("{s:I, s:s?, s:s, s:s, s:s, s:o, s:b, s:o, s:s?}", "id", (json_int_t)e->id, "repo",
                     e->repo, "package", e->package, "version", e->version, "reason", e->reason, "expires",
                     api_time(e->until_ms), "active", !e->until_ms || e->until_ms > now, "created_date",
                     api_time(e->created_ms), "created_by", e->by);
}

void cooldown_exemptions_get(struct http_request *req)
{
    struct page page;
    struct cooldown_exemption *list;
    unsigned count;
    int64_t total = 0, first, now = clock_wall_ms();
    json_t *items = json_array();
    api_page(req, 20, &page);
    first = page.page > INT64_MAX / page.size ? INT64_MAX : page.page * page.size;
    cooldown_exemptions(worker_of(req)->reader, &req->arena, 0, &list, &count);
    for (unsigned i = 0; i < count; i++)
        if (concerns(req->principal, &list[i]) && total++ >= first &&
            (int64_t)json_array_size(items) < page.size)
            json_array_append_new(items, exemption_json(&list[i], now));
    reply_json(req, 200, api_page_json(&page, items, total));
}

/* --- creating an exemption --- */

bool may_everywhere(struct http_request *req)
{
    struct why why;
    if (may_repo_any(req->principal, REPO_READ))
        return true;
    fail(&why, ERR_FORBIDDEN,
         "permission denied: changing an exemption that applies to all repositories requires 'read' on '*'");
    reply_refuse(req, ERR_FORBIDDEN, &why);
    return false;
}

/* The caller may create or delete exemptions for `repo` (NULL: for all proxies). False: the error
 * response has been sent. */
static bool repo_granted(struct http_request *req, const char *repo)
{
    struct repository_row row;
    if (!repo)
        return may_everywhere(req);
    return call_assumes(req, "repository", repo) || api_repository(req, repo, &row);
}

struct trial {
    struct arena *arena;
    const struct cooldown_exemption *exemption;
    bool usable;
};

static void type_try(const char *type, void *arg)
{
    struct trial *t = arg;

    t->usable = t->usable || (package_rules(t->arena, type, "")->version_compare &&
                              !exemption_usable(t->arena, type, t->exemption, NULL));
}

/* An exemption for every proxy must make sense in one format at least. False: the error response has been
 * sent. */
static bool understood(struct http_request *req, const struct cooldown_exemption *e)
{
    const char *type = api_repository_type(req, e->repo);
    struct trial t = { &req->arena, e, false };
    struct why why;

    if (!type)
        type = json_string_at(json_object_get(req->call->assumed, "repository"), e->repo);
    if (type) {
        t.usable = !exemption_usable(&req->arena, type, e, &why);
    } else {
        format_each_type(type_try, &t);
        fail_input(&why, e->package,
                   "package '%.60s' with version range '%.60s' is not valid in any format; use a range like "
                   "1.2.3, 1.* or >=1.2 <1.4.7",
                   e->package, e->version);
    }
    if (!t.usable)
        reply_refuse(req, ERR_BAD_REQUEST, &why);
    return t.usable;
}

static void created(struct http_request *req, json_t *result)
{
    exception_ids_warn(req, result, "");
    reply_done(req, 201, json_incref(result));
}

void exemption_create(struct http_request *req, exception_created_fn *then)
{
    json_t *body = req->call->body;
    int64_t until;
    struct why why;
    const char *repo = json_string_at(body, "repo");
    const char *package = json_string_at(body, "package"), *version = json_string_at(body, "version");
    const char *reason = json_string_at(body, "reason");
    if (api_expiry(json_object_get(body, "expires"), &until, &why)) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
    } else if (repo_granted(req, repo) &&
               understood(req, &(struct cooldown_exemption){
                                   .repo = repo, .package = package, .version = version ? version : "*" })) {
        advise_exemption(req, repo, package);
        exception_propose(req, "cooldown.exempt",
                          json_pack("{s:s*, s:s, s:s, s:s, s:I, s:s}", "repo", repo, "package", package,
                                    "version", version ? version : "*", "reason", reason, "until_ms",
                                    (json_int_t)until, "by", principal_of(req)->name),
                          (struct exception_scope){ exception_needs_cooldown, package }, then);
    }
}

void cooldown_exemptions_post(struct http_request *req)
{
    exemption_create(req, created);
}

/* --- deleting an exemption --- */

void cooldown_exemptions_delete(struct http_request *req)
{
    struct cooldown_exemption *list;
    unsigned count, i = 0;
    const char *text = req->params[0];
    json_int_t id = api_id(text);
    cooldown_exemptions(worker_of(req)->reader, &req->arena, 0, &list, &count);
    while (i < count && list[i].id != id)
        i++;
    if (!request_current(req))
        reply_fail(req, ERR_NOT_CURRENT, NULL);
    else if (i == count || !concerns(req->principal, &list[i]))
        reply_fail_text(req, ERR_NOT_FOUND, "exemption '%.40s' not found", text);
    else if (repo_granted(req, list[i].repo))
        api_propose(req, "cooldown.unexempt",
                    json_pack("{s:I, s:s}", "id", id, "by", principal_of(req)->name), api_done_204);
}
