/* SPDX-License-Identifier: Apache-2.0 */
/* One repository's part of a document.
 *
 *   hosted   the bytes that the format's `source` gives, or the artifact
 *   proxy    the cached bytes while they are fresh. After that a flight asks upstream whether they
 *            have changed: in the background during the grace period, later while the request waits. If
 *            upstream does not answer, the cached bytes are served as stale. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/resources.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/exposure.h"
#include "pantera/registry/targets.h"
#include "pantera/sign/distributions.h"
#include "src/registry/index/derived.h"
#include "src/registry/index/earlier.h"
#include "src/registry/index/forms.h"
#include "src/registry/index/memo.h"
#include "src/registry/index/parts.h"
#include "src/registry/proxy/absences.h"
#include "src/registry/proxy/dates.h"
#include "src/registry/write/staging.h"

#define STREAMED_FROM MIB(1) /* a smaller source is loaded, which saves a descriptor */

/* For so long, a confirmation shows that upstream works and has these bytes. */
enum { JUST_NOW_MS = 5000 };

static void source_end(struct source *s, struct outcome outcome)
{
    s->outcome = outcome;
    s->done(s, s->arg);
}

static void source_done(struct source *s, enum err e, const struct why *why)
{
    source_end(s, outcome_of(e, why));
}

static const struct repo *source_repo(struct source *s)
{
    return repo_ref_get(s->worker->registry, &s->repo);
}

/* Where the repository has the document as an artifact. */
static const char *path_of(struct source *s)
{
    const struct document *d = s->document;

    return s->pub.proxied     ? s->opened
           : !d->kind->hosted ? d->path
                              : d->kind->hosted(&s->arena, d->path, d->package);
}

/* --- bytes --- */

static void take_bytes(struct source *s, const char *data, size_t size)
{
    s->data = malloc(size + 1);
    check(s->data != NULL);
    memcpy(s->data, data ? data : "", size);
    s->data[size] = 0;
    s->pub.data = s->data;
    s->pub.size = size;
    s->read = true;
}

/* A document about one version is the first step of its download, and if the cooldown empties it, the client
 * never asks for the file. So the refusal is recorded here, and lists leave the version out from then on. */
static void refusal_record(const struct source *s)
{
    const char *version = s->document->variant;
    const struct document_date *date = version ? document_date_find(&s->pub, version) : NULL;
    const struct repo *repo = repo_ref_get(s->worker->registry, &s->repo);

    if (!date || date->released_ms <= 0 || !repo)
        return;
    struct cooldown_verdict verdict =
        policy_age_verdict(s->policy, version, date->released_ms, clock_wall_ms());
    policy_record(s->worker, repo, s->document->package, version, &verdict);
}

static void on_dated(struct source *s)
{
    refusal_record(s);
    s->done(s, s->arg);
}

static void on_parts(struct source *s)
{
    if (s->policy && s->document->kind->targets && source_repo(s))
        s->pub.target_history = registry_target_history(s->worker, &s->arena, source_repo(s), s->document);
    if (!s->outcome.err && s->pub.proxied && s->policy && s->policy->rule.enabled &&
        s->document->kind->undated)
        dates_learn(s, on_dated);
    else
        s->done(s, s->arg);
}

static void source_evicted(struct source *s);
static void source_unreachable(struct source *s, const struct why *why);

static void on_bytes(struct source *s, enum err e, const struct why *why)
{
    s->read = !e;
    if (s->is_bare) {
        source_done(s, e, why);
        return;
    }
    if (e == ERR_NOT_FOUND && s->pub.proxied)
        source_evicted(s);
    else if (e == ERR_STORE_DOWN && s->pub.proxied && !s->store_failure)
        source_unreachable(s, why);
    else if (e)
        source_done(s, e, why);
    else if (s->document->kind->parts)
        parts_read(s, on_parts);
    else
        on_parts(s);
}

