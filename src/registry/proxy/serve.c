/* SPDX-License-Identifier: Apache-2.0 */
/* registry_file: answers a download from a hosted repository, a proxy or a group.
 *
 * This is the driver of planner.c, which has the rules. serve_run asks the planner for a step, performs it,
 * and asks again, until a step waits or answers. When a wait is over, its callback notes the result and calls
 * serve_resume. That forgets everything that may have changed meanwhile, such as a member's copy and the
 * policy's verdict, so the planner has it checked again. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/usage.h"
#include "pantera/reply/explain.h"
#include "src/registry/index/source.h"
#include "src/registry/policy/name_search.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/serve.h"

/* --- noting results --- */

/* For the obstacles that no step has explained in more detail. */
static void obstacle_explain(const struct serve *s, enum obstacle obstacle)
{
    const char *member = serve_member_name(s);

    if (obstacle == OBSTACLE_OTHER_OWNER)
        explain(s->req, "ownership", member, EXPLAIN_SKIPPED,
                "another member owns this version, and this one has no file with the same digest");
    else if (obstacle == OBSTACLE_UNLISTED)
        explain(s->req, "index", member, EXPLAIN_SKIPPED,
                "does not list this file, and another member owns the version");
    else if (obstacle == OBSTACLE_WITHDRAWN)
        explain(s->req, "cache", member, EXPLAIN_SKIPPED,
                "has a copy, but the upstream has removed the file");
}

enum progress serve_rule_out(struct serve *s, enum obstacle obstacle)
{
    obstacle_explain(s, obstacle);
    facts_note_obstacle(serve_facts(s), obstacle);
    return PROGRESS_NOTED;
}

void serve_note_refusal(struct serve *s, const struct why *why, int64_t until_ms)
{
    outcome_merge(&s->facts.worst,
                  (struct outcome){ .err = ERR_FORBIDDEN, .why = *why, .until_ms = until_ms });
    explain(s->req, "policy", serve_member_name(s), EXPLAIN_REFUSED, "%s", why->text);
}

/* A flight asks the policy only about a file that upstream has. */
void serve_note_failure(struct serve *s, struct outcome o)
{
    outcome_merge(&s->facts.worst, o);
    explain(s->req, o.err == ERR_FORBIDDEN ? "policy" : "upstream", serve_member_name(s),
            o.err == ERR_NOT_FOUND ? EXPLAIN_SKIPPED : EXPLAIN_REFUSED, "%s", why_text(&o.why, o.err));
    serve_notes(s)->is_absent = o.err == ERR_NOT_FOUND;
    facts_note_obstacle(serve_facts(s), o.err == ERR_FORBIDDEN ? OBSTACLE_FETCH_REFUSED : OBSTACLE_UPSTREAM);
}

void serve_forget_member(struct serve *s, unsigned position)
{
    facts_forget_member(&s->facts.members[position]);
    s->notes[position] = (struct member_notes){ .index_err = OK };
}

/* --- performing steps --- */

static enum progress serve_fail(struct serve *s)
{
    if (s->facts.lease_is_lost || !cluster_current(s->worker->cluster)) {
        s->failed(s->req, ERR_NOT_CURRENT, &(struct why){ "" });
        return PROGRESS_ANSWERED;
    }
    const struct repo *repo = repo_ref_get(s->worker->registry, &s->repo);
    const struct version_owner owner = download_owner(&s->facts);
    bool has_record = s->facts.recorded_owner.is_known;
    struct outcome *o = &s->facts.worst;
    if (o->err == ERR_FORBIDDEN)
        usage_blocked(s->req, repo);
    rate_limit_pass_on(s->req, repo, o->err);
    if (o->err == ERR_FORBIDDEN || o->err == ERR_UNAVAILABLE)
        retry_after_set(s->req, o->until_ms);
    if (o->err == ERR_FORBIDDEN && s->req->explanation)
        s->req->explanation->until_ms = o->until_ms;
    if (!o->err && s->req->reach && s->want.named_by_index)
        o->err = reach_refusal(s->req->reach, s->req, s->want.path, &o->why);
    if (has_record && outcome_kind(o) <= OUTCOME_ABSENT) {
        const struct served_file file = serve_file(s);
        o->err = owner_lacks_file(&s->req->arena, s->repo.name, s->members.list[owner.position].name, &file,
                                  &o->why);
    }
    if (!o->err)
        *o = outcome_not_found(s->want.path);
    if (o->err == ERR_NOT_FOUND && !has_record)
        members_note_absence(s->worker->registry, &s->req->arena, repo, &s->members, s->want.package,
                             &o->why);
    if (o->err == ERR_UPSTREAM_REFUSED)
        members_note_rejection(&s->members, &o->why);
    s->failed(s->req, o->err, &o->why);
    return PROGRESS_ANSWERED;
}

