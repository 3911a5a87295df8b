/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the member and the commit that answer a request. Each step reads one document, mostly from a cache.
 *
 *   member     A group takes all revisions of a model from one member: the owner of its branch `main`.
 *   revision   The revision becomes a commit, which the policy judges. A model that upstream has renamed
 *              begins again under its present name, so that an old name escapes no rule.
 *   fall back  If the head of `main` is refused, the newest allowed commit becomes the revision.
 *   snapshot   The files of the commit are read. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/usage.h"
#include "pantera/registry/recorded_owner.h"
#include "pantera/reply/explain.h"
#include "src/formats/huggingface/read/read.h"
#include "src/formats/huggingface/read/snapshot.h"

struct lookup;
typedef void lookup_step(struct lookup *l, const char *data, size_t size);

struct lookup { /* It lives in the request's memory. */
    struct hub_found found;
    struct hub_call *call;
    hub_found_cb *then;
    bool needs_commit;
    const char *old_package; /* The client asked for this name. It is NULL unless the model was renamed. */
    const char *revision;
    struct document document; /* This one is being read, and `step` gets it. */
    lookup_step *step;
    struct why refusal; /* It is empty until the policy has refused a commit. */
    int64_t refused_until_ms;
    unsigned fallbacks;
    struct repo_ref owner; /* of the model, in a group */
};

enum { FALLBACKS_MAX = 10 }; /* Each costs three requests of the hub's quota. */

static void lookup_begin(struct lookup *l, const struct repo *repo);
static void fall_back(struct lookup *l);
static lookup_step on_revision;

/* --- failures --- */

static void lookup_refuse(struct lookup *l)
{
    struct http_request *req = l->call->req;

    if (!cluster_current(worker_of(req)->cluster)) {
        reply_fail(req, ERR_NOT_CURRENT, NULL);
        return;
    }
    explain(req, "policy", l->call->member.name, EXPLAIN_REFUSED, "%s", l->refusal.text);
    usage_blocked(req, repo_ref_get(worker_of(req)->registry, &l->call->asked));
    retry_after_set(req, l->refused_until_ms);
    hub_fail_download(req, ERR_FORBIDDEN, &l->refusal);
}

static void revision_missing(struct lookup *l)
{
    struct why why;

    fail(&why, ERR_NOT_FOUND, "the revision '%.100s' of '%.100s' was not found", l->revision,
         l->call->at.model.web);
    hub_fail(l->call->req, "RevisionNotFound", ERR_NOT_FOUND, &why);
}

/* Upstream's 404 does not tell a proxy what is missing, but every model has the branch `main`. */
static void lookup_fail(struct lookup *l, enum err e, const struct why *why)
{
    if (*l->refusal.text)
        lookup_refuse(l);
    else if (e != ERR_NOT_FOUND)
        hub_fail_download(l->call->req, e, why);
    else if (repository_kind(l->found.member) == REPO_PROXY && strcmp(l->revision, HUB_MAIN) != 0 &&
             why_cause(why) != CAUSE_NOT_APPROVED)
        revision_missing(l);
    else
        hub_fail(l->call->req, "RepoNotFound", e, why);
}

/* --- documents --- */

static void on_document(struct http_request *req, enum err e, const struct why *why, const char *data,
                        size_t size, void *lookup)
{
    struct lookup *l = lookup;

    l->found.member = hub_member(l->call);
    if (!l->found.member)
        return;
    if (e == OK) {
        l->step(l, data, size);
    } else if (e == ERR_UPSTREAM && l->document.forever) { /* An unreadable copy must not stay for good. */
        l->document.forever = false;
        registry_document_read(req, l->found.member, &l->document, on_document, l);
    } else {
        lookup_fail(l, e, why);
    }
}

static void lookup_read(struct lookup *l, struct document document, lookup_step *step)
{
    const struct repo *repo = hub_member(l->call);

    l->document = document;
    l->step = step;
    if (repo)
        registry_document_read(l->call->req, repo, &l->document, on_document, l);
}

static struct document revision_document(const struct lookup *l, const char *revision)
{
    return hub_document(l->call->arena, &hub_revision_kind, &l->call->at.model, "revision", revision);
}

/* --- snapshot --- */

static bool has_blocked_file(struct arena *a, const char *snapshot, size_t size)
{
    return json_flag_at(json_in(a, json_read(snapshot, size, JSON_DISABLE_EOF_CHECK, NULL)),
                        SNAPSHOT_BLOCKED);
}

static void on_snapshot(struct lookup *l, const char *data, size_t size)
{
    struct hub_call *call = l->call;

    if (l->fallbacks && has_blocked_file(call->arena, data, size)) {
        fall_back(l);
        return;
    }
    if (*l->refusal.text)
        hub_warn(call->req, call->at.model.package,
                 arena_printf(call->arena, "Serving the older commit %s for '" HUB_MAIN "', because %s",
                              l->found.commit, l->refusal.text));
    const struct served_file branch = { revision_document(l, HUB_MAIN).path, call->at.model.package,
                                        HUB_MAIN };
    owner_record(call->req, &call->asked, l->found.member, &branch);
    l->found.snapshot = data;
    l->found.snapshot_size = size;
    l->then(&l->found);
}

