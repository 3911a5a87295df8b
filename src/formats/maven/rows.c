/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/rows.c: computes maven-metadata.xml of a hosted repository from the folder's
 * rows whenever they have changed. There is no stored document in which two deploys could overwrite each
 * other, and no value depends on the clock. It works in steps, so that a folder with ten thousand
 * versions does not block other requests. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/registry/stage.h"
#include "src/formats/maven/maven.h"
#include "src/formats/maven/metadata.h"
#include "src/formats/maven/version.h"

enum { FILES_MOST = 256 };

struct rows {
    struct worker *worker;
    struct arena arena;
    struct repo_ref repo;
    const char *folder;
    const char *artifact; /* last segment of `folder`; for a snapshot, of its parent */
    bool snapshot;        /* `folder` belongs to one snapshot version */
    /* Of a snapshot: the last build that a client has finished, as "TIMESTAMP-NUMBER", or NULL; the set of
     * its kinds of files; and for each later build, the names of its files by their kinds. */
    const char *finished;
    json_t *finished_kinds, *later_builds;
    struct maven_metadata m;
    maven_give *give;
    void *arg;
};

const char *maven_plugins_path(struct arena *a, const char *folder)
{
    return arena_printf(a, ".maven/plugins/%s.xml", folder);
}

const char *maven_finished_path(struct arena *a, const char *folder)
{
    return arena_printf(a, ".maven/finished/%s.txt", folder);
}

static void rows_end(struct rows *r, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };
    struct buf b;

    buf_init(&b, MAVEN_METADATA_LIMIT);
    maven_metadata_finish(&r->m);
    if (!e && maven_metadata_empty(&r->m))
        e = fail(&text, ERR_NOT_FOUND, "nothing in '%.200s'", r->folder);
    if (!e) {
        maven_metadata_render(&r->m, &b);
        e = buf_err(&b);
    }
    r->give(e, &text, e ? NULL : b.data, e ? 0 : b.length, r->arg);
    buf_free(&b);
    arena_release(&r->arena);
    free(r);
}

/* --- a snapshot's files --- */

int maven_builds_compare(const char *a, const char *b)
{
    int order = strncmp(a, b, strlen("20260102.030405"));

    return order ? order : strverscmp(a, b);
}

static void keep_newest(struct rows *r, const struct maven_path *p, const char *updated)
{
    struct maven_metadata *m = &r->m;
    struct maven_snapshot s = { p->classifier ? p->classifier : "", p->extension, p->file_version, updated };
    struct maven_snapshot *known = NULL;

    for (unsigned i = 0; i < m->snapshot_count && !known; i++)
        if (strcmp(m->snapshots[i].classifier, s.classifier) == 0 &&
            strcmp(m->snapshots[i].extension, s.extension) == 0)
            known = &m->snapshots[i];
    if (known && (strcmp(known->updated, updated) > 0 ||
                  (strcmp(known->updated, updated) == 0 && strverscmp(known->value, s.value) >= 0)))
        return;
    s.value = arena_strdup(&r->arena, s.value);
    s.updated = arena_strdup(&r->arena, s.updated);
    if (known) {
        known->value = s.value;
        known->updated = s.updated;
    } else if (m->snapshot_count < FILES_MOST) {
        s.classifier = arena_strdup(&r->arena, s.classifier);
        s.extension = arena_strdup(&r->arena, s.extension);
        maven_metadata_add_snapshot(m, &s);
    }
}

static const char *stamp_of(struct maven_metadata *m, int64_t wall_ms)
{
    maven_metadata_updated_ms(m, wall_ms);
    return m->last_updated;
}

static void add_file(struct rows *r, struct arena *step, const struct registry_entry *e)
{
    struct maven_metadata *m = &r->m;
    struct maven_metadata row;
    struct maven_path p;
    const char *updated;

    maven_path_parse(step, arena_printf(step, "%s/%s", r->folder, e->name), &p);
    if (p.kind != MAVEN_ARTIFACT || p.checksum)
        return;
    maven_metadata_init(&row, step);
    if (p.timestamp)
        updated = arena_printf(step, "%.8s%s", p.timestamp, p.timestamp + 9);
    else
        updated = stamp_of(&row, e->modified_ms);
    maven_metadata_updated(m, updated);
    if (p.timestamp && (!m->timestamp || strcmp(p.timestamp, m->timestamp) >= 0))
        maven_metadata_add_build(m, arena_strdup(&r->arena, p.timestamp), p.build);
    keep_newest(r, &p, updated);
}

