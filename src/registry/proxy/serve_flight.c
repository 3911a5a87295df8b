/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a file from upstream while it is stored.
 *
 * A *flight* (flight.h) is the one fetch of a file. Every request for the file *follows* it, and reads its
 * progress from a *view*. Bytes are *visible* once they have arrived, and *good* when all have arrived and
 * are verified. The flight is *over* when it has succeeded or failed. serve.h has the states of the reply.
 *
 * serve_join follows the flight. on_wake then runs whenever the flight has news, and takes the first step
 * that applies:
 *
 *   1. The reply has begun: serve_pump sends more, at the pace of the client.
 *   2. Upstream's response is for clients with another Accept: we turn to our own variant.
 *   3. The policy rejects the file: arriving_reject.
 *   4. We only need the headers (enum flight_purpose): headers_await. But if the flight has failed only
 *      because of another caller's limit, bytes_await returns to the planner.
 *   5. bytes_await: begin the reply if enough bytes are here. Otherwise wait until the file is stored
 *      or the flight fails (serve_failed), and return to the planner.
 *
 * The last byte of a reply is held back until the digests are verified, except for a range that no digest
 * could reject (`ends_unverified`). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/meta/policy/block.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/reply/explain.h"
#include "src/registry/policy/edition.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/lifetime.h"
#include "src/registry/proxy/serve.h"
#include "src/registry/read/damage.h"

#define BEGIN_MIN KIB(32) /* begin a reply when so many bytes are here */
enum { RESERVE_BYTES = 2048, SILENCE_MAX_MS = 2000 };

struct chase { /* links a flight to the request; flight_leave frees it */
    struct follower follower;
    struct serve *serve;
};

void chase_end(struct serve *s)
{
    struct chase *c = s->chase;

    s->chase = NULL;
    if (!c)
        return;
    record_wait(s->req, WAIT_NONE);
    flight_leave(&c->follower);
}

bool serve_flight_is_answered(const struct serve *s)
{
    struct flight_view v;

    if (!s->chase)
        return false;
    flight_look(&s->chase->follower, &v);
    return v.answered || v.over;
}

static void flight_record(const struct serve *s, const struct flight_view *v)
{
    record_upstream(s->req, v->asked_url ? v->asked_url : v->remote_url);
    if (s->reply == REPLY_NOT_BEGUN)
        record_wait(s->req, v->place);
}

static void serve_pump(struct serve *s, const struct flight_view *v);

static void on_sent(struct http_request *req, void *arg)
{
    struct serve *s = arg;
    struct flight_view v;

    (void)req;
    s->reply = REPLY_OPEN;
    s->offset += s->sending_size;
    if (s->chase) {
        flight_look(&s->chase->follower, &v);
        serve_pump(s, &v);
    }
}

/* This returns the offset up to which the client may have bytes now. Of a large file it keeps a reserve, and
 * gives it away byte by byte while there is nothing else to send. So the client's time-out does not end a
 * download that waits for a new connection, for another node, or for the digests. */
static int64_t sendable_end(const struct serve *s, const struct flight_view *v)
{
    if (v->visible >= s->end && (v->good || s->ends_unverified))
        return s->end;
    int64_t end = v->visible < s->end ? v->visible : s->end - 1;
    if (v->good || (v->length < LARGE_FILE_BYTES && v->visible < LARGE_FILE_BYTES))
        return end;
    if (end - RESERVE_BYTES > s->offset)
        return end - RESERVE_BYTES;
    bool is_byte_due = s->offset < end && clock_mono_ms() - s->sent_ms >= SILENCE_MAX_MS;
    return is_byte_due ? s->offset + 1 : s->offset;
}

/* The descriptor and the memory stay valid, because we follow the flight until the request ends. */
static void serve_pump(struct serve *s, const struct flight_view *v)
{
    if (s->reply != REPLY_OPEN)
        return;
    record_wait(s->req, v->place);
    int64_t end = sendable_end(s, v);
    if (s->offset == s->end || (v->good && s->offset == v->length)) {
        s->reply = REPLY_ENDED;
        http_reply_end(s->req);
    } else if (v->over && !v->good) {
        s->reply = REPLY_ENDED;
        s->is_answered = false;
        record_failure(s->req, v->outcome.err, why_text(&v->outcome.why, v->outcome.err));
        http_reply_abort(s->req);
    } else if (end > s->offset) {
        s->reply = REPLY_WRITING;
        s->sending_size = end - s->offset;
        s->sent_ms = clock_mono_ms();
        if (v->memory)
            http_reply_write(s->req, v->memory + s->offset, (size_t)s->sending_size, on_sent, s);
        else
            http_reply_file(s->req, v->fd, s->offset, s->sending_size, on_sent, s);
    }
}

