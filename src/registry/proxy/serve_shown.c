/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether a group's index shows the current member's entry for a download. If it does not, clients have
 * the digest of another member, so that one must answer first.
 *
 * The policy can allow a download whose entry it hides. An entry without a date is judged by when it was
 * first seen, but its file by Last-Modified. And a wheel's metadata is never refused. */
#include <stdlib.h>

#include "pantera/base/clock.h"
#include "pantera/http/record.h"
#include "pantera/reply/explain.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/path_record.h"
#include "src/registry/proxy/serve.h"

bool serve_entry_is_allowed(const struct serve *s, const struct repo *proxy, const char *version,
                            const struct file_facts *facts)
{
    struct policy_view *v = policy_view_with_files(s->worker->registry, proxy, s->want.package, true);
    bool is_allowed =
        policy_verdict_of(v, version, facts->released_ms, &facts->digests, clock_wall_ms()).allowed;

    policy_view_flush(s->worker, v);
    policy_view_release(v);
    return is_allowed;
}

/* Other indexes get their dates from upstream's files, or show the entries that have none. */
static bool index_judges_by_facts(const struct document *index)
{
    return index && index->package && index->kind->recalls == RECALLS_ENTRIES && !index->kind->undated;
}

bool serve_entry_is_hidden(const struct serve *s, const char *version, const struct file_facts *facts)
{
    const struct repo *proxy = serve_member(s);

    return proxy && s->want.package && version && index_judges_by_facts(s->want.index) &&
           !serve_entry_is_allowed(s, proxy, version, facts);
}

/* --- descriptions follow the file that they describe --- */

static void on_described_located(enum err e, const struct why *why, const struct file_facts *facts, void *arg)
{
    struct question q = *(struct question *)arg;
    struct serve *s = q.serve;

    free(arg);
    if (!s)
        return;
    struct candidate *c = &s->candidates[s->at];
    s->question = NULL;
    c->described_is_known = true;
    c->described_is_hidden =
        e ? e == ERR_NOT_FOUND : serve_entry_is_hidden(s, s->want.described_version, facts);
    if (!e && !c->described_is_hidden)
        path_note_shown(s->members.list[s->at].id, s->want.described_path, s->shown_stamp);
    record_wait(s->req, WAIT_NONE);
    q.resume(s);
}

static void described_locate(struct serve *s, const struct repo *proxy)
{
    struct file_want want = s->want;

    want.path = want.described_path;
    want.stored_indexes_only = true;
    record_wait(s->req, WAIT_SANDBOX);
    serve_question_ask(s, proxy, &want, on_described_located, serve_members);
}

static bool later_member_may_have_package(const struct serve *s)
{
    for (unsigned i = s->at + 1; i < s->members.count; i++) {
        const struct repo *member = member_repo(s->worker->registry, &s->members.list[i]);
        if (member && !(s->members.list[i].proxy && path_is_absent(member, s->want.index->path)))
            return true;
    }
    return false;
}

/* False in the usual cases, which saves reading the index. A file only gets older, so it stays shown until
 * the index or the policy changes, or an exemption ends. */
static bool described_may_be_hidden(struct serve *s, const struct repo *proxy)
{
    if (!later_member_may_have_package(s))
        return false;
    struct policy_view *v = policy_view_with_files(s->worker->registry, proxy, s->want.package, true);
    bool is_idle = policy_view_idle(v);
    s->shown_stamp =
        policy_view_until(v, clock_wall_ms()) ? 0 : 1 + serve_index_stamp(s) + policy_view_stamp(v);
    policy_view_release(v);
    return !is_idle && !path_is_shown(proxy->id, s->want.described_path, s->shown_stamp);
}

enum turn serve_turn(struct serve *s, const struct repo *proxy, bool has_copy)
{
    const struct candidate *c = &s->candidates[s->at];
    const struct file_want *want = &s->want;

    if (!want->index || !serve_has_rivals(s))
        return TURN_NOW;
    if (want->described_path && !c->described_is_known && described_may_be_hidden(s, proxy)) {
        described_locate(s, proxy);
        return TURN_IS_ASKED;
    }
    bool is_hidden =
        want->described_path ? c->described_is_hidden : serve_entry_is_hidden(s, want->version, c->facts);
    if (!is_hidden || !serve_defer(s, has_copy))
        return TURN_NOW;
    explain(s->req, "policy", proxy->name, EXPLAIN_SKIPPED,
            "the policy hides this file from the index, so the other members are tried first");
    return TURN_LATER;
}
