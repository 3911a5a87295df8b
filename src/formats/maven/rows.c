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
    const char *name; /* as file_version; "": files without a timestamp; NULL: there is no build */
};

struct rows {
    struct worker *worker;
    struct arena arena;
    struct repo_ref repo;
    const char *folder;
    const char *artifact;                        /* last segment of `folder`; for a snapshot, of its parent */
    bool snapshot;                               /* `folder` belongs to one snapshot version */
    struct build_rank listed;                    /* of the build whose files are being listed */
    struct build_rank newest, ranks[FILES_MOST]; /* of m.timestamp, and of each of m.snapshots */
    struct maven_metadata m;
    maven_give *give;
    void *arg;
};

const char *maven_plugins_path(struct arena *a, const char *folder)
{
    return arena_printf(a, ".maven/plugins/%s.xml", folder);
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

static bool is_newer(struct build_rank a, struct build_rank b)
{
    if (!b.name)
        return true;
    return a.time_ms != b.time_ms ? a.time_ms > b.time_ms : strverscmp(a.name, b.name) > 0;
}

/* A build is as new as its timestamp says, but not newer than its arrival: a client's clock can be wrong. Its
 * files share one rank, so that overlapping deploys are not mixed. Retention orders builds the same way. */
static struct build_rank rank_of(struct rows *r, struct arena *step, const struct repo *repo,
                                 const struct maven_path *p)
{
    if (r->listed.name && strcmp(r->listed.name, p->file_version) == 0)
        return r->listed;
    const char *prefix = arena_printf(step, "%s/%s-%s", p->folder, p->artifact, p->file_version);
    int64_t arrived_ms = registry_build_arrival_ms(r->worker->registry, repo, prefix);
    int64_t stamped_ms = maven_timestamp_end_ms(p->timestamp);
    r->listed.time_ms = stamped_ms < arrived_ms ? stamped_ms : arrived_ms;
    r->listed.name = arena_strdup(&r->arena, p->file_version);
    return r->listed;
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
    r->ranks[i] = rank;
    m->snapshots[i].value = arena_strdup(&r->arena, p->file_version);
    if (p->timestamp) {
        m->snapshots[i].updated = arena_printf(&r->arena, "%.8s%s", p->timestamp, p->timestamp + 9);
        return;
    }
    maven_metadata_init(&stamp, &r->arena);
    maven_metadata_updated_ms(&stamp, rank.time_ms);
    m->snapshots[i].updated = arena_strdup(&r->arena, stamp.last_updated);
}

static void add_file(struct rows *r, struct arena *step, const struct repo *repo, const char *path,
                     int64_t modified_ms)
{
    struct maven_path p;

    maven_path_parse(step, path, &p);
    if (p.kind != MAVEN_ARTIFACT || p.checksum)
        return;
    struct build_rank rank =
        p.timestamp ? rank_of(r, step, repo, &p) : (struct build_rank){ modified_ms, "" };
    if (p.timestamp && is_newer(rank, r->newest)) {
        r->newest = rank;
        r->m.timestamp = arena_strdup(&r->arena, p.timestamp);
        r->m.build = p.build;
    }
    keep_newest(r, &p, rank);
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
            add_file(r, step, repo, path, entries[i].modified_ms);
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
    for (unsigned i = 0; i < r->m.snapshot_count; i++)
        maven_metadata_updated(&r->m, r->m.snapshots[i].updated);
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
        registry_list_all(w, repo, r->folder, on_each, on_listed, r);
        return;
    }
    registry_load(w, repo, maven_plugins_path(&r->arena, p.folder), MAVEN_METADATA_LIMIT, on_plugins, r);
}

uint64_t maven_rows_generation(struct arena *a, const struct repo *repo, const char *path)
{
    struct maven_path p;

    maven_path_parse(a, arena_strdup(a, path), &p);
    return gen_get(GEN_FOLDER, gen_artifact_hash(repo->id, p.folder)) +
           gen_get(GEN_ARTIFACT, gen_artifact_hash(repo->id, maven_plugins_path(a, p.folder)));
}
