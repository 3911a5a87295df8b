/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the edition of a download site's file that a client gets under a cooldown: the latest one that the
 * policy allows. A young edition is fetched and stored like any other, but not sent. Otherwise a file that
 * changes more often than the cooldown lasts would never advance.
 *
 * An *edition* is one content of the file, and a *young* one is still in cooldown. *Companions* are a file
 * and its checksums and signatures. edition_choose_by has these outcomes:
 *
 *   1. The latest edition is allowed: it is sent.
 *   2. Otherwise a former edition is allowed: it is sent instead.
 *   3. Otherwise a young edition is refused here, and one that upstream has withdrawn counts as missing.
 *      Blocks are left to the caller. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/site.h"
#include "pantera/registry/stage.h"
#include "pantera/reply/explain.h"
#include "src/registry/policy/edition.h"
#include "src/registry/proxy/lifetime.h"
#include "src/registry/proxy/serve.h"

/* --- companions --- */

/* The request for a companion, whose path differs only in its ending. Path NULL: its URL is not known. */
static struct file_want companion_want(const struct serve *s, const char *file, const char *companion)
{
    struct arena *a = &s->req->arena;
    struct file_want want = s->want;
    const char *query = want.url_path + strcspn(want.url_path, "?"), *ending = want.path + strlen(file);
    const char *url = arena_strndup(a, want.url_path, (size_t)(query - want.url_path));

    if (*ending)
        url = text_without_suffix(a, url, ending);
    want.path = url ? companion : NULL;
    want.url_path = url ? arena_printf(a, "%s%s%s", url, companion + strlen(file), query) : NULL;
    return want;
}

static void on_unheeded(struct follower *f)
{
    (void)f;
}

/* Does what a request for the file would, but nobody waits for it. */
static void companion_fetch(const struct serve *s, const struct repo *proxy, const struct file_want *want)
{
    struct arena *a = &s->req->arena;
    struct registry_stat copy;

    if (!want->path)
        return;
    bool has_copy = registry_stat(s->worker->registry, a, proxy, want->path, &copy) == OK;
    struct path_rules rules = copy_rules(s->worker, a, proxy, want);
    (void)copy_follow_companions(s->worker, a, proxy, want, &rules);
    if (path_plan(s->worker, proxy, want->path, has_copy, &rules) != PLAN_ASK)
        return;
    const struct flight_order order = { .file = *want, .refresh = has_copy, .background = true };
    struct follower *follower = calloc(1, sizeof *follower);
    check(follower != NULL);
    follower->wake = on_unheeded;
    flight_join(s->worker, proxy, &order, follower);
    flight_leave(follower);
}

/* A client that gets the old checksum does not ask for the file. When the new checksum leaves the cooldown,
 * upstream may no longer have the file that it describes. */
static void companions_fetch(const struct serve *s, const struct repo *proxy)
{
    struct arena *a = &s->req->arena;
    const char *file = site_described_file(a, proxy->type, s->want.path);

    if (strcmp(file, s->want.path) != 0) {
        const struct file_want want = companion_want(s, file, file);
        companion_fetch(s, proxy, &want);
    }
    for (const char **path = site_companions(s->worker->reader, a, proxy->id, proxy->type, s->want.path);
         *path; path++) {
        const struct file_want want = companion_want(s, file, *path);
        if (strcmp(*path, file) != 0)
            companion_fetch(s, proxy, &want);
    }
}

/* --- the choice --- */

static bool is_blocked(const struct serve *s, const struct repo *proxy, struct warm_entry *entry)
{
    int64_t until_ms = 0;
    struct why why;

    return entry_judge(s->worker->registry, proxy, entry, &why, &until_ms) != OK;
}

/* What the policy says about a stored copy. For a checksum, that is the verdict on its file. */
struct standing {
    struct edition edition; /* the one that has the verdict */
    struct cooldown_verdict verdict;
    bool describes_blocked_file;
};

static struct standing own_standing(const struct serve *s, const struct repo *proxy,
                                    const struct warm_entry *entry)
{
    struct standing ret = { .edition = edition_of_entry(s->worker->registry, &s->req->arena, entry) };
    struct policy_view *v = policy_view_get(s->worker->registry, proxy, ret.edition.package);

    ret.verdict = edition_verdict(v, &ret.edition, clock_wall_ms());
    ret.verdict.reason = arena_strdup_or_null(&s->req->arena, ret.verdict.reason);
    policy_view_release(v);
    return ret;
}

