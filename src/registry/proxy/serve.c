/* SPDX-License-Identifier: Apache-2.0 */
/* registry_file: sends a file that is hosted, cached, or still upstream.
 *
 *   look into each member, in order ──none──→ ask each proxy's upstream, in order ──none──→ error
 *
 * A file from upstream is sent while it is stored: each request reads the growing scratch file
 * at the pace of its client. The last byte is held back until the digests are verified. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/usage.h"
#include "pantera/reply/explain.h"
#include "src/registry/index/source.h"
#include "src/registry/members.h"
#include "src/registry/policy/identity.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/flying.h"

#define BEGIN_LEAST KIB(32) /* begin a reply when so many bytes are here */
#define HEAD_LEAST MIB(1)   /* a HEAD does not wait for the end of such large files */

struct serve;
struct chase { /* links a flight to the request; flight_leave frees it */
    struct follower follower;
    struct serve *serve;
};

struct question {        /* to the index of the current member */
    struct serve *serve; /* NULL: the request is gone */
    void (*resume)(struct serve *s);
};

struct index_answer {
    bool asked;
    enum err err; /* NOT_FOUND: no index names the file */
    struct why why;
    struct file_facts facts;
};

struct serve { /* the request's memory */
    struct http_request *req;
    struct worker *worker;
    struct repo_ref repo;
    struct file_want want; /* with named_by_index, serve_identify sets its identity for each member */
    const char *guessed_package, *guessed_version;
    registry_fail_cb *failed;
    struct members members;
    unsigned at;
    struct chase *chase;
    struct question *question;
    struct index_answer *answers; /* one for each member; NULL: the file has no index */
    bool lost_once;               /* a copy without object is fetched again only once */
    bool tried_copy;              /* try_copy has run */
    bool unreachable;             /* the current member has the file, but its store fails */
    unsigned fetches;             /* flights that have stored the file for this request */
    /* the error to reply with: serve_note */
    enum err err;
    struct why why;
    int64_t until_ms;
    /* what was sent */
    bool begun, sending, ended;
    bool peeks; /* an explanation, which only asks whether upstream has the file */
    int64_t sent, sending_size;
};

static void serve_upstream(struct serve *s);

/* --- errors --- */

/* Chooses the error to reply with if several members fail: a block (FORBIDDEN), else the first
 * failure that a retry may overcome, else the first UPSTREAM_REFUSED, else NOT_FOUND. */
static void serve_note(struct serve *s, enum err e, const struct why *why, int64_t until_ms)
{
    bool worse = !s->err || s->err == ERR_NOT_FOUND || (e == ERR_FORBIDDEN && s->err != ERR_FORBIDDEN) ||
                 (s->err == ERR_UPSTREAM_REFUSED && e != ERR_UPSTREAM_REFUSED);

    if (!worse || (s->err && e == ERR_NOT_FOUND))
        return;
    s->err = e;
    s->why = *why;
    s->until_ms = until_ms;
}

static void serve_fail(struct serve *s)
{
    if (s->err == ERR_FORBIDDEN)
        usage_blocked(s->req, repo_ref_get(s->worker->registry, &s->repo));
    if (s->err == ERR_FORBIDDEN || s->err == ERR_UNAVAILABLE)
        retry_after_set(s->req, s->until_ms);
    if (!s->err && s->req->reach && s->want.named_by_index)
        s->err = reach_refusal(s->req->reach, s->req, s->want.path, &s->why);
    if (!s->err)
        s->err = fail(&s->why, ERR_NOT_FOUND, "'%.200s' not found", s->want.path);
    s->failed(s->req, s->err, &s->why);
}

/* --- hosted and cached files --- */

enum judged { JUDGED_ALLOWED, JUDGED_BLOCKED, JUDGED_ASK };

/* Judges a cached file, because the policy may have changed since it was fetched. `told_ms`: the
 * release date from the index; -1: the index has no date; 0: the index was not asked. */
