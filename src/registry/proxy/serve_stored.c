/* SPDX-License-Identifier: Apache-2.0 */
/* Answers a download with the file that the current member has stored. A *copy* is a proxy's stored file. It
 * must still be what its index lists, and is evaluated each time, because the policy may have changed since
 * it was fetched. serve_stored takes these steps for a copy, and each can end the attempt (enum stored):
 *
 *   1. copy_identify or copy_compare   what does upstream's index say about the file?
 *   2. copy_refresh                    if the copy has expired, ask upstream whether it has changed
 *   3. serve_claim                     may this member supply the version?
 *   4. copy_evaluate                   does the policy allow the version?
 *   5. try_copy                        if the format reads the file itself, get it into the node's cache
 *   6. edition_choose, blocks_evaluate are these bytes allowed, or must an earlier content stand in?
 *   7. stored_send                     send the bytes, or fetch them again if they are lost or out of reach
 *
 * For a hosted file, hosted_check replaces the steps 1 to 5. A step that waits usually resumes in
 * serve_members, which starts from the top; the flags of struct candidate keep it from asking twice.
 * serve_landed is the shorter path for a file that a flight has just stored. */
#include <stdlib.h>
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

enum stored {
    STORED_GOOD,
    STORED_NONE,
    STORED_BLOCKED, /* the refusal is noted */
    STORED_WAITS,   /* for an index or for upstream; the download goes on later */
};

enum copy_origin {
    FOUND_STORED, /* a hit */
    JUST_FETCHED, /* the request has waited for a flight */
};

/* --- copies whose store fails --- */

static void on_lost(struct http_request *req, void *arg)
{
    struct serve *s = arg;

    (void)req;
    s->lost_once = true;
    serve_members(s);
}

/* Fetches the bytes of the current member's copy from upstream. No other bytes and no other member will do,
 * because an outage must not change what a path means. */
static void serve_refetch(struct serve *s)
{
    const struct repo *repo = serve_member(s);
    struct registry_stat row;

    if (repo && s->want.named_by_index && !s->candidates[s->at].asked) {
        serve_ask_index(s, serve_refetch);
        return;
    }
    if (!repo || (s->want.named_by_index && !serve_identify(s)) ||
        registry_stat(s->worker->registry, &s->req->arena, repo, s->want.path, &row) != OK) {
        serve_fail(s);
        return;
    }
    s->want.expected = row.digests;
    serve_join(s, repo);
}

static void on_unreachable(const struct why *why, void *arg)
{
    struct serve *s = arg;

    s->unreachable = true;
    s->worst = outcome_of(ERR_STORE_DOWN, why);
    serve_refetch(s);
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
        serve_members(s);
}

/* A format that reads a small file itself (want.here) cannot turn to upstream. So the file is first read into
 * the node's cache. False: that is not needed. */
static bool try_copy(struct serve *s, const struct repo *repo, struct warm_entry *entry)
{
    if (!s->want.here_most || s->tried_copy)
        return false;
    entry_open(s->worker->registry, entry);
    s->tried_copy = entry->fd < 0 && entry->row.size > 0 && wants_here(&s->want, entry->row.size);
    if (!s->tried_copy)
        return false;
    s->question = calloc(1, sizeof *s->question);
    check(s->question != NULL);
    s->question->serve = s;
    registry_fd(s->worker, repo, s->want.path, INT64_MAX, on_copy_tried, s->question);
    return true;
}

/* --- is the copy what upstream has? --- */

/* The entry remembers how long it is fresh, so that most downloads need no rules and no record. */
static enum stored copy_refresh(struct serve *s, const struct repo *proxy, struct warm_entry *entry)
{
    struct candidate *c = &s->candidates[s->at];
    bool is_named_by_index = s->want.named_by_index && c->err != ERR_NOT_FOUND;

    if (is_named_by_index || s->peeks || s->begun_ms < entry->fresh_until_ms)
        return STORED_GOOD;
    struct path_rules rules = copy_rules(s->worker, &s->req->arena, proxy, &s->want);
    if (rules.ttl_ms == TTL_FOREVER) {
        entry->fresh_until_ms = TTL_FOREVER;
        return STORED_GOOD;
    }
    int64_t companions_ms =
        s->want.is_passed_on ? copy_follow_companions(s->worker, &s->req->arena, proxy, &s->want, &rules) : 0;
    const struct path_record record = path_record_read(s->worker, proxy, s->want.path, true);
    enum plan plan = c->refreshed ? PLAN_SERVE : proxy_plan(&record, &rules, clock_wall_ms());
    if (plan == PLAN_SERVE && record.is_stale)
        stale_answer_mark(s->req, proxy);
    else if (plan == PLAN_SERVE)
        entry->fresh_until_ms = clock_earlier(record.checked_ms + rules.ttl_ms, companions_ms);
    if (plan != PLAN_ASK)
        return plan == PLAN_NOT_FOUND ? STORED_NONE : STORED_GOOD;
    c->refreshed = s->refreshing = true;
    serve_join(s, proxy);
    return STORED_WAITS;
}

