/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the index what a proxy's file is, and makes the cached copy agree with it.
 *
 *   LOCATE ──not cached, or the copy agrees──→ done
 *      ├──other bytes without a new date──→ upstream is asked for it, and then:
 *      ├──other bytes, in cooldown or disputed──→ the copy counts as unlisted ──→ done
 *      ├──other bytes──→ the copy is deleted ──→ done
 *      └──other name, version or date──→ the row is corrected ──→ done
 *
 * identity_learn starts the lookup, and on_facts gets its result. A *rebuild* is a file with other bytes at
 * the same path. If upstream must be asked for its date, rebuild_date and on_rebuild_dated come next.
 * copy_compare then chooses among the outcomes above, and each of them ends in learning_end.
 *
 * The warm entry remembers an agreement, so that most downloads of a cached file read no index. Its *trail*
 * has the generations of the indexes that were read, and the agreement lasts only while those stay. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/source_package.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/upgrade.h"
#include "pantera/registry/recall.h"
#include "src/registry/index/served.h"
#include "src/registry/policy/identity.h"
#include "src/registry/proxy/dates.h"
#include "src/registry/proxy/flying.h"

struct learning {
    struct worker *worker;
    struct arena arena;
    struct repo_ref repo;
    const char *path;
    const char *url_path, *other_url_path;
    uint64_t caller;
    bool named_by_index, is_named_by_path; /* as in struct file_want */
    bool index_decides;                    /* about the bytes, because clients read their digest there */
    struct file_facts facts;               /* what the index says about the file */
    struct located found;                  /* while a rebuilt file is dated */
    struct proposal correction;
    identity_cb *done;
    void *arg;
};

static bool trail_holds(const struct index_trail *trail)
{
    for (unsigned i = 0; i < trail->count; i++)
        if (gen_get(GEN_ARTIFACT, trail->hashes[i]) != trail->stamps[i])
            return false;
    return trail->count > 0;
}

bool identity_confirmed(const struct repo *proxy, const struct warm_entry *entry)
{
    return trail_holds(&entry->trail) &&
           (int64_t)(clock_mono_ms() - entry->confirmed_ms) < proxy->settings->index_ttl_ms;
}

bool identity_index_is_newer(struct registry *r, const struct warm_entry *copy, const struct document *index)
{
    struct warm_entry *stored;

    if (copy->unstored || trail_holds(&copy->trail) ||
        entry_get(r, copy->repo_id, index->path, &stored) != OK)
        return false;
    bool is_newer = stored->row.modified_ms >= copy->checked_ms; /* Writes of one batch share their time. */
    warm_release(stored);
    return is_newer;
}

int64_t identity_date(bool named_by_index, int64_t listed_ms, int64_t stored_ms)
{
    if (listed_ms <= 0)
        return stored_ms;
    return named_by_index || stored_ms <= 0 || listed_ms < stored_ms ? listed_ms : stored_ms;
}

static void learning_end(struct learning *l, enum err e, const struct why *why)
{
    l->done(e, why ? why : &(struct why){ "" }, &l->facts, l->arg);
    arena_release(&l->arena);
    free(l);
}

/* A copy that has none of the index's kinds of digests does not count as the same. The next fetch computes
 * them. Kinds that are never stored were checked during the fetch, and only the size is compared. */
static bool same_bytes(const struct artifact_row *row, const struct file_facts *facts)
{
    struct digest_values comparable = facts->digests;
    unsigned storable = facts->digests.kinds & DIGESTS_STORED;
    struct why why;

    comparable.kinds &= row->digests.kinds;
    if ((facts->size > 0 && facts->size != row->size) || (storable && !comparable.kinds))
        return false;
    return announced_compare(&comparable, &row->digests, &why) == OK;
}

static bool same_name(const struct artifact_row *row, const struct file_facts *facts)
{
    return row->name && row->version && strcmp(row->name, facts->package) == 0 &&
           strcmp(row->version, facts->version) == 0;
}

static void on_forgotten(void *arg)
{
    learning_end(arg, OK, NULL);
}

/* If storing has failed, the facts still hold for this request, and the next one asks the index again. */
static void on_corrected(struct proposal *p)
{
    json_decref(p->result);
    learning_end(container_of(p, struct learning, correction), OK, NULL);
}