static enum judged judge_cached(struct worker *w, const struct repo *repo, const struct file_want *want,
                                struct warm_entry *entry, int64_t told_ms, bool record, struct why *why,
                                int64_t *ret_until_ms)
{
    struct policy_view *v = policy_view_get(w->registry, repo, want->package);
    bool idle = policy_view_idle(v), dated = v->rule.enabled;
    int64_t released_ms = told_ms > 0 ? told_ms : 0;

    policy_view_release(v);
    if (idle)
        return JUDGED_ALLOWED;
    if (!released_ms) {
        entry_upstream(w->registry, entry);
        released_ms = entry->released_ms;
    }
    if (!released_ms && !told_ms && dated && want->index && want->locate)
        return JUDGED_ASK;
    return policy_enforce(w, repo, want->package, want->version, released_ms, record, why, ret_until_ms)
               ? JUDGED_BLOCKED
               : JUDGED_ALLOWED;
}

/* Does want->here answer for a file of that size (-1: not known yet)? */
static bool wants_here(const struct file_want *want, int64_t size)
{
    return want->here && (!want->here_most || size <= want->here_most);
}

enum cached { CACHED_NONE, CACHED_ANSWERED, CACHED_BLOCKED, CACHED_ASK };

/* Replies if the repository has the file and the policy allows it. CACHED_ASK: ask the index for
 * the file's age, then call again. `fetched`: the request has waited for the file, so it is not a hit. */
static enum cached get_cached(struct http_request *req, const struct repo *repo, const struct file_want *want,
                              int64_t told_ms, bool fetched, const struct get_otherwise *otherwise,
                              registry_fail_cb *failed, struct why *why, int64_t *ret_until_ms)
{
    struct worker *w = worker_of(req);
    bool proxy = repository_kind(repo) == REPO_PROXY, here = false;
    enum judged judged;
    struct warm_entry *entry;
    struct registry_as as = { want->content_type, NULL };

    if (proxy && want->package && want->version) {
        if (entry_get(w->registry, repo->id, want->path, &entry))
            return CACHED_NONE;
        judged = judge_cached(w, repo, want, entry, told_ms, !req->explanation, why, ret_until_ms);
        warm_release(entry);
        if (judged)
            return judged == JUDGED_ASK ? CACHED_ASK : CACHED_BLOCKED;
        explain(req, "policy", repo->name, EXPLAIN_PASSED, "allows %.100s %.60s", want->package,
                want->version);
    }
    if (want->here) {
        if (entry_get(w->registry, repo->id, want->path, &entry))
            return CACHED_NONE;
        here = wants_here(want, entry->row.size);
        warm_release(entry);
    }
    struct visit *saving = proxy && !fetched ? saving_begin(req, repo) : NULL;
    const struct registry_as *typed = !proxy && want->content_type ? &as : NULL;
    if (here ? !want->here(req, repo) : !get_or_otherwise(req, repo, want->path, typed, otherwise, failed)) {
        saving_cancel(saving);
        return CACHED_NONE;
    }
    if (saving)
        figure_add(repo, FIGURE_HIT, 1);
    return CACHED_ANSWERED;
}

static void serve_cached(struct serve *s);

static void on_lost(struct http_request *req, void *arg)
{
    struct serve *s = arg;

    (void)req;
    s->lost_once = true;
    serve_cached(s);
}

/* --- what the index says --- */

static void on_index_answer(enum err e, const struct why *why, const struct file_facts *facts, void *arg)
{
    struct question q = *(struct question *)arg;
    struct serve *s = q.serve;

    free(arg);
    if (!s)
        return;
    s->question = NULL;
    s->answers[s->at] = (struct index_answer){ .asked = true, .err = e, .why = *why };
    if (!e)
        s->answers[s->at].facts = file_facts_copy(&s->req->arena, facts);
    q.resume(s);
}

static void serve_ask_index(struct serve *s, const struct repo *repo, void (*resume)(struct serve *s))
{
    s->question = calloc(1, sizeof *s->question);
    check(s->question != NULL);
    *s->question = (struct question){ s, resume };
    s->want.package = s->guessed_package;
    s->want.version = s->guessed_version;
    identity_learn(s->worker, repo, &s->want, on_index_answer, s->question);
}