/* Takes the bytes: registry_load_keep. */
static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct source *s = arg;

    if (!e) {
        s->data = (char *)(uintptr_t)data;
        s->pub.data = data ? data : "";
        s->pub.size = size;
        memcpy(s->sha256, digests->sha256, 32); /* may have changed since source_open */
    }
    on_bytes(s, e, why);
}

static void on_file(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct source *s = arg;

    s->pub.in_file = !e;
    s->pub.fd = fd;
    s->pub.size = e ? 0 : (size_t)size;
    on_bytes(s, e, why);
}

static void on_given(enum err e, const struct why *why, const char *data, size_t size, void *arg)
{
    struct source *s = arg;

    if (!e) {
        take_bytes(s, data, size);
        sha256(s->data, size, s->sha256);
    }
    if ((!e || e == ERR_NOT_FOUND) && s->document->kind->generation) {
        struct memo memo = { .err = e, .why = e && why ? *why : (struct why){ "" } };
        memcpy(memo.sha256, s->sha256, sizeof memo.sha256);
        memo_put(s->memo_key, &memo);
    }
    source_done(s, e, why);
}

/* Under a limit of memory, a large index of an upstream waits for the sandbox on the disk. A root document
 * does not, because the server reads it. */
static bool may_stay_in_file(const struct source *s)
{
    if (!s->pub.proxied || source_is_read_for_link(s))
        return false;
    return s->document->kind->streamed || resources_get().memory_limited;
}

void source_read_stored(struct source *s, source_cb *done, void *arg)
{
    const struct document *d = s->document;
    const struct repo *repo = source_repo(s);
    struct registry_stat row;

    s->done = done;
    s->arg = arg;
    s->reading = true;
    if (s->outcome.err || s->read) {
        s->done(s, s->arg);
    } else if (!repo) {
        source_done(s, ERR_NOT_FOUND, NULL);
    } else if (!s->pub.proxied && d->kind->source) {
        memo_key(&s->arena, repo, d, s->memo_key);
        d->kind->source(s->worker, repo, d->path, d->package, on_given, s);
    } else if (may_stay_in_file(s) && !registry_stat(s->worker->registry, &s->arena, repo, s->opened, &row) &&
               row.size >= (int64_t)STREAMED_FROM) {
        memcpy(s->sha256, row.digests.sha256, 32); /* may have changed since source_open */
        registry_fd(s->worker, repo, s->opened, (int64_t)d->kind->limit, on_file, s);
    } else {
        size_t limit = s->pub.proxied ? d->kind->limit : HOSTED_DOCUMENT_MAX;
        registry_load_keep(s->worker, repo, path_of(s), limit, on_loaded, s);
    }
}

void source_read(struct source *s, source_cb *done, void *arg)
{
    if (s->document->kind->prepared) {
        struct document *d = arena_memdup(&s->arena, s->document, sizeof *d);
        d->kind = d->kind->prepared;
        d->variant = NULL;
        d->reach = NULL;
        d->composed = true;
        s->document = d;
    }
    if (s->document->composed && !s->outcome.err)
        derived_read(s, done, arg);
    else
        source_read_stored(s, done, arg);
}

void source_drop_stored(struct source *s)
{
    parts_free(s->parts);
    free(s->data);
    if (s->pub.in_file)
        close(s->pub.fd);
    s->parts = NULL;
    s->data = NULL;
    s->pub.data = "";
    s->pub.size = s->pub.part_count = 0;
    s->pub.in_file = false;
}

/* --- artifacts --- */

/* The copy may come from a remote whose URL has changed since. Then another remote's key must do. */
static const char *public_key_of(const struct repo *proxy, const char *remote_url)
{
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;
    const char *first = NULL;

    for (unsigned i = 0; i < rules->remote_count; i++) {
        if (remote_url && strcmp(rules->remotes[i].url, remote_url) == 0)
            return rules->remotes[i].public_key;
        first = first ? first : rules->remotes[i].public_key;
    }
    return first;
}