static enum progress member_step_perform(struct serve *s, struct look *look)
{
    bool has_file = serve_facts(s)->view.stored != STORED_NONE;

    if (s->step.may_give_up)
        serve_patience_begin(s, look->member);
    switch (s->step.action) {
    case STEP_CHECK_NAME: return has_file ? stored_name_check(s, look) : listed_name_check(s);
    case STEP_CHECK_FRESHNESS: return stored_freshness_check(s, look);
    case STEP_CHECK_ABSENCE: return absence_check(s, look->member);
    case STEP_JUDGE: return has_file ? stored_judge(s, look) : version_judge(s, look->member);
    case STEP_ASK_INDEX: return index_ask(s, look->member);
    case STEP_COMPARE_WITH_INDEX: return index_compare(s, look->member);
    case STEP_LINK_TWIN: return twin_link(s, look->member);
    case STEP_REVALIDATE:
    case STEP_FETCH: return serve_join(s, look->member);
    default: check(s->step.action == STEP_SEND); return stored_send(s, look);
    }
}

static enum progress step_perform(struct serve *s, struct look *look)
{
    switch (s->step.action) {
    case STEP_FAIL: return serve_fail(s);
    case STEP_DOUBT_INDEXES: return indexes_doubt(s);
    case STEP_FIND_EVIDENCE: return evidence_find(s);
    case STEP_LOOK: return stored_look(s, look);
    case STEP_RULE_OUT:
        if (s->step.obstacle == OBSTACLE_NO_INDEX)
            index_failure_note(s);
        return serve_rule_out(s, s->step.obstacle);
    default: break;
    }
    /* The other steps use the member and its file. The driver holds those of only one member at a time. */
    if (look->position != s->step.member)
        return stored_look(s, look);
    return member_step_perform(s, look);
}

static void serve_run(struct serve *s)
{
    struct look look = { .position = UINT_MAX };

    do
        s->step = download_plan(&s->facts);
    while (step_perform(s, &look) == PROGRESS_NOTED);
    if (look.entry)
        warm_release(look.entry);
}

/* --- waiting --- */

struct question *serve_question_new(struct serve *s)
{
    s->question = calloc(1, sizeof *s->question);
    check(s->question != NULL);
    s->question->serve = s;
    return s->question;
}

struct serve *serve_question_end(struct question *q)
{
    struct serve *s = q->serve;

    free(q);
    if (s) {
        s->question = NULL;
        record_wait(s->req, WAIT_NONE);
    }
    return s;
}

/* A fetch or a question that is still under way goes on without this request. */
static void waiting_end(struct serve *s)
{
    serve_patience_stop(s);
    chase_end(s);
    if (s->question)
        s->question->serve = NULL;
    s->question = NULL;
}

void serve_resume(struct serve *s)
{
    waiting_end(s);
    s->is_answered = false;
    facts_forget_views(&s->facts);
    serve_rule_out_mirrors(s);
    serve_run(s);
}

/* --- entrance --- */

static void on_request_end(void *serve)
{
    serve_record_owner(serve);
    waiting_end(serve);
    serve_patience_end(serve);
}

/* The document that tells whether a proxy has the package, or NULL. */
static const struct document *package_list_of(const struct file_want *want)
{
    if (want->version_list)
        return want->version_list;
    return want->index && want->index->version_list ? want->index->version_list : want->index;
}

/* A private proxy could not say whether it has the name, so "not found" would be a guess. */
static void name_failure_note(struct serve *s)
{
    const struct outcome *failure = &s->members.failure;
    unsigned position = members_position(&s->members, s->members.failed_id);

    s->facts.worst = *failure;
    if (!s->want.index || strcmp(package_list_of(&s->want)->path, s->want.index->path) != 0)
        return;
    s->facts.members[position].index = INDEX_FAILED; /* The question was for its index. */
    s->notes[position].index_err = failure->err;
    s->notes[position].index_why = why_text(&failure->why, failure->err);
}