static enum stored refusal_note(struct serve *s, const struct why *why, int64_t until_ms)
{
    serve_note_refusal(s, why, until_ms);
    return STORED_BLOCKED;
}

/* Upstream's index no longer names the copy, so it is evaluated by its stored name and date. That name can be
 * a guess, if no index has ever named it. */
static enum stored copy_keep_identity(struct serve *s, const struct repo *proxy,
                                      const struct warm_entry *entry)
{
    struct arena *a = &s->req->arena;
    struct why why;
    int64_t until_ms = 0;

    if (!serve_as(s, arena_strdup(a, entry->row.name), arena_strdup(a, entry->row.version)))
        return STORED_NONE;
    if (policy_enforce_epochs(s->worker, proxy, s->want.package, s->want.version, &why, &until_ms) != OK)
        return refusal_note(s, &why, until_ms);
    return STORED_GOOD;
}

/* For file_want.named_by_index: finds out what the copy is. */
static enum stored copy_identify(struct serve *s, const struct repo *proxy, struct warm_entry *entry)
{
    const struct candidate *c = &s->candidates[s->at];
    struct arena *a = &s->req->arena;
    struct why why;
    int64_t until_ms = 0;

    if (!c->asked && !identity_confirmed(proxy, entry)) {
        serve_ask_index(s, serve_members);
        return STORED_WAITS;
    }
    if (c->err == ERR_NOT_FOUND && s->want.owned_by_package && !c->has_package && serve_defer(s))
        return STORED_NONE;
    /* The row of an unnamed file may be from an earlier index, so it counts too. */
    if (!c->facts &&
        !serve_as(s, arena_strdup_or_null(a, entry->row.name), arena_strdup_or_null(a, entry->row.version)))
        return STORED_NONE;
    if (c->asked && !serve_identify(s))
        return STORED_NONE;
    if (s->want.is_named_by_path)
        return STORED_GOOD;
    if (c->err && entry->row.name && entry->row.version && *entry->row.version && entry->released_ms > 0)
        return copy_keep_identity(s, proxy, entry);
    if (c->err && policy_enforce_unnamed(s->worker, proxy, s->want.path, s->want.package, s->want.version,
                                         entry->released_ms, !s->req->explanation, &why, &until_ms) != OK)
        return refusal_note(s, &why, until_ms);
    return STORED_GOOD;
}

/* After a failure the member counts as not asked, because its copy may be lost, and a fetch may succeed. */
static void on_compared(enum err e, const struct why *why, const struct file_facts *facts, void *question)
{
    if (e == OK || e == ERR_NOT_FOUND) {
        serve_on_index_answer(e, why, facts, question);
        return;
    }
    struct serve *s = serve_question_end(question);
    if (s)
        serve_members(s);
}

/* Clients get their digests from the stored index. So the copy is compared with that index whenever it has
 * changed. A file without a version, such as a wheel's metadata, makes no owner once it is unlisted. */
static enum stored copy_compare(struct serve *s, const struct repo *proxy, struct warm_entry *entry)
{
    struct candidate *c = &s->candidates[s->at];

    if (!s->want.locate || s->want.index_optional || s->want.expected.kinds)
        return STORED_GOOD;
    if (c->err == ERR_NOT_FOUND || serve_known_unlisted(s))
        return !s->want.version && serve_defer(s) ? STORED_NONE : STORED_GOOD;
    if (c->asked || c->compared || !identity_index_is_newer(s->worker->registry, entry, s->want.index))
        return STORED_GOOD;
    struct file_want want = s->want;
    want.stored_indexes_only = c->compared = true;
    s->index_stamp = serve_index_stamp(s);
    record_wait(s->req, WAIT_SANDBOX);
    serve_question_ask(s, proxy, &want, on_compared, serve_members);
    return STORED_WAITS;
}

/* --- may it be sent? --- */

static enum stored copy_evaluate(struct serve *s, const struct repo *proxy, struct warm_entry *entry,
                                 void (*resume)(struct serve *s))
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
        return STORED_GOOD;
    if (!download.released_ms && !told_ms && want->index && want->locate &&
        policy_has_cooldown(s->worker->registry, proxy, want->package)) {
        serve_ask_index(s, resume);
        return STORED_WAITS;
    }
    if (entry_enforce(s->worker->registry, proxy, entry, &download, &why, &until_ms) != OK)
        return refusal_note(s, &why, until_ms);
    explain(s->req, "policy", proxy->name, EXPLAIN_PASSED, "allows %.100s %.60s", want->package,
            want->version);
    return STORED_GOOD;
}

/* A later member that is exempt from the block may supply the same bytes. The last member is judged when its
 * file is sent. */
static enum stored blocks_evaluate(struct serve *s, const struct repo *member, struct warm_entry *entry)
{
    struct registry *r = s->worker->registry;
    int64_t until_ms = 0;
    struct why why;

    if (s->at + 1 == s->members.count || entry_judge(r, member, entry, &why, &until_ms) == OK ||
        entry_is_blocked_descriptor(r, member, entry))
        return STORED_GOOD;
    return refusal_note(s, &why, until_ms);
}