/* Says which keys must have signed a proxy's copy. The text for an exposed one is never empty, even on a
 * machine without keys, because composed documents are cached by it. */
static void keys_choose(struct source *s, const struct repo *proxy, const struct warm_entry *entry)
{
    struct arena *a = &s->arena;
    const char *keys = public_key_of(proxy, entry->remote);

    s->pub.is_exposed = !keys && exposure_is_marked(entry->url) && !proxy->settings->trust_http;
    if (s->pub.is_exposed)
        keys = arena_printf(a, "%s\n", distributions_keys(a, type_rules(proxy->type)->distributions, NULL));
    s->pub.public_key = arena_strdup_or_null(a, keys);
}

/* Takes digest, content type and URL from the artifact's row. FORBIDDEN: they are blocked. */
static enum err open_artifact(struct source *s, const struct repo *repo, struct why *why)
{
    struct warm_entry *entry;
    int64_t until_ms;
    enum err e = entry_get(s->worker->registry, s->repo.id, path_of(s), &entry);

    if (e)
        return e;
    e = entry_judge(s->worker->registry, repo, entry, why, &until_ms);
    memcpy(s->sha256, entry->has_tail ? entry->revision : entry->row.digests.sha256, 32);
    if (entry->row.content_type)
        s->pub.content_type = arena_strdup(&s->arena, entry->row.content_type);
    if (s->pub.proxied) {
        if (repo_entry_of(repo)->rules.has_quota && !s->document->is_for_scan)
            downloads_note_index(s->worker->registry->downloads, entry);
        s->pub.url = exposure_unmark(&s->arena, entry->url);
        s->pub.modified_ms = entry->released_ms;
        s->remote = entry->remote ? arena_strdup(&s->arena, entry->remote) : NULL;
        keys_choose(s, repo, entry);
    }
    warm_release(entry);
    return e;
}

/* Takes the view, and keeps it unless everything is allowed. */
static void source_set_policy(struct source *s, struct policy_view *v)
{
    if (v && policy_view_idle(v)) {
        policy_view_release(v);
        v = NULL;
    }
    s->pub.policy = s->policy = v;
}

static void open_policy(struct source *s, const struct repo *repo)
{
    const struct document *d = s->document;

    if ((!d->package && !d->kind->catalog) || s->is_unjudged)
        return;
    source_set_policy(s, policy_view_with_files(s->worker->registry, repo, d->kind->catalog ? "" : d->package,
                                                !d->kind->catalog || d->kind->rewrites_dates));
}

/* Asks the format for the index of a hosted repository, unless its digest is known. */
static void open_given(struct source *s, const struct repo *repo)
{
    const struct document *d = s->document;
    struct memo memo = { 0 };

    if (d->kind->generation)
        memo_key(&s->arena, repo, d, s->memo_key);
    if (!d->kind->generation || !memo_get(s->memo_key, &memo)) {
        d->kind->source(s->worker, repo, d->path, d->package, on_given, s);
        return;
    }
    memcpy(s->sha256, memo.sha256, sizeof memo.sha256);
    source_done(s, memo.err, &memo.why);
}

/* --- upstream --- */

static const char *default_url(struct source *s, const struct repo *repo)
{
    const struct repo_rules *rules = &repo_entry_of(repo)->rules;
    const struct document *d = s->document;

    return arena_printf(&s->arena, "%s/%s", rules->remote_count ? rules->remotes[0].url : "",
                        d->url_path ? d->url_path : percent_encode(&s->arena, d->path, true));
}

static void cached_opened(struct source *s, enum err e, const struct why *why)
{
    if (e == OK && s->reading)
        source_read_stored(s, s->done, s->arg);
    else
        source_done(s, e, why);
}

static void on_catalog_policy(struct policy_view *v, void *source)
{
    enum err e = v ? OK : ERR_UNAVAILABLE;

    source_set_policy(source, v);
    cached_opened(source, e, NULL);
}

