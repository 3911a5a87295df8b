/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a download that concern a member's stored file: they look for it, check it and send it. A
 * *copy* is a proxy's stored file. It must still be what its index lists, and is evaluated each time, because
 * the policy may have changed since it was fetched. */
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stage.h"
#include "pantera/reply/explain.h"
#include "src/registry/policy/identity.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/lifetime.h"
#include "src/registry/proxy/serve.h"

/* --- looking --- */

/* The member's file for this client. NOT_FOUND. */
static enum err stored_get(struct serve *s, const struct repo *member, struct warm_entry **ret)
{
    enum err e = entry_get(s->worker->registry, member->id, s->want.path, ret);

    if (e == OK ? !site_is_for_others(s, (*ret)->accept) : !site_has_variant(s, member))
        return e;
    if (e == OK)
        warm_release(*ret);
    site_variant_choose(s);
    return entry_get(s->worker->registry, member->id, s->want.path, ret);
}

/* Clients get their digests from the stored index. So the copy is compared with that index whenever it has
 * changed. A file without a version, such as a wheel's metadata, makes no owner once it is unlisted. */
static struct member_view copy_view(const struct serve *s, const struct look *look)
{
    const struct file_want *want = &s->want;
    enum index_answer index = serve_facts(s)->index;
    struct member_view view = { .stored = STORED_PRESENT };

    if (want->named_by_index) {
        if (index == INDEX_UNKNOWN && !identity_confirmed(look->member, look->entry))
            view.stored = STORED_UNIDENTIFIED;
        view.is_leftover = index == INDEX_LACKS && want->owned_by_package && !serve_notes(s)->has_package;
    } else if (want->locate && !want->index_optional && !want->expected.kinds) {
        if (index == INDEX_LACKS || serve_known_unlisted(s))
            view.is_leftover = !want->version;
        else if (index == INDEX_UNKNOWN && !serve_notes(s)->copy_is_compared &&
                 identity_index_is_newer(s->worker->registry, look->entry, want->index))
            view.stored = STORED_UNCOMPARED;
    }
    return view;
}

/* A copy can be evicted between its fetch and its use. It is then fetched again, but not forever. */
static enum progress no_file_note(struct serve *s, bool was_just_fetched)
{
    struct why why;

    serve_notes(s)->copy_is_just_fetched = false;
    serve_facts(s)->view = (struct member_view){ .stored = STORED_NONE };
    if (was_just_fetched && ++s->fetches >= FETCHES_MOST)
        serve_note_failure(s, outcome_of(evicted_too_often(s->want.path, &why), &why));
    return PROGRESS_NOTED;
}

static void miss_explain(struct serve *s)
{
    if (!serve_notes(s)->miss_is_explained)
        explain(s->req, serve_facts(s)->can_fetch ? "cache" : "storage", serve_member_name(s),
                EXPLAIN_SKIPPED, "does not have '%.200s'", s->want.path);
}

enum progress stored_look(struct serve *s, struct look *look)
{
    struct member_facts *facts = serve_facts(s);
    struct member_notes *notes = serve_notes(s);
    const struct member_notes before = *notes; /* stored_get can forget them. */

    if (look->entry)
        warm_release(look->entry);
    *look = (struct look){ .position = s->step.member, .member = serve_member(s) };
    if (!look->member)
        return serve_rule_out(s, OBSTACLE_DELETED);
    if (stored_get(s, look->member, &look->entry) != OK) {
        look->entry = NULL;
        miss_explain(s);
        notes->miss_is_explained = true;
        return no_file_note(s, before.copy_is_just_fetched);
    }
    if (s->want.here_once && look->entry->inspected) {
        s->want.here = NULL;
        s->want.here_most = 0;
    }
    facts->digests = look->entry->row.digests;
    if (before.copy_is_just_fetched) {
        facts->view = (struct member_view){ .stored = STORED_JUST_FETCHED };
        if (s->want.named_by_index) { /* Another member may have been checked since. */
            s->want.package = before.package;
            s->want.version = before.version;
        }
    } else if (facts->can_fetch) {
        facts->view = copy_view(s, look);
    } else {
        facts->view = (struct member_view){ .stored = STORED_PRESENT };
    }
    return PROGRESS_NOTED;
}