static void serve_count(const struct serve *s)
{
    const struct repo *proxy = serve_member(s);

    if (!proxy || s->req->explanation)
        return;
    if (download_is_use(s->req))
        downloads_note_fetched(s->worker->registry->downloads, proxy->id, s->want.path, s->want.hidden);
    if (!s->want.hidden)
        download_recorder_note(s->req, proxy, s->want.path, s->want.package, s->want.version);
}

/* A plan is the reply that the request's conditions and range ask for. */
struct reply_plan {
    int status; /* It is 0 if only the stored file can answer. */
    struct http_range range;
    char sha256[65], etag[67];
};

static bool conditions_are_decidable(const struct http_request *req, const struct flight_view *v)
{
    if (!v->has_sha256 && (http_header(req, "if-match") || http_header(req, "if-none-match")))
        return false;
    return v->modified_ms > 0 || !http_header(req, "if-unmodified-since");
}

static struct reply_plan reply_plan_of(const struct serve *s, const struct flight_view *v)
{
    struct reply_plan plan = { 0 };
    struct http_range ranges[LIMIT_RANGES];
    const char *range = http_header(s->req, "range");
    bool is_plain = request_is_plain(s->req);

    if (wants_here(&s->want, v->length) || (!is_plain && v->length < LARGE_FILE_BYTES))
        return plan;
    hex_encode(v->sha256, sizeof v->sha256, plan.sha256);
    snprintf(plan.etag, sizeof plan.etag, "\"%s\"", plan.sha256);
    if (is_plain || !conditions_are_decidable(s->req, v)) {
        plan.status = is_plain || s->req->method == HTTP_M_HEAD ? 200 : 0;
        return plan;
    }
    plan.status = http_conditions(s->req, v->has_sha256 ? plan.etag : NULL, v->modified_ms, &range);
    if (plan.status)
        return plan;
    int count = http_ranges(range, v->length, ranges);
    if (count == 1) {
        plan.status = 206;
        plan.range = ranges[0];
    } else if (count <= 0) {
        plan.status = count < 0 ? 416 : 200;
    }
    return plan;
}

static bool plan_has_body(const struct serve *s, const struct reply_plan *plan)
{
    return s->req->method != HTTP_M_HEAD && (plan->status == 200 || plan->status == 206);
}

static void serve_begin(struct serve *s, const struct flight_view *v, const struct reply_plan *plan)
{
    const char *type = s->want.content_type ? s->want.content_type : v->content_type;
    int64_t length = v->length;
    struct http_range range;
    char date[32];

    serve_answer_begin(s);
    s->reply = plan_has_body(s, plan) ? REPLY_OPEN : REPLY_ENDED;
    s->end = INT64_MAX;
    if (plan->status == 206 || plan->status == 416) /* This sets Content-Range. */
        (void)http_range_choose(s->req, http_header(s->req, "range"), v->length, &range);
    if (plan->status >= 400) {
        s->failed(s->req, plan->status == 416 ? ERR_RANGE : ERR_PRECONDITION, NULL);
        return;
    }
    if (plan->status == 206) {
        s->offset = plan->range.first;
        s->end = plan->range.last + 1;
        s->ends_unverified = !v->has_digest && !blocks_exist(s->worker->reader, BLOCK_DIGEST);
        length = s->end - s->offset;
    }
    site_headers_set(s, v->link, v->accept);
    http_set_header(s->req, "Accept-Ranges", "bytes");
    if (v->modified_ms > 0)
        http_set_header(s->req, "Last-Modified", clock_http_date(http_modified(v->modified_ms), date));
    if (v->has_sha256) {
        http_set_header(s->req, "ETag", plan->etag);
        http_set_header(s->req, "X-Checksum-Sha256", plan->sha256);
    }
    if (*v->sha1) /* Maven then needs no second request for the checksum. */
        http_set_header(s->req, "X-Checksum-Sha1", arena_strdup(&s->req->arena, v->sha1));
    if (plan->status == 304) {
        http_reply(s->req, 304, NULL, NULL, 0);
        return;
    }
    http_reply_begin(s->req, plan->status, type ? type : content_type_of_name(s->want.path), length);
    if (s->reply == REPLY_ENDED)
        http_reply_end(s->req);
    else
        serve_pump(s, v);
}

