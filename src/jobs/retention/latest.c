/* SPDX-License-Identifier: Apache-2.0 */
/* Spares the versions that clients get without naming a version: the latest one, the newest of each suite or
 * platform, and those that a tag points to (trial.h).
 *
 * A *place* is such a suite or platform. To *spare* a version is to keep it although a rule matches it. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/registry/verdict.h"
#include "src/jobs/retention/trial.h"

/* --- names in the package's document --- */

/* *ret is empty if the package has no document of its own. */
static enum err releases_load(struct judge *j, struct arena *a, const char *package, struct releases *ret,
                              struct why *why)
{
    const char *path = model_has_package_documents(j->model) ? j->model->path(a, package) : NULL;
    struct buf text = { 0 };

    releases_init(ret, a);
    if (!path)
        return OK;
    enum err e = judge_document_read(j, a, package, &text, why);
    if (e == OK && text.length) {
        struct why cause = { "" };
        budget_begin_waiting(text.length);
        e = budget_end(package_read_releases(j->model, a, package, text.data, text.length, ret, &cause), "it",
                       &cause);
        if (e != OK)
            fail(why, e, "cannot read '%.200s': %.200s", path, why_text(&cause, e));
    }
    buf_free(&text);
    return e;
}

/* Returns {suite or platform: its newest version}. Skips yanked releases, which clients do not choose, and
 * the versions that are keys of `blocked`, which can be NULL. */
static json_t *newest_by_place(const struct judge *j, const struct releases *all, const json_t *blocked,
                               bool with_prereleases)
{
    json_t *newest = json_in(all->arena, json_object());
    bool has_places = false;

    for (unsigned i = 0; j->model->place && i < all->count; i++) {
        const struct release *r = &all->list[i];
        if (r->state == RELEASE_YANKED)
            continue;
        const char *place = j->model->place(all->arena, r);
        has_places = has_places || place;
        if (json_object_get(blocked, r->version) ||
            (!with_prereleases && version_is_prerelease(&j->format->rules, r->version)))
            continue;
        place = place ? place : j->model->other_places;
        const char *known = json_string_value(json_object_get(newest, place));
        if (place && (!known || j->format->rules.version_compare(r->version, known) >= 0))
            json_object_set_new(newest, place, json_string(r->version));
    }
    return has_places ? newest : NULL;
}

static void reason_offer(json_t *reasons, const json_t *version, const char *reason)
{
    if (json_is_string(version) && !json_object_get(reasons, json_string_value(version)))
        json_object_set_new(reasons, json_string_value(version), json_string(reason));
}

/* Most clients skip prereleases, so a nightly build must not displace the last release for its platform. */
static void place_reasons_offer(const struct judge *j, const struct releases *all, const json_t *blocked,
                                json_t *reasons)
{
    json_t *versions = newest_by_place(j, all, blocked, true);
    json_t *releases = newest_by_place(j, all, blocked, false), *version;
    const char *suffix = blocked ? " that is not blocked" : "", *name;

    json_object_foreach (versions, name, version)
        reason_offer(reasons, version, arena_printf(all->arena, "the newest version for %s%s", name, suffix));
    json_object_foreach (releases, name, version)
        reason_offer(reasons, version, arena_printf(all->arena, "the newest release for %s%s", name, suffix));
}

json_t *judge_named(const struct judge *j, const struct releases *all)
{
    json_t *reasons = json_in(all->arena, json_object()), *version;
    const char *name;

    json_object_foreach (all->tags, name, version)
        reason_offer(reasons, version, arena_printf(all->arena, "the tag '%s' points to it", name));
    place_reasons_offer(j, all, NULL, reasons);
    return reasons;
}

void trial_spare_named(struct trial *t)
{
    json_t *named = NULL;

    for (unsigned i = 0; i < t->all.count; i++) {
        struct verdict *v = &t->all.list[i];
        if (v->goes && !named) {
            t->err = releases_load(t->judge, t->arena, t->package, &t->releases, &t->why);
            named = judge_named(t->judge, &t->releases);
        }
        if (t->err)
            trial_spare_in_doubt(t, v);
        trial_spare(t, v, json_string_value(json_object_get(named, v->version)));
    }
}

/* --- the latest version --- */

static struct stored_policy *policy_of(struct trial *t)
{
    if (!t->policy)
        t->policy =
            stored_policy_open(t->judge->job->worker.reader, t->arena, t->judge->rules->repo_id, NULL);
    return t->policy;
}

static struct version_verdict policy_ask(struct trial *t, const struct verdict *v, bool only_blocks)
{
    struct package_file_row *files = arena_alloc(t->arena, v->facts.own_count * sizeof *files);
    const struct stored_version asked = { .package = t->package,
                                          .version = v->version,
                                          .files = files,
                                          .file_count = v->facts.own_count,
                                          .skips_cooldown = only_blocks,
                                          .skips_pull_rules = only_blocks };

