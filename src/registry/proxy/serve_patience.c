/* SPDX-License-Identifier: Apache-2.0 */
/* Limits how long a download waits for a silent upstream while a stored file could answer. That is the copy
 * of another member, or the member's own copy, whose index has left the cache. */
#include <stdlib.h>

#include "pantera/http/record.h"
#include "pantera/reply/explain.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/remote_health.h"
#include "src/registry/proxy/serve.h"

enum { LOOK_UP_MS = 250 }; /* for reading a stored index, whose digest a later member must match */

/* What the current member's index lists for the file. NULL: nothing, as far as is known. */
static const struct digest_values *listed_digests(const struct serve *s)
{
    const struct candidate *c = &s->candidates[s->at];

    return c->facts ? &c->facts->digests : c->listed;
}

/* Whether a member that has yet to take its turn has stored bytes that can answer in the place of the current
 * member's. An unlisted copy can replace a listed file only if a digest shows that they are the same. */
static bool has_substitute(const struct serve *s)
{
    const struct digest_values *listed = listed_digests(s);
    bool takes_unlisted = !listed || listed->kinds;
    struct warm_entry *entry;
    bool found = false;

    for (unsigned i = 0; i < s->members.count && !found; i++) {
        bool has_turn = i > s->at || (s->candidates[i].deferred && takes_unlisted);
        if (!has_turn || entry_get(s->worker->registry, s->members.list[i].id, s->want.path, &entry) != OK)
            continue;
        found = !listed || !digests_differ(listed, &entry->row.digests);
        warm_release(entry);
    }
    return found;
}

/* The fetch goes on without this request, so later downloads profit from a late answer. The member gets
 * another turn, because the policy may yet refuse its substitute. */
static void member_pass_over(struct serve *s)
{
    const struct digest_values *listed = listed_digests(s);

    serve_waiting_end(s);
    explain(s->req, "upstream", s->members.list[s->at].name, EXPLAIN_REFUSED,
            "the upstream of '%.100s' is not responding", s->members.list[s->at].name);
    if (!s->promised && listed && listed->kinds)
        s->promised = listed;
    s->candidates[s->at].deferred = true;
    serve_members(s);
}

static void on_listing_read(enum err e, const struct why *why, const struct file_facts *facts, void *question)
{
    struct serve *s = ((struct question *)question)->serve;

    free(question);
    if (!s)
        return;
    s->question = NULL;
    struct candidate *c = &s->candidates[s->at];
    c->listing_is_read = true;
    if (e ? facts->digests.kinds != 0 : !serve_entry_is_hidden(s, s->want.version, facts))
        c->listed = arena_memdup(&s->req->arena, &facts->digests, sizeof facts->digests);
    record_wait(s->req, WAIT_NONE);
    if (has_substitute(s))
        member_pass_over(s);
    else
        serve_members(s);
}

/* While upstream does not answer, the group's index shows the stored one, so its digests bind. */
static void listing_read(struct serve *s, const struct repo *proxy)
{
    struct file_want want = s->want;

    serve_waiting_end(s);
    want.stored_indexes_only = true;
    record_wait(s->req, WAIT_SANDBOX);
    serve_question_ask(s, proxy, &want, on_listing_read, NULL);
}

static void on_patience_over(uv_timer_t *timer)
{
    struct serve *s = timer->data;

    if ((!s->chase && !s->question) || s->round >= ROUND_COPIES || s->unreachable || s->refreshing ||
        s->resume.compares || serve_flight_is_answered(s) || !has_substitute(s))
        return;
    const struct candidate *c = &s->candidates[s->at];
    const struct repo *proxy = serve_member(s);
    if (proxy && s->question && s->want.locate && !c->asked && !c->listing_is_read)
        listing_read(s, proxy);
    else
        member_pass_over(s);
}

static void patience_begin(struct serve *s, const struct repo *proxy, uv_timer_cb over)
{
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;
    bool is_silent = rules->remote_count && remote_is_silent(proxy->id, rules->remotes[0].url);

    if (!s->patience) {
        s->patience = calloc(1, sizeof *s->patience);
        check(s->patience && uv_timer_init(&s->worker->loop.uv, s->patience) == 0);
        s->patience->data = s;
    }
    check(uv_timer_start(s->patience, over, is_silent ? LOOK_UP_MS : SILENCE_MS, 0) == 0);
}

static void on_patience_closed(uv_handle_t *timer)
{
    free(timer);
}

void serve_patience_end(struct serve *s)
{
    if (s->patience)
        uv_close((uv_handle_t *)s->patience, on_patience_closed);
}

void serve_patience_begin(struct serve *s, const struct repo *proxy)
{
    patience_begin(s, proxy, on_patience_over);
}

/* --- is a copy still listed? --- */

/* After a failure the member counts as not asked, because its copy may be lost, and a fetch may succeed. */
static void on_compared(enum err e, const struct why *why, const struct file_facts *facts, void *question)
{
    struct serve *s = ((struct question *)question)->serve;

    if (s && s->patience)
        uv_timer_stop(s->patience);
    if (!s || e == OK || e == ERR_NOT_FOUND) {
        serve_on_index_answer(e, why, facts, question);
        return;
    }
    free(question);
    s->question = NULL;
    record_wait(s->req, WAIT_NONE);
    serve_members(s);
}

static void on_comparison_overdue(uv_timer_t *timer)
{
    struct serve *s = timer->data;
    const struct repo *proxy = serve_member(s);
    const struct repo_rules *rules = proxy ? &repo_entry_of(proxy)->rules : NULL;

    if (rules && rules->remote_count) /* Later downloads need not wait, until upstream answers again. */
        remote_silence_note(proxy->id, rules->remotes[0].url, true);
    serve_waiting_end(s);
    record_wait(s->req, WAIT_NONE);
    serve_members(s);
}

void serve_compare_copy(struct serve *s, const struct repo *proxy, enum comparison with)
{
    struct file_want want = s->want;

    s->candidates[s->at].comparison = with;
    s->index_stamp = serve_index_stamp(s);
    want.stored_indexes_only = with == COMPARED_WITH_STORED;
    if (with == COMPARED_WITH_UPSTREAM)
        patience_begin(s, proxy, on_comparison_overdue);
    record_wait(s->req, with == COMPARED_WITH_STORED ? WAIT_SANDBOX : WAIT_UPSTREAM);
    serve_question_ask(s, proxy, &want, on_compared, serve_members);
}