/* The release date from the index of the current member, as judge_cached takes it. */
static int64_t told_date(const struct serve *s)
{
    const struct index_answer *answer = s->answers ? &s->answers[s->at] : NULL;

    if (!answer || !answer->asked)
        return s->want.named_by_index ? -1 : 0;
    return answer->facts.released_ms > 0 ? answer->facts.released_ms : -1;
}

/* Gives the file that identity. False: the name is ours or beyond the caller's reach, so the current member
 * must not answer for it. */
static bool serve_as(struct serve *s, const char *package, const char *version)
{
    struct registry *r = s->worker->registry;
    const struct repo *repo = repo_ref_get(r, &s->repo);

    if (!reach_has(s->req->reach, s->want.path, package))
        return false;
    s->want.package = package;
    s->want.version = version;
    if (s->req->explanation) {
        s->req->explanation->package = package;
        s->req->explanation->version = version;
    }
    if (repo && (!package || repository_kind(repo) != REPO_GROUP ||
                 group_asks_upstream(r, &s->req->arena, repo, &s->members, package, s->want.owns)))
        return true;
    explain(s->req, "ownership", s->members.list[s->at].name, EXPLAIN_SKIPPED,
            "'%.100s' is a name of yours, so upstream's file is not served", package ? package : "");
    return false;
}

/* serve_as with what the index of the current member has said. */
static bool serve_identify(struct serve *s)
{
    const struct index_answer *answer = &s->answers[s->at];

    return answer->err ? serve_as(s, s->guessed_package, s->guessed_version)
                       : serve_as(s, answer->facts.package, answer->facts.version);
}

/* For file_want.named_by_index: finds out what a proxy's copy is. CACHED_ANSWERED: get_cached may answer. */
static enum cached identify_cached(struct serve *s, const struct repo *repo, struct why *why,
                                   int64_t *ret_until_ms)
{
    const struct index_answer *answer = &s->answers[s->at];
    struct registry *r = s->worker->registry;
    struct arena *a = &s->req->arena;
    struct warm_entry *entry;
    enum cached what = CACHED_ANSWERED;

    if (entry_get(r, repo->id, s->want.path, &entry))
        return CACHED_NONE;
    const char *package = entry->row.name ? arena_strdup(a, entry->row.name) : NULL;
    const char *version = entry->row.version ? arena_strdup(a, entry->row.version) : NULL;
    entry_upstream(r, entry);
    if (!answer->asked && !identity_confirmed(repo, entry))
        what = CACHED_ASK;
    else if ((!answer->asked || answer->err) && !serve_as(s, package, version))
        what = CACHED_NONE; /* the row of an unnamed file may be from an earlier index, so it counts too */
    else if (answer->asked && !serve_identify(s))
        what = CACHED_NONE;
    else if (answer->asked && answer->err &&
             policy_enforce_unnamed(s->worker, repo, s->want.path, s->want.package, s->want.version,
                                    entry->released_ms, !s->req->explanation, why, ret_until_ms))
        what = CACHED_BLOCKED;
    warm_release(entry);
    if (what == CACHED_NONE)
        s->members.list[s->at].withheld = true;
    return what;
}

/* --- copies whose store fails --- */

static void serve_join(struct serve *s, const struct repo *repo);

/* Fetches the bytes of the current member's copy from upstream. No other bytes and no other member will do,
 * because an outage must not change what a path means. */
