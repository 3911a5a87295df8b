/* SPDX-License-Identifier: Apache-2.0 */
/* registry_file: answers a download from a hosted repository, a proxy or a group.
 *
 * Members take turns in the group's order, except that a recorded owner comes before the other proxies. The
 * first one that has the file owns it (pantera/registry/version_owner.h), even if it cannot serve it now.
 *
 *   member ──has stored it──→ send                                       (serve_stored.c)
 *     ├──its upstream has it──→ fetch and send                           (serve_flight.c)
 *     ├──lacks it──→ next member
 *     └──fails, or the policy refuses it──→ next member; if this one
 *                       owns the version, only for the same digest       (serve_owner.c)
 *
 * Start reading at serve_members. A step that has to wait, for example for an index, notes its result in the
 * member's `struct candidate` and calls serve_members again. The turn then starts over, and skips that step.
 * After all turns, the members that have let others go first get a last one (enum turn). */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/usage.h"
#include "pantera/reply/explain.h"
#include "src/registry/index/source.h"
#include "src/registry/policy/identity.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/serve.h"

enum { LONG_AGO_MS = 1 }; /* a release date that only a block can refuse */

/* --- errors --- */

void serve_note_refusal(struct serve *s, const struct why *why, int64_t until_ms)
{
    outcome_merge(&s->worst, (struct outcome){ .err = ERR_FORBIDDEN, .why = *why, .until_ms = until_ms });
    explain(s->req, "policy", s->members.list[s->at].name, EXPLAIN_REFUSED, "%s", why->text);
}

void serve_fail(struct serve *s)
{
    if (!cluster_current(s->worker->cluster)) {
        s->failed(s->req, ERR_NOT_CURRENT, &(struct why){ "" });
        return;
    }
    const struct repo *repo = repo_ref_get(s->worker->registry, &s->repo);
    struct outcome *o = &s->worst;
    if (o->err == ERR_FORBIDDEN)
        usage_blocked(s->req, repo);
    rate_limit_pass_on(s->req, repo, o->err);
    if (o->err == ERR_FORBIDDEN || o->err == ERR_UNAVAILABLE)
        retry_after_set(s->req, o->until_ms);
    if (!o->err && s->req->reach && s->want.named_by_index)
        o->err = reach_refusal(s->req->reach, s->req, s->want.path, &o->why);
    if (s->has_record && outcome_kind(o) <= OUTCOME_ABSENT) {
        const struct served_file file = serve_file(s);
        o->err = owner_lacks_file(&s->req->arena, s->repo.name, s->members.list[s->owner.position].name,
                                  &file, &o->why);
    }
    if (!o->err)
        *o = outcome_not_found(s->want.path);
    if (o->err == ERR_NOT_FOUND && !s->has_record && !s->members.ours)
        members_note_unapproved(s->worker->registry, &s->req->arena, repo, s->want.package, &o->why);
    s->failed(s->req, o->err, &o->why);
}

/* --- what the index says --- */

uint64_t serve_index_stamp(const struct serve *s)
{
    int64_t proxy = s->members.list[s->at].id;

    return s->want.index ? gen_get(GEN_ARTIFACT, gen_artifact_hash(proxy, s->want.index->path)) : 0;
}

/* Saves later downloads from reading the same index again. */
void serve_note_unlisted(const struct serve *s)
{
    const struct repo *proxy = serve_member(s);

    if (proxy && !s->want.indexes)
        path_note_unlisted(proxy->id, s->want.path, s->index_stamp);
}