/* --- fall back --- */

static void on_allowed_commit(struct lookup *l, const char *data, size_t size)
{
    l->revision = arena_strndup(l->call->arena, data, size);
    if (hub_is_git_id(l->revision))
        lookup_read(l, revision_document(l, l->revision), on_revision);
    else
        lookup_refuse(l);
}

static void fall_back(struct lookup *l)
{
    if (l->fallbacks++ < FALLBACKS_MAX)
        lookup_read(l, hub_allowed_document(l->call->arena, &l->call->at.model, l->found.commit),
                    on_allowed_commit);
    else
        lookup_refuse(l);
}

/* --- revision --- */

/* The commit has no date here, because the cooldown judges it under the present name. */
static bool old_name_is_blocked(struct lookup *l)
{
    const struct policy_named commit = { .package = l->old_package,
                                         .version = l->found.commit,
                                         .released_ms = -1 };

    if (!l->old_package)
        return false;
    return registry_judge(worker_of(l->call->req), l->found.member, &commit, &l->refusal,
                          &l->refused_until_ms) == ERR_FORBIDDEN;
}

static void commit_evaluate(struct lookup *l)
{
    struct hub_call *call = l->call;
    const struct hub_model *model = &call->at.model;
    const struct policy_named commit = { .package = model->package,
                                         .version = l->found.commit,
                                         .released_ms = l->found.released_ms };

    if (old_name_is_blocked(l)) {
        lookup_refuse(l);
        return;
    }
    if (registry_judge(worker_of(call->req), l->found.member, &commit, &l->refusal, &l->refused_until_ms) ==
        OK)
        lookup_read(l, hub_document(call->arena, &snapshot_kind, model, "revision", commit.version),
                    on_snapshot);
    else if (strcmp(l->revision, HUB_MAIN) == 0)
        fall_back(l);
    else
        lookup_refuse(l);
}

/* The proxy's token opens such models for the one person who has accepted their terms. */
static enum err sharing_check(struct lookup *l, const json_t *facts)
{
    const struct repo_settings *settings = l->found.member->settings;
    const struct {
        const char *fact, *key;
        bool is_shared;
    } limits[] = { { "gated", "share_gated", settings->share_gated },
                   { "private", "share_private", settings->share_private } };

    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++)
        if (json_flag_at(facts, limits[i].fact) && !limits[i].is_shared)
            return fail(&l->refusal, ERR_FORBIDDEN,
                        "'%.100s' is %s upstream; to serve it, an administrator must enable %s on the proxy",
                        l->call->at.model.web, limits[i].fact, limits[i].key);
    return OK;
}

/* Returns true if upstream knows the model under another name, which the call then has. */
static bool rename_follow(struct lookup *l, const json_t *facts)
{
    struct hub_model *model = &l->call->at.model, present;

    if (l->old_package ||
        !hub_model_read(l->call->arena, model->is_dataset, json_get_text(facts, "id"), &present) ||
        strcmp(present.package, model->package) == 0)
        return false;
    l->old_package = model->package;
    *model = present;
    return true;
}

static void on_revision(struct lookup *l, const char *data, size_t size)
{
    struct hub_call *call = l->call;
    const json_t *facts = json_in(call->arena, json_read(data, size, 0, NULL));
    json_int_t released_ms = json_integer_value(json_object_get(facts, "released_ms"));
    const char *commit = json_get_text(facts, "commit");

    l->found.commit = hub_is_git_id(commit) ? commit : NULL;
    l->found.released_ms = released_ms > 0 ? released_ms : 0;
    if (sharing_check(l, facts) != OK) {
        lookup_refuse(l);
    } else if (rename_follow(l, facts)) {
        call->member = call->asked;
        const struct repo *asked = hub_member(call);
        if (asked)
            lookup_begin(l, asked);
    } else if (!l->needs_commit) {
        l->then(&l->found);
    } else if (l->found.commit) {
        commit_evaluate(l);
    } else {
        revision_missing(l);
    }
}

/* --- member --- */

static void on_member(struct lookup *l, const char *data, size_t size)
{
    l->call->member = l->owner;
    lookup_read(l, revision_document(l, l->revision), on_revision);
}

static void lookup_begin(struct lookup *l, const struct repo *repo)
{
    struct document branch = revision_document(l, HUB_MAIN);

    branch.ret_owner = &l->owner;
    if (repository_kind(repo) == REPO_GROUP)
        lookup_read(l, branch, on_member);
    else
        lookup_read(l, revision_document(l, l->revision), on_revision);
}

static struct lookup *lookup_new(struct hub_call *call, hub_found_cb *then)
{
    const struct lookup l = { .found.call = call, .call = call, .then = then, .revision = call->at.revision };

    return arena_memdup(call->arena, &l, sizeof l);
}

void hub_find_model(struct hub_call *call, const struct repo *repo, hub_found_cb *then)
{
    lookup_begin(lookup_new(call, then), repo);
}

void hub_find_commit(struct hub_call *call, const struct repo *repo, hub_found_cb *then)
{
    struct lookup *l = lookup_new(call, then);

    l->needs_commit = true;
    lookup_begin(l, repo);
}