static void serve_refetch(struct serve *s)
{
    const struct repo *repo = member_repo(s->worker->registry, &s->members.list[s->at]);
    struct registry_stat row;

    if (repo && s->want.named_by_index && !s->answers[s->at].asked) {
        serve_ask_index(s, repo, serve_refetch);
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
    s->err = ERR_STORE_DOWN;
    s->why = *why;
    serve_refetch(s);
}

static void on_copy_tried(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct serve *s = ((struct question *)arg)->serve;

    free(arg);
    if (fd >= 0)
        close(fd);
    if (!s)
        return;
    s->question = NULL;
    if (e == ERR_STORE_DOWN)
        on_unreachable(why, s);
    else
        serve_cached(s);
}

/* A format that reads a small file itself (want.here) cannot turn to upstream. So the file is first read into
 * the node's cache. False: that is not needed. */
static bool try_copy(struct serve *s, const struct repo *repo)
{
    struct warm_entry *entry;

    if (!s->want.here_most || s->tried_copy || repository_kind(repo) != REPO_PROXY ||
        entry_get(s->worker->registry, repo->id, s->want.path, &entry) != OK)
        return false;
    entry_open(s->worker->registry, entry);
    s->tried_copy = entry->fd < 0 && entry->row.size > 0 && wants_here(&s->want, entry->row.size);
    warm_release(entry);
    if (!s->tried_copy)
        return false;
    s->question = calloc(1, sizeof *s->question);
    check(s->question != NULL);
    s->question->serve = s;
    registry_fd(s->worker, repo, s->want.path, INT64_MAX, on_copy_tried, s->question);
    return true;
}

/* --- members --- */

/* Replies with the file of the first member, from `at` on, that has it. If none has it, asks
 * upstream. */
static void serve_cached(struct serve *s)
{
    const struct get_otherwise lost = { on_lost, on_unreachable, s };
    for (; s->at < s->members.count; s->at++) {
        const struct repo *repo = member_repo(s->worker->registry, &s->members.list[s->at]);
        struct why why = { "" };
        int64_t until_ms = 0;
        enum cached what = CACHED_ANSWERED;
        if (!repo)
            continue;
        if (s->want.named_by_index && s->members.list[s->at].proxy)
            what = identify_cached(s, repo, &why, &until_ms);
        else if (s->want.named_by_index && !reach_has_stored(s->req->reach, s->worker, repo, s->want.path))
            what = CACHED_NONE;
        if (what == CACHED_ANSWERED && try_copy(s, repo))
            return;
        if (what == CACHED_ANSWERED)
            what = get_cached(s->req, repo, &s->want, told_date(s), false, s->lost_once ? NULL : &lost,
                              s->failed, &why, &until_ms);
        switch (what) {
        case CACHED_ANSWERED: return;
        case CACHED_ASK: serve_ask_index(s, repo, serve_cached); return;
        case CACHED_BLOCKED:
            s->members.list[s->at].withheld = true;
            serve_note(s, ERR_FORBIDDEN, &why, until_ms);
            explain(s->req, "policy", repo->name, EXPLAIN_REFUSED, "%s", why.text);
            break;
        case CACHED_NONE:
            explain(s->req, s->members.list[s->at].proxy ? "cache" : "storage", repo->name, EXPLAIN_SKIPPED,
                    "has no '%.200s'", s->want.path);
            break;
        }
    }
    s->at = 0;
    serve_upstream(s);
}

/* --- following a flight --- */

static void chase_end(struct serve *s)
{
    struct chase *c = s->chase;

    s->chase = NULL;
    if (c)
        flight_leave(&c->follower);
}

static void on_request_end(void *arg)
{
    struct serve *s = arg;

    chase_end(s);
    if (s->question)
        s->question->serve = NULL;
}

static void serve_pump(struct serve *s, const struct flight_view *v);

static void on_sent(struct http_request *req, void *arg)
{
    struct serve *s = arg;
    struct flight_view v;

    (void)req;
    s->sending = false;
    s->sent += s->sending_size;
    if (s->chase) {
        flight_look(&s->chase->follower, &v);
        serve_pump(s, &v);
    }
}

/* The descriptor and the memory stay valid, because we follow the flight until the request ends. */
static void serve_pump(struct serve *s, const struct flight_view *v)
{
    if (s->sending || s->ended)
        return;
    if (v->over && v->err && !v->good) {
        s->ended = true;
        http_reply_abort(s->req);
    } else if (v->visible > s->sent) {
        s->sending = true;
        s->sending_size = v->visible - s->sent;
        if (v->memory)
            http_reply_write(s->req, v->memory + s->sent, (size_t)s->sending_size, on_sent, s);
        else
            http_reply_file(s->req, v->fd, s->sent, s->sending_size, on_sent, s);
    } else if (v->good && s->sent == v->length) {
        s->ended = true;
        http_reply_end(s->req);
    }
}

static void serve_begin(struct serve *s, const struct flight_view *v)
{
    const char *type = s->want.content_type ? s->want.content_type : v->content_type;
    char hex[65];

    s->begun = true;
    if (v->good || s->want.expected.kinds & DIGEST_SHA256) {
        hex_encode(v->good ? v->sha256 : s->want.expected.sha256, 32, hex);
        http_set_header(s->req, "ETag", arena_printf(&s->req->arena, "\"%s\"", hex));
        http_set_header(s->req, "X-Checksum-Sha256", hex);
    }
    http_reply_begin(s->req, 200, type ? type : content_type_of_name(s->want.path), v->length);
}

/* The flight gave no file: tries the next member. */
static void serve_next(struct serve *s, enum err e, const struct why *why, int64_t until_ms)
{
    chase_end(s);
    serve_note(s, e, why, until_ms);
    explain(s->req, e == ERR_FORBIDDEN ? "policy" : "upstream", s->members.list[s->at].name,
            e == ERR_NOT_FOUND ? EXPLAIN_SKIPPED : EXPLAIN_REFUSED, "%s", why_text(why, e));
    s->at = s->unreachable ? s->members.count : s->at + 1;
    serve_upstream(s);
}

/* In a group, a member that may only lack the file counts as one that lacks it. Clients such as go and Gradle
 * try several paths, and give up at a 403. */
static void serve_failed(struct serve *s, const struct flight_view *v)
{
    struct why why;

    if (v->concealed && s->members.list[s->at].id != s->repo.id)
        serve_next(s,
                   fail(&why, ERR_NOT_FOUND,
                        "'%.100s' not found; '%.40s', a member, does not say whether it has it: %s",
                        s->want.path, s->members.list[s->at].name, v->why.text),
                   &why, 0);
    else
        serve_next(s, v->err, &v->why, v->until_ms);
}

static void serve_landed(struct serve *s)
{
    const struct repo *repo = member_repo(s->worker->registry, &s->members.list[s->at]);
    struct why why = { "" };
    int64_t until_ms = 0;
    enum cached what = CACHED_NONE;
    enum err e = ERR_FORBIDDEN;

    chase_end(s);
    if (repo)
        what = get_cached(s->req, repo, &s->want, told_date(s), true, NULL, s->failed, &why, &until_ms);
    if (what == CACHED_ANSWERED)
        return;
    if (what == CACHED_ASK) {
        serve_ask_index(s, repo, serve_landed);
        return;
    }
    if (what == CACHED_NONE && repo && ++s->fetches < FETCHES_MOST) { /* it was evicted at once */
        serve_upstream(s);
        return;
    }
    if (what == CACHED_NONE)
        e = repo ? evicted_too_often(s->want.path, &why)
                 : fail(&why, ERR_NOT_FOUND, "'%.200s' not found", s->want.path);
    serve_next(s, e, &why, until_ms);
}

/* False: the policy has changed since the flight was judged. Then the file is judged again once
 * it is cached. */
static bool judged_now(const struct serve *s, const struct flight_view *v)
{
    const struct repo *repo = member_repo(s->worker->registry, &s->members.list[s->at]);
    struct policy_view *policy;
    bool same;

    if (!s->want.package || !s->want.version)
        return true;
    if (!repo)
        return false;
    policy = policy_view_get(s->worker->registry, repo, s->want.package);
    same = policy_view_stamp(policy) == v->judged;
    policy_view_release(policy);
    return same;
}

static bool worth_beginning(const struct serve *s, const struct flight_view *v)
{
    return view_has_bytes(v) && !wants_here(&s->want, v->length) && request_is_plain(s->req) &&
           (v->good || v->visible >= (int64_t)BEGIN_LEAST || (v->slow && v->visible > 0));
}

/* Upstream has the file, and the policy allows it: a real request would get it now. */
static void serve_found(struct serve *s)
{
    explain(s->req, "upstream", s->members.list[s->at].name, EXPLAIN_PASSED,
            "upstream has the file, and the policy allows it");
    chase_end(s);
    http_reply(s->req, 200, NULL, "", 0);
}

static void on_wake(struct follower *f)
{
    struct serve *s = ((struct chase *)f)->serve;
    struct flight_view v;

    flight_look(f, &v);
    if (s->peeks) {
        if (v.over && v.err)
            serve_failed(s, &v);
        else if (v.over)
            serve_found(s);
    } else if (s->begun) {
        serve_pump(s, &v);
    } else if (v.over && (!v.err || !v.good)) {
        if (v.err)
            serve_failed(s, &v);
        else
            serve_landed(s);
    } else if (worth_beginning(s, &v) && judged_now(s, &v) && flight_commits(f, &v)) {
        serve_begin(s, &v);
        serve_pump(s, &v);
    } else if (v.over && v.err && f->late) { /* the file was not stored, so it needs its own flight */
        chase_end(s);
        serve_upstream(s);
    } else if (v.over) { /* good bytes that were not stored, or the flight has just ended */
        if (v.err)
            serve_failed(s, &v);
        else
            serve_landed(s);
    } else if (s->req->method == HTTP_M_HEAD && !wants_here(&s->want, v.length) &&
               v.length >= (int64_t)HEAD_LEAST && judged_now(s, &v)) {
        serve_begin(s, &v);
        s->ended = true;
        http_reply_end(s->req);
    }
}

static void serve_join(struct serve *s, const struct repo *repo)
{
    struct flight_order o = {
        .path = s->want.path,
        .url_path = s->want.url_path,
        .accept = s->want.accept,
        .content_type = s->want.content_type,
        .kinds = s->want.digest_kinds,
        .expected = s->want.expected,
        .package = s->want.package,
        .version = s->want.version,
        .in_folder = s->want.in_folder,
        .hidden = s->want.hidden,
        .index = s->want.index,
        .locate = s->want.locate,
        .index_optional = s->want.index_optional,
        .facts = s->want.named_by_index ? &s->answers[s->at].facts : NULL,
        .unnamed = s->want.named_by_index && s->answers[s->at].err,
        .peek = s->peeks,
        .unreachable = s->unreachable,
    };

    s->chase = calloc(1, sizeof *s->chase);
    check(s->chase != NULL);
    s->chase->serve = s;
    s->chase->follower.wake = on_wake;
    flight_join(s->worker, repo, &o, &s->chase->follower);
}

/* Has a block or an earlier verdict refused the version? Then upstream need not be asked. A file outside of
 * packages is its own package (block.c). */
static bool serve_blocked(struct serve *s, const struct repo *repo)
{
    bool versioned = s->want.package && s->want.version;
    const char *package = versioned ? s->want.package : s->want.path;
    const char *version = versioned ? s->want.version : "";
    int64_t told_ms = told_date(s); /* another file of the version may be younger than this one */
    struct cooldown_verdict verdict;
    struct policy_view *v;
    struct why why;

    if (!versioned && s->want.hidden)
        return false;
    v = policy_view_get(s->worker->registry, repo, package);
    verdict = policy_block_verdict(v, version, clock_wall_ms());
    for (unsigned i = 0; i < v->count && verdict.allowed; i++)
        if (!v->rows[i].seen_ms && strcmp(v->rows[i].version, version) == 0)
            verdict = policy_verdict_of(v, version, told_ms > 0 ? told_ms : 0, clock_wall_ms());
    if (!verdict.allowed && strcmp(verdict.reason, "UNKNOWN_AGE") != 0) {
        serve_note(s, policy_refuse(&why, v, package, version, &verdict), &why, verdict.until_ms);
        explain(s->req, "policy", repo->name, EXPLAIN_REFUSED, "%s", why.text);
    }
    policy_view_release(v);
    return !verdict.allowed && strcmp(verdict.reason, "UNKNOWN_AGE") != 0;
}

/* Without the index, a file is not fetched: an outage must not turn a blocked package into an unknown one. */
static bool index_failed(struct serve *s)
{
    const struct index_answer *answer = &s->answers[s->at];

    if (!answer->err || answer->err == ERR_NOT_FOUND)
        return false;
    serve_note(s, answer->err, &answer->why, 0);
    explain(s->req, "index", s->members.list[s->at].name, EXPLAIN_REFUSED, "%s",
            why_text(&answer->why, answer->err));
    return true;
}

/* Fetches from the first proxy, from `at` on, whose upstream may have the file. */
static void serve_upstream(struct serve *s)
{
    for (; s->at < s->members.count; s->at++) {
        const struct member *m = &s->members.list[s->at];
        const struct repo *repo = m->proxy && !m->withheld ? member_repo(s->worker->registry, m) : NULL;
        if (!repo)
            continue;
        if (missing_known(repo->id, s->want.path)) {
            figure_add(repo, FIGURE_NEGATIVE, 1);
            explain(s->req, "negative cache", repo->name, EXPLAIN_SKIPPED,
                    "upstream did not have the file a short while ago, and is not asked again yet");
            continue;
        }
        if (s->want.named_by_index && !s->answers[s->at].asked) {
            serve_ask_index(s, repo, serve_upstream);
            return;
        }
        if (s->want.named_by_index && (!serve_identify(s) || index_failed(s)))
            continue;
        if (serve_blocked(s, repo))
            continue;
        serve_join(s, repo);
        return;
    }
    serve_fail(s);
}

/* --- entrance --- */

static struct serve *serve_new(struct http_request *req, const struct repo *repo,
                               const struct file_want *want, registry_fail_cb *failed)
{
    struct arena *a = &req->arena;
    struct serve *s = arena_alloc(a, sizeof *s);

    *s = (struct serve){ .req = req, .worker = worker_of(req), .want = *want, .failed = failed };
    s->repo = repo_ref_of(repo);
    s->want.path = arena_strdup(a, want->path);
    if (want->package)
        s->want.package = arena_strdup(a, want->package);
    if (want->version)
        s->want.version = arena_strdup(a, want->version);
    if (want->url_path)
        s->want.url_path = arena_strdup(a, want->url_path);
    if (want->content_type)
        s->want.content_type = arena_strdup(a, want->content_type);
    if (want->accept)
        s->want.accept = arena_strdup(a, want->accept);
    if (want->index) {
        struct document index = document_copy(a, want->index);
        s->want.index = arena_memdup(a, &index, sizeof index);
    }
    s->guessed_package = s->want.package;
    s->guessed_version = s->want.version;
    const char *package = want->named_by_index ? NULL : s->want.package;
    members_of(s->worker->registry, a, repo, package, want->owns, &s->members);
    members_explain(req, repo, &s->members, package);
    if (want->locate)
        s->answers = arena_alloc(a, (s->members.count + 1) * sizeof *s->answers);
    /* A file that the format reads itself (`here`) decides about the answer, so it must be fetched. */
    s->peeks = req->explanation && !want->here;
    http_on_end(req, on_request_end, s);
    return s;
}

/* Is on_lost not needed? True for local repositories, and for copies whose object is open or
 * empty. */
static bool at_hand(struct http_request *req, const struct repo *repo, const char *path)
{
    struct registry *r = worker_of(req)->registry;
    struct warm_entry *entry;
    bool yes;

    if (repository_kind(repo) == REPO_LOCAL)
        return true;
    if (req->method == HTTP_M_HEAD || entry_get(r, repo->id, path, &entry))
        return false;
    entry_open(r, entry);
    yes = entry->fd >= 0 || entry->row.size == 0;
    warm_release(entry);
    return yes;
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
    int64_t until_ms = 0;

    if (req->reach && !file_admitted(req, want, failed))
        return;
    if (!*path_file_name(want->path)) { /* upstream would answer with a page that lists the folder */
        failed(req, fail(&why, ERR_NOT_FOUND, "'/%.200s' is a folder; ask for a file in it", want->path),
               &why);
        return;
    }
    if (req->explanation) {
        req->explanation->path = arena_strdup(&req->arena, want->path);
        req->explanation->package = want->package ? arena_strdup(&req->arena, want->package) : NULL;
        req->explanation->version = want->version ? arena_strdup(&req->arena, want->version) : NULL;
    }
    /* The fast path copies nothing. */
    if (repository_kind(repo) != REPO_GROUP &&
        !(want->named_by_index && (req->reach || repository_kind(repo) == REPO_PROXY)) &&
        at_hand(req, repo, want->path) &&
        get_cached(req, repo, want, 0, false, NULL, failed, &why, &until_ms) == CACHED_ANSWERED)
        return;
    serve_cached(serve_new(req, repo, want, failed));
}