/* A deploy sends one file after the other, and may break off. So a build after the finished one waits until
 * it has the same kinds of files. True: the file waits. */
static bool file_waits(struct rows *r, struct arena *step, const char *name)
{
    struct maven_path p;

    maven_path_parse(step, arena_printf(step, "%s/%s", r->folder, name), &p);
    if (p.kind != MAVEN_ARTIFACT || p.checksum || !p.timestamp)
        return false;
    const char *build = arena_printf(step, "%s-%u", p.timestamp, p.build);
    const char *kind = arena_printf(step, "%s/%s", p.classifier ? p.classifier : "", p.extension);
    int order = maven_builds_compare(build, r->finished);
    if (order == 0)
        json_object_set_new(r->finished_kinds, kind, json_true());
    if (order <= 0)
        return false;
    if (!json_object_get(r->later_builds, build))
        json_object_set_new(r->later_builds, build, json_object());
    json_object_set_new(json_object_get(r->later_builds, build), kind, json_string(name));
    return true;
}

static void whole_builds_add(struct rows *r)
{
    const char *build, *kind;
    json_t *files, *name;

    json_object_foreach (r->later_builds, build, files) {
        size_t found = 0;
        json_object_foreach (files, kind, name)
            found += json_object_get(r->finished_kinds, kind) != NULL;
        if (found < json_object_size(r->finished_kinds))
            continue;
        json_object_foreach (files, kind, name)
            add_file(r, &r->arena, &(struct registry_entry){ .name = json_string_value(name) });
    }
}

/* --- an artifact's versions --- */

/* A folder is a version if it directly contains a file: that takes one seek. If its name begins
 * with a digit, the files can be deeper, as in registry_has_releases. */
static bool version_in(struct registry *registry, struct arena *a, const struct repo *repo,
                       const char *folder, const char *version, int64_t *ret_modified_ms)
{
    struct registry_entry *files;
    unsigned count;
    bool more;

    if (registry_list(registry, a, repo, arena_printf(a, "%s/%s", folder, version), NULL, 1, &files, &count,
                      &more) ||
        !count || (files[0].directory && !isdigit((unsigned char)*version)))
        return false;
    *ret_modified_ms = files[0].modified_ms;
    return true;
}

static void add_folder(struct rows *r, struct arena *step, const struct repo *repo,
                       const struct registry_entry *e)
{
    int64_t modified_ms;

    if (!version_in(r->worker->registry, step, repo, r->folder, e->name, &modified_ms))
        return;
    maven_metadata_add_version(&r->m, arena_strdup(&r->arena, e->name));
    maven_metadata_updated_ms(&r->m, modified_ms);
}

/* True if this repository has a release of the package, in Maven's layout or in one of Ivy's, where
 * a group's folder contains dots. */
bool maven_owns(struct registry *r, struct arena *a, const struct repo *repo, const char *package)
{
    const char *colon = strchr(package, ':'), *group;

    if (!colon)
        return false;
    group = arena_strndup(a, package, (size_t)(colon - package));
    return registry_has_releases(r, a, repo, arena_printf(a, "%s/%s", maven_slashes(a, group), colon + 1)) ||
           (strchr(group, '.') &&
            registry_has_releases(r, a, repo, arena_printf(a, "%s/%s", group, colon + 1)));
}

/* Removes plugins whose artifact was deleted. */
static void drop_plugins(struct rows *r, const struct repo *repo)
{
    struct maven_metadata *m = &r->m;
    unsigned kept = 0;

    for (unsigned i = 0; i < m->plugin_count; i++) {
        const char *folder = arena_printf(&r->arena, "%s/%s", r->folder, m->plugins[i].artifact_id);
        struct registry_entry *entries;
        unsigned count;
        bool more;
        if (!registry_list(r->worker->registry, &r->arena, repo, folder, NULL, 1, &entries, &count, &more))
            m->plugins[kept++] = m->plugins[i];
    }
    m->plugin_count = kept;
}

