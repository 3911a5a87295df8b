/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a file from upstream while it is stored: each request reads the growing scratch file at the pace of
 * its client. The last byte is held back until the digests are verified. */
#include <stdlib.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/reply/explain.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/serve.h"

#define BEGIN_LEAST KIB(32) /* begin a reply when so many bytes are here */
#define HEAD_LEAST MIB(1)   /* a HEAD does not wait for the end of such large files */

struct chase { /* links a flight to the request; flight_leave frees it */
    struct follower follower;
    struct serve *serve;
};

void chase_end(struct serve *s)
{
    struct chase *c = s->chase;

    s->chase = NULL;
    s->refreshing = false;
    if (c)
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

static void serve_count(const struct serve *s)
{
    const struct repo *proxy = serve_member(s);

    if (!proxy || s->req->explanation)
        return;
    downloads_note_fetched(s->worker->registry->downloads, proxy->id, s->want.path);
    if (!s->want.hidden)
        download_recorder_note(s->req, proxy, s->want.path, s->want.package, s->want.version);
}

static void serve_begin(struct serve *s, const struct flight_view *v)
{
    const char *type = s->want.content_type ? s->want.content_type : v->content_type;
    char hex[65], date[32];

    s->begun = true;
    if (v->modified_ms > 0)
        http_set_header(s->req, "Last-Modified", clock_http_date(http_modified(v->modified_ms), date));
    if (v->good || s->want.expected.kinds & DIGEST_SHA256) {
        hex_encode(v->good ? v->sha256 : s->want.expected.sha256, 32, hex);
        http_set_header(s->req, "ETag", arena_printf(&s->req->arena, "\"%s\"", hex));
        http_set_header(s->req, "X-Checksum-Sha256", hex);
    }
    http_reply_begin(s->req, 200, type ? type : content_type_of_name(s->want.path), v->length);
}

/* A member that may only lack the file counts as one that lacks it. Clients such as go and Gradle
 * try several paths, and give up at a 403. */
static void serve_failed(struct serve *s, const struct flight_view *v)
{
    const struct repo *repo = serve_member(s), *asked = repo_ref_get(s->worker->registry, &s->repo);
    struct why why;

    if (s->refreshing && repo && (v->err != ERR_NOT_FOUND || repo_entry_of(repo)->rules.keeps_vanished)) {
        chase_end(s);
        stale_note(repo, s->want.path);
        serve_members(s); /* sends the old copy */
    } else if (v->concealed && asked && members_may_conceal(asked)) {
        serve_note_unlisted(s);
        fail(&why, ERR_NOT_FOUND, "'%.100s' not found; '%.40s' does not say whether it has it: %s",
             s->want.path, s->members.list[s->at].name, v->why.text);
        serve_next(s, ERR_NOT_FOUND, &why, 0);
    } else {
        serve_next(s, v->err, &v->why, v->until_ms);
    }
}

/* False: the file must be judged once it is stored. The policy has changed since the flight was judged, or
 * the verdict depends on the bytes. */
static bool judged_now(const struct serve *s, const struct flight_view *v)
{
    const struct repo *repo = serve_member(s);
    struct policy_view *policy;
    bool same;

    if (s->promised)
        return false;
    if (!s->want.package || !s->want.version)
        return true;
    if (!repo)
        return false;
    policy = policy_view_get(s->worker->registry, repo, s->want.package);
    same = policy_view_stamp(policy) == v->judged &&
           policy_block_verdict(policy, s->want.version, clock_wall_ms()).allowed;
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
    bool may_stream = !v.over || (v.err && v.good); /* also good bytes that were not stored */
    if (s->peeks) {
        if (v.over && v.err)
            serve_failed(s, &v);
        else if (v.over)
            serve_found(s);
    } else if (s->begun) {
        serve_pump(s, &v);
    } else if (may_stream && worth_beginning(s, &v) && judged_now(s, &v) && flight_commits(f, &v)) {
        serve_count(s);
        serve_begin(s, &v);
        serve_pump(s, &v);
    } else if (may_stream && v.over && v.err && f->late) { /* not stored, so it needs its own flight */
        chase_end(s);
        serve_members(s);
    } else if (v.over) {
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

void serve_join(struct serve *s, const struct repo *repo)
{
    static const struct file_facts unknown;
    const struct candidate *c = &s->candidates[s->at];
    bool unnamed = s->want.named_by_index && c->err;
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
        .facts = unnamed ? &unknown : c->facts,
        .unnamed = unnamed,
        .refresh = s->refreshing,
        .peek = s->peeks,
        .unreachable = s->unreachable,
    };

    s->chase = calloc(1, sizeof *s->chase);
    check(s->chase != NULL);
    s->chase->serve = s;
    s->chase->follower.wake = on_wake;
    flight_join(s->worker, repo, &o, &s->chase->follower);
}
