/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what a proxy's indexes say about a file, and judges the file before it is
 * fetched. Indexes can point to further ones, so the search goes depth first until an entry names the
 * file. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/arena.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/block.h"
#include "src/registry/index/forms.h"
#include "src/registry/index/readers.h"
#include "src/registry/index/served.h"
#include "src/registry/index/source.h"
#include "src/registry/policy/identity.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/remote_health.h"

static void change_judged(struct flight *f, void *arg)
{
    f->view.judged = *(const uint64_t *)arg;
}

static uint64_t policy_stamp_now(struct flight *f, const struct repo *repo)
{
    if (!repo || !f->order.file.package || !f->order.file.version)
        return 0;
    struct policy_view *v = policy_view_get(f->worker->registry, repo, f->order.file.package);
    uint64_t stamp = policy_view_stamp(v);
    policy_view_release(v);
    return stamp;
}

enum err flight_judge(struct flight *f, int64_t released_ms, struct why *why)
{
    const struct repo *repo = flight_repo(f);
    bool record = !f->order.peek || f->order.sizes;
    enum err e = OK;

    f->policy_stamp = policy_stamp_now(f, repo); /* before judging */
    if (repo && f->order.file.package && f->order.file.version) {
        const struct policy_download download = { f->order.file.path,    f->order.file.package,
                                                  f->order.file.version, released_ms,
                                                  .record = record,      .source = f->facts.source };
        e = policy_enforce(f->worker, repo, &download, why, &f->blocked_until_ms);
    }
    if (!e && repo && f->order.unnamed)
        e = policy_enforce_unnamed(f->worker, repo, f->order.file.path, f->order.file.package,
                                   f->order.file.version, released_ms, record, why, &f->blocked_until_ms);
    if (!e && f->policy_stamp)
        flight_changed(f, change_judged, &f->policy_stamp);
    return e;
}

void flight_judge_again(struct flight *f)
{
    struct why why;

    if (f->received && f->policy_stamp && f->policy_stamp != policy_stamp_now(f, flight_repo(f)))
        (void)flight_judge(f, f->released_ms, &why);
}

/* --- asking an index --- */

/* The documents that may lead to the file at one depth of the search. */
struct candidates {
    const struct document *list;
    unsigned count, tried;
    struct file_facts facts; /* what the documents above have said */
};

struct locating {
    struct work work;
    struct worker *worker;
    uint64_t caller;
    struct arena arena;
    struct repo_ref repo;
    struct document index; /* the one that is being read */
    struct file_want want;
    struct candidates levels[LOCATE_DEPTH];
    struct index_trail trail; /* during the search, its count is the number of levels in use */
    struct source *source;
    const char *remote; /* source->remote */
    bool stale;         /* upstream does not answer and may have a newer index */
    bool stale_lacks, is_disputed;
    bool index_lacks;        /* a current index was read, and does not name the file */
    bool is_opened;          /* The node has the current document's bytes. */
    bool has_failed_to_read; /* an opened document, for example for lack of memory */
    bool is_patient;         /* nothing but upstream can answer for the file */
    bool has_copy;           /* of the file */
    struct file_facts facts;
    enum package_presence presence; /* by the last document that knew */
    enum err err;                   /* of this document */
    struct why why;
    struct outcome failure; /* of the search, if no other document names the file */
    located_cb *done;
    void *arg;
};

static void index_close(struct locating *l)
{
    source_free(l->source);
    l->source = NULL;
}

static void locating_end(struct locating *l, struct outcome o)
{
    const struct repo *repo = repo_ref_get(l->worker->registry, &l->repo);

    if (repo && registry_accepted(repo, l->want.path).kinds) {
        l->facts.digests = registry_accepted(repo, l->want.path);
        l->facts.size = 0;
        if (l->want.index_optional && !l->want.named_by_index)
            o = outcome_of(OK, NULL);
    }
    if (o.err && l->has_failed_to_read && l->want.stored_indexes_only)
        o.err = ERR_UNAVAILABLE; /* ERR_UPSTREAM would mean that no index is stored. */
    l->facts.presence = l->presence;
    if (l->facts.entry)
        l->facts.scope = served_scope(&l->arena, &l->levels[0].list[l->levels[0].tried - 1]);
    if (repo && o.err == ERR_NOT_FOUND && l->index_lacks && !l->want.named_by_index && !l->index.forever)
        absence_remember(l->worker, repo, l->want.path, ABSENCE_UNLISTED, clock_wall_ms());
    if (!o.err && l->levels[0].tried)
        forms_add_to_trail(&l->arena, l->repo.id, &l->levels[0].list[l->levels[0].tried - 1], &l->trail);
    l->done(&(struct located){ o, o.err && l->stale_lacks, &l->facts, &l->trail, l->is_disputed }, l->arg);
    index_close(l);
    arena_release(&l->arena);
    free(l);
}

