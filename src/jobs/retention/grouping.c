/* SPDX-License-Identifier: Apache-2.0 */
/* Groups the files of a package into versions and builds, and gathers their facts (trial.h).
 *
 * A version's *own* files are the rows that name it, and they come first in `files`. The rest are deleted
 * with it: files that the server derived from it, and files without a version in its folder. A *companion*
 * accompanies another file, as a signature does. A *build* is one upload of a Maven snapshot or the like.
 * A file's *role* is what its format reads from its path (struct file_identity). */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/completion.h"
#include "src/jobs/retention/trial.h"

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static void activity_add(struct retention_facts *facts, const struct retention_file *f)
{
    facts->changed_ms = later(facts->changed_ms, f->changed_ms);
    facts->original_ms = later(facts->original_ms, f->original_ms ? f->original_ms : f->changed_ms);
    facts->downloaded_ms = later(facts->downloaded_ms, f->downloaded_ms);
}

static void publication_set(struct verdict *v, const struct retention_file *file)
{
    v->dates[DATE_PUBLISHED] = file->created_ms;
    v->is_undated = file->is_undated;
}

void verdict_dates_add(struct verdict *v, const struct retention_file *own_file)
{
    int64_t changed_ms = own_file->original_ms ? own_file->original_ms : own_file->order_ms;

    if (v->facts.own_count++ == 0 || own_file->created_ms < v->dates[DATE_PUBLISHED])
        publication_set(v, own_file);
    v->dates[DATE_COMPLETED] = later(v->dates[DATE_COMPLETED], own_file->created_ms);
    v->dates[DATE_CHANGED] = later(v->dates[DATE_CHANGED], changed_ms);
    v->dates[DATE_ARRIVED] = later(v->dates[DATE_ARRIVED], own_file->order_ms);
    activity_add(&v->facts, own_file);
}

static struct verdict *verdict_add(struct trial *t, const struct retention_file *first, const char *build)
{
    t->all.list = arena_grow(t->arena, t->all.list, t->all.count, sizeof *t->all.list);
    struct verdict *v = &t->all.list[t->all.count++];
    *v = (struct verdict){ .package = t->package,
                           .version = first->version,
                           .build = build,
                           .series = first->folder,
                           .facts = retention_file_facts(t->arena, t->judge->rules->type, first),
                           .serial = t->serial };
    v->facts.newer = arena_alloc(t->arena, (t->judge->rules->count + 1) * sizeof *v->facts.newer);
    return v;
}

static void file_add(struct trial *t, struct verdict *v, const struct retention_file *f)
{
    v->files = arena_grow(t->arena, v->files, v->file_count, sizeof(const struct retention_file *));
    v->files[v->file_count++] = f;
    v->bytes += f->size;
    v->facts.files = v->files;
    v->facts.file_count = v->file_count;
    activity_add(&v->facts, f);
}

static void own_file_add(struct trial *t, struct verdict *v, const struct retention_file *f)
{
    const struct retention *rules = t->judge->rules;

    if (v->facts.own_count == 0 || v->incomplete)
        v->incomplete =
            !release_is_complete(t->judge->job->worker.reader, rules->repo_id, rules->type, f->path);
    file_add(t, v, f);
    verdict_dates_add(v, f);
    if (strcmp(f->path, v->facts.path) < 0)
        v->facts.path = f->path;
}

/* A version is a companion if it has no other files than companions.
 * If clients see a version only once a certain file exists, such as Conan's manifest, the version was
 * published with that file. */
static void roles_apply(struct trial *t, struct verdict *v)
{
    bool companion = true;

    for (unsigned i = 0; i < v->facts.own_count; i++) {
        struct file_identity role = judge_role_of(t->judge, t->arena, v->files[i]->path);
        unsigned count = 0;
        const struct retention_file *derived = role.derived
                                                   ? retention_below(t->judge->job->worker.reader, t->arena,
                                                                     t->judge->rules, role.derived, &count)
                                                   : NULL;
        for (unsigned k = 0; k < count; k++)
            file_add(t, v, &derived[k]);
        if (role.completed_by && strcmp(role.completed_by, v->files[i]->path) == 0)
            publication_set(v, v->files[i]);
        companion = companion && role.belongs_to && judge_belongs_to(t->judge, t->arena, v->files[i]->path);
        v->belongs_to = companion ? role.belongs_to : NULL;
    }
}

/* A row can lack the version that its folder names. Such a file counts for that version and goes with it. */
static void folder_join(struct trial *t, struct verdict *v)
{
    const struct judge *j = t->judge;
    const char *folder = judge_role_of(j, t->arena, v->files[0]->path).folder;
    unsigned count = 0;

    if (!folder || (!*v->version && !retention_rule_for(j->rules, &v->facts, j->now_ms)))
        return;
    const struct retention_file *files =
        retention_below(j->job->worker.reader, t->arena, j->rules, folder, &count);
    for (unsigned i = 0; i < count; i++) {
        const char *its_folder = judge_role_of(j, t->arena, files[i].path).folder;
        if (!its_folder || strcmp(its_folder, folder) != 0)
            continue;
        if (*v->version && !*files[i].version)
            file_add(t, v, &files[i]);
        else if (!*v->version && *files[i].version)
            v->belongs_to = files[i].path;
    }
}

/* A rule counts only the versions that it could delete, so that test builds and releases do not displace each
 * other. */
static void counting_rules_find(const struct retention *rules, struct verdict *v)
{
    if (v->belongs_to || v->incomplete || retention_protector(rules, &v->facts))
        return;
    for (unsigned k = 0; k < rules->count; k++)
        v->counts_for[k] =
            rules->rules[k].keep_versions && retention_rule_matches(&rules->rules[k], &v->facts);
}

void trial_collect_versions(struct trial *t)
{
    unsigned count;
    const struct retention_file *files =
        retention_files(t->judge->job->worker.reader, t->arena, t->judge->rules, t->package, &count);
    struct verdict *v = NULL;

    for (unsigned i = 0; i < count; i++) {
        if (!v || strcmp(files[i].version, v->version) != 0 ||
            strcmp(files[i].folder, v->files[0]->folder) != 0)
            v = verdict_add(t, &files[i], NULL);
        own_file_add(t, v, &files[i]);
    }
    for (unsigned i = 0; i < t->all.count; i++) {
        roles_apply(t, &t->all.list[i]);
        folder_join(t, &t->all.list[i]);
        counting_rules_find(t->judge->rules, &t->all.list[i]);
    }
}

/* Adds a verdict for each build of the version. `version` is a copy, because the list moves as it grows. */
void trial_collect_builds(struct trial *t, struct verdict version)
{
    const struct judge *j = t->judge;
    json_t *places = json_in(t->arena, json_object());
    unsigned first = t->all.count;

    for (unsigned i = 0; i < version.facts.own_count; i++) {
        const struct file_identity role = judge_role_of(t->judge, t->arena, version.files[i]->path);
        const char *build = role.build;
        if (!build)
            continue;
        if (!json_object_get(places, build)) {
            json_object_set_new_nocheck(places, build, json_integer(t->all.count));
            verdict_add(t, version.files[i], build);
        }
        struct verdict *v = &t->all.list[json_integer_value(json_object_get(places, build))];
        own_file_add(t, v, version.files[i]);
        v->arrived_ms = build_arrival_ms(j->job->worker.reader, j->rules->repo_id, role.release_prefix);
        v->built_ms = role.built_ms < v->arrived_ms ? role.built_ms : v->arrived_ms;
    }
    for (unsigned i = first; i < t->all.count; i++)
        counting_rules_find(j->rules, &t->all.list[i]);
}