    for (unsigned i = 0; i < asked.file_count; i++)
        files[i] = (struct package_file_row){ .path = v->files[i]->path, .version = v->version };
    return stored_version_verdict(policy_of(t), &asked);
}

bool trial_is_blocked(struct trial *t, const struct verdict *v)
{
    struct version_verdict found = policy_ask(t, v, true);

    return !found.verdict.allowed || found.blocked_files > 0;
}

static bool is_rejected(struct trial *t, const struct verdict *v)
{
    return json_object_get(t->with_blocked_parts, v->facts.path) || !policy_ask(t, v, false).verdict.allowed;
}

static void blocked_parts_load(struct trial *t)
{
    if (t->with_blocked_parts || t->err != OK)
        return;
    t->err = trial_find_blocked_parts(t, policy_of(t));
    for (unsigned i = 0; t->err != OK && i < t->all.count; i++)
        trial_spare_in_doubt(t, &t->all.list[i]);
}

/* The latest of `count` versions that are sorted newest first, or NULL. `listed`: {version: not yanked}. */
static struct verdict *latest_among(struct trial *t, struct verdict *list, unsigned count,
                                    const json_t *listed,
                                    bool (*is_skipped)(struct trial *t, const struct verdict *v))
{
    const struct meta_format *rules = &t->judge->format->rules;
    struct latest_claim best = { 0 };
    struct verdict *latest = NULL;

    for (struct verdict *v = list; v < list + count; v++) {
        const struct latest_claim claim = {
            .version = v->version,
            .is_yanked = json_is_false(json_object_get(listed, v->version)),
            .is_tagged = strcmp(json_get_text(t->releases.tags, "latest"), v->version) == 0,
        };
        if (!*v->version || v->belongs_to || v->incomplete)
            continue;
        if ((!latest || latest_claim_compare(rules, &claim, &best) > 0) &&
            !(is_skipped && is_skipped(t, v))) {
            best = claim;
            latest = v;
        }
    }
    return latest;
}

/* Spares the latest version that can be downloaded. Blocks and pull rules can end, so it also spares the
 * latest version that is not blocked, and the latest of all. In a format without a version order, the newest
 * version is not special: one is spared only if it stands in for rejected ones. */
static void spare_latest(struct trial *t)
{
    json_t *listed = json_in(t->arena, json_object());

    for (unsigned i = 0; i < t->releases.count; i++) {
        const struct release *r = &t->releases.list[i];
        if (!json_is_true(json_object_get(listed, r->version)))
            json_object_set_new(listed, r->version, json_boolean(r->state != RELEASE_YANKED));
    }
    for (unsigned first = 0, end = 0; t->judge->format && first < t->all.count; first = end) {
        struct verdict *list = &t->all.list[first];
        bool any_goes = false;
        for (; end < t->all.count && strcmp(t->all.list[end].files[0]->folder, list->files[0]->folder) == 0;
             end++)
            any_goes = any_goes || t->all.list[end].goes;
        if (!any_goes)
            continue;
        blocked_parts_load(t);
        struct verdict *latest = latest_among(t, list, end - first, listed, NULL);
        struct verdict *unblocked = latest_among(t, list, end - first, listed, trial_is_blocked);
        struct verdict *usable = latest_among(t, list, end - first, listed, is_rejected);
        if (latest && t->judge->format->rules.version_compare)
            trial_spare(t, latest, "the latest version");
        if (unblocked && unblocked != latest)
            trial_spare(t, unblocked, "the latest version that is not blocked");
        if (usable && usable != latest)
            trial_spare(t, usable, "the latest version that can be downloaded");
    }
}

/* Spares the versions that clients of a suite or platform get while its newest version is blocked. */
static void spare_unblocked_by_place(struct trial *t)
{
    if (!t->judge->model->place || t->releases.count == 0)
        return;
    json_t *blocked = json_in(t->arena, json_object()), *reasons = json_in(t->arena, json_object());
    for (unsigned i = 0; i < t->all.count; i++)
        if (trial_is_blocked(t, &t->all.list[i]))
            json_object_set_new(blocked, t->all.list[i].version, json_true());
    place_reasons_offer(t->judge, &t->releases, blocked, reasons);
    for (unsigned i = 0; i < t->all.count; i++)
        trial_spare(t, &t->all.list[i], json_string_value(json_object_get(reasons, t->all.list[i].version)));
}

void trial_spare_latest(struct trial *t)
{
    spare_latest(t);
    spare_unblocked_by_place(t);
}