static void locate_run(struct work *work)
{
    struct locating *l = container_of(work, struct locating, work);

    l->err = reader_locate(l->source, &l->want, &l->arena, &l->facts, &l->why);
    if (l->facts.presence != PACKAGE_UNKNOWN)
        l->presence = l->facts.presence;
    l->stale_lacks |= l->err == ERR_NOT_FOUND && l->stale;
    if (l->err == ERR_NOT_FOUND && l->stale) /* a newer index may have the file */
        l->err =
            fail(&l->why, ERR_UPSTREAM,
                 "'%.150s' is not in the cached index, and a newer index cannot be fetched from the upstream",
                 l->want.path);
    l->index_lacks |= l->err == ERR_NOT_FOUND;
    l->facts.remote = l->remote;
    if (!l->err && l->facts.url)
        l->facts.url = url_resolve(&l->arena, l->source->pub.url ? l->source->pub.url : "", l->facts.url);
}

static void on_index_opened(struct source *s, void *arg);

/* A flight for a document without a copy waits long, which a stored file need not do. */
static bool would_wait_in_vain(struct locating *l, const struct repo *repo, const struct document *d)
{
    const struct repo_rules *rules = &repo_entry_of(repo)->rules;
    struct registry_stat stored;

    return l->has_copy && rules->remote_count == 1 && remote_is_silent(repo->id, rules->remotes[0].url) &&
           registry_stat(l->worker->registry, &l->arena, repo, d->path, &stored) != OK;
}

static void index_open(struct locating *l, const struct repo *repo, const struct document *d)
{
    l->index = *d;
    l->index.stored_only = l->want.stored_indexes_only || would_wait_in_vain(l, repo, d);
    l->index.forever = l->index.forever || l->levels[0].list->forever || l->index.stored_only;
    forms_doubt_outdated(l->worker->registry, &l->arena, repo->id, d);
    (void)source_open_at(l->worker, repo, &l->index, l->index.per_remote ? l->facts.remote : NULL,
                         l->is_patient, l->caller, on_index_opened, l);
}

/* Opens the next candidate: the deepest one that has not been tried. */
static void locate_next(struct locating *l)
{
    const struct repo *repo = repo_ref_get(l->worker->registry, &l->repo);
    struct candidates *level = &l->levels[l->trail.count - 1];

    index_close(l);
    while (level->tried == level->count && level > l->levels)
        level--;
    if (level->tried == level->count || !repo) {
        locating_end(l, l->failure.err ? l->failure : outcome_of(ERR_NOT_FOUND, NULL));
        return;
    }
    l->trail.count = (unsigned)(level - l->levels) + 1;
    l->facts = level->facts;
    index_open(l, repo, &level->list[level->tried++]);
}

/* This document does not lead to the file. */
static void locate_failed(struct locating *l, struct outcome o)
{
    if (l->trail.count > 1) /* An index has led here, so upstream knows the name. */
        o.denied_with = 0;
    l->has_failed_to_read |= l->is_opened && o.err != ERR_NOT_FOUND;
    outcome_merge(&l->failure, o);
    locate_next(l);
}

static void locate_among(struct locating *l, const struct document *list, unsigned count)
{
    check(l->trail.count < LOCATE_DEPTH);
    l->facts.next = NULL;
    l->facts.next_count = 0;
    l->levels[l->trail.count++] = (struct candidates){ .list = list, .count = count, .facts = l->facts };
    locate_next(l);
}

static void on_located(struct work *work)
{
    struct locating *l = container_of(work, struct locating, work);

    if (l->err)
        locate_failed(l, outcome_of(l->err, &l->why));
    else if (l->facts.next && l->trail.count < LOCATE_DEPTH)
        locate_among(l, l->facts.next, l->facts.next_count);
    else
        locating_end(l, outcome_of(OK, NULL));
}