/* The arguments of upstream.seen. */
static json_t *correction_args(struct learning *l, bool rename, int64_t released_ms)
{
    struct upstream_row row = { .remote = "" };

    (void)upstream_row_get(l->worker->reader, &l->arena, l->repo.id, l->path, &row);
    return json_pack("{s:I, s:s, s:s*, s:s*, s:{s:s, s:s?, s:s?, s:s?, s:I}}", "repo_id",
                     (json_int_t)l->repo.id, "path", l->path, "name", rename ? l->facts.package : NULL,
                     "version", rename ? l->facts.version : NULL, "upstream", "remote", row.remote, "url",
                     row.url, "etag", row.etag, "last_modified", row.last_modified, "released_ms",
                     (json_int_t)released_ms);
}

/* The row gets a new time of its last check, so that no node compares the copy with this index again. */
static void agreement_store(struct learning *l, int64_t released_ms)
{
    struct proposal *p = calloc(1, sizeof *p);

    check(p != NULL);
    *p = (struct proposal){ .op = "upstream.seen",
                            .args = correction_args(l, false, released_ms),
                            .home = &l->worker->loop,
                            .on_done = proposal_discard };
    cluster_propose(l->worker->cluster, p);
}

/* Upstream has replaced the file, but its new bytes are blocked or in cooldown. Indexes then go on listing
 * the copy. */
static bool copy_outlasts(struct learning *l, const struct warm_entry *entry)
{
    const struct repo *proxy = repo_ref_get(l->worker->registry, &l->repo);

    if (!proxy || !l->facts.entry || !entry->row.name || !entry->row.version ||
        !served_entry_exists(l->worker->reader, l->repo.id, l->path))
        return false;
    if (digests_judge(l->worker->registry, proxy->id, &l->facts.digests, &(struct why){ "" }) != OK)
        return true;
    if (l->facts.released_ms <= 0)
        return false;
    struct policy_view *v = policy_view_get(l->worker->registry, proxy, entry->row.name);
    bool outlasts =
        !policy_age_verdict(v, entry->row.version, l->facts.released_ms, clock_wall_ms()).allowed &&
        policy_age_verdict(v, entry->row.version, entry->released_ms, clock_wall_ms()).allowed;
    policy_view_release(v);
    return outlasts;
}

/* A copy from before the upgrade to 0.9.0 gets its source package with its next download. */
static bool lacks_source(struct learning *l, const struct warm_entry *entry)
{
    const struct repo *proxy = repo_ref_get(l->worker->registry, &l->repo);
    struct meta_reader *r = l->worker->reader;

    return proxy && l->facts.source && entry->checked_ms < meta_upgraded_ms(r) &&
           !source_package_is_known(r, proxy->id, package_key(&l->arena, proxy->type, l->facts.package),
                                    l->facts.version);
}

/* The arguments of upstream.seen, if the copy's rows lack something that the index says. Otherwise NULL. */
static json_t *correction_needed(struct learning *l, const struct warm_entry *entry, int64_t released_ms)
{
    bool rename = l->named_by_index && !same_name(&entry->row, &l->facts);
    bool lacks_entry = l->facts.entry && !served_entry_exists(l->worker->reader, l->repo.id, l->path);
    json_t *args = correction_args(l, rename, released_ms);
    bool adds_entry = lacks_entry && entry->row.name && served_entry_attach(&l->facts, args);
    bool adds_source = lacks_source(l, entry) && source_package_attach(&l->facts, args);

    if (adds_entry || adds_source || rename || released_ms != entry->released_ms)
        return args;
    json_decref(args);
    return NULL;
}

static void copy_compare(struct learning *l, struct warm_entry *entry, const struct located *found)
{
    const struct index_trail *trail = found->trail;
    int64_t released_ms = identity_date(l->named_by_index, l->facts.released_ms, entry->released_ms);
    bool differs = l->index_decides && !same_bytes(&entry->row, &l->facts);
    json_t *correction = differs || entry->unstored ? NULL : correction_needed(l, entry, released_ms);

    if (differs && (found->is_disputed || copy_outlasts(l, entry))) {
        learning_end(l, ERR_NOT_FOUND, NULL); /* The copy stays, and counts as unlisted. */
    } else if (differs) {
        log_warn("registry", "'%s' in '%s' does not match the upstream index; fetching it again", l->path,
                 l->repo.name);
        copy_forget(l->worker, l->repo.id, l->path, arena_strdup(&l->arena, entry->row.key), on_forgotten, l);
    } else if (entry->unstored) {
        learning_end(l, OK, NULL); /* there is no row to correct */
    } else if (correction) {
        l->correction = (struct proposal){
            .op = "upstream.seen", .args = correction, .home = &l->worker->loop, .on_done = on_corrected
        };
        cluster_propose(l->worker->cluster, &l->correction);
    } else {
        if (l->index_decides && !l->named_by_index && trail_holds(trail) && !trail_holds(&entry->trail))
            agreement_store(l, released_ms);
        entry->trail = *trail;
        entry->confirmed_ms = clock_mono_ms();
        learning_end(l, OK, NULL);
    }
}