/* Opens the cached bytes and loads their policy. */
static void open_cached(struct source *s, const struct repo *repo)
{
    struct why why = { "" };

    s->stale = path_is_stale(s->repo.id, s->path);
    s->opened = s->path;
    enum err e = open_artifact(s, repo, &why);
    if (e == OK && s->earlier && (s->stale || repo->settings->offline)) {
        s->stale = true;
        s->opened = s->earlier;
        e = open_artifact(s, repo, &why);
    }
    if (e == ERR_NOT_FOUND) {
        source_evicted(s);
        return;
    }
    if (e == OK && !s->pub.url)
        s->pub.url = default_url(s, repo);
    const struct document_kind *kind = s->document->kind;
    if (e == OK && kind->catalog && !s->is_unjudged && policy_catalog_is_slow(s->worker->registry, repo)) {
        policy_catalog_load(s->worker->registry, repo, kind->rewrites_dates, on_catalog_policy, s);
        return;
    }
    if (e == OK)
        open_policy(s, repo);
    cached_opened(s, e, &why);
}

/* The copy was there a moment ago. NOT_FOUND would say that upstream lacks it, so it is fetched again. */
static void source_evicted(struct source *s)
{
    const struct repo *repo = source_repo(s);
    struct why why;

    policy_view_release(s->policy);
    s->pub.policy = s->policy = NULL;
    if (!repo)
        source_done(s, ERR_NOT_FOUND, NULL);
    else if (++s->evictions >= FETCHES_MOST)
        source_done(s, evicted_too_often(s->path, &why), &why);
    else
        open_proxy(s, repo);
}

static bool is_cached(struct source *s)
{
    struct warm_entry *entry;

    if (entry_get(s->worker->registry, s->repo.id, s->path, &entry))
        return false;
    warm_release(entry);
    return true;
}

static bool is_just_confirmed(struct source *s, const struct repo *repo, const char *path, int64_t ttl_ms)
{
    const struct path_rules rules = { .ttl_ms = ttl_ms };

    return path_plan(s->worker, repo, path, true, &rules) == PLAN_SERVE && !path_is_stale(repo->id, path);
}

static struct path_rules source_rules(struct source *s, const struct repo *repo)
{
    const struct document *d = s->document;
    struct path_rules rules = path_rules_of(repo);

    if (d->kind->instead) /* If the document has another form, upstream may only have changed to that. */
        rules.keeps_vanished = false;
    if (s->earlier && !path_is_stale(repo->id, s->path))
        rules.ttl_ms = 0; /* Which copy is right depends on whether upstream works now. */
    else if (s->takes_expired)
        rules.grace_ms = repo_entry_of(repo)->rules.document_grace_ms;
    if (d->forever || (d->signs && !is_just_confirmed(s, repo, d->signs, JUST_NOW_MS)))
        rules.ttl_ms = TTL_FOREVER;
    return rules;
}

/* A workload must be able to start again after upstream has removed its image. This takes several queries, so
 * ask only when upstream has not given the document. */
static bool is_in_use(struct source *s)
{
    return image_need_of(s->worker->reader, &s->arena, s->repo.id, s->path, NEED_RECENT).summary != NULL;
}

/* Upstream does not give the document: opens the next form of it, or ends with `o`. Object stores refuse a
 * file that they lack. In an outage, only a stored form helps. */
static void open_instead(struct source *s, const struct repo *repo, struct outcome o)
{
    struct document other = *s->document;
    struct registry_stat row;

    if (!form_next(&s->arena, &other) ||
        (outcome_kind(&o) > OUTCOME_REJECTED && !s->document->stored_only &&
         registry_stat(s->worker->registry, &s->arena, repo, other.path, &row) != OK)) {
        source_end(s, o);
        return;
    }
    document_inherit_stored_only(&other, s->document);
    s->document = arena_memdup(&s->arena, &other, sizeof other);
    s->pub.kind = other.kind;
    open_proxy(s, repo);
}

