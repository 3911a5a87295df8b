/* SPDX-License-Identifier: Apache-2.0 */
/* The routes for two kinds of exception from the policy:
 *
 *   release   allows one version of a package, although it is in cooldown or blocked
 *   waiver    makes one advisory count no longer, in one repository or in all
 *
 * release_create and waiver_create check the request, and pass it to exception_propose. If it names a group,
 * that makes the exception in each member for which release_is_needed or waiver_is_needed is true
 * (exception_targets.h). Before that, a release can refuse to override blocks: see override_check.
 *
 * The on_* functions are not asynchronous. They visit the rows of a query. */
#include "api/policy/exceptions.h"

#include <string.h>

#include "api/policy/exception_targets.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "pantera/format/policies.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/released.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"

/* Reads "expires". False: the error response has been sent. */
static bool expiry_read(struct http_request *req, int64_t *ret_ms)
{
    const json_t *expires = json_object_get(req->call->body, "expires");
    struct why why;
    enum err e = api_expiry(expires, ret_ms, &why);

    if (e == OK && json_is_string(expires) && *ret_ms <= clock_wall_ms())
        e = fail_input(&why, "expires", "'expires' is in the past");
    if (e != OK)
        reply_fail(req, e, &why);
    return e == OK;
}

struct exception_list {
    struct http_request *req;
    struct page page;
    int64_t total;
    json_t *items;
};

/* Counts an exception that the caller may see. True: it is on the page. */
static bool list_takes(struct exception_list *list, const char *repo)
{
    if (repo && !may_repo(principal_of(list->req), repo, REPO_READ))
        return false;
    return list->total++ / list->page.size == list->page.page;
}

static bool is_active(int64_t until_ms)
{
    return !until_ms || until_ms > clock_wall_ms();
}

/* --- releases --- */

static void on_release(const struct released *r, void *arg)
{
    struct exception_list *list = arg;

    if (list_takes(list, r->repo))
        json_array_append_new(list->items,
                              json_pack("{s:s, s:s, s:s, s:s?, s:o, s:b, s:o, s:s?}", "repo", r->repo,
                                        "package", r->key, "version", r->version, "reason", r->reason,
                                        "expires", api_time(r->until_ms), "active", is_active(r->until_ms),
                                        "created_date", api_time(r->created_ms), "created_by", r->by));
}

void releases_get(struct http_request *req)
{
    struct exception_list list = { .req = req, .items = json_array() };

    api_page(req, 20, &list.page);
    released_each(worker_of(req)->reader, NULL, on_release, &list);
    reply_json(req, 200, api_page_json(&list.page, list.items, list.total));
}

struct block_search {
    struct arena *arena;
    const struct repo *repo;
    struct written package, stem;
    bool is_third_party;
    struct version_block *found;
    unsigned count;
};

static void on_block(const struct block *b, void *arg)
{
    struct block_search *s = arg;
    bool is_of_stem = s->stem.name && strcmp(b->key, s->stem.name) == 0;
    const char *version = is_of_stem ? s->stem.versions : s->package.versions;

    if (!is_active(b->until_ms) || !block_applies(b, s->repo->id, s->is_third_party) ||
        !range_blocks(package_rules(s->arena, b->kind, b->key), b->versions, version))
        return;
    s->found = arena_grow(s->arena, s->found, s->count, sizeof *s->found);
    s->found[s->count++] =
        (struct version_block){ .id = b->id,
                                .created_ms = b->created_ms,
                                .reason = arena_strdup(s->arena, b->reason),
                                .is_malware = block_is_from_feed(b) || strcasestr(b->reason, "malicious") };
}

unsigned version_blocks(struct http_request *req, const struct repo *repo, const char *key,
                        const char *version, struct version_block **ret)
{
    struct block_search s = { .arena = &req->arena,
                              .repo = repo,
                              .package = { key, version },
                              .stem = package_stem(&req->arena, repo->type, key),
                              .is_third_party = config_is_third_party(repo->type, repo->settings) };

    blocks_of_package(worker_of(req)->reader, repo->type, key, s.is_third_party, on_block, &s);
    *ret = s.found;
    return s.count;
}

/* CONFLICT if the version is blocked as malware, or if it has any block and `limit` allows none. */
static enum err override_check(struct http_request *req, const struct repo *repo, json_t *args,
                               enum override_limit limit, struct why *why)
{
    struct arena *a = &req->arena;
    json_t *plain = json_in(a, json_copy(args));
    struct version_block *blocks;
    enum err e = unblock_make_plain(a, repo->type, plain, why);