/* What is known before the first step. */
static void facts_init(struct serve *s, const struct repo *repo)
{
    const struct file_want *want = &s->want;
    struct download_facts *facts = &s->facts;
    bool needs_index = want->index && want->locate && !want->index_optional && !want->named_by_index;

    facts->path_has_digest = want->expected.kinds != 0;
    facts->is_named_by_index = want->named_by_index;
    facts->has_index = want->locate != NULL;
    facts->index_is_checksum = want->index_is_checksum;
    facts->may_have_twins = want->facts && want->facts->digests.kinds && !s->peeks;
    facts->indexes_may_be_outdated = needs_index && !want->facts;
    facts->member_count = s->members.count;
    facts->members = arena_alloc(&s->req->arena, s->members.count * sizeof *facts->members);
    s->notes = arena_alloc(&s->req->arena, s->members.count * sizeof *s->notes);
    serve_recall_owner(s, repo); /* It can change the order of the members. */
    for (unsigned i = 0; i < s->members.count; i++) {
        facts->members[i].can_fetch = s->members.list[i].proxy;
        facts->members[i].is_stand_in =
            s->members.list[i].standing == STANDING_STAND_IN && !facts->path_has_digest;
        if (want->facts) { /* The format has read the index, so no member is asked for it. */
            facts->members[i].index = INDEX_LISTS;
            facts->members[i].listed_digests = want->facts->digests;
            s->notes[i].listed = want->facts;
        }
    }
    if (s->members.failed_id)
        name_failure_note(s);
}

/* The package by which the members are chosen. */
static const char *known_package(const struct serve *s)
{
    return s->want.named_by_index ? NULL : s->want.package;
}

static void serve_begin(struct serve *s, const struct repo *repo)
{
    members_explain(s->req, repo, &s->members, known_package(s));
    facts_init(s, repo);
    if (!serve_watch_quarantines(s, repo))
        serve_run(s);
}

static void on_name_searched(const struct members *members, void *question)
{
    struct serve *s = serve_question_end(question);

    if (!s)
        return;
    const struct repo *repo = repo_ref_get(s->worker->registry, &s->repo);
    s->members = members_copy(&s->req->arena, members);
    if (repo)
        serve_begin(s, repo);
    else
        s->failed(s->req, ERR_NOT_FOUND, &(struct why){ "" });
}

/* True: on_name_searched goes on. A file that the group has served needs no search, and neither does one that
 * is named by its digest. */
static bool name_search_begin(struct serve *s, const struct repo *repo)
{
    const struct file_want *want = &s->want;
    const struct name_question question = { .group = s->repo,
                                            .package = want->package,
                                            .list = package_list_of(want),
                                            .path = want->path,
                                            .caller = auth_caller_id(s->req) };

    if (s->members.claim.kind == CLAIM_OPEN || want->expected.kinds || serve_has_recorded_owner(s, repo) ||
        !name_search_is_needed(s->worker->registry, &s->members, &question))
        return false;
    record_wait(s->req, WAIT_UPSTREAM);
    name_search(s->worker, &s->members, &question, on_name_searched, serve_question_new(s));
    return true;
}

static struct serve *serve_new(struct http_request *req, const struct repo *repo,
                               const struct file_want *want, registry_fail_cb *failed)
{
    struct arena *a = &req->arena;
    struct serve *s = arena_alloc(a, sizeof *s);

    *s = (struct serve){
        .req = req, .worker = worker_of(req), .want = file_want_copy(a, want), .failed = failed
    };
    s->repo = repo_ref_of(repo);
    s->begun_ms = clock_wall_ms();
    s->guessed_package = s->want.package;
    s->guessed_version = s->want.version;
    members_with_stand_ins(s->worker->registry, a, repo, known_package(s), want->owns, &s->members);
    /* A file that the format reads itself (`here`) decides about the answer, so it must be fetched. */
    s->peeks = req->explanation && !want->here;
    http_on_end(req, on_request_end, s);
    return s;
}

/* For a caller who may read only some packages. If only the index can name a file, each member is checked
 * later. */
static bool file_admitted(struct http_request *req, const struct file_want *want, registry_fail_cb *failed)
{
    if (want->named_by_index || (want->hidden && !want->package && reach_has_indexes(req->reach)))
        return true;
    return reach_admits(req, want->path, want->package, failed);
}

void registry_file(struct http_request *req, const struct repo *repo, const struct file_want *want,
                   registry_fail_cb *failed)
{
    struct why why = { "" };

    if (req->reach && !file_admitted(req, want, failed))
        return;
    if (!*path_file_name(want->path)) { /* upstream would answer with a page that lists the folder */
        failed(req, fail(&why, ERR_NOT_FOUND, "'/%.200s' is a folder; request a file inside it", want->path),
               &why);
        return;
    }
    if (req->explanation) {
        req->explanation->path = arena_strdup(&req->arena, want->path);
        req->explanation->package = want->package ? arena_strdup(&req->arena, want->package) : NULL;
        req->explanation->version = want->version ? arena_strdup(&req->arena, want->version) : NULL;
    }
    struct registry *r = worker_of(req)->registry;
    registry_read_begin(r);
    struct serve *s = serve_new(req, repo, want, failed);
    if (!name_search_begin(s, repo))
        serve_begin(s, repo);
    registry_read_end(r);
}