/* --- what is it, and may it be sent? --- */

static enum obstacle refusal_note(struct serve *s, const struct why *why, int64_t until_ms)
{
    serve_note_refusal(s, why, until_ms);
    return OBSTACLE_FILE_REFUSED;
}

/* Upstream's index no longer names the copy, so it is evaluated by its stored name and date. That name can be
 * a guess, if no index has ever named it. */
static enum obstacle copy_keep_identity(struct serve *s, const struct repo *proxy,
                                        const struct warm_entry *entry)
{
    struct arena *a = &s->req->arena;
    struct why why;
    int64_t until_ms = 0;

    if (!serve_as(s, arena_strdup(a, entry->row.name), arena_strdup(a, entry->row.version)))
        return OBSTACLE_NAME;
    if (policy_enforce_epochs(s->worker, proxy, s->want.package, s->want.version, &why, &until_ms) != OK)
        return refusal_note(s, &why, until_ms);
    return OBSTACLE_NONE;
}

/* Gives the file the identity that the index or the copy's row has. If no index names it, the policy for
 * unknown files applies at once. */
static enum obstacle copy_identify(struct serve *s, const struct repo *proxy, const struct warm_entry *entry)
{
    const struct member_notes *notes = serve_notes(s);
    const struct artifact_row *row = &entry->row;
    struct arena *a = &s->req->arena;
    struct why why;
    int64_t until_ms = 0;

    /* The row of an unnamed file may be from an earlier index, so it counts too. */
    if (!notes->listed &&
        !serve_as(s, arena_strdup_or_null(a, row->name), arena_strdup_or_null(a, row->version)))
        return OBSTACLE_NAME;
    if (serve_facts(s)->index != INDEX_UNKNOWN && !serve_identify(s))
        return OBSTACLE_NAME;
    if (s->want.is_named_by_path || notes->index_err == OK)
        return OBSTACLE_NONE;
    if (row->name && row->version && *row->version && entry->released_ms > 0)
        return copy_keep_identity(s, proxy, entry);
    if (policy_enforce_unnamed(s->worker, proxy, s->want.path, s->want.package, s->want.version,
                               entry->released_ms, !s->req->explanation, &why, &until_ms) != OK)
        return refusal_note(s, &why, until_ms);
    return OBSTACLE_NONE;
}

static enum obstacle hosted_identify(struct serve *s, const struct repo *hosted,
                                     const struct warm_entry *entry)
{
    struct arena *a = &s->req->arena;

    if (!reach_has_stored(s->req->reach, s->worker, hosted, s->want.path))
        return OBSTACLE_NAME;
    if (s->members.list[s->step.member].is_third_party && entry->row.name &&
        !serve_as(s, arena_strdup(a, entry->row.name), arena_strdup_or_null(a, entry->row.version)))
        return OBSTACLE_NAME;
    return OBSTACLE_NONE;
}

enum progress stored_name_check(struct serve *s, const struct look *look)
{
    enum obstacle obstacle = serve_facts(s)->can_fetch ? copy_identify(s, look->member, look->entry)
                                                       : hosted_identify(s, look->member, look->entry);

    if (obstacle != OBSTACLE_NONE)
        return serve_rule_out(s, obstacle);
    serve_facts(s)->view.name_is_allowed = true;
    return PROGRESS_NOTED;
}

/* The entry remembers how long it is fresh, so that most downloads need no rules and no record. */
static enum plan copy_plan(struct serve *s, const struct repo *proxy, struct warm_entry *entry)
{
    bool is_named_by_index = s->want.named_by_index && serve_facts(s)->index != INDEX_LACKS;

