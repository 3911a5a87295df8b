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
#include "pantera/registry/completion.h"
#include "pantera/registry/stage.h"
#include "src/formats/maven/maven.h"
#include "src/formats/maven/metadata.h"
#include "src/formats/maven/version.h"

enum { FILES_MOST = 256 };

struct build_rank {
    int64_t time_ms;
    const char *name; /* "TIMESTAMP-NUMBER"; "": files without a timestamp; NULL: there is no build */
};

struct rows {
    struct worker *worker;
    struct arena arena;
    struct repo_ref repo;
    const char *folder;
    const char *artifact; /* last segment of `folder`; for a snapshot, of its parent */
    bool snapshot;        /* `folder` belongs to one snapshot version */
    /* Of a snapshot: the last build that a client has finished, and when; the set of its kinds of files; and
     * for each later build, its files by their kinds. */
    struct build_rank finished;
    int64_t finished_at_ms;
    json_t *finished_kinds, *later_builds;
    struct build_rank newest, ranks[FILES_MOST]; /* of m.timestamp, and of each of m.snapshots */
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
        e = fail(&text, ERR_NOT_FOUND, "no artifacts found in '%.200s'", r->folder);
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

/* A build is as new as its timestamp says, but not newer than its arrival: a client's clock can be wrong. */
static int64_t build_time_ms(const char *timestamp, int64_t arrived_ms)
{
    int64_t stamped_ms = maven_timestamp_end_ms(timestamp);

    return stamped_ms < arrived_ms ? stamped_ms : arrived_ms;
}

static bool is_newer(struct build_rank a, struct build_rank b)
{
    if (!b.name)
        return true;
    return a.time_ms != b.time_ms ? a.time_ms > b.time_ms : strverscmp(a.name, b.name) > 0;
}

static struct build_rank rank_of(const struct rows *r, struct arena *a, const struct maven_path *p,
                                 int64_t arrived_ms)
{
    if (!p->timestamp)
        return (struct build_rank){ arrived_ms, "" };
    const char *build = arena_printf(a, "%s-%u", p->timestamp, p->build);
    if (r->finished.name && strcmp(build, r->finished.name) == 0)
        return r->finished;
    return (struct build_rank){ build_time_ms(p->timestamp, arrived_ms), build };
}

static void keep_newest(struct rows *r, const struct maven_path *p, struct build_rank rank)
{
    struct maven_metadata *m = &r->m, stamp;
    const char *classifier = p->classifier ? p->classifier : "";
    unsigned i = 0;

    while (i < m->snapshot_count && (strcmp(m->snapshots[i].classifier, classifier) != 0 ||
                                     strcmp(m->snapshots[i].extension, p->extension) != 0))
        i++;
    if (i == FILES_MOST || !is_newer(rank, r->ranks[i]))
        return;
    if (i == m->snapshot_count)
        maven_metadata_add_snapshot(
            m, &(struct maven_snapshot){ .classifier = arena_strdup(&r->arena, classifier),
                                         .extension = arena_strdup(&r->arena, p->extension) });
    r->ranks[i] = (struct build_rank){ rank.time_ms, arena_strdup(&r->arena, rank.name) };
    m->snapshots[i].value = arena_strdup(&r->arena, p->file_version);
    if (p->timestamp) {
        m->snapshots[i].updated = arena_printf(&r->arena, "%.8s%s", p->timestamp, p->timestamp + 9);
        return;
    }
    maven_metadata_init(&stamp, &r->arena);
    maven_metadata_updated_ms(&stamp, rank.time_ms);
    m->snapshots[i].updated = arena_strdup(&r->arena, stamp.last_updated);
}

static void file_offer(struct rows *r, const struct maven_path *p, struct build_rank rank)
{
    if (p->timestamp && is_newer(rank, r->newest)) {
        r->newest = (struct build_rank){ rank.time_ms, arena_strdup(&r->arena, rank.name) };
        r->m.timestamp = arena_strdup(&r->arena, p->timestamp);
        r->m.build = p->build;
    }
    keep_newest(r, p, rank);
}

/* A build that is newer than the finished one waits for whole_builds_add. */
static void add_file(struct rows *r, struct arena *step, const char *path, int64_t arrived_ms)
{
    struct maven_path p;

    maven_path_parse(step, path, &p);
    if (p.kind != MAVEN_ARTIFACT || p.checksum)
        return;
    struct build_rank rank = rank_of(r, step, &p, arrived_ms);
    const char *kind = arena_printf(step, "%s/%s", p.classifier ? p.classifier : "", p.extension);
    if (r->finished.name && strcmp(rank.name, r->finished.name) == 0)
        json_object_set_new(r->finished_kinds, kind, json_true());
    if (!r->finished.name || !p.timestamp || !is_newer(rank, r->finished)) {
        file_offer(r, &p, rank);
        return;
    }
    if (!json_object_get(r->later_builds, rank.name))
        json_object_set_new(r->later_builds, rank.name, json_object());
    json_object_set_new(json_object_get(r->later_builds, rank.name), kind,
                        json_pack("{s:s, s:I}", "path", path, "arrived_ms", (json_int_t)arrived_ms));
}

static int64_t arrival_of(const json_t *file)
{
    return json_integer_value(json_object_get(file, "arrived_ms"));
}

/* A script may send no metadata. Its build replaces the finished one once it has the same kinds of files,
 * if these arrived afterwards. */
static void whole_builds_add(struct rows *r)
{
    const char *build, *kind;
    json_t *files, *file;
    struct maven_path p;

    json_object_foreach (r->later_builds, build, files) {
        size_t found = 0;
        json_object_foreach (files, kind, file)
            found += json_object_get(r->finished_kinds, kind) && arrival_of(file) >= r->finished_at_ms;
        if (found < json_object_size(r->finished_kinds))
            continue;
        json_object_foreach (files, kind, file) {
            maven_path_parse(&r->arena, json_get_text(file, "path"), &p);
            file_offer(r, &p, rank_of(r, &r->arena, &p, arrival_of(file)));
        }
    }
    for (unsigned i = 0; i < r->m.snapshot_count; i++)
        maven_metadata_updated(&r->m, r->m.snapshots[i].updated);
}

/* --- an artifact's versions --- */

/* A folder is a version if it directly contains a file: that takes one seek. If its name begins
 * with a digit, the files can be deeper, as in registry_has_releases. */
static void add_folder(struct rows *r, struct arena *step, const struct repo *repo, const char *version,
                       bool has_open_uploads)
{
    const char *folder = arena_printf(step, "%s/%s", r->folder, version);
    struct registry_entry *first;
    unsigned count;
    bool more;

    if (registry_list(r->worker->registry, step, repo, folder, NULL, 1, &first, &count, &more) != OK ||
        !count || (first->directory && !isdigit((unsigned char)*version)))
        return;
    bool is_doubtful = has_open_uploads || first->hidden; /* a checksum can come before its file */
    if (is_doubtful && !registry_folder_has_complete_release(r->worker->registry, repo, folder))
        return;
    maven_metadata_add_version(&r->m, arena_strdup(&r->arena, version));
    maven_metadata_updated_ms(&r->m, first->modified_ms);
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
    struct registry *registry = r->worker->registry;
    bool has_open_uploads = registry_folder_has_open_uploads(registry, repo, r->folder);

    for (unsigned i = 0; i < count; i++) {
        if (entries[i].directory && !r->snapshot)
            add_folder(r, step, repo, entries[i].name, has_open_uploads);
        if (entries[i].directory || !r->snapshot)
            continue;
        const char *path = arena_printf(step, "%s/%s", r->folder, entries[i].name);
        if (!has_open_uploads || registry_release_is_complete(registry, repo, path))
            add_file(r, step, path, entries[i].modified_ms);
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

/* Without that note, every complete build counts. */
static void on_finished(enum err e, const struct why *why, const char *data, size_t size,
                        const struct digest_values *digests, void *arg)
{
    struct rows *r = arg;
    struct registry *registry = r->worker->registry;
    const struct repo *repo = repo_ref_get(registry, &r->repo);
    struct registry_stat note;

    if (e == OK && repo &&
        registry_stat(registry, &r->arena, repo, maven_finished_path(&r->arena, r->folder), &note) == OK) {
        r->finished.name = arena_strndup(&r->arena, data, size);
        r->finished.time_ms = build_time_ms(r->finished.name, note.modified_ms);
        r->finished_at_ms = note.modified_ms;
    }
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