static void on_vanished_forgotten(void *source)
{
    const struct repo *repo = source_repo(source);

    if (repo)
        open_instead(source, repo, outcome_of(ERR_NOT_FOUND, NULL));
    else
        source_done(source, ERR_NOT_FOUND, NULL);
}

/* keep_vanished applies only to the last form, but an earlier one can have the same copy. */
static bool later_form_keeps_copy(struct source *s, const struct repo *repo)
{
    if (!path_rules_of(repo).keeps_vanished)
        return false;
    for (struct document form = *s->document; form_next(&s->arena, &form);)
        if (strcmp(form.path, s->document->path) == 0)
            return true;
    return false;
}

/* Deletes the index of a package that upstream has removed. Otherwise downloads on all nodes would go on
 * trusting it. False: there is no such copy. */
static bool vanished_forget(struct source *s, const struct repo *repo)
{
    struct warm_entry *entry;

    if (!s->document->package || later_form_keeps_copy(s, repo) || s->worker->registry->closing ||
        entry_get(s->worker->registry, s->repo.id, s->path, &entry) != OK)
        return false;
    const char *key = arena_strdup_or_null(&s->arena, entry->unstored ? NULL : entry->row.key);
    warm_release(entry);
    if (key)
        copy_forget(s->worker, s->repo.id, s->path, key, on_vanished_forgotten, s);
    return key != NULL;
}

static void source_settle(struct source *s, const struct repo *repo, struct flight_view *v)
{
    struct path_rules rules = source_rules(s, repo);
    bool has_copy = is_cached(s);

    rules.keeps_vanished |= has_copy && v->outcome.err && is_in_use(s);
    enum answer answer = flight_settle(v, repo, s->path, has_copy, &rules);

    if (answer == ANSWER_COPY && v->outcome.err &&
        s->earlier) /* The current copy's content will never come. */
        path_note_checked(repo->id, s->path, true);
    if (answer == ANSWER_COPY || answer == ANSWER_STALE_COPY) {
        figure_add(repo, FIGURE_STALE, answer == ANSWER_STALE_COPY && !s->background);
        open_cached(s, repo);
        return;
    }
    s->stale = answer == ANSWER_STALE_ABSENCE;
    if (v->outcome.denied_with == 401 && !s->document->package)
        v->outcome.denied_with = 0; /* For an index of many packages, the remote needs credentials. */
    if (s->stale || v->outcome.err != ERR_NOT_FOUND || !vanished_forget(s, repo))
        open_instead(s, repo, v->outcome);
}

static void ask_document(struct source *s, const struct repo *repo);

static void on_wake(struct follower *f)
{
    struct source *s = ((struct source_chase *)f)->source;
    const struct repo *repo = source_repo(s);
    struct flight_view v;

    flight_look(f, &v);
    s->place = v.over ? WAIT_NONE : v.place;
    if (s->on_place)
        s->on_place(s, s->arg);
    if (!v.over)
        return;
    if (v.asked_url)
        s->asked_url = arena_strdup(&s->arena, v.asked_url);
    bool asks_again = flight_failed_for_other(f, &v);
    bool plans_again = flight_was_for_other(f, &v) && !s->has_planned_again;
    s->has_planned_again |= plans_again;
    flight_leave(f);
    s->chase = NULL;
    if (!repo)
        source_done(s, ERR_NOT_FOUND, NULL);
    else if (asks_again)
        ask_document(s, repo);
    else if (plans_again && !s->store_failure)
        open_proxy(s, repo);
    else if (v.outcome.err && s->store_failure)
        source_done(s, ERR_STORE_DOWN, s->store_failure);
    else
        source_settle(s, repo, &v);
}