    if (is_named_by_index || s->begun_ms < entry->fresh_until_ms)
        return PLAN_SERVE;
    struct path_rules rules = copy_rules(s->worker, &s->req->arena, proxy, &s->want);
    if (rules.ttl_ms == TTL_FOREVER) {
        entry->fresh_until_ms = TTL_FOREVER;
        return PLAN_SERVE;
    }
    int64_t companions_ms =
        s->want.is_passed_on ? copy_follow_companions(s->worker, &s->req->arena, proxy, &s->want, &rules) : 0;
    const struct path_record record = path_record_read(s->worker, proxy, s->want.path, true);
    enum plan plan =
        serve_notes(s)->copy_is_revalidated ? PLAN_SERVE : proxy_plan(&record, &rules, clock_wall_ms());
    if (plan == PLAN_ASK &&
        s->peeks) /* An explanation fetches no file, so upstream's last response counts. */
        return record.absence == ABSENCE_BY_404 && !rules.keeps_vanished ? PLAN_NOT_FOUND : PLAN_SERVE;
    if (plan == PLAN_SERVE && record.is_stale)
        stale_answer_mark(s->req, proxy);
    else if (plan == PLAN_SERVE)
        entry->fresh_until_ms = clock_earlier(record.checked_ms + rules.ttl_ms, companions_ms);
    return plan;
}

enum progress stored_freshness_check(struct serve *s, const struct look *look)
{
    enum plan plan = copy_plan(s, look->member, look->entry);

    if (plan == PLAN_NOT_FOUND)
        return serve_rule_out(s, OBSTACLE_WITHDRAWN);
    serve_facts(s)->view.freshness = plan == PLAN_ASK ? FRESHNESS_EXPIRED : FRESHNESS_CURRENT;
    return PROGRESS_NOTED;
}

static bool copy_needs_date(const struct serve *s, const struct look *look)
{
    const struct file_want *want = &s->want;

    if (!want->package || !want->version || !want->index || !want->locate)
        return false;
    return !look->entry->released_ms && !serve_reported_date(s) &&
           policy_has_cooldown(s->worker->registry, look->member, want->package);
}

static enum obstacle copy_evaluate(struct serve *s, const struct repo *proxy, struct warm_entry *entry)
{
    const struct file_want *want = &s->want;
    int64_t told_ms = serve_reported_date(s), until_ms = 0;
    struct policy_download download = { .path = want->path,
                                        .package = want->package,
                                        .version = want->version,
                                        .released_ms =
                                            identity_date(want->named_by_index, told_ms, entry->released_ms),
                                        .record = !s->req->explanation };
    struct why why;

    if (!want->package || !want->version)
        return OBSTACLE_NONE;
    if (entry_enforce(s->worker->registry, proxy, entry, &download, &why, &until_ms) != OK)
        return refusal_note(s, &why, until_ms);
    explain(s->req, "policy", proxy->name, EXPLAIN_PASSED, "allows %.100s %.60s", want->package,
            want->version);
    return OBSTACLE_NONE;
}

/* A later member that is exempt from the block may supply the same bytes. The last member is judged when its
 * file is sent. */
static enum obstacle blocks_evaluate(struct serve *s, const struct repo *member, struct warm_entry *entry)
{
    struct registry *r = s->worker->registry;
    int64_t until_ms = 0;
    struct why why;

    if (s->step.member + 1 == s->members.count || entry_judge(r, member, entry, &why, &until_ms) == OK ||
        entry_is_blocked_descriptor(r, member, entry))
        return OBSTACLE_NONE;
    return refusal_note(s, &why, until_ms);
}

enum progress stored_judge(struct serve *s, struct look *look)
{
    struct member_facts *facts = serve_facts(s);

    if (facts->can_fetch && copy_needs_date(s, look)) {
        facts->view.verdict = VERDICT_NEEDS_DATE;
        return PROGRESS_NOTED;
    }
    enum obstacle obstacle = facts->can_fetch ? copy_evaluate(s, look->member, look->entry) : OBSTACLE_NONE;
    if (obstacle == OBSTACLE_NONE && !edition_choose(s, look->member, &look->entry))
        obstacle = OBSTACLE_FILE_REFUSED;
    if (obstacle == OBSTACLE_NONE && facts->view.stored != STORED_JUST_FETCHED)
        obstacle = blocks_evaluate(s, look->member, look->entry);
    if (obstacle != OBSTACLE_NONE)
        return serve_rule_out(s, obstacle);
    facts->view.verdict = VERDICT_ALLOWED;
    return PROGRESS_NOTED;
}

/* --- copies whose store fails --- */

