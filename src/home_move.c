/* SPDX-License-Identifier: Apache-2.0 */
/* A storage location inside a single node's data folder moves with that folder.
 *
 * The file HOME_FILE says where the folder was at the last start. If that has changed, each location in the
 * old folder gets the same place in the new one, by an ordinary alias.put. So the metadata always has usable
 * paths, and no other code needs to know about moves. The file is written last, and the next start repeats
 * an interrupted move.
 *
 * Locations of a cluster never move, because all nodes share their paths. */
#include "src/home_move.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/local_path.h"
#include "pantera/base/log.h"
#include "pantera/cluster/folder_copy.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/meta/repositories/storage_key.h"
#include "pantera/meta/repositories/store_objects.h"
#include "src/home_objects.h"
#include "src/process.h"

#define HOME_FILE "home.json"

enum { CURRENT_WAIT_MS = 120000, CURRENT_POLL_US = 2000 };

struct home {
    const char *name; /* as in meta.home, so it can be relative or a link; NULL: unknown */
    const char *real;
    bool is_guess;
};

struct location {
    const char *store, *path;
    struct alias_row row;
    json_t *config;
};

struct move {
    const struct config *config;
    struct cluster *cluster;
    struct meta_reader *reader;
    struct arena *arena;
    struct home from, to;
    struct location *locations; /* all that are folders */
    unsigned location_count;
};

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static struct home home_at(struct arena *a, const char *name)
{
    return (struct home){ .name = name, .real = local_path_resolve(a, name) };
}

/* --- the file --- */

static struct home home_file_read(struct arena *a, const char *folder)
{
    const json_t *file = json_in(a, json_load_file(local_path_join(a, folder, HOME_FILE), 0, NULL));
    struct home home = { .name = json_string_at(file, "name"), .real = json_string_at(file, "real") };

    return home.name && home.real ? home : (struct home){ 0 };
}

/* A full disk must not prevent a start, so a failure is only logged. The next start tries again. */
static void home_file_write(struct arena *a, struct home home)
{
    const char *path = local_path_join(a, home.name, HOME_FILE), *fresh = arena_printf(a, "%s.new", path);
    const char *text = json_text(a, json_pack("{s:s, s:s}", "name", home.name, "real", home.real));
    int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0 || dprintf(fd, "%s\n", text) < 0 || fsync(fd) != 0 || rename(fresh, path) != 0)
        log_warn("main", "cannot write '%s': %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
}

/* --- a folder without the file, from a release before 0.8.0 --- */

/* Returns D if the location's path is D/REST, and REST in the present data folder has some of its objects.
 * Keys are random, so the objects must have been copied from D. */
static const char *old_home_by_objects(const struct move *m, const struct location *l)
{
    struct arena *a = m->arena;
    char *folder = arena_strdup(a, l->path);

    for (;;) {
        const char *rest = local_path_below(a, l->path, folder);
        if (rest && home_objects_any(m->reader, l->store, local_path_join(a, m->to.name, rest)))
            return folder;
        char *slash = strrchr(folder, '/');
        if (!slash || slash == folder)
            return NULL;
        *slash = '\0';
    }
}

/* Returns D if the location is still the empty D/blobs that the first start has made. */
static const char *old_home_by_default(const struct move *m, const struct location *l)
{
    const char *slash = strrchr(l->path, '/');
    bool is_unchanged = strcmp(l->store, DEFAULT_STORAGE) == 0 && l->row.created_ms == l->row.updated_ms;

    if (!is_unchanged || m->config->storage || !slash || strcmp(slash, "/blobs") != 0 ||
        store_has_objects(m->reader, l->store))
        return NULL;
    return arena_strndup(m->arena, l->path, (size_t)(slash - l->path));
}

static struct home old_home_find(const struct move *m)
{
    const struct location *end = m->locations + m->location_count;

    for (const struct location *l = m->locations; l < end; l++) {
        const char *original = folder_copy_around(m->cluster, m->arena, l->path);
        if (original)
            return home_at(m->arena, original);
    }
    for (const struct location *l = m->locations; l < end; l++) {
        const char *folder = old_home_by_objects(m, l);
        if (!folder)
            folder = old_home_by_default(m, l);
        if (!folder)
            continue;
        struct home home = home_at(m->arena, folder);
        home.is_guess = true;
        if (strcmp(home.real, m->to.real) != 0)
            return home;
    }
    return m->to;
}

/* --- changes of the metadata --- */

static void on_proposed(struct proposal *p)
{
    *(bool *)p->arg = true;
}

/* The main loop must not run yet, because its signal handlers expect workers. This loop is never released,
 * because the cluster's thread can still be waking it when the result has arrived. */
static enum err propose(const struct move *m, const char *op, json_t *args, struct why *why)
{
    static struct loop loop;
    bool is_done = false;
    struct proposal p = { .op = op, .args = args, .home = &loop, .on_done = on_proposed, .arg = &is_done };

    if (!loop.name)
        loop_init(&loop, "home", -1);
    json_object_set_new(args, "_audit", json_pack("{s:s}", "actor", "a move of meta.home"));
    cluster_propose(m->cluster, &p);
    loop_run_until(&loop, &is_done);
    json_decref(p.result);
    if (p.err == OK)
        return OK;
    return fail(why, p.err, "cannot record that the data folder has moved from '%.100s': %s", m->from.name,
                why_text(&p.why, p.err));
}

