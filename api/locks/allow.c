/* SPDX-License-Identifier: Apache-2.0 */
/* POST /api/v1/locks/allow: makes the exceptions of POST /exceptions for many exact versions, and leaves out
 * the blocked ones.
 *
 * The operations of a *wave* of entries are proposed together, so that the leader commits them in few
 * batches. Each has its own entry in the audit log. After an error, the request can be sent again. */
#include <string.h>

#include "api/locks/locks.h"
#include "api/policy/exception_targets.h"
#include "api/policy/exceptions.h"
#include "pantera/base/json.h"
#include "pantera/meta/policy/notation.h"

enum { WAVE_OPERATIONS = 100 };

struct lock_allowance { /* the request's memory */
    const json_t *entries;
    json_t *args;    /* those that all operations share */
    json_t *results; /* one for each entry that has been begun */
    json_t *members; /* as keys: those of groups that got exceptions */
    unsigned pending;
    enum err err; /* of the first operation that has failed */
    struct why why;
};

/* The proxies of `repo` that need an exception for the entry, as a JSON array of names. */
static enum err targets_find(struct http_request *req, const struct repo *repo, const json_t *entry,
                             json_t *ret, struct why *why)
{
    struct arena *a = &req->arena;
    struct version_block *blocks;
    struct written w;
    enum err e = single_version_read(a, repo->type, json_get_text(entry, "package"),
                                     json_get_text(entry, "version"), &w, why);

    if (e != OK)
        return e;
    if (strpbrk(w.name, "*?"))
        return fail(why, ERR_BAD_REQUEST, "'%.100s' is a pattern, not a package", w.name);
    for (const struct repo **m = exception_members(req, repo, w.name); *m; m++) {
        if (repository_kind(*m) != REPO_PROXY || !may_repo(principal_of(req), (*m)->name, REPO_READ))
            continue;
        if (version_blocks(req, *m, package_key(a, (*m)->type, w.name), w.versions, &blocks) > 0)
            return fail(why, ERR_CONFLICT, "block %lld applies to this version (%.100s)",
                        (long long)blocks->id, blocks->reason);
        json_array_append_new(ret, json_string((*m)->name));
    }
    if (json_array_size(ret) == 0)
        return fail(why, ERR_FORBIDDEN, "'%.100s' has no proxy for this package on which you have 'read'",
                    repo->name);
    return OK;
}

static auth_proposed_cb on_proposed;

static void entry_allow(struct http_request *req, struct lock_allowance *l, const json_t *entry)
{
    const struct repo *repo = lock_repository(req, entry);
    json_t *targets = json_in(&req->arena, json_array()), *target;
    struct why why = { "no repository of this format was specified" };
    size_t i;

    if (!repo || targets_find(req, repo, entry, targets, &why) != OK) {
        json_array_append_new(l->results, json_pack("{s:b, s:o}", "allowed", false, "reason",
                                                    json_text_foreign(why.text, strlen(why.text))));
        return;
    }
    json_array_append_new(l->results, json_pack("{s:b}", "allowed", true));
    json_array_foreach (targets, i, target) {
        json_t *args = json_deep_copy(l->args);
        json_object_update_new(args, json_pack("{s:s, s:s, s:s}", "repo", json_string_value(target),
                                               "package", json_get_text(entry, "package"), "version",
                                               json_get_text(entry, "version")));
        if (repository_kind(repo) == REPO_GROUP)
            json_object_set_new(l->members, json_string_value(target), json_null());
        l->pending++;
        auth_propose(req, "cooldown.unblock", args, on_proposed, l);
    }
}

static void allowance_reply(struct http_request *req, const struct lock_allowance *l)
{
    enum { NAMES_SHOWN = 8 };

    if (l->err != OK) {
        reply_fail(req, l->err, &l->why);
        return;
    }
    if (json_object_size(l->members))
        reply_warn(req, "the exceptions apply to these members, for everyone who uses them: %s",
                   json_keys_text(&req->arena, l->members, NAMES_SHOWN));
    reply_done(req, 200, json_pack("{s:O}", "items", l->results));
}

static bool has_more(const struct lock_allowance *l)
{
    return l->err == OK && json_array_size(l->results) < json_array_size(l->entries);
}

static void wave_begin(struct http_request *req, struct lock_allowance *l)
{
    l->pending++; /* A proposal can end inside its call. */
    while (has_more(l) && l->pending <= WAVE_OPERATIONS)
        entry_allow(req, l, json_array_get(l->entries, json_array_size(l->results)));
    if (--l->pending == 0)
        allowance_reply(req, l);
}

static void on_proposed(struct http_request *req, enum err e, const struct why *why, json_t *result,
                        void *arg)
{
    struct lock_allowance *l = arg;

    if (e != OK && l->err == OK) {
        l->err = e;
        l->why = why ? *why : (struct why){ "" };
    }
    if (--l->pending == 0)
        wave_begin(req, l);
}

void locks_allow_post(struct http_request *req)
{
    struct arena *a = &req->arena;
    json_t *body = req->call->body;

    if (!lock_repositories_check(req))
        return;
    /* Without a repository, exception_args would demand the permission for all. */
    json_object_set(body, "repo", json_array_get(json_object_get(body, "repositories"), 0));
    const struct lock_allowance l = { .entries = json_object_get(body, "versions"),
                                      .args = exception_args(req),
                                      .results = json_in(a, json_array()),
                                      .members = json_in(a, json_object()) };
    if (l.args)
        wave_begin(req, arena_memdup(a, &l, sizeof l));
}