static void on_lost(struct http_request *req, void *arg)
{
    struct serve *s = arg;

    (void)req;
    s->lost_once = true;
    s->facts.may_have_twins = false; /* The twins of a lost copy are lost too. */
    serve_resume(s);
}

static void on_unreachable(const struct why *why, void *arg)
{
    struct serve *s = arg;

    serve_facts(s)->store_is_down = true;
    s->facts.worst = outcome_of(ERR_STORE_DOWN, why);
    serve_resume(s);
}

static void on_copy_tried(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct serve *s = serve_question_end(arg);

    if (fd >= 0)
        close(fd);
    if (!s)
        return;
    if (e == ERR_STORE_DOWN)
        on_unreachable(why, s);
    else
        serve_resume(s);
}

/* A format that reads a small file itself (want.here) cannot turn to upstream. So the file is first read into
 * the node's cache. */
static bool copy_needs_try(struct serve *s, struct warm_entry *entry)
{
    if (!s->want.here_most || s->tried_copy)
        return false;
    entry_open(s->worker->registry, entry);
    return entry->fd < 0 && entry->row.size > 0 && wants_here(&s->want, entry->row.size);
}

static enum progress copy_try(struct serve *s, const struct repo *proxy)
{
    s->tried_copy = true;
    registry_fd(s->worker, proxy, s->want.path, INT64_MAX, on_copy_tried, serve_question_new(s));
    return PROGRESS_WAITS;
}

/* --- sending --- */

/* A copy that this request has refreshed, or has found stale, is no hit. */
static void member_record(struct http_request *req, const struct repo *member)
{
    if (repository_kind(member) != REPO_PROXY)
        record_member(req, member->name, NULL);
    else if (!req->record.member || strcmp(req->record.member, member->name) != 0)
        record_member(req, member->name, "hit");
}

/* False: the file has just gone. */
static bool entry_send(struct serve *s, const struct repo *member, const struct warm_entry *entry,
                       bool is_hit)
{
    const struct get_otherwise otherwise = { on_lost, on_unreachable, s };
    const struct registry_as as = { s->want.content_type, NULL };
    bool proxy = repository_kind(member) == REPO_PROXY, sent;
    /* A flight may only have confirmed the copy, so its bytes can still be lost or out of reach. */
    bool is_last_try = s->lost_once || serve_facts(s)->store_is_down;

    member_record(s->req, member);
    if (site_folder_redirect(s, entry->url))
        return true;
    site_headers_set(s, entry->link, entry->accept);
    serve_answer_begin(s);
    struct visit *saving = is_hit ? saving_begin(s->req, member) : NULL;
    if (wants_here(&s->want, entry->row.size))
        sent = s->want.here(s->req, member);
    else
        sent = get_or_otherwise(s->req, member, entry->path, !proxy && as.content_type ? &as : NULL,
                                is_last_try ? NULL : &otherwise, s->failed);
    if (!sent)
        saving_cancel(saving);
    else if (saving)
        figure_add(member, FIGURE_HIT, 1);
    return sent;
}

enum progress stored_send(struct serve *s, const struct look *look)
{
    struct member_facts *facts = serve_facts(s);
    bool is_just_fetched = facts->view.stored == STORED_JUST_FETCHED;
    bool is_hit = facts->can_fetch && !is_just_fetched;

    facts->evidence = EVIDENCE_HAS_VERSION; /* even if the bytes turn out to be lost */
    serve_notes(s)->copy_is_just_fetched = false;
    if (is_hit && copy_needs_try(s, look->entry))
        return copy_try(s, look->member);
    if (resume_is_in_doubt(s)) {
        resume_compare(s, look->member);
        return PROGRESS_WAITS;
    }
    if (entry_send(s, look->member, look->entry, is_hit))
        return PROGRESS_ANSWERED;
    s->is_answered = false;
    return no_file_note(s, is_just_fetched);
}

void registry_note_inspected(struct registry *r, const struct repo *repo, const char *path)
{
    struct warm_entry *entry;

    if (entry_get(r, repo->id, path, &entry) != OK)
        return;
    entry->inspected = true;
    warm_release(entry);
}