/* --- the folder --- */

static void name_it(struct rows *r)
{
    struct arena *a = &r->arena;
    const char *of = r->snapshot ? maven_parent(a, r->folder) : r->folder;

    if (!r->m.version_count && !r->m.snapshot_count)
        return;
    r->m.group_id = maven_dots(a, maven_parent(a, of));
    r->m.artifact_id = path_file_name(of);
    r->m.version = r->snapshot ? path_file_name(r->folder) : NULL;
}

static void on_each(const struct repo *repo, const struct registry_entry *entries, unsigned count,
                    struct arena *step, void *arg)
{
    struct rows *r = arg;

    for (unsigned i = 0; i < count; i++) {
        if (entries[i].directory && !r->snapshot)
            add_folder(r, step, repo, &entries[i]);
        else if (!entries[i].directory && r->snapshot &&
                 !(r->finished && file_waits(r, step, entries[i].name)))
            add_file(r, step, &entries[i]);
    }
}

static void on_listed(const struct repo *repo, enum err e, void *arg)
{
    struct rows *r = arg;

    (void)e; /* a missing folder has no versions */
    if (!repo) {
        rows_end(r, ERR_NOT_FOUND, NULL);
        return;
    }
    whole_builds_add(r);
    drop_plugins(r, repo);
    name_it(r);
    rows_end(r, OK, NULL);
}

static void on_plugins(enum err e, const struct why *why, const char *data, size_t size,
                       const struct digest_values *digests, void *arg)
{
    struct rows *r = arg;
    const struct repo *repo = repo_ref_get(r->worker->registry, &r->repo);

    (void)digests;
    if (!e)
        e = maven_metadata_read(&r->m, data, size, NULL);
    if (e && e != ERR_NOT_FOUND)
        rows_end(r, e, why);
    else if (!repo)
        rows_end(r, ERR_NOT_FOUND, NULL);
    else
        registry_list_all(r->worker, repo, r->folder, on_each, on_listed, r);
}

/* Without that note, every build counts. */
static void on_finished(enum err e, const struct why *why, const char *data, size_t size,
                        const struct digest_values *digests, void *arg)
{
    struct rows *r = arg;

    r->finished = e == OK ? arena_strndup(&r->arena, data, size) : NULL;
    r->finished_kinds = json_in(&r->arena, json_object());
    r->later_builds = json_in(&r->arena, json_object());
    on_plugins(ERR_NOT_FOUND, why, NULL, 0, NULL, r);
}

void maven_rows(struct worker *w, const struct repo *repo, const char *path, const char *package,
                maven_give *give, void *arg)
{
    struct rows *r = calloc(1, sizeof *r);
    struct maven_path p;

    (void)package;
    check(r != NULL);
    arena_init(&r->arena);
    r->worker = w;
    r->give = give;
    r->arg = arg;
    maven_metadata_init(&r->m, &r->arena);
    r->repo = repo_ref_of(repo);
    maven_path_parse(&r->arena, arena_strdup(&r->arena, path), &p);
    r->folder = p.folder;
    r->artifact = path_file_name(p.folder);
    r->snapshot = maven_version_is_snapshot(r->artifact);
    if (r->snapshot) {
        r->artifact = path_file_name(maven_parent(&r->arena, p.folder));
        registry_load(w, repo, maven_finished_path(&r->arena, p.folder), MAVEN_METADATA_LIMIT, on_finished,
                      r);
        return;
    }
    registry_load(w, repo, maven_plugins_path(&r->arena, p.folder), MAVEN_METADATA_LIMIT, on_plugins, r);
}

uint64_t maven_rows_generation(struct arena *a, const struct repo *repo, const char *path)
{
    struct maven_path p;

    maven_path_parse(a, arena_strdup(a, path), &p);
    return gen_get(GEN_FOLDER, gen_artifact_hash(repo->id, p.folder)) +
           gen_get(GEN_ARTIFACT, gen_artifact_hash(repo->id, maven_finished_path(a, p.folder))) +
           gen_get(GEN_ARTIFACT, gen_artifact_hash(repo->id, maven_plugins_path(a, p.folder)));
}