/* There is no such document, or it cannot be read. */
static void locate_none(struct locating *l, struct outcome o)
{
    if (o.denied_with && (l->want.index_optional || l->want.named_by_index))
        o = outcome_of(ERR_NOT_FOUND, &o.why);
    if (o.err == ERR_NOT_FOUND && l->want.index_optional && !l->want.indexes && l->trail.count == 1)
        locating_end(l, outcome_of(OK, NULL));
    else
        locate_failed(l, o);
}

static void on_index_read(struct source *s, void *arg)
{
    struct locating *l = arg;

    l->source = s;
    if (s->outcome.err) {
        locate_none(l, s->outcome);
    } else {
        l->stale = s->stale && !l->index.forever;
        work_submit_parser(WORK_INDEXES, sources_input(&s->pub, 1), &l->work, &l->worker->loop, locate_run,
                           on_located);
    }
}

/* An outdated form of a catalog cannot be revalidated during an outage, so the search reads the newer one. */
static bool newer_form_open(struct locating *l)
{
    struct registry *r = l->worker->registry;
    const struct repo *repo = repo_ref_get(r, &l->repo);
    struct document newer;

    if (!repo || !l->source->stale || !form_find_newer(r, &l->arena, repo->id, l->source->document, &newer))
        return false;
    l->is_disputed = true;
    index_close(l);
    index_open(l, repo, &newer);
    return true;
}

static void on_index_opened(struct source *s, void *arg)
{
    struct locating *l = arg;
    unsigned depth = l->trail.count - 1;

    l->source = s;
    if (newer_form_open(l))
        return;
    l->is_opened = s->outcome.err == OK;
    l->remote = arena_strdup_or_null(&l->arena, s->remote);
    l->trail.hashes[depth] = gen_artifact_hash(l->repo.id, s->path);
    l->trail.stamps[depth] = gen_get(GEN_ARTIFACT, l->trail.hashes[depth]);
    source_read(s, on_index_read, l);
}

struct file_facts file_facts_copy(struct arena *a, const struct file_facts *facts)
{
    struct file_facts copy = *facts;

    copy.url = arena_strdup_or_null(a, facts->url);
    copy.remote = arena_strdup_or_null(a, facts->remote);
    copy.package = arena_strdup_or_null(a, facts->package);
    copy.version = arena_strdup_or_null(a, facts->version);
    copy.source = arena_strdup_or_null(a, facts->source);
    copy.entry = arena_strdup_or_null(a, facts->entry);
    copy.scope = arena_strdup_or_null(a, facts->scope);
    return copy;
}

static const struct document *document_copy_or_null(struct arena *a, const struct document *d);

struct document document_copy(struct arena *a, const struct document *d)
{
    struct document copy = *d;

    copy.path = arena_strdup(a, d->path);
    copy.package = arena_strdup_or_null(a, d->package);
    copy.url_path = arena_strdup_or_null(a, d->url_path);
    copy.accept = arena_strdup_or_null(a, d->accept);
    copy.variant = arena_strdup_or_null(a, d->variant);
    copy.withheld = arena_strdup_or_null(a, d->withheld);
    copy.digest_folder = arena_strdup_or_null(a, d->digest_folder);
    copy.signs = arena_strdup_or_null(a, d->signs);
    copy.file = arena_strdup_or_null(a, d->file);
    copy.expected = d->expected ? arena_memdup(a, d->expected, sizeof *d->expected) : NULL;
    copy.version_list = document_copy_or_null(a, d->version_list);
    return copy;
}

static const struct document *document_copy_or_null(struct arena *a, const struct document *d)
{
    if (!d)
        return NULL;
    const struct document copy = document_copy(a, d);
    return arena_memdup(a, &copy, sizeof copy);
}

struct file_want file_want_copy(struct arena *a, const struct file_want *want)
{
    struct file_want copy = *want;
    const char **const texts[] = {
        &copy.path,   &copy.package,      &copy.version,     &copy.url_path,
        &copy.accept, &copy.content_type, &copy.accompanies, &copy.other_url_path
    };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        *texts[i] = arena_strdup_or_null(a, *texts[i]);
    copy.index = document_copy_or_null(a, want->index);
    copy.version_list = document_copy_or_null(a, want->version_list);
    if (want->facts) {
        const struct file_facts facts = file_facts_copy(a, want->facts);
        copy.facts = arena_memdup(a, &facts, sizeof facts);
    }
    return copy;
}