    if (e != OK)
        return e;
    const char *key = package_key(a, repo->type, json_get_text(plain, "package"));
    unsigned count = version_blocks(req, repo, key, json_get_text(plain, "version"), &blocks);
    for (unsigned i = 0; i < count; i++)
        if (blocks[i].is_malware)
            return fail_because(
                why, ERR_CONFLICT, CAUSE_MALWARE,
                "this version is blocked as malware (%.100s), so allowing it requires confirmation",
                blocks[i].reason);
    if (count > 0 && limit == OVERRIDES_NO_BLOCK)
        return fail_because(
            why, ERR_CONFLICT, CAUSE_BLOCKED,
            "block %lld applies to this version (%.100s), so allowing it requires confirmation",
            (long long)blocks->id, blocks->reason);
    return OK;
}

static json_t *release_args(struct http_request *req, const char *repo)
{
    json_t *body = req->call->body;

    return json_pack("{s:s, s:s, s:s*, s:s}", "repo", repo, "package", json_string_at(body, "artifact"),
                     "version", json_string_at(body, "version"), "by", principal_of(req)->name);
}

struct member_search {
    const struct repo *member;
    const char *version;
    bool is_found;
};

/* Errors are left to the operation. */
static struct written release_subject(struct http_request *req, const struct repo *repo, const json_t *args)
{
    json_t *plain = json_in(&req->arena, json_deep_copy(args));
    struct why why;

    (void)unblock_make_plain(&req->arena, repo->type, plain, &why);
    return (struct written){ package_key(&req->arena, repo->type, json_get_text(plain, "package")),
                             json_get_text(plain, "version") };
}

static void on_stored(const struct package_stored *stored, void *search)
{
    struct member_search *s = search;

    s->is_found |= stored->repo_id == s->member->id;
}

/* A proxy may get the package at any time, but a hosted member matters only if it has it. */
static bool release_is_needed(struct http_request *req, const struct repo *repo, const json_t *args)
{
    struct member_search s = { .member = repo };

    if (repository_kind(repo) != REPO_LOCAL)
        return repository_kind(repo) == REPO_PROXY;
    package_find(worker_of(req)->reader, &req->arena, repo->type, release_subject(req, repo, args).name,
                 on_stored, &s);
    return s.is_found;
}

/* Of the repositories in which the release would be made. */
static enum err targets_override_check(struct http_request *req, const struct repository_row *named,
                                       json_t *args, enum override_limit limit, struct why *why)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo *repo = registry_repo(r, named->name);
    enum err e = OK;

    if (!repo)
        return fail(why, ERR_NOT_FOUND, "'%.100s' was deleted", named->name);
    for (const struct repo **m = registry_members(r, &req->arena, repo, REPO_GROUP); *m && e == OK; m++)
        if (*m == repo || release_is_needed(req, *m, args))
            e = override_check(req, *m, args, limit, why);
    return e;
}

void release_create(struct http_request *req, const char *name, enum override_limit limit,
                    exception_created_fn *then)
{
    json_t *body = req->call->body;
    struct repository_row repo;
    struct why why;
    int64_t until_ms;
    enum err e = OK;

    if (!api_repository(req, name, &repo) || !expiry_read(req, &until_ms))
        return;
    json_t *args = json_in(&req->arena, release_args(req, name));
    if (*json_get_text(body, "reason"))
        json_object_set(args, "reason", json_object_get(body, "reason"));
    if (until_ms)
        json_object_set_new(args, "until_ms", json_integer(until_ms));
    if (limit != OVERRIDES_ALL_BLOCKS)
        e = targets_override_check(req, &repo, args, limit, &why);
    const struct exception_scope scope = { release_is_needed, json_string_at(body, "artifact") };
    if (e == OK)
        exception_propose(req, "cooldown.unblock", json_deep_copy(args), scope, then);
    else
        reply_refuse(req, e, &why);
}

void cooldown_unblock_post(struct http_request *req)
{
    bool spares_malware = json_flag_at(req->call->body, "unless_malware");

    release_create(req, req->params[0], spares_malware ? OVERRIDES_NO_MALWARE : OVERRIDES_ALL_BLOCKS,
                   api_done_204);
}

static void on_own_release(const struct released *r, void *search)
{
    struct member_search *s = search;

    s->is_found |= r->repo_id == s->member->id && version_is(type_rules(r->type), r->version, s->version);
}

static bool has_release(struct http_request *req, const struct repo *repo, const json_t *args)
{
    struct written subject = release_subject(req, repo, args);
    struct member_search s = { .member = repo, .version = subject.versions };

    released_each(worker_of(req)->reader, subject.name, on_own_release, &s);
    const char *synonym = package_synonym(&req->arena, repo->type, subject.name);
    if (synonym && config_is_third_party(repo->type, repo->settings))
        released_each(worker_of(req)->reader, synonym, on_own_release, &s);
    return s.is_found;
}

void cooldown_unrelease_post(struct http_request *req)
{
    struct repository_row repo;

    if (api_repository(req, req->params[0], &repo))
        exception_propose(req, "cooldown.unrelease", release_args(req, req->params[0]),
                          (struct exception_scope){ has_release }, api_done_204);
}