/* Returns the location's path within the old data folder, or NULL if the location stays where it is. */
static const char *place_in_old_home(const struct move *m, const struct location *l)
{
    struct arena *a = m->arena;
    const char *real = local_path_resolve(a, l->path);
    const char *nesting = local_path_below(a, m->to.real, m->from.real);

    /* If the new folder is inside the old one, a location that has moved already is in both. */
    if (nesting && *nesting && local_path_below(a, real, m->to.real))
        return NULL;
    const char *place = local_path_below(a, l->path, m->from.name);
    if (!place)
        place = local_path_below(a, real, m->from.real);
    if (!place || !m->from.is_guess)
        return place;
    /* A guess is no reason to give up an existing folder for one that does not exist. */
    bool was_left_behind = exists(l->path) && !exists(local_path_join(a, m->to.name, place));
    return was_left_behind ? NULL : place;
}

static enum err location_follow(const struct move *m, struct location *l, struct why *why)
{
    struct arena *a = m->arena;
    const char *place = place_in_old_home(m, l);

    if (!place)
        return OK;
    const char *path = local_path_join(a, m->to.name, place);
    if (strcmp(path, l->path) == 0) /* A link or the working directory has changed, not the name. */
        return OK;
    enum err e =
        home_objects_complete(m->reader, l->store, local_path_join(a, m->from.real, place), path, why);
    if (e != OK)
        return e;
    json_t *config = json_deep_copy(l->config);
    json_object_set_new(config, "path", json_string(path));
    e = propose(m, "alias.put",
                json_pack("{s:I, s:s, s:o, s:b}", "repo_id", (json_int_t)strtoll(l->row.repo, NULL, 10),
                          "name", l->row.name, "config", config, "follows_home", true),
                why);
    if (e == OK)
        log_warn("main", "storage '%s' has moved with the data folder, from '%s' to '%s'", l->store, l->path,
                 path);
    return e;
}

/* The two nodes no longer share a folder, so no ownership marker would tell this one that it is a copy. */
static enum err running_original_note(const struct move *m, struct why *why)
{
    if (!folder_copy_around(m->cluster, m->arena, m->from.real) || !process_runs_in(m->from.real))
        return OK;
    log_error("main",
              "this data folder is a copy of '%s', whose node is still running. This node will not send "
              "webhooks or email until you run `pantera backup take-over`",
              m->from.real);
    return propose(m, "setting.merge",
                   json_pack("{s:s, s:{s:b}}", "name", TAKEOVER_SETTING, "patch", "copy", true), why);
}

/* --- the whole move --- */

static void locations_load(struct move *m)
{
    struct arena *a = m->arena;
    const char **stores = NULL;
    unsigned count = 0;

    alias_stores(m->reader, a, &stores, &count);
    m->locations = arena_alloc(a, (count + 1) * sizeof *m->locations);
    for (unsigned i = 0; i < count; i++) {
        struct location l = { .store = stores[i] };
        check(alias_of_store(m->reader, a, l.store, &l.row) == OK);
        l.config = json_in(a, json_loads(l.row.config, 0, NULL));
        l.path = json_string_at(l.config, "path");
        if (l.path)
            m->locations[m->location_count++] = l;
    }
}

static enum err locations_follow(struct move *m, struct why *why)
{
    for (uint64_t until_ms = clock_mono_ms() + CURRENT_WAIT_MS; !cluster_current(m->cluster);) {
        if (cluster_is_migrating(m->cluster)) /* That takes longer the more files there are. */
            until_ms = clock_mono_ms() + CURRENT_WAIT_MS;
        if (clock_mono_ms() > until_ms)
            return fail(why, ERR_UNAVAILABLE,
                        "cannot check whether the data folder has moved, because the metadata is not ready");
        usleep(CURRENT_POLL_US);
    }
    m->reader = meta_reader_open(m->to.name, why);
    if (!m->reader)
        return ERR_IO;
    locations_load(m);
    if (!m->from.name)
        m->from = old_home_find(m);
    enum err e = running_original_note(m, why);
    for (unsigned i = 0; e == OK && i < m->location_count; i++)
        e = location_follow(m, &m->locations[i], why);
    meta_reader_close(m->reader);
    return e;
}

bool home_is_used(const struct config *config)
{
    struct arena a;

    arena_init(&a);
    bool is_used = exists(local_path_join(&a, config->home, "node.json"));
    arena_release(&a);
    return is_used;
}

static bool home_has_stayed(struct home from, struct home to)
{
    return from.name && strcmp(from.name, to.name) == 0 && strcmp(from.real, to.real) == 0;
}

json_t *home_former_paths(struct arena *a, const struct config *config)
{
    struct home from = home_file_read(a, config->home);

    if (!from.name || home_has_stayed(from, home_at(a, config->home)))
        return json_in(a, json_array());
    return json_in(a, json_pack("[s, s]", from.name, from.real));
}

enum err home_move_follow(const struct config *config, struct cluster *cluster, bool was_used,
                          struct why *why)
{
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    struct move m = { .config = config,
                      .cluster = cluster,
                      .arena = &a,
                      .from = home_file_read(&a, config->home),
                      .to = home_at(&a, config->home) };
    bool has_stayed = home_has_stayed(m.from, m.to);
    if (!has_stayed && was_used && cluster_alone(cluster))
        e = locations_follow(&m, why);
    if (!has_stayed && e == OK)
        home_file_write(&a, m.to);
    arena_release(&a);
    return e;
}
