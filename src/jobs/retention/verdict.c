/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which versions of a package retention deletes (verdict.h). The rules select by age, use and
 * count, so this file also spares the selected versions that clients still need. The steps of
 * trial_evaluate:
 *
 *   1. Group the package's files into versions (grouping.c), and count the newer ones of each (ranks.c).
 *   2. Apply the rules, which set `goes` on the versions to delete.
 *   3. Spare the latest version, the newest of each suite or platform, and those with a tag or an alias.
 *   4. Spare versions that workloads use, or that other packages need, such as parent POMs.
 *   5. Evaluate the builds of each version that stays, such as those of a Maven snapshot.
 *
 * A judge has the state of a run over one repository, a trial that of one package, and a verdict the
 * result for one version or build. A companion is a file that accompanies another, such as a signature. */
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/manifest.h"
#include "src/jobs/retention/trial.h"

/* --- rules, and what they must spare --- */

void trial_spare(struct trial *t, struct verdict *v, const char *reason)
{
    if (!v->goes || !reason)
        return;
    v->goes = false;
    v->spared = true;
    v->reason = reason;
    t->all.waiting = true;
}

void trial_spare_in_doubt(struct trial *t, struct verdict *v)
{
    trial_spare(
        t, v,
        "this version may be in use: Pantera cannot read a file that might refer to it; see the job's "
        "message");
}

static void rules_apply(struct trial *t, struct verdict *v)
{
    const struct judge *j = t->judge;
    const struct retention_rule *rule = retention_rule_for(j->rules, &v->facts, j->now_ms);

    v->goes = rule != NULL;
    if (rule) {
        v->reason = retention_reason(t->arena, rule);
        return;
    }
    v->reason = retention_reprieve(t->arena, j->rules, &v->facts, j->now_ms);
    v->spared = v->reason != NULL;
    if (!v->spared)
        v->reason = retention_objection(t->arena, j->rules, &v->facts, j->now_ms);
}

/* Call it for the newest version or build first. `taken` has the names of the newer ones. */
static void spare_by_role(struct trial *t, struct verdict *v, json_t *taken)
{
    struct artifact_row row;

    for (unsigned i = 0; i < v->facts.own_count; i++) {
        struct file_identity role = judge_role_of(t->judge, t->arena, v->files[i]->path);
        if (!role.alias || v->incomplete || (role.build && !v->build))
            continue;
        const char *key = arena_printf(t->arena, "%s\n%s", v->files[0]->folder, role.alias);
        if (json_object_get(taken, key) ||
            (role.alias_needs && !judge_file_get(t->judge, t->arena, role.alias_needs, &row)))
            continue;
        json_object_set_new(taken, key, json_true());
        trial_spare(t, v, role.alias);
    }
}

static void spare_by_parts(struct trial *t)
{
    const struct judge *j = t->judge;

    if (!judge_has_parts(j) || t->err != OK)
        return;
    t->err = parts_downloads_add(t->judge, t->package, &t->all, &t->why);
    for (unsigned i = 0; i < t->all.count; i++) {
        struct verdict *v = &t->all.list[i];
        if (t->err != OK)
            trial_spare_in_doubt(t, v);
        else if (v->goes)
            rules_apply(t, v);
    }
}

/* If the file that a companion belongs to is a part of versions, parts.c deletes the two together. */
static void spare_companion(struct trial *t, struct verdict *v)
{
    struct artifact_row whole;

    if (!v->belongs_to || !judge_file_get(t->judge, t->arena, v->belongs_to, &whole))
        return;
    const char *reason =
        arena_printf(t->arena, "it belongs to %s, and is deleted with it",
                     *t->judge->rules->folder ? image_path_to_name(t->arena, v->belongs_to) : v->belongs_to);
    if (*t->judge->rules->folder) {
        v->goes = false;
        v->spared = true;
        v->reason = reason;
    } else if (v->goes && !judge_deletes(t->judge, whole.name, v->belongs_to)) {
        trial_spare(t, v, reason);
    }
}

static void spare_needed(struct trial *t, struct verdict *v)
{
    const char *reason = NULL;

    for (unsigned i = 0; v->goes && i < v->facts.own_count; i++)
        trial_spare(t, v, judge_need(t->judge, t->arena, v->files[i]->path));
    if (t->alone || !v->goes || !t->judge->model->linking)
        return;
    if (!t->err)
        t->err = links_need(t->judge, t->arena, v, &reason, &t->why);
    if (t->err)
        trial_spare_in_doubt(t, v);
    trial_spare(t, v, reason);
}

/* --- builds --- */

/* A timestamp comes from the client, so it cannot prove that the last upload is an old build. */
static void spare_last_arrival(struct trial *t, const struct verdicts *builds)
{
    struct verdict *last = NULL;

    for (unsigned i = 0; i < builds->count; i++) {
        struct verdict *v = &builds->list[i];
        if (!v->incomplete && (!last || v->arrived_ms > last->arrived_ms))
            last = v;
    }
    if (last)
        trial_spare(t, last, "the build that was uploaded last");
}