/* True if the index lists other bytes, and only their Last-Modified can tell whether they are in cooldown. */
static bool rebuild_needs_date(struct learning *l, const struct repo *proxy, const struct warm_entry *entry)
{
    int64_t listed_ms = l->facts.released_ms, now_ms = clock_wall_ms();
    bool lacks_date = listed_ms <= 0 || (l->is_named_by_path && listed_ms <= entry->released_ms);

    if (!l->named_by_index || !lacks_date || !l->facts.entry || same_bytes(&entry->row, &l->facts) ||
        !served_entry_exists(l->worker->reader, l->repo.id, l->path))
        return false;
    struct policy_view *v = policy_view_get(l->worker->registry, proxy, l->facts.package);
    bool matters = !policy_age_verdict(v, l->facts.version, now_ms, now_ms).allowed;
    policy_view_release(v);
    return matters;
}

/* The copy stays while the date is unknown, as it does in indexes. */
static void on_rebuild_dated(int64_t released_ms, void *arg)
{
    struct learning *l = arg;
    struct registry *r = l->worker->registry;
    struct warm_entry *entry;

    if (released_ms > l->facts.released_ms)
        l->facts.released_ms = released_ms;
    if (released_ms < 0 || r->closing || entry_get(r, l->repo.id, l->path, &entry) != OK) {
        learning_end(l, released_ms < 0 ? ERR_NOT_FOUND : OK, NULL);
        return;
    }
    copy_compare(l, entry, &l->found);
    warm_release(entry);
}

static void rebuild_date(struct learning *l, const struct repo *proxy, const struct located *found)
{
    struct arena *a = &l->arena;
    const struct file_want rebuild = { .path = recall_rebuild_path(a, l->path, l->facts.entry),
                                       .url_path =
                                           l->url_path ? l->url_path : percent_encode(a, l->path, true),
                                       .other_url_path = l->other_url_path };

    l->found = (struct located){ .trail = arena_memdup(a, found->trail, sizeof *found->trail) };
    date_learn(l->worker, a, proxy, &rebuild, l->caller, on_rebuild_dated, l);
}

static bool is_name(const char *text)
{
    return text && *text && utf8_valid(text, strlen(text));
}

static void on_facts(const struct located *found, void *arg)
{
    const struct file_facts *facts = found->facts;
    enum err e = found->outcome.err;
    struct learning *l = arg;
    struct registry *r = l->worker->registry;
    struct warm_entry *entry;

    /* Clients read that old index too, so the copy counts as unlisted, as it did before the outage. */
    bool is_unlisted = found->stale_lacks || (e && facts->presence == PACKAGE_ABSENT);
    if (is_unlisted && !r->closing && entry_get(r, l->repo.id, l->path, &entry) == OK) {
        warm_release(entry);
        e = ERR_NOT_FOUND;
    }
    if (!e && l->named_by_index && !(is_name(facts->package) && is_name(facts->version)))
        e = ERR_NOT_FOUND;
    if (!e)
        l->facts = file_facts_copy(&l->arena, facts);
    else /* An index may have given these before a further document failed. */
        l->facts = (struct file_facts){ .digests = facts->digests, .presence = facts->presence };
    if (e || r->closing || entry_get(r, l->repo.id, l->path, &entry) != OK) { /* nothing to compare */
        learning_end(l, e, &found->outcome.why);
        return;
    }
    const struct repo *proxy = repo_ref_get(r, &l->repo);
    if (proxy && !found->is_disputed && rebuild_needs_date(l, proxy, entry))
        rebuild_date(l, proxy, found);
    else
        copy_compare(l, entry, found);
    warm_release(entry);
}

void identity_learn(struct worker *w, const struct repo *proxy, const struct file_want *want, uint64_t caller,
                    identity_cb *done, void *arg)
{
    struct learning *l = calloc(1, sizeof *l);

    check(l != NULL);
    arena_init(&l->arena);
    l->worker = w;
    l->repo = repo_ref_of(proxy);
    l->path = arena_strdup(&l->arena, want->path);
    l->url_path = arena_strdup_or_null(&l->arena, want->url_path);
    l->other_url_path = arena_strdup_or_null(&l->arena, want->other_url_path);
    l->caller = caller;
    l->named_by_index = want->named_by_index;
    l->is_named_by_path = want->is_named_by_path;
    l->index_decides = want->named_by_index || (!want->index_optional && !want->expected.kinds);
    l->done = done;
    l->arg = arg;
    index_locate(w, proxy, want, caller, on_facts, l);
}