static void fetch_fail(struct serve *s, struct outcome outcome)
{
    serve_note_failure(s, outcome);
    serve_resume(s);
}

static void variant_request(struct serve *s)
{
    site_variant_choose(s);
    serve_resume(s);
}

/* flight_settle says what answers instead of the failed fetch. If that is an earlier copy, current or stale,
 * the next step finds it. Otherwise the failure is noted. */
static void serve_failed(struct serve *s, struct flight_view *v)
{
    const struct repo *proxy = serve_member(s), *asked = repo_ref_get(s->worker->registry, &s->repo);
    enum answer answer = ANSWER_OUTCOME;

    if (proxy) {
        const struct path_rules rules = copy_rules(s->worker, &s->req->arena, proxy, &s->want);
        answer = flight_settle(v, proxy, s->want.path, serve_is_revalidating(s), &rules);
    }
    bool is_outage = proxy && outcome_kind(&v->outcome) == OUTCOME_FAILED;
    if (answer == ANSWER_COPY || answer == ANSWER_STALE_COPY ||
        (is_outage && site_variant_give_up(s, proxy))) {
        serve_resume(s);
        return;
    }
    if (proxy && v->accept && v->outcome.err == ERR_NOT_FOUND && !serve_is_revalidating(s) && !s->peeks)
        site_absence_note(s, proxy);
    if (answer == ANSWER_STALE_ABSENCE)
        stale_answer_mark(s->req, proxy);
    /* Some upstreams deny access to names that they do not have, which a group takes for "not found". */
    if (v->outcome.denied_with && asked && members_may_conceal(asked)) {
        serve_note_unlisted(s);
        outcome_accept_denial(&v->outcome, s->want.path, serve_member_name(s));
    }
    fetch_fail(s, v->outcome);
}

/* False: the file must be judged once it is stored. The policy has changed since the flight was judged, or
 * the verdict depends on the bytes. */
static bool verdict_is_current(const struct serve *s, const struct flight_view *v)
{
    const struct repo *repo = serve_member(s);
    struct policy_view *policy;
    bool same;

    if (!s->want.package || !s->want.version)
        return !edition_may_be_blocked(s);
    if (!repo)
        return false;
    policy = policy_view_get(s->worker->registry, repo, s->want.package);
    same = policy_view_stamp(policy) == v->judged &&
           policy_block_verdict(policy, s->want.version, clock_wall_ms()).allowed;
    policy_view_release(policy);
    return same;
}

/* A range that lies ahead gets no headers yet, so that a failure can still have its status. */
static bool worth_beginning(const struct flight_view *v, int64_t first)
{
    return view_has_bytes(v) &&
           (v->good || v->visible - first >= (int64_t)BEGIN_MIN || (v->slow && v->visible > first));
}

/* A client that has a checksum requests its file at once, from any node. Only the row of the new copy makes
 * all nodes check its companions again. A large file cannot wait for that. */
static bool awaits_row(const struct serve *s, const struct flight_view *v)
{
    const struct repo *proxy = serve_member(s);

    if (!s->want.is_passed_on || !proxy || v->over || v->length >= LARGE_FILE_BYTES ||
        v->visible >= LARGE_FILE_BYTES || s->purpose == FLIGHT_FOR_SIZE)
        return false;
    return serve_is_revalidating(s) || file_identify(&s->req->arena, proxy->type, s->want.path).belongs_to;
}

/* True if no byte may be sent before the whole file is stored, because only then can it be checked. A file
 * that changes under one name has a cooldown for each content (*edition*). */
static bool must_be_stored_first(struct serve *s, const struct flight_view *v)
{
    bool may_be_in_cooldown = !edition_is_surely_allowed(s, v);
    bool resumes_unverified_bytes = s->resume.note.key && !s->resume.begins_again;

    /* get.c refuses the range of a damaged download when the file is stored. */
    return may_be_in_cooldown || resumes_unverified_bytes ||
           damaged_download_is_resumed(s->req, s->members.list[s->step.member].id, s->want.path);
}