/* --- waivers --- */

/* The packages that the advisory is about, which shows a mistyped id. */
static json_t *waived_packages(struct http_request *req, const char *advisory)
{
    struct findings found = findings_of_advisory(worker_of(req)->reader, &req->arena, advisory);
    json_t *names = json_array();

    for (unsigned i = 0; i < found.count; i++)
        json_array_append_new(names, json_sprintf("%s:%s", found.items[i].family, found.items[i].package));
    return names;
}

void waivers_get(struct http_request *req)
{
    struct exception_list list = { .req = req, .items = json_array() };
    struct waiver *w;
    unsigned count = waivers_list(worker_of(req)->reader, &req->arena, &w);

    api_page(req, 20, &list.page);
    for (; count; count--, w++)
        if (list_takes(&list, w->repo))
            json_array_append_new(
                list.items, json_pack("{s:I, s:s, s:o, s:s?, s:s, s:o, s:b, s:o, s:s?}", "id",
                                      (json_int_t)w->id, "advisory", w->advisory, "packages",
                                      waived_packages(req, w->advisory), "repo", w->repo, "reason", w->reason,
                                      "expires", api_time(w->until_ms), "active", is_active(w->until_ms),
                                      "created_date", api_time(w->created_ms), "created_by", w->by));
    reply_json(req, 200, api_page_json(&list.page, list.items, list.total));
}

static void waiver_created(struct http_request *req, json_t *result)
{
    exception_ids_warn(req, result, "");
    reply_done(req, 201,
               json_pack("{s:O, s:O*, s:o}", "id", json_object_get(result, "id"), "ids",
                         json_object_get(result, "ids"), "packages",
                         waived_packages(req, json_get_text(req->call->body, "advisory"))));
}

static bool waiver_is_needed(struct http_request *req, const struct repo *repo, const json_t *args)
{
    if (repository_kind(repo) == REPO_PROXY && format_enforces(repo->type, FORMAT_ADVISORIES))
        return true;
    return json_get_nested(repo->config, "repo.advisories") || json_get_nested(repo->config, "repo.pulls");
}

/* Itself, or in one of its members. */
static bool can_use_waiver(struct http_request *req, const char *name)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo *repo = registry_repo(r, name);

    if (!repo)
        return false;
    for (const struct repo **member = registry_members(r, &req->arena, repo, REPO_GROUP); *member; member++)
        if (waiver_is_needed(req, *member, NULL))
            return true;
    return waiver_is_needed(req, repo, NULL);
}

void waiver_create(struct http_request *req, exception_created_fn *then)
{
    json_t *body = req->call->body;
    const char *repo = json_string_at(body, "repo");
    const char *advisory =
        arena_strdup(&req->arena, typed_trim(&req->arena, json_get_text(body, "advisory")));
    struct repository_row row;
    int64_t until_ms;
    bool is_granted = repo ? api_repository(req, repo, &row) : may_everywhere(req);

    if (!is_granted || !expiry_read(req, &until_ms))
        return;
    json_object_set_new(body, "advisory", json_string(advisory));
    struct findings found = findings_of_advisory(worker_of(req)->reader, &req->arena, advisory);
    if (repo && !format_enforces(row.type, FORMAT_ADVISORIES) && !format_enforces(row.type, FORMAT_PULL_RULE))
        reply_warn(req, "no advisories apply to %s repositories, so the waiver has no effect", row.type);
    if (repo && !type_is_proxy(row.type) && !can_use_waiver(req, repo))
        reply_fail_input(req, "repo",
                         "'repo' must be a proxy, or a repository with an advisory or pull rule");
    else if (found.count && found.items->is_malware)
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "this advisory reports malware; allow a single version instead");
    else
        exception_propose(req, "waiver.add",
                          json_pack("{s:s, s:s*, s:s, s:I, s:s}", "advisory", advisory, "repo", repo,
                                    "reason", json_get_text(body, "reason"), "until_ms", (json_int_t)until_ms,
                                    "by", principal_of(req)->name),
                          (struct exception_scope){ waiver_is_needed }, then);
}

void waivers_post(struct http_request *req)
{
    waiver_create(req, waiver_created);
}

void waivers_delete(struct http_request *req)
{
    struct waiver *w;
    struct why why;
    unsigned count = waivers_list(worker_of(req)->reader, &req->arena, &w);
    json_int_t id = api_id(req->params[0]);

    for (; count && w->id != id; count--)
        w++;
    if (!count || (w->repo && !may_repo(principal_of(req), w->repo, REPO_READ)))
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "waiver '%.40s' not found", req->params[0]), &why);
    else if (w->repo || may_everywhere(req))
        api_propose(req, "waiver.remove",
                    json_pack("{s:I, s:s, s:s*}", "id", id, "advisory", w->advisory, "repo", w->repo),
                    api_done_204);
}