/* A checksum shares the fate of the content that it came with. Otherwise an exception or a block for one of
 * them would give clients a pair that does not match. */
static struct standing standing_of(const struct serve *s, const struct repo *proxy,
                                   const struct warm_entry *entry)
{
    const char *path = entry->unstored ? NULL
                                       : site_described_edition(s->worker->reader, &s->req->arena, proxy->id,
                                                                proxy->type, s->want.path, entry->path);
    struct warm_entry *file;

    if (!path || entry_get(s->worker->registry, proxy->id, path, &file) != OK)
        return own_standing(s, proxy, entry);
    struct standing ret = own_standing(s, proxy, file);
    ret.describes_blocked_file = is_blocked(s, proxy, file);
    warm_release(file);
    return ret;
}

/* NULL: there is none. */
static struct warm_entry *allowed_former_get(const struct serve *s, const struct repo *proxy)
{
    const char **path = site_former_editions(s->worker->reader, &s->req->arena, proxy->id, s->want.path);
    struct warm_entry *entry;

    for (; *path; path++) {
        if (entry_get(s->worker->registry, proxy->id, *path, &entry) != OK)
            continue;
        const struct standing former = standing_of(s, proxy, entry);
        if (former.verdict.allowed && !former.describes_blocked_file && !is_blocked(s, proxy, entry) &&
            !site_is_for_others(s, entry->accept))
            return entry;
        warm_release(entry);
    }
    return NULL;
}

/* edition_choose under a cooldown. `v` is the policy for the file. */
static bool edition_choose_by(struct serve *s, const struct repo *proxy, const struct policy_view *v,
                              struct warm_entry **entry)
{
    const struct standing latest = standing_of(s, proxy, *entry);
    const struct edition *edition = &latest.edition;
    bool is_gone = edition_is_withdrawn(s->worker->registry, proxy, v, edition, *entry);
    bool has_block = is_blocked(s, proxy, *entry);
    bool is_allowed = latest.verdict.allowed && !is_gone;
    bool is_young = !latest.verdict.allowed && !is_gone && !has_block;
    struct why why;

    if (is_allowed && !has_block && !latest.describes_blocked_file)
        return true;
    if (is_young && !s->req->explanation) {
        policy_record(s->worker, proxy, edition->package, edition->version, &latest.verdict);
        companions_fetch(s, proxy);
    }
    struct warm_entry *former = allowed_former_get(s, proxy);
    if (former) {
        explain(s->req, "policy", proxy->name, EXPLAIN_PASSED,
                "holds back the latest content (%s), so clients get an earlier one", edition->version);
        warm_release(*entry);
        *entry = former;
    } else if (is_young) {
        (void)policy_refuse(&why, v, edition->package, edition->version, &latest.verdict);
        serve_note_refusal(s, &why, latest.verdict.until_ms);
    }
    return former || is_allowed || has_block; /* The block rejects the copy with its own reason. */
}

static struct policy_view *view_get(const struct serve *s, const struct repo *proxy)
{
    return policy_view_get(s->worker->registry, proxy, file_path_without_query(&s->req->arena, s->want.path));
}

bool edition_choose(struct serve *s, const struct repo *proxy, struct warm_entry **entry)
{
    if (!editions_may_wait(proxy))
        return true;
    struct policy_view *v = view_get(s, proxy);
    bool has_one = !v->rule.enabled || edition_choose_by(s, proxy, v, entry);
    policy_view_release(v);
    return has_one;
}

bool edition_is_surely_allowed(const struct serve *s, const struct flight_view *v)
{
    const struct repo *proxy = serve_member(s);

    if (!proxy || !editions_may_wait(proxy))
        return true;
    const struct edition arriving = { .version = "",
                                      .released_ms = v->modified_ms,
                                      .seen_ms = clock_wall_ms() };
    struct policy_view *policy = view_get(s, proxy);
    bool is_allowed = edition_verdict(policy, &arriving, arriving.seen_ms).allowed;
    policy_view_release(policy);
    return is_allowed;
}

bool edition_may_be_blocked(const struct serve *s)
{
    const struct repo *proxy = serve_member(s);

    if (!proxy || !repo_has_editions(proxy))
        return false;
    struct policy_view *v = view_get(s, proxy);
    bool may_be_blocked = edition_blocks_may_exist(v);
    policy_view_release(v);
    return may_be_blocked;
}