static bool plan_is_ready(const struct serve *s, const struct flight_view *v, const struct reply_plan *plan)
{
    return plan->status && (!plan_has_body(s, plan) || worth_beginning(v, plan->range.first)) &&
           verdict_is_current(s, v);
}

/* Binds the flight to its present remote, since a client is about to get that remote's bytes. Another remote
 * may have answered since the view was taken, so it renews the view and the plan. False: that changes the
 * decision, or the flight withholds its bytes from this follower. */
static bool remote_pin(struct serve *s, struct flight_view *v, struct reply_plan *plan)
{
    if (!flight_commits(&s->chase->follower, v))
        return false;
    *plan = reply_plan_of(s, v);
    return plan->status && !site_is_for_others(s, v->accept) && edition_is_surely_allowed(s, v);
}

/* Begins the reply while the file is still arriving. True: the request has its reply, which can also be a
 * redirect to a folder. The reply waits in these cases:
 *
 *   - In a group, the bytes may differ from those of the member that first served this version.
 *   - The file is a checksum or a new copy, which other nodes must learn of first (awaits_row).
 *   - Only the whole file can be checked (must_be_stored_first).
 *   - Too few bytes are here, the request's conditions need the digest, or the policy has changed
 *     (plan_is_ready).
 *   - The client resumes a download whose first bytes were never verified. If it can take the whole file
 *     instead of its range, it gets that at once. Otherwise this is a case of must_be_stored_first from now
 *     on (serve_resume.c). */
/* NOLINTNEXTLINE(misc-no-recursion): it repeats once, without the request's range */
static bool serve_try_begin(struct serve *s, struct flight_view *v)
{
    if (s->step.must_store_first || awaits_row(s, v))
        return false;
    if (site_folder_redirect(s, v->final_url))
        return true;
    if (must_be_stored_first(s, v))
        return false;
    struct reply_plan plan = reply_plan_of(s, v);
    if (!plan_is_ready(s, v, &plan))
        return false;
    if (resume_is_in_doubt(s))
        return resume_begin_again(s) && serve_try_begin(s, v);
    if (plan_has_body(s, &plan)) {
        if (!remote_pin(s, v, &plan))
            return false;
        serve_count(s);
    }
    serve_begin(s, v, &plan);
    return true;
}

/* A small file, or one of unknown length, is fetched for a HEAD, which then has all headers of a GET. */
static void serve_sized(struct serve *s, struct flight_view *v)
{
    if (serve_try_begin(s, v))
        return;
    serve_notes(s)->size_is_not_enough = true;
    serve_resume(s);
}

/* Upstream has the file, and the policy allows it: a real request would get it now. */
static void serve_found(struct serve *s, const struct flight_view *v)
{
    s->req->explanation->lacks_sha256 = !v->has_sha256;
    explain(s->req, "upstream", serve_member_name(s), EXPLAIN_PASSED,
            "the upstream has the file, and the policy allows it");
    chase_end(s);
    http_reply(s->req, 200, NULL, "", 0);
}

/* A block may be newer than the flight. */
static enum err arriving_evaluate(const struct serve *s, const struct flight_view *v, struct why *why,
                                  int64_t *ret_until_ms)
{
    const struct repo *proxy = serve_member(s);
    struct digest_values digests = { .kinds = v->has_sha256 ? DIGEST_SHA256 : 0 };

    if (!proxy || !v->answered || (v->over && !v->good))
        return OK;
    memcpy(digests.sha256, v->sha256, sizeof digests.sha256);
    const struct judged_file file = { .path = s->want.path,
                                      .name = s->want.package,
                                      .version = s->want.version,
                                      .is_hidden = s->want.hidden,
                                      .spares_descriptor = true,
                                      .digests = &digests,
                                      .remote_url = v->remote_url,
                                      .final_url = v->final_url };
    return file_judge(s->worker->registry, proxy, &file, why, ret_until_ms, NULL);
}

/* Under a cooldown, clients keep the content that came before a blocked one. The copy is judged again. */
static void arriving_reject(struct serve *s, struct outcome refusal)
{
    if (serve_is_revalidating(s) && editions_may_wait(serve_member(s)))
        serve_resume(s);
    else
        fetch_fail(s, refusal);
}

