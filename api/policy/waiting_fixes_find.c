/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's search for security fixes that are in cooldown. A run lists the needed fixes on the thread
 * pool, and then takes them one by one: it requests the package's index as a client would, and marks the fix
 * if the index has left it out.
 *
 *     waiting_fixes_find -> candidates_list (pool) -> on_listed -> candidate_next
 *     candidate_next -> index_request -> on_index -> index_read -> fix_mark_if_waiting -> candidate_next
 *
 * A *candidate* is a needed fix that is neither allowed nor marked yet. If a download of it has been
 * denied, it needs no index. A *mark* is what waiting_fixes.c lists. */
#include <string.h>
#include <time.h>

#include "api/internal.h"
#include "api/policy/waiting_fixes.h"
#include "pantera/auth/configuration.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/format/policies.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/setting.h"
#include "pantera/reply/explain.h"
#include "pantera/reply/held.h"

enum { PAUSE_FACTOR = 99 };           /* listing takes at most a hundredth of one core */
enum { RECHECK_MS = 60 * 60 * 1000 }; /* an advisory can name a fix that is not published yet */
enum { RETRY_MS = 5 * 60 * 1000 };    /* after an index has failed */

struct candidate {
    const char *repo;
    struct needed_fix fix;
    const char *denied_version; /* if a download of the fix was denied: its spelling. Otherwise NULL */
    const char *identity;       /* changes with everything that makes an earlier check worthless */
};

struct fix_search {
    struct periodic_run *run;
    struct work work;
    struct meta_reader *reader; /* on the pool */
    enum err err;
    struct why why;
    uint64_t exemptions_stamp;
    uint64_t pause_ms; /* before the next listing */
    struct marked_fix *marked;
    unsigned marked_count;
    struct candidate *candidates;
    unsigned count, next; /* The current candidate is the one before `next`. */

    struct http_listener_options listener;
    struct http_request *req; /* for the current candidate's index, or NULL */
    struct explanation explanation;
};

static struct {
    uint64_t commit_stamp, next_listing_ms;
    json_t *due_ms; /* by a candidate's identity: when to check it again, on the monotonic clock */
} history;

/* --- listing the candidates, on the pool --- */

struct proxy {
    struct repository_row row;
    struct advisory_rule advisories;
    const char *cooldown_text; /* what its cooldown depends on, for the identity of candidates */
};

struct row_search {
    struct arena *arena;
    const struct meta_format *rules;
    const char *version, *denied_version;
    bool is_allowed;
};

static void row_compare(const struct cooldown_row_of *row, void *arg)
{
    struct row_search *s = arg;

    if (!version_is(s->rules, row->version, s->version))
        return;
    s->is_allowed |= row->allowed;
    if (row->by_age)
        s->denied_version = arena_strdup(s->arena, row->version);
}

static bool is_marked(const struct fix_search *s, const char *repo, const char *key, const char *version)
{
    for (unsigned i = 0; version && i < s->marked_count; i++) {
        const struct marked_fix *m = &s->marked[i];
        if (strcmp(m->version, version) == 0 && strcmp(m->key, key) == 0 && strcmp(m->repo, repo) == 0)
            return true;
    }
    return false;
}

static void package_candidates_add(struct fix_search *s, const struct proxy *proxy, const char *key)
{
    struct arena *a = &s->run->arena;
    const struct needed_fixes needed = fixes_needed(s->reader, a, &proxy->advisories, key);

    for (unsigned i = 0; i < needed.count; i++) {
        const struct needed_fix *fix = &needed.items[i];
        struct row_search rows = { .arena = a,
                                   .rules = type_rules(proxy->row.type),
                                   .version = fix->version };
        cooldown_rows(s->reader, proxy->row.id, key, row_compare, &rows);
        if (rows.is_allowed || is_marked(s, proxy->row.name, key, rows.denied_version))
            continue;
        s->candidates = arena_grow(a, s->candidates, s->count, sizeof *s->candidates);
        s->candidates[s->count++] = (struct candidate){
            .repo = proxy->row.name,
            .fix = *fix,
            .denied_version = rows.denied_version,
            .identity = arena_printf(a, "%s %s %s %d", proxy->cooldown_text, key, fix->version,
                                     !!rows.denied_version),
        };
    }
}

