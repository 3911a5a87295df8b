/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a rule with `folders` treat each matching folder as one version (trial.h).
 *
 * The files of a folder belong to different packages, which are evaluated one after the other. So the judge
 * ranks a folder and its siblings when it first meets one of their files, before it has deleted any of
 * them.
 *
 * ranks.c sorts verdicts, so a folder is ranked as a verdict whose `version` is the folder's path. If the
 * newest folder has blocked files, an older one with fewer of them is kept as its *stand-in*. */
#include <limits.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/verdict.h"
#include "src/jobs/retention/trial.h"

struct folder_index {  /* of one rule, in the judge's arena */
    json_t *parents;   /* {path: true}: their folders are ranked */
    json_t *positions; /* {path: its position in `list`} */
    json_t *stand_ins; /* {path: true}: they stay because newer folders have blocked files */
    struct retention_folder **list;
    unsigned count;
};

static bool keeps_its_folder(struct arena *a, const struct retention *rules, unsigned rule,
                             const struct retention_file *file)
{
    const struct retention_facts facts = retention_file_facts(a, rules->type, file);

    return retention_is_excepted(&rules->rules[rule], &facts) || retention_protector(rules, &facts);
}

static struct verdict folder_read(const struct judge *j, unsigned rule, const char *path)
{
    struct verdict folder = { .version = path, .series = "" };
    struct arena a;
    unsigned count;

    arena_init(&a);
    const struct retention_file *files = retention_below(j->job->worker.reader, &a, j->rules, path, &count);
    for (unsigned i = 0; i < count; i++) {
        verdict_dates_add(&folder, &files[i]);
        folder.spared = folder.spared || keeps_its_folder(&a, j->rules, rule, &files[i]);
    }
    folder.counts_for[rule] = count > 0 && !folder.spared;
    arena_release(&a);
    return folder;
}

static void index_add(struct arena *a, struct folder_index *index, const struct verdict *ranked)
{
    struct retention_folder *folder = arena_alloc(a, sizeof *folder);

    folder->facts = ranked->facts;
    folder->facts.path = arena_strdup(a, ranked->version);
    folder->is_excepted = ranked->spared;
    json_object_set_new_nocheck(index->positions, folder->facts.path, json_integer(index->count));
    index->list = (struct retention_folder **)arena_grow(a, (void *)index->list, index->count,
                                                         sizeof(struct retention_folder *));
    index->list[index->count++] = folder;
}

static unsigned blocked_files_count(const struct judge *j, const char *folder)
{
    struct meta_reader *reader = j->job->worker.reader;
    unsigned count, blocked = 0;
    struct arena a;

    arena_init(&a);
    struct stored_policy *policy = stored_policy_open(reader, &a, j->rules->repo_id, NULL);
    const struct retention_file *files = retention_below(reader, &a, j->rules, folder, &count);
    for (unsigned i = 0; i < count; i++) {
        const struct package_file_row file = { .path = files[i].path, .version = files[i].version };
        blocked += !stored_file_verdict(policy, files[i].package, &file).allowed;
    }
    arena_release(&a);
    return blocked;
}

/* Finds the newest folder with the fewest blocked files, because one file can be blocked in all of them. */
static void stand_in_find(const struct judge *j, struct folder_index *index, const struct verdicts *ranked)
{
    unsigned fewest = UINT_MAX, best = 0;

    for (unsigned i = 0; fewest > 0 && i < ranked->count && ranked->list[i].facts.own_count > 0; i++) {
        unsigned blocked = blocked_files_count(j, ranked->list[i].version);
        if (blocked < fewest) {
            fewest = blocked;
            best = i;
        }
    }
    if (best > 0)
        json_object_set_new_nocheck(index->stand_ins, ranked->list[best].version, json_true());
}

static void siblings_rank(struct judge *j, unsigned rule, const char *parent)
{
    struct verdicts all = { 0 };
    const char *path = NULL;
    struct arena a;

    arena_init(&a);
    while ((path = retention_next_folder(j->job->worker.reader, &a, j->rules, parent, path))) {
        if (!retention_folder_of(&a, &j->rules->rules[rule], arena_printf(&a, "%s/", path)))
            continue;
        all.list = arena_grow(&a, all.list, all.count, sizeof *all.list);
        all.list[all.count++] = folder_read(j, rule, path);
    }
    if (all.count > 0)
        rank_versions(&j->arena, j->rules, &all);
    for (unsigned i = 0; i < all.count; i++)
        index_add(&j->arena, &j->folders[rule], &all.list[i]);
    stand_in_find(j, &j->folders[rule], &all);
    arena_release(&a);
}

/* NULL: the folder is newer than the ranking. */
static struct retention_folder *folder_get(struct judge *j, struct arena *a, unsigned rule, const char *path)
{
    const char *parent = arena_strndup(a, path, (size_t)(path_file_name(path) - path));

    if (!j->folders)
        j->folders = arena_alloc(&j->arena, j->rules->count * sizeof *j->folders);
    struct folder_index *index = &j->folders[rule];
    if (!index->parents) {
        index->parents = json_in(&j->arena, json_object());
        index->stand_ins = json_in(&j->arena, json_object());
        index->positions = json_in(&j->arena, json_object());
    }
    if (!json_object_get(index->parents, parent)) {
        json_object_set_new_nocheck(index->parents, parent, json_true());
        siblings_rank(j, rule, parent);
    }
    const json_t *position = json_object_get(index->positions, path);
    return position ? index->list[json_integer_value(position)] : NULL;
}

static bool is_inside(const struct verdict *v, const char *folder)
{
    size_t length = strlen(folder);

    for (unsigned i = 0; i < v->file_count; i++)
        if (strncmp(v->files[i]->path, folder, length) != 0 || v->files[i]->path[length] != '/')
            return false;
    return true;
}

void trial_find_folders(struct trial *t, struct verdict *v)
{
    const struct retention *rules = t->judge->rules;

    v->facts.folders = (const struct retention_folder **)arena_alloc(
        t->arena, (rules->count + 1) * sizeof(struct retention_folder *));
    for (unsigned k = 0; k < rules->count; k++) {
        const char *path = retention_folder_of(t->arena, &rules->rules[k], v->facts.path);
        const struct retention_folder *folder = path ? folder_get(t->judge, t->arena, k, path) : NULL;
        /* A file that has arrived since the ranking stays. */
        if (folder && is_inside(v, path) && v->facts.changed_ms <= folder->facts.changed_ms)
            v->facts.folders[k] = folder;
    }
}

void trial_spare_usable_folder(struct trial *t, struct verdict *v)
{
    for (unsigned k = 0; k < t->judge->rules->count; k++) {
        const struct retention_folder *folder = v->facts.folders[k];
        if (folder && json_object_get(t->judge->folders[k].stand_ins, folder->facts.path))
            trial_spare(t, v, "all newer folders have blocked files");
    }
}
