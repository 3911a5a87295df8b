/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a download that find out what a proxy's upstream has, short of fetching the file: they ask its
 * index, read the cached 404s, and check the name and the version that a fetch would bring. */
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/registry/reach.h"
#include "pantera/reply/explain.h"
#include "src/registry/index/source.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/serve.h"

enum { LONG_AGO_MS = 1 }; /* a release date that only a block can refuse */

/* --- what the index says --- */

uint64_t serve_index_stamp(const struct serve *s)
{
    int64_t proxy = s->members.list[s->step.member].id;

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

static enum index_answer index_answer_of(enum err e)
{
    switch (e) {
    case OK: return INDEX_LISTS;
    case ERR_NOT_FOUND: return INDEX_LACKS;
    case ERR_UPSTREAM_REFUSED: return INDEX_DENIED;
    default: return INDEX_FAILED;
    }
}

static void index_answer_note(struct serve *s, enum err e, const struct why *why,
                              const struct file_facts *listed)
{
    struct member_notes *notes = serve_notes(s);
    struct arena *a = &s->req->arena;

    serve_facts(s)->index = index_answer_of(e);
    notes->has_package = listed->presence == PACKAGE_PRESENT;
    notes->index_err = e;
    notes->index_why = arena_strdup(a, why_text(why, e));
    if (e == OK) {
        struct file_facts copy = file_facts_copy(a, listed);
        notes->listed = arena_memdup(a, &copy, sizeof copy);
        serve_facts(s)->listed_digests = listed->digests;
    } else if (e == ERR_NOT_FOUND) {
        if (!listed->released_ms) /* Otherwise the index has other bytes, whose cooldown will end. */
            serve_note_unlisted(s);
    }
}

enum progress serve_question_ask(struct serve *s, const struct repo *proxy, struct file_want *want,
                                 identity_cb *done)
{
    want->package = s->guessed_package;
    want->version = s->guessed_version;
    identity_learn(s->worker, proxy, want, auth_caller_id(s->req), done, serve_question_new(s));
    return PROGRESS_WAITS;
}

static void on_index_answer(enum err e, const struct why *why, const struct file_facts *listed,
                            void *question)
{
    struct serve *s = serve_question_end(question);

    if (!s)
        return;
    index_answer_note(s, e, why, listed);
    serve_resume(s);
}

enum progress index_ask(struct serve *s, const struct repo *proxy)
{
    struct file_want want = s->want;

    if (serve_facts(s)->view.stored == STORED_NONE)
        record_member(s->req, proxy->name, "miss");
    s->index_stamp = serve_index_stamp(s);
    record_wait(s->req, WAIT_UPSTREAM);
    return serve_question_ask(s, proxy, &want, on_index_answer);
}

/* After a failure the index counts as not asked, because the copy may be lost, and a fetch may succeed. */
static void on_compared(enum err e, const struct why *why, const struct file_facts *listed, void *question)
{
    struct serve *s = serve_question_end(question);

    if (!s)
        return;
    serve_notes(s)->copy_is_compared = true;
    if (e == OK || e == ERR_NOT_FOUND)
        index_answer_note(s, e, why, listed);
    serve_resume(s);
}

enum progress index_compare(struct serve *s, const struct repo *proxy)
{
    struct file_want want = s->want;

    want.stored_indexes_only = true;
    s->index_stamp = serve_index_stamp(s);
    record_wait(s->req, WAIT_SANDBOX);
    return serve_question_ask(s, proxy, &want, on_compared);
}

/* A proxy whose index has just been checked for another download is left out. */
enum progress indexes_doubt(struct serve *s)
{
    s->facts.indexes_may_be_outdated = false;
    for (unsigned i = 0; i < s->members.count; i++) {
        const struct group_member *m = &s->members.list[i];
        if (m->proxy && index_recheck(m->id, s->want.index->path, s->begun_ms)) {
            serve_forget_member(s, i);
            s->facts.members[i].index_is_outdated = true;
            s->notes[i].miss_is_explained = true;
        }
    }
    return PROGRESS_NOTED;
}

void index_failure_note(struct serve *s)
{
    const struct member_notes *notes = serve_notes(s);
    const struct repo *proxy = serve_member(s);

    if (!proxy)
        return;
    const struct path_record record = path_record_read(s->worker, proxy, s->want.path, false);
    const struct path_rules rules = path_rules_of(proxy);
    struct why why;
    struct outcome outcome = outcome_of(fail(&why, notes->index_err, "%s", notes->index_why), &why);
    if (proxy_settle(&record, &rules, &outcome) == ANSWER_STALE_ABSENCE)
        stale_answer_mark(s->req, proxy);
    else
        outcome_merge(&s->facts.worst, outcome);
    explain(s->req, "index", proxy->name,
            notes->index_err == ERR_NOT_FOUND ? EXPLAIN_SKIPPED : EXPLAIN_REFUSED, "%s", notes->index_why);
}

/* The release date from the index of the current member. -1: it has none; 0: it was not asked. */
int64_t serve_reported_date(const struct serve *s)
{
    const struct file_facts *listed = serve_notes(s)->listed;

    if (listed && listed->released_ms > 0)
        return listed->released_ms;
    return serve_facts(s)->index != INDEX_UNKNOWN || s->want.named_by_index ? -1 : 0;
}

/* --- the file's name --- */

/* True if the file is listed in a suite or folder that the name's holder does not have. An empty cache
 * says nothing about that. */
static bool is_of_other_suite(const struct serve *s, const struct repo *repo, const struct name_claim *claim)
{
    const struct file_facts *listed = serve_notes(s)->listed;

    if (!claim_is_per_suite(claim, repo->type) || !repository_has_files(s->worker->reader, claim->holder_id))
        return false;
    const char *folder =
        listed && listed->scope ? text_without_suffix(&s->req->arena, listed->scope, "/") : NULL;
    return !folder || !artifact_has_folder(s->worker->reader, claim->holder_id, folder);
}

/* The members were chosen without the name, so the current one gets its standing only now. */
static bool group_allows_name(struct serve *s, const struct repo *repo, const char *package)
{
    const struct name_decision name =
        name_decide(s->worker->registry, &s->req->arena, repo, package, s->want.owns);
    struct group_member *member = &s->members.list[s->step.member];
    enum name_standing standing = decision_standing(&name, registry_group(repo), member);

    s->members.claim = name.claim;
    bool has_served_file =
        s->facts.recorded_owner.is_known && s->facts.recorded_owner.position == s->step.member;
    if (standing == STANDING_STAND_IN && (has_served_file || is_of_other_suite(s, repo, &name.claim)))
        standing = STANDING_ORDINARY;
    member->standing = standing;
    s->members.withholds |= standing >= STANDING_STAND_IN;
    return standing < STANDING_STAND_IN;
}

/* Gives the file that identity. False: the name is ours or beyond the caller's reach, so the current member
 * must not answer for it. */
bool serve_as(struct serve *s, const char *package, const char *version)
{
    struct registry *r = s->worker->registry;
    const struct repo *repo = repo_ref_get(r, &s->repo), *proxy = serve_member(s);

    if (!reach_has(s->req->reach, s->want.path, package))
        return false;
    s->want.package = serve_notes(s)->package = package;
    s->want.version = serve_notes(s)->version = version;
    if (s->req->explanation) {
        s->req->explanation->package = package;
        s->req->explanation->version = version;
    }
    if (repo && proxy && group_allows_name(s, repo, package) &&
        registry_asks_upstream(r, &s->req->arena, proxy, package, NULL))
        return true;
    explain(s->req, "ownership", serve_member_name(s), EXPLAIN_SKIPPED,
            "the name '%.100s' belongs to your organization or is excluded from this proxy, so the upstream "
            "file is not served%s",
            package ? package : "", s->members.withholds ? "; see the group's allow_upstream" : "");
    return false;
}

/* serve_as with what the index of the current member has said. */
bool serve_identify(struct serve *s)
{
    const struct file_facts *listed = serve_notes(s)->listed;

    if (!listed)
        return serve_as(s, s->guessed_package, s->guessed_version);
    return serve_as(s, listed->package, listed->version);
}

enum progress listed_name_check(struct serve *s)
{
    if (!serve_identify(s))
        return serve_rule_out(s, OBSTACLE_NAME);
    serve_facts(s)->view.name_is_allowed = true;
    return PROGRESS_NOTED;
}

/* --- before a fetch --- */

enum progress absence_check(struct serve *s, const struct repo *proxy)
{
    struct member_facts *facts = serve_facts(s);

    if (!cluster_current(s->worker->cluster)) {
        s->facts.lease_is_lost = true;
        return PROGRESS_NOTED;
    }
    if (s->want.index)
        path_doubt_if_listed(s->worker, &s->req->arena, proxy, s->want.index, s->want.path);
    serve_notes(s)->is_absent = !path_may_exist(s->worker, proxy, s->want.path);
    if (!serve_notes(s)->is_absent) {
        facts->view.upstream_may_have_file = true;
        if (facts->index == INDEX_UNKNOWN && serve_known_unlisted(s))
            facts->index_lacked_file = true;
        return PROGRESS_NOTED;
    }
    record_member(s->req, proxy->name, "negative");
    figure_add(proxy, FIGURE_NEGATIVE, 1);
    explain(s->req, "negative cache", proxy->name, EXPLAIN_SKIPPED,
            "the upstream recently reported this file as missing, and that response is still cached");
    return serve_rule_out(s, OBSTACLE_UPSTREAM);
}

/* Does the policy refuse the file, whatever upstream may send? A file outside of packages is its own package
 * (block.c). A row of the cooldown also shows that the proxy has the version, which this notes. */
static bool version_is_refused(struct serve *s, const struct repo *repo)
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
        serve_notes(s)->had_version = true;
    if (!verdict.allowed) {
        (void)policy_refuse(&why, v, package, version, &verdict);
        serve_note_refusal(s, &why, verdict.until_ms);
    }
    policy_view_release(v);
    return !verdict.allowed;
}

enum progress version_judge(struct serve *s, const struct repo *proxy)
{
    if (version_is_refused(s, proxy))
        return serve_rule_out(s, OBSTACLE_VERSION_REFUSED);
    serve_facts(s)->view.verdict = VERDICT_ALLOWED;
    return PROGRESS_NOTED;
}