static void ask_document(struct source *s, const struct repo *repo)
{
    const struct document *d = s->document;
    struct flight_order o = { .file = { .path = s->path, .url_path = d->url_path, .accept = d->accept },
                              .document = d,
                              .urls = s->urls,
                              .caller = s->caller,
                              .background = s->background,
                              .unreachable = s->store_failure != NULL };

    if (d->expected) {
        o.file.expected = *d->expected;
        o.file.digest_kinds = d->expected->kinds;
    }
    s->chase = calloc(1, sizeof *s->chase);
    check(s->chase != NULL);
    s->chase->source = s;
    s->chase->follower.wake = on_wake;
    s->chase->follower.is_patient = s->is_patient;
    s->has_fetched = true;
    s->place = WAIT_COMMIT; /* of the claim; on_wake reports every other place */
    flight_join(s->worker, repo, &o, &s->chase->follower);
}

void source_ask_linked(struct source *s)
{
    const struct repo *repo = source_repo(s);
    const struct remote_urls *urls = s->urls;
    const struct outcome missing = urls->missing.err ? urls->missing : outcome_not_found(s->path);
    bool found = false;

    for (unsigned i = 0; i < urls->count; i++)
        found = found || urls->list[i];
    /* Without remotes, a missing link says nothing. The flight reports that outage. */
    if (repo && (found || !urls->count))
        ask_document(s, repo);
    else if (repo && missing.err == ERR_NOT_FOUND)
        open_instead(s, repo, missing);
    else
        source_end(s, missing);
}

static void ask_upstream(struct source *s, const struct repo *repo)
{
    const struct repo_rules *rules = &repo_entry_of(repo)->rules;
    const struct document *d = s->document;

    if (d->stored_only) {
        bool is_absent = absence_recall(s->worker, repo, s->path).status == ABSENCE_BY_404;
        open_instead(s, repo, outcome_of(is_absent ? ERR_NOT_FOUND : ERR_UPSTREAM, NULL));
        return;
    }
    s->urls = d->link || s->only_remote ? arena_alloc(&s->arena, sizeof *s->urls) : NULL;
    if (d->link) {
        source_links_find(s);
        return;
    }
    for (unsigned i = 0; s->urls && i < rules->remote_count; i++, s->urls->count++)
        if (strcmp(rules->remotes[i].url, s->only_remote) == 0)
            s->urls->list[i] = d->url_path ? d->url_path : percent_encode(&s->arena, d->path, true);
    ask_document(s, repo);
}

/* The store does not give the copy, so upstream is asked for the whole document. */
static void source_unreachable(struct source *s, const struct why *why)
{
    const struct repo *repo = source_repo(s);

    policy_view_release(s->policy);
    s->pub.policy = s->policy = NULL;
    s->store_failure = arena_memdup(&s->arena, why, sizeof *why);
    if (repo)
        ask_upstream(s, repo);
    else
        source_done(s, ERR_NOT_FOUND, NULL);
}

/* --- opening --- */

struct source *source_new(struct worker *w, const struct repo *repo, const struct document *d,
                          uint64_t caller, source_cb *done, void *arg)
{
    struct source *s = calloc(1, sizeof *s);

    check(s != NULL);
    arena_init_in(&s->arena, s->room, sizeof s->room);
    s->worker = w;
    s->repo = repo_ref_of(repo);
    s->document = d;
    s->caller = caller;
    s->path = d->path;
    s->done = done;
    s->arg = arg;
    s->pub.repo = s->repo.name;
    s->pub.data = "";
    s->pub.kind = d->kind;
    return s;
}