static void proxy_candidates_add(const char *name, const char *type, void *arg)
{
    struct fix_search *s = arg;
    struct arena *a = &s->run->arena;
    struct proxy proxy;

    if (!format_enforces(type, FORMAT_ADVISORIES) || repository_get(s->reader, a, name, &proxy.row) != OK)
        return;
    json_t *config = json_in(a, json_loads(proxy.row.config, 0, NULL));
    const struct cooldown_rule rule = cooldown_rule(setting_now(s->reader, COOLDOWN_SETTING), type, config);
    if (!rule.enabled)
        return;
    proxy.advisories = advisory_rule_read(proxy.row.id, proxy.row.type, repo_settings_of(a, config));
    proxy.cooldown_text =
        arena_printf(a, "%lld %lld %lld %d %llu", (long long)proxy.row.id, (long long)rule.age_ms,
                     (long long)rule.frozen_ms, (int)rule.unknown, (unsigned long long)s->exemptions_stamp);
    const json_t *keys = fixable_keys(s->reader, a, &proxy.advisories), *key;
    size_t i;
    json_array_foreach (keys, i, key)
        package_candidates_add(s, &proxy, json_string_value(key));
}

/* Not the elapsed time, because on a busy node this thread mostly waits for its turn. */
static uint64_t thread_processor_ms(void)
{
    struct timespec used;

    check(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) == 0);
    return (uint64_t)used.tv_sec * 1000 + (uint64_t)used.tv_nsec / 1'000'000;
}

static void candidates_list(struct work *work)
{
    struct fix_search *s = container_of(work, struct fix_search, work);
    uint64_t began_ms = thread_processor_ms();

    s->reader = meta_reader_open(cluster_data_dir(s->run->worker->cluster), &s->why);
    if (!s->reader) {
        s->err = ERR_IO;
        return;
    }
    s->marked_count = fixes_marked(s->reader, &s->run->arena, &s->marked);
    repository_each(s->reader, "-proxy", NULL, proxy_candidates_add, s);
    meta_reader_close(s->reader);
    s->pause_ms = (thread_processor_ms() - began_ms) * PAUSE_FACTOR;
}

/* --- checking one candidate --- */

static void candidate_next(struct periodic_run *run);

static void request_end(void *search)
{
    struct fix_search *s = search;

    if (s->req)
        http_own_end(s->req);
    s->req = NULL;
}

static void check_postpone(const struct candidate *c, uint64_t delay_ms)
{
    uint64_t due_ms = clock_mono_ms() + delay_ms;

    json_object_set_new(history.due_ms, c->identity, json_integer((json_int_t)due_ms));
}

/* `released_ms` 0: unknown, or the row of a denied download has it. */
static void fix_mark_if_waiting(struct fix_search *s, const struct repo *repo, const char *version,
                                int64_t released_ms)
{
    const struct candidate *c = &s->candidates[s->next - 1];
    const struct needed_fix *fix = &c->fix;
    struct arena *a = &s->run->arena;
    struct cooldown_verdict verdict;

    cooldown_decide(s->run->worker->registry, a, repo, fix->package, version, released_ms, &verdict);
    if (verdict.allowed || !verdict.since_ms) {
        periodic_continue(s->run, candidate_next);
        return;
    }
    json_t *args = json_pack(
        "{s:I, s:s, s:s, s:s, s:I, s:I, s:o}", "repo_id", (json_int_t)repo->id, "package", fix->package,
        "version", version, "reason", verdict.reason, "released_ms", (json_int_t)verdict.since_ms, "until_ms",
        (json_int_t)verdict.until_ms, "data", waiting_fix_json(a, repo->name, fix, version, &verdict));
    json_object_del(history.due_ms, c->identity); /* The mark may fail, or go with an exception. */
    periodic_propose(s->run, "cooldown.fix", args, candidate_next);
}