void index_locate(struct worker *w, const struct repo *repo, const struct file_want *want, uint64_t caller,
                  located_cb *done, void *arg)
{
    struct locating *l = calloc(1, sizeof *l);
    struct arena *a = &l->arena;
    struct registry_stat copy;

    check(l != NULL);
    arena_init(a);
    l->worker = w;
    l->caller = caller;
    l->repo = repo_ref_of(repo);
    l->done = done;
    l->arg = arg;
    l->want = file_want_copy(a, want);
    if (!want->url_path)
        l->want.url_path = percent_encode(a, want->path, true);
    const struct document *first = l->want.index;
    l->want.index = &l->index;
    l->has_copy = registry_stat(w->registry, a, repo, want->path, &copy) == OK;
    l->is_patient = !want->index_optional && !want->stored_indexes_only && !l->has_copy &&
                    absence_recall(w, repo, want->path).status == ABSENCE_NONE;
    if (!want->indexes) {
        locate_among(l, first, 1);
        return;
    }
    struct document *list = arena_alloc(a, LOCATE_INDEXES * sizeof *list);
    locate_among(l, list, want->indexes(w->registry, a, repo, &l->want, list, LOCATE_INDEXES));
}

/* --- for flights --- */

/* The same bytes keep the date that they had before their eviction, even if upstream has renewed it. */
static void evicted_date_take(const struct package_file_facts *evicted, void *flight)
{
    struct flight *f = flight;
    struct file_facts *listed = &f->facts;

    if ((listed->digests.kinds & evicted->digests.kinds) &&
        !digests_differ(&listed->digests, &evicted->digests))
        listed->released_ms =
            identity_date(f->order.file.named_by_index, listed->released_ms, evicted->released_ms);
}

/* True if upstream's response could not change the verdict about the listed file. It could have the only
 * date, or redirect to a blocked address. */
static bool index_is_enough(struct flight *f)
{
    const struct file_want *want = &f->order.file;
    const struct repo *repo = flight_repo(f);

    if (!repo || !want->package || !want->locate || f->order.unnamed ||
        blocks_exist(f->worker->reader, BLOCK_UPSTREAM))
        return false;
    return f->facts.released_ms ||
           (!want->index_optional && !policy_has_cooldown(f->worker->registry, repo, want->package));
}

/* Ends a peek without a request for the file. */
static void peek_end_at_index(struct flight *f)
{
    const struct digest_values wanted = flight_wanted_digests(f);

    flight_show_head(f, f->facts.size, &wanted);
    flight_end(f, OK, NULL);
}

void fetch_located(struct flight *f)
{
    struct why why = { "" };

    if (f->facts.digests.kinds)
        evicted_file_facts(f->worker->reader, f->repo.id, f->order.file.path, evicted_date_take, f);
    enum err e = OK;
    if (f->order.trusts_index && flight_repo(f)) /* No bytes will come whose digest could be checked. */
        e = digests_judge(f->worker->registry, f->repo.id, &f->facts.digests, &why);
    if (e == OK && f->facts.released_ms)
        e = flight_judge(f, f->facts.released_ms, &why);

    if (f->record.absence == ABSENCE_UNLISTED) /* The index has the file now. */
        f->record.absence = ABSENCE_NONE;
    if (e)
        flight_end(f, e, &why);
    else if (f->order.trusts_index && index_is_enough(f))
        peek_end_at_index(f);
    else
        flight_fetch(f);
}

static void on_facts(const struct located *found, void *arg)
{
    struct flight *f = arg;

    if (f->state == FLIGHT_OVER) {
        /* the node is stopping */
    } else if (found->outcome.err) {
        flight_end_with(f, found->outcome);
    } else {
        f->facts = file_facts_copy(&f->arena, found->facts);
        fetch_located(f);
    }
    flight_unref(f);
}

void flight_locate(struct flight *f)
{
    const struct file_want *want = &f->order.file;
    const struct repo *repo = flight_repo(f);

    flight_enter(f, FLIGHT_LOCATE);
    if (want->facts || !want->index || !want->locate || !repo) {
        fetch_located(f);
        return;
    }
    if (want->index_is_checksum) {
        checksum_fetch(f, repo);
        return;
    }
    flight_ref(f);
    index_locate(f->worker, repo, want, f->order.caller, on_facts, f);
}