static void open_or_ask(struct source *s, const struct repo *repo)
{
    const struct path_rules rules = source_rules(s, repo);
    bool has_copy = is_cached(s);
    enum plan plan = path_plan(s->worker, repo, s->path, has_copy, &rules);

    if (plan == PLAN_NOT_FOUND && path_doubt_if_listed(s->worker, &s->arena, repo, s->document, s->path))
        plan = path_plan(s->worker, repo, s->path, has_copy, &rules);
    if (plan == PLAN_NOT_FOUND && has_copy && is_in_use(s))
        plan = PLAN_SERVE;
    if (s->is_patient && path_is_stale(repo->id, s->path) && flight_is_running(repo->id, s->path))
        plan = PLAN_ASK; /* Another request has stopped waiting for this flight. */
    switch (plan) {
    case PLAN_SERVE:
        figure_add(repo, FIGURE_HIT, !s->background && !s->is_unjudged);
        open_cached(s, repo);
        break;
    case PLAN_SERVE_AND_REFRESH:
        figure_add(repo, FIGURE_EXPIRED, 1);
        refresh_begin(s->worker, repo, s->document, s->caller);
        open_cached(s, repo);
        break;
    case PLAN_NOT_FOUND:
        figure_add(repo, FIGURE_NEGATIVE, !s->background);
        open_instead(s, repo, outcome_of(ERR_NOT_FOUND, NULL));
        break;
    case PLAN_ASK: ask_upstream(s, repo); break;
    }
}

static void on_compared(struct source *s)
{
    const struct repo *repo = source_repo(s);

    if (repo)
        open_or_ask(s, repo);
    else
        source_done(s, ERR_NOT_FOUND, NULL);
}

static bool needs_comparison(struct source *s, const struct repo *repo)
{
    int64_t ttl_ms = repo->settings->index_ttl_ms < JUST_NOW_MS ? repo->settings->index_ttl_ms : JUST_NOW_MS;

    return !s->background && earlier_exists(s) &&
           (repo->settings->offline || !is_cached(s) || !is_just_confirmed(s, repo, s->path, ttl_ms));
}

void open_proxy(struct source *s, const struct repo *repo)
{
    s->pub.proxied = true;
    s->path = s->only_remote ? arena_printf(&s->arena, ".remotes/%016llx/%s",
                                            (unsigned long long)hash_text(s->only_remote), s->document->path)
                             : s->document->path;
    s->earlier = NULL;
    if (needs_comparison(s, repo))
        earlier_compare(s, on_compared);
    else
        open_or_ask(s, repo);
}

static struct source *source_begin(struct source *s, const struct repo *repo)
{
    const struct document *d = s->document;
    struct why why = { "" };

    if (repository_kind(repo) == REPO_PROXY) {
        open_proxy(s, repo);
        return s;
    }
    enum err e = d->kind->source ? OK : open_artifact(s, repo, &why);
    if (e == OK)
        open_policy(s, repo);
    if (d->kind->source)
        open_given(s, repo);
    else
        source_done(s, e, &why);
    return s;
}

struct source *source_open(struct worker *w, const struct repo *repo, const struct document *d,
                           uint64_t caller, source_cb *done, void *arg)
{
    struct source *s = source_new(w, repo, d, caller, done, arg);
    s->takes_expired = true;
    return source_begin(s, repo);
}

struct source *source_open_at(struct worker *w, const struct repo *repo, const struct document *d,
                              const char *remote, bool is_patient, uint64_t caller, source_cb *done,
                              void *arg)
{
    struct source *s = source_new(w, repo, d, caller, done, arg);

    s->is_unjudged = true;
    s->is_patient = is_patient;
    if (remote && repo_entry_of(repo)->rules.remote_count > 1)
        s->only_remote = arena_strdup(&s->arena, remote);
    return source_begin(s, repo);
}

void source_read_bare(struct worker *w, const struct repo *proxy, const struct document *d, source_cb *done,
                      void *arg)
{
    struct source *s = source_new(w, proxy, d, 0, done, arg);
    struct upstream_row row = { 0 };

    (void)upstream_row_get(w->reader, &s->arena, proxy->id, d->path, &row);
    s->pub.url = row.url ? row.url : default_url(s, proxy);
    s->pub.modified_ms = row.released_ms;
    s->pub.proxied = s->is_bare = true;
    s->opened = d->path;
    source_read_stored(s, done, arg);
}

void source_free(struct source *s)
{
    if (!s)
        return;
    derived_free(s);
    source_drop_stored(s);
    policy_view_flush(s->worker, s->policy);
    policy_view_release(s->policy);
    arena_release(&s->arena);
    free(s);
}