static void index_read(struct periodic_run *run)
{
    struct fix_search *s = run->state;
    const struct candidate *c = &s->candidates[s->next - 1];
    const struct repo *repo = registry_repo(run->worker->registry, c->repo);
    char *lines = s->explanation.held ? arena_strdup(&run->arena, s->explanation.held) : NULL;

    request_end(s);
    for (struct held_version h; repo && held_next(&lines, &h);) {
        if (h.repo_id == repo->id && version_is(type_rules(repo->type), h.version, c->fix.version)) {
            fix_mark_if_waiting(s, repo, h.version, h.released_ms);
            return;
        }
    }
    periodic_continue(run, candidate_next);
}

/* The format may still use the request, so a later turn of the loop reads and ends it. */
static void on_index(struct http_request *req, int status, const void *body, size_t size, void *search)
{
    struct fix_search *s = search;

    s->run->cancel = NULL;
    check_postpone(&s->candidates[s->next - 1], status >= 500 ? RETRY_MS : RECHECK_MS);
    periodic_continue(s->run, index_read);
}

static void index_abandon(struct periodic_run *run)
{
    struct fix_search *s = run->state;

    http_rehearse(s->req, NULL, NULL);
    periodic_skip(run);
}

static void index_request(struct fix_search *s, const struct repo *repo, const char *package)
{
    struct worker *w = s->run->worker;
    struct http_request *req = s->req = http_own_request(w->http, &s->listener, "waiting-fixes");

    req->principal = principal_for_preview(&req->arena, &(struct principal){ .name = "#system" });
    req->method = HTTP_M_GET;
    req->method_text = "GET";
    req->host = "localhost";
    req->target = req->untidy_target = format_index(&req->arena, repo->format, repo->name, package);
    s->explanation = (struct explanation){ 0 };
    req->explanation = &s->explanation;
    s->run->cancel = index_abandon;
    http_rehearse(req, on_index, s);
    api_repository_rehearse(req);
}

static bool is_due(const struct candidate *c)
{
    return (uint64_t)json_integer_value(json_object_get(history.due_ms, c->identity)) <= clock_mono_ms();
}

static void candidate_next(struct periodic_run *run)
{
    struct fix_search *s = run->state;

    while (s->next < s->count) {
        const struct candidate *c = &s->candidates[s->next++];
        const struct repo *repo = is_due(c) ? registry_repo(run->worker->registry, c->repo) : NULL;
        if (!repo)
            continue;
        if (c->denied_version)
            fix_mark_if_waiting(s, repo, c->denied_version, 0);
        else
            index_request(s, repo, c->fix.package);
        return;
    }
    periodic_done(run);
}

/* --- the run --- */

/* A fix that stops being a candidate, and becomes one again, is then checked at once. */
static void history_prune(const struct fix_search *s)
{
    json_t *kept = json_object();

    for (unsigned i = 0; i < s->count; i++) {
        json_t *due_ms = json_object_get(history.due_ms, s->candidates[i].identity);
        if (due_ms)
            json_object_set(kept, s->candidates[i].identity, due_ms);
    }
    json_decref(history.due_ms);
    history.due_ms = kept;
}

static void on_listed(struct work *work)
{
    struct fix_search *s = container_of(work, struct fix_search, work);

    if (s->err != OK) {
        periodic_fail(s->run, s->err, &s->why);
        return;
    }
    history.next_listing_ms = clock_mono_ms() + s->pause_ms;
    history_prune(s);
    periodic_continue(s->run, candidate_next);
}

void waiting_fixes_find(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;
    uint64_t commit_stamp = gen_get(GEN_COMMIT, 0);

    if (commit_stamp == history.commit_stamp || clock_mono_ms() < history.next_listing_ms ||
        !advisories_exceed(r, 0)) {
        periodic_done(run);
        return;
    }
    history.commit_stamp = commit_stamp;
    struct fix_search *s = run->state = arena_alloc(&run->arena, sizeof *s);
    *s = (struct fix_search){ .run = run,
                              .exemptions_stamp = gen_get(GEN_POLICY, 0),
                              .listener.context = run->worker };
    arena_on_release(&run->arena, request_end, s);
    work_submit_to(WORK_UPKEEP, &s->work, &run->worker->loop, candidates_list, on_listed);
}