static enum stored copy_check(struct serve *s, const struct repo *proxy, struct warm_entry *entry)
{
    enum stored state =
        s->want.named_by_index ? copy_identify(s, proxy, entry) : copy_compare(s, proxy, entry);

    if (state == STORED_GOOD)
        state = copy_refresh(s, proxy, entry);
    if (state == STORED_NONE || state == STORED_WAITS)
        return state;
    if (!serve_claim(s, &entry->row.digests))
        return STORED_NONE;
    if (state == STORED_GOOD)
        state = copy_evaluate(s, proxy, entry, serve_members);
    return state == STORED_GOOD && try_copy(s, proxy, entry) ? STORED_WAITS : state;
}

static enum stored hosted_check(struct serve *s, const struct repo *hosted, const struct warm_entry *entry)
{
    struct arena *a = &s->req->arena;

    if (s->want.named_by_index && !reach_has_stored(s->req->reach, s->worker, hosted, s->want.path))
        return STORED_NONE;
    if (s->want.named_by_index && s->members.list[s->at].is_third_party && entry->row.name &&
        !serve_as(s, arena_strdup(a, entry->row.name), arena_strdup_or_null(a, entry->row.version)))
        return STORED_NONE;
    return serve_claim(s, &entry->row.digests) ? STORED_GOOD : STORED_NONE;
}

/* It may replace *entry by a former edition. */
static enum stored stored_check(struct serve *s, const struct repo *member, struct warm_entry **entry)
{
    enum stored state = repository_kind(member) == REPO_PROXY ? copy_check(s, member, *entry)
                                                              : hosted_check(s, member, *entry);

    if (state == STORED_GOOD && !edition_choose(s, member, entry))
        return STORED_BLOCKED;
    return state == STORED_GOOD ? blocks_evaluate(s, member, *entry) : state;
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
static bool stored_send(struct serve *s, const struct repo *member, const struct warm_entry *entry,
                        enum copy_origin origin)
{
    const struct get_otherwise otherwise = { on_lost, on_unreachable, s };
    const struct registry_as as = { s->want.content_type, NULL };
    bool proxy = repository_kind(member) == REPO_PROXY, sent;
    /* A flight may only have confirmed the copy, so its bytes can still be lost or out of reach. */
    bool is_last_try = s->lost_once || (origin == JUST_FETCHED && s->unreachable);

    if (resume_is_in_doubt(s)) {
        resume_compare(s, member);
        return true;
    }
    member_record(s->req, member);
    if (site_folder_redirect(s, entry->url))
        return true;
    site_headers_set(s, entry->link, entry->accept);
    s->is_answered = true;
    struct visit *saving = proxy && origin == FOUND_STORED ? saving_begin(s->req, member) : NULL;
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

void registry_note_inspected(struct registry *r, const struct repo *repo, const char *path)
{
    struct warm_entry *entry;

    if (entry_get(r, repo->id, path, &entry) != OK)
        return;
    entry->inspected = true;
    warm_release(entry);
}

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

bool serve_stored(struct serve *s, const struct repo *member)
{
    struct candidate *c = &s->candidates[s->at];
    struct warm_entry *entry;

    if (stored_get(s, member, &entry) == OK) {
        if (s->want.here_once && entry->inspected) {
            s->want.here = NULL;
            s->want.here_most = 0;
        }
        enum stored state = stored_check(s, member, &entry);
        bool answers =
            state == STORED_WAITS || (state == STORED_GOOD && stored_send(s, member, entry, FOUND_STORED));
        warm_release(entry);
        if (answers)
            return true;
        if (state != STORED_GOOD && c->turn == TURN_OPEN)
            c->turn = TURN_OVER;
    } else if (!c->looked) {
        explain(s->req, s->members.list[s->at].proxy ? "cache" : "storage", member->name, EXPLAIN_SKIPPED,
                "does not have '%.200s'", s->want.path);
    }
    c->looked = true;
    return false;
}

void serve_landed(struct serve *s)
{
    const struct repo *proxy = serve_member(s);
    struct warm_entry *entry;
    struct why why;

    chase_end(s);
    if (proxy && stored_get(s, proxy, &entry) == OK) {
        enum stored state =
            serve_claim(s, &entry->row.digests) ? copy_evaluate(s, proxy, entry, serve_landed) : STORED_NONE;
        if (state == STORED_GOOD && !edition_choose(s, proxy, &entry))
            state = STORED_BLOCKED;
        bool answers =
            state == STORED_WAITS || (state == STORED_GOOD && stored_send(s, proxy, entry, JUST_FETCHED));
        warm_release(entry);
        if (answers)
            return;
        if (state != STORED_GOOD)
            s->candidates[s->at].turn = TURN_OVER;
    }
    if (++s->fetches < FETCHES_MOST || s->candidates[s->at].turn == TURN_OVER)
        serve_members(s);
    else
        serve_next(s, outcome_of(evicted_too_often(s->want.path, &why), &why));
}