/* The rules judge the builds of a version that stays as they judge the versions of a package. */
static void builds_evaluate(struct trial *t, unsigned version)
{
    unsigned first = t->all.count;

    trial_collect_builds(t, t->all.list[version]);
    if (t->all.count == first)
        return;
    json_t *taken = json_in(t->arena, json_object());
    bool all_blocked = true;
    struct verdicts builds = { .list = t->all.list + first, .count = t->all.count - first };
    rank_builds(t->judge->rules, &builds);
    for (unsigned i = first; i < t->all.count; i++) {
        struct verdict *v = &t->all.list[i];
        rules_apply(t, v);
        spare_by_role(t, v, taken);
        spare_needed(t, v);
        if (all_blocked && !v->incomplete && !trial_is_blocked(t, v)) {
            trial_spare(t, v, "the newest build that is not blocked");
            all_blocked = false;
        }
    }
    spare_last_arrival(t, &builds);
}

/* --- entrances --- */

/* The many small queries share a transaction, unless the format has to wait for a manifest in between. */
static void versions_collect(struct trial *t)
{
    struct meta_reader *reader = t->judge->job->worker.reader;
    const struct format *format = t->judge->format;

    meta_reader_share(reader, !format || !format->needs);
    t->serial = retention_serial(reader);
    trial_collect_versions(t);
    meta_reader_share(reader, false);
}

void trial_evaluate(struct trial *t)
{
    json_t *taken = json_in(t->arena, json_object());

    versions_collect(t);
    unsigned versions = t->all.count;
    if (!versions)
        return;
    rank_versions(t->arena, t->judge->rules, &t->all);
    for (unsigned i = 0; i < versions; i++) {
        trial_find_folders(t, &t->all.list[i]);
        rules_apply(t, &t->all.list[i]);
        trial_spare_usable_folder(t, &t->all.list[i]);
        spare_by_role(t, &t->all.list[i], taken);
    }
    if (!t->reads_nothing) {
        trial_spare_named(t);
        spare_by_parts(t);
        trial_spare_latest(t);
    }
    for (unsigned i = 0; i < versions; i++) {
        spare_companion(t, &t->all.list[i]);
        spare_needed(t, &t->all.list[i]);
    }
    for (unsigned i = 0; i < versions; i++)
        if (!t->all.list[i].goes)
            builds_evaluate(t, i);
}

enum err verdicts_of(struct judge *j, struct arena *a, const char *package, struct verdicts *ret,
                     struct why *why)
{
    struct trial t = { .judge = j, .arena = a, .package = package };

    trial_evaluate(&t);
    *ret = t.all;
    return t.err ? fail(why, t.err, "%s", why_text(&t.why, t.err)) : OK;
}

bool judge_deletes(struct judge *j, const char *package, const char *path)
{
    json_t *doomed = json_object_get(j->doomed, package);
    struct arena a;

    if (doomed)
        return json_object_get(doomed, path) != NULL;
    /* The empty set is there before the trial, so a trial that asks about its own package ends. */
    json_object_set_new_nocheck(j->doomed, package, doomed = json_object());
    arena_init(&a);
    struct trial t = { .judge = j, .arena = &a, .package = package, .alone = true };
    trial_evaluate(&t);
    for (unsigned i = 0; i < t.all.count; i++)
        for (unsigned k = 0; t.all.list[i].goes && k < t.all.list[i].file_count; k++)
            json_object_set_new_nocheck(doomed, t.all.list[i].files[k]->path, json_true());
    arena_release(&a);
    return json_object_get(doomed, path) != NULL;
}

static const char *arrival_key(struct arena *a, const char *package, const struct retention_file *file)
{
    return arena_printf(a, "%s\n%s\n%s", package, file->folder, file->version);
}

static void arrival_note(const char *package, const struct retention_file *file, void *judge)
{
    struct judge *j = judge;

    json_object_set_new_nocheck(j->arrivals, arrival_key(&j->arena, package, file),
                                json_integer(file->serial));
}

/* Returns false if a file of the version was added or changed since the verdict. The verdict on a build
 * ignores added files, because a new build is no reason to keep an old one. */
bool verdict_holds(struct judge *j, const struct verdict *v)
{
    int64_t serial = retention_serial(j->job->worker.reader);
    struct arena a;

    if (serial != j->arrivals_serial)
        retention_arrivals(j->job->worker.reader, j->rules, j->arrivals_serial, arrival_note, j);
    j->arrivals_serial = serial;
    arena_init(&a);
    const json_t *arrival = json_object_get(j->arrivals, arrival_key(&a, v->package, v->files[0]));
    bool holds = v->build || json_integer_value(arrival) <= v->serial;
    for (unsigned i = 0; holds && i < v->file_count; i++)
        holds = !retention_file_has_changed(j->job->worker.reader, j->rules->repo_id, v->files[i]);
    arena_release(&a);
    return holds;
}