bool serve_known_unlisted(const struct serve *s)
{
    const struct document *index = s->want.index_optional ? NULL : s->want.index;
    const struct repo *proxy = serve_member(s);

    return proxy && (path_is_unlisted(proxy, s->want.path, serve_index_stamp(s)) ||
                     (index && !index->kind->instead && path_is_absent(proxy, index->path)));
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

void serve_on_index_answer(enum err e, const struct why *why, const struct file_facts *facts, void *arg)
{
    struct question q = *(struct question *)arg;
    struct serve *s = serve_question_end(arg);

    if (!s)
        return;
    struct candidate *c = &s->candidates[s->at];
    struct arena *a = &s->req->arena;
    c->asked = true;
    c->has_package = facts->presence == PACKAGE_PRESENT;
    c->err = e;
    c->why = arena_strdup(a, why_text(why, e));
    if (e == OK) {
        struct file_facts copy = file_facts_copy(a, facts);
        c->facts = arena_memdup(a, &copy, sizeof copy);
    } else if (e == ERR_NOT_FOUND) {
        if (!facts->released_ms) /* Otherwise the index has other bytes, whose cooldown will end. */
            serve_note_unlisted(s);
    }
    q.resume(s);
}

void serve_question_ask(struct serve *s, const struct repo *proxy, struct file_want *want, identity_cb *done,
                        void (*resume)(struct serve *s))
{
    s->question = calloc(1, sizeof *s->question);
    check(s->question != NULL);
    *s->question = (struct question){ s, resume };
    want->package = s->guessed_package;
    want->version = s->guessed_version;
    identity_learn(s->worker, proxy, want, auth_caller_id(s->req), done, s->question);
}

void serve_ask_index(struct serve *s, void (*resume)(struct serve *s))
{
    const struct repo *proxy = serve_member(s);
    struct file_want want = s->want;

    if (!proxy) {
        resume(s);
        return;
    }
    s->index_stamp = serve_index_stamp(s);
    record_wait(s->req, WAIT_UPSTREAM);
    serve_question_ask(s, proxy, &want, serve_on_index_answer, resume);
}

/* The release date from the index of the current member. -1: it has none; 0: it was not asked. */
int64_t serve_reported_date(const struct serve *s)
{
    const struct candidate *c = &s->candidates[s->at];

    if (c->facts && c->facts->released_ms > 0)
        return c->facts->released_ms;
    return c->asked || s->want.named_by_index ? -1 : 0;
}

/* Gives the file that identity. False: the name is ours or beyond the caller's reach, so the current member
 * must not answer for it. */
bool serve_as(struct serve *s, const char *package, const char *version)
{
    struct registry *r = s->worker->registry;
    const struct repo *repo = repo_ref_get(r, &s->repo), *proxy = serve_member(s);

    if (!reach_has(s->req->reach, s->want.path, package))
        return false;
    s->want.package = package;
    s->want.version = version;
    if (s->req->explanation) {
        s->req->explanation->package = package;
        s->req->explanation->version = version;
    }
    if (repo && proxy && registry_asks_upstream(r, &s->req->arena, repo, package, s->want.owns) &&
        registry_asks_upstream(r, &s->req->arena, proxy, package, NULL))
        return true;
    explain(s->req, "ownership", s->members.list[s->at].name, EXPLAIN_SKIPPED,
            "the name '%.100s' belongs to your organization or is excluded from this proxy, so the upstream "
            "file is not served",
            package ? package : "");
    return false;
}

/* serve_as with what the index of the current member has said. */
bool serve_identify(struct serve *s)
{
    const struct candidate *answer = &s->candidates[s->at];

    return answer->err ? serve_as(s, s->guessed_package, s->guessed_version)
                       : serve_as(s, answer->facts->package, answer->facts->version);
}

/* --- upstreams that fail --- */

void serve_waiting_end(struct serve *s)
{
    serve_patience_stop(s);
    chase_end(s);
    if (s->question)
        s->question->serve = NULL;
    s->question = NULL;
}

void serve_next(struct serve *s, struct outcome o)
{
    serve_waiting_end(s);
    outcome_merge(&s->worst, o);
    explain(s->req, o.err == ERR_FORBIDDEN ? "policy" : "upstream", s->members.list[s->at].name,
            o.err == ERR_NOT_FOUND ? EXPLAIN_SKIPPED : EXPLAIN_REFUSED, "%s", why_text(&o.why, o.err));
    s->candidates[s->at].is_absent = o.err == ERR_NOT_FOUND;
    if (o.err == ERR_FORBIDDEN) /* A flight asks the policy only about a file that upstream has. */
        (void)serve_claim(s, NULL);
    if (s->unreachable)
        serve_fail(s);
    else
        serve_pass_over(s, TURN_OVER);
}

/* --- members --- */

/* Whether another member may answer if the current one does not. */
bool serve_has_rivals(const struct serve *s)
{
    for (unsigned i = s->pass == PASS_LAST ? s->at : 0; i < s->members.count; i++)
        if (i != s->at && s->candidates[i].turn != TURN_OVER)
            return true;
    return false;
}

/* The current member's index lacks the file. False: there is no other member that could go first. */
bool serve_defer(struct serve *s)
{
    if (s->pass == PASS_LAST || (!serve_has_rivals(s) && !version_is_owned_before(&s->owner, s->at)))
        return false;
    s->candidates[s->at].turn = TURN_IF_UNOWNED;
    return true;
}

/* Does the policy refuse the file, whatever upstream may send? A file outside of packages is its own package
 * (block.c). A row of the cooldown also shows that the proxy has the version, which this notes. */
static bool serve_blocked(struct serve *s, const struct repo *repo)
{
    bool versioned = s->want.package && s->want.version;
    const char *package = versioned ? s->want.package : file_path_without_query(&s->req->arena, s->want.path);
    const char *version = versioned ? s->want.version : "";
    int64_t told_ms = serve_reported_date(s); /* Another file of the version may be younger than this one. */
    struct why why;

    if (!versioned && s->want.hidden)
        return false;
    struct policy_view *v = policy_view_get(s->worker->registry, repo, package);
    struct cooldown_verdict verdict = policy_path_block_verdict(v, s->want.path, version, clock_wall_ms());
    if (verdict.allowed && policy_has_row(v, version))
        verdict = policy_age_verdict(v, version, told_ms > 0 ? told_ms : LONG_AGO_MS, clock_wall_ms());
    if (policy_has_held_back(v, version) && !s->want.named_by_index && !serve_wants_build(s, repo))
        s->candidates[s->at].has_version = true;
    if (!verdict.allowed) {
        (void)policy_refuse(&why, v, package, version, &verdict);
        serve_note_refusal(s, &why, verdict.until_ms);
    }
    policy_view_release(v);
    return !verdict.allowed;
}

/* Without the index, a file is not fetched: an outage must not turn a blocked package into an unknown one.
 * Only a flight can tell whether a refusal conceals an unknown name. */
static bool index_failed(struct serve *s, const struct repo *proxy)
{
    const struct candidate *c = &s->candidates[s->at];
    enum err goes_on = s->want.named_by_index ? ERR_NOT_FOUND : ERR_UPSTREAM_REFUSED;
    struct why why;

    if (!c->err || c->err == goes_on)
        return false;
    const struct path_record record = path_record_read(s->worker, proxy, s->want.path, false);
    const struct path_rules rules = path_rules_of(proxy);
    struct outcome outcome = outcome_of(fail(&why, c->err, "%s", c->why), &why);
    if (proxy_settle(&record, &rules, &outcome) == ANSWER_STALE_ABSENCE)
        stale_answer_mark(s->req, proxy);
    else
        outcome_merge(&s->worst, outcome);
    explain(s->req, "index", s->members.list[s->at].name,
            c->err == ERR_NOT_FOUND ? EXPLAIN_SKIPPED : EXPLAIN_REFUSED, "%s", c->why);
    return true;
}

static bool is_known_absent(struct serve *s, const struct repo *proxy)
{
    if (s->want.index)
        path_doubt_if_listed(s->worker, &s->req->arena, proxy, s->want.index, s->want.path);
    if (path_may_exist(s->worker, proxy, s->want.path))
        return false;
    record_member(s->req, proxy->name, "negative");
    figure_add(proxy, FIGURE_NEGATIVE, 1);
    explain(s->req, "negative cache", proxy->name, EXPLAIN_SKIPPED,
            "the upstream recently reported this file as missing, and that response is still cached");
    return true;
}

/* A flight reads the index too, but the owner must be settled before the policy is asked. A flight stores
 * its checksum for that purpose. */
static bool needs_index_first(const struct serve *s)
{
    if (s->want.named_by_index)
        return true;
    return s->want.locate &&
           (version_is_owned_before(&s->owner, s->at) || (serve_has_rivals(s) && !s->want.index_is_checksum));
}

/* Whether the current member may fetch a file that another one owns. The flight verifies a listed digest.
 * Without one, only a file that the group has served before is worth fetching for a comparison. */
static bool may_stand_in(struct serve *s)
{
    struct candidate *c = &s->candidates[s->at];
    const struct digest_values *listed = c->facts ? &c->facts->digests : NULL;

    c->is_unproven = s->has_record && !(listed && (listed->kinds & s->owner.digests.kinds));
    return c->is_unproven || serve_claim(s, listed);
}

static void turn_end(struct serve *s)
{
    serve_pass_over(s, TURN_OVER);
}

/* The current member has no copy. False: it is the next member's turn. True: a later step calls serve_members
 * again if this member gives no file. */
static bool serve_upstream(struct serve *s, const struct repo *proxy)
{
    struct candidate *c = &s->candidates[s->at];

    c->is_absent = is_known_absent(s, proxy);
    if (c->is_absent) {
        serve_pass_over(s, TURN_OVER);
        return true;
    }
    if ((c->asked ? c->err == ERR_NOT_FOUND : serve_known_unlisted(s)) && serve_defer(s))
        return false;
    if (s->pass != PASS_LAST && serve_has_rivals(s))
        serve_patience_begin(s, proxy);
    if (!c->asked && needs_index_first(s)) {
        record_member(s->req, proxy->name, "miss");
        serve_ask_index(s, serve_members);
        return true;
    }
    if (s->want.named_by_index && !serve_identify(s))
        return false;
    if (version_is_owned_before(&s->owner, s->at) && !may_stand_in(s))
        return false;
    if (index_failed(s, proxy) || serve_blocked(s, proxy)) {
        if (!c->asked && s->want.index_is_checksum && serve_has_rivals(s))
            serve_ask_index(s, turn_end);
        else
            turn_end(s);
        return true;
    }
    record_member(s->req, proxy->name, "miss");
    s->index_stamp = serve_index_stamp(s);
    if (!serve_twin(s, proxy))
        serve_join(s, proxy);
    return true;
}

/* True: the current member answers, or the download goes on elsewhere. */
static bool member_answers(struct serve *s)
{
    const struct candidate *c = &s->candidates[s->at];
    const struct repo *member = c->turn == TURN_OPEN ? serve_member(s) : NULL;

    if (!member || (version_is_owned_before(&s->owner, s->at) && !s->owner.digests.kinds))
        return false;
    if (serve_stored(s, member))
        return true;
    if (s->pass == PASS_STORED || c->turn != TURN_OPEN || !s->members.list[s->at].proxy)
        return false;
    if (cluster_current(s->worker->cluster)) /* otherwise a hosted member may have the file by now */
        return serve_upstream(s, member);
    s->failed(s->req, ERR_NOT_CURRENT, &(struct why){ "" });
    return true;
}

static void member_next(struct serve *s)
{
    struct candidate *c = &s->candidates[s->at++];

    serve_patience_stop(s);
    s->is_answered = false;
    if (s->pass != PASS_STORED && c->turn == TURN_OPEN)
        c->turn = TURN_OVER;
}

static void pass_next(struct serve *s)
{
    s->pass++;
    s->at = 0;
    for (unsigned i = 0; i < s->members.count; i++) {
        struct candidate *c = &s->candidates[i];
        bool has_other_owner = s->owner.is_known && s->owner.position != i;
        if (c->turn == TURN_AFTER_OTHERS || (c->turn == TURN_IF_UNOWNED && !has_other_owner))
            c->turn = TURN_OPEN;
    }
}

/* A lock file can name a version that is newer than a stored index. So before a 404, the proxies ask for
 * their indexes again. Returns true if the last pass is to be repeated for some of them. */
static bool indexes_recheck(struct serve *s)
{
    const struct file_want *want = &s->want;
    bool needs_index = want->index && want->locate && !want->index_optional && !want->named_by_index;
    bool repeats = false;

    if (s->has_rechecked || !needs_index || want->facts || (s->worst.err && s->worst.err != ERR_NOT_FOUND))
        return false;
    s->has_rechecked = true;
    s->at = 0;
    for (unsigned i = 0; i < s->members.count; i++) {
        const struct group_member *m = &s->members.list[i];
        bool asks = m->proxy && index_recheck(m->id, want->index->path, s->begun_ms);
        s->candidates[i] = (struct candidate){ .looked = true, .turn = asks ? TURN_OPEN : TURN_OVER };
        repeats |= asks;
    }
    return repeats;
}

void serve_members(struct serve *s)
{
    for (;;) {
        for (; s->at < s->members.count; member_next(s))
            if (member_answers(s))
                return;
        if (s->pass != PASS_LAST)
            pass_next(s);
        else if (!indexes_recheck(s))
            break;
    }
    serve_fail(s);
}

/* --- entrance --- */

static void on_request_end(void *serve)
{
    serve_record_owner(serve);
    serve_waiting_end(serve);
    serve_patience_end(serve);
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
    const char *package = want->named_by_index ? NULL : s->want.package;
    members_of(s->worker->registry, a, repo, package, want->owns, &s->members);
    members_explain(req, repo, &s->members, package);
    s->candidates = arena_alloc(a, (s->members.count + 1) * sizeof *s->candidates);
    /* If the format has read the index, no member is asked for it. */
    for (unsigned i = 0; want->facts && i < s->members.count; i++)
        s->candidates[i] = (struct candidate){ .asked = true, .facts = s->want.facts };
    serve_recall_owner(s, repo);
    s->pass = want->expected.kinds ? PASS_STORED : PASS_IN_ORDER;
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
    serve_members(serve_new(req, repo, want, failed));
    registry_read_end(r);
}