/* For a flight that fetches only the headers. */
static void headers_await(struct serve *s, struct flight_view *v)
{
    static const struct why young = { "the upstream has the file, but it is in cooldown" };

    if (!v->over)
        return;
    if (v->outcome.err != OK)
        serve_failed(s, v);
    else if (s->purpose == FLIGHT_FOR_SIZE)
        serve_sized(s, v);
    else if (!edition_is_surely_allowed(s, v))
        fetch_fail(s, outcome_of(ERR_FORBIDDEN, &young));
    else
        serve_found(s, v);
}

static void serve_landed(struct serve *s)
{
    serve_notes(s)->copy_is_just_fetched = true;
    serve_resume(s);
}

/* A follower is `late` if it has joined after the policy judged the digests. It needs the stored file, and
 * cannot use bytes that are only on this node. */
static void bytes_await(struct serve *s, const struct follower *f, struct flight_view *v)
{
    bool has_failed = v->over && v->outcome.err != OK;
    bool has_unstored_bytes = has_failed && v->good; /* The store has failed, and not upstream. */
    bool has_copy = (v->over && !has_failed) || (v->has_early_copy && !f->late);

    if ((!v->over || has_unstored_bytes) && serve_try_begin(s, v))
        return;
    if (flight_failed_for_other(f, v) || (has_unstored_bytes && f->late))
        serve_resume(s);
    else if (has_copy)
        serve_landed(s);
    else if (has_failed)
        serve_failed(s, v);
}

static void on_wake(struct follower *f)
{
    struct serve *s = ((struct chase *)f)->serve;
    struct outcome refusal = { .err = ERR_FORBIDDEN };
    struct flight_view v;

    flight_look(f, &v);
    flight_record(s, &v);
    if (s->reply != REPLY_NOT_BEGUN)
        serve_pump(s, &v);
    else if (site_is_for_others(s, v.accept))
        variant_request(s);
    else if (arriving_evaluate(s, &v, &refusal.why, &refusal.until_ms) != OK)
        arriving_reject(s, refusal);
    else if (s->purpose != FLIGHT_FOR_BYTES && !flight_failed_for_other(f, &v))
        headers_await(s, &v);
    else
        bytes_await(s, f, &v);
}

static enum flight_purpose purpose_choose(const struct serve *s, const struct repo *repo)
{
    if (s->peeks)
        return FLIGHT_FOR_EXPLANATION;
    bool needs_only_size = s->req->method == HTTP_M_HEAD && !serve_is_revalidating(s) &&
                           !serve_facts(s)->store_is_down && !serve_notes(s)->size_is_not_enough &&
                           !wants_here(&s->want, INT64_MAX) && !flight_is_running(repo->id, s->want.path);
    return needs_only_size ? FLIGHT_FOR_SIZE : FLIGHT_FOR_BYTES;
}

enum progress serve_join(struct serve *s, const struct repo *repo)
{
    static const struct file_facts unknown;
    struct member_notes *notes = serve_notes(s);
    bool unnamed = s->want.named_by_index && notes->index_err != OK;

    if (serve_is_revalidating(s))
        notes->copy_is_revalidated = true;
    else
        s->index_stamp = serve_index_stamp(s);
    if (serve_facts(s)->store_is_down) /* Only the bytes of the copy will do. */
        s->want.expected = serve_facts(s)->digests;
    s->purpose = purpose_choose(s, repo);
    struct flight_order o = { .file = s->want,
                              .caller = auth_caller_id(s->req),
                              .refresh = serve_is_revalidating(s),
                              .peek = s->purpose != FLIGHT_FOR_BYTES,
                              .trusts_index = s->peeks && s->req->explanation->trusts_index,
                              .sizes = s->purpose == FLIGHT_FOR_SIZE,
                              .background = notes->size_is_not_enough, /* The miss has been counted. */
                              .unreachable = serve_facts(s)->store_is_down,
                              .has_rivals = s->step.has_rivals,
                              .unnamed = unnamed && !s->want.is_named_by_path };

    o.file.facts = unnamed ? &unknown : notes->listed;
    if (resume_is_in_doubt(s))
        (void)resume_begin_again(s);
    s->chase = calloc(1, sizeof *s->chase);
    check(s->chase != NULL);
    s->chase->serve = s;
    s->chase->follower.wake = on_wake;
    record_member(s->req, serve_member_name(s), "miss");
    record_wait(s->req, WAIT_COMMIT); /* of the claim; on_wake reports every other place */
    flight_join(s->worker, repo, &o, &s->chase->follower);
    return PROGRESS_WAITS;
}
