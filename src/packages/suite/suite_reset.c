/* SPDX-License-Identifier: Apache-2.0 */
/* Rebuilds the indexes of a whole repository after one of their files was lost.
 * One commit writes a state.json in which every index is empty and every old file is retired, and puts all
 * packages into the queue. suite_build.c does the rest, also after a crash or on another node.
 *
 *   STATE → LIST → STORE → COMMIT          STATE, STORE   wait for the store
 *     |______________________↑             LIST           waits for turns of the loop
 *      the lost file is retired already, so it is only deleted */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/time.h"
#include "src/packages/rebuilding.h"
#include "src/packages/suite/suite_build.h"

#define STATE_MAX MIB(128)

struct reset {
    struct rebuilding *rebuilding;
    char state_sha256[65]; /* of the old state; "": there is no row */
    json_t *suites;        /* of the old state; NULL: it is lost */
    json_t *retired;       /* of the new state */
    int64_t settled_ms;
    struct stage *stage;
};

static bool is_in_folder(const char *path, const char *folder)
{
    for (const char *at = path; folder && (at = strstr(at, folder)); at++)
        if ((at == path || at[-1] == '/') && at[strlen(folder)] == '/')
            return true;
    return false;
}

bool suite_owns(const struct package_model *kind, const struct stored_file *file)
{
    return file->hidden && !is_in_folder(file->path, ".packages") &&
           (is_in_folder(file->path, ".suites") || is_in_folder(file->path, kind->suite_folders[0]) ||
            is_in_folder(file->path, kind->suite_folders[1]));
}

static void reset_end(struct reset *s, enum err e, const struct why *why)
{
    stage_drop(s->stage);
    rebuilding_end(s->rebuilding, e, why); /* frees `s` */
}

/* NULL: the repository was deleted, and the reset has ended. */
static const struct repo *reset_repo(struct reset *s)
{
    const struct repo *repo = repo_ref_get(s->rebuilding->worker->registry, &s->rebuilding->repo);

    if (!repo)
        reset_end(s, ERR_NOT_FOUND, NULL);
    return repo;
}

/* --- COMMIT --- */

static void on_committed(enum err e, const struct why *why, void *arg)
{
    struct reset *s = arg;
    struct rebuilding *b = s->rebuilding;

    if (!e && s->stage) {
        s->stage = NULL; /* the commit took it */
        log_warn("packages", "'%s' in repository '%s' is missing, so all of its indexes are being rebuilt",
                 b->rebuild.lost.path, b->repo.name);
        suite_build(b->worker, &b->repo);
    }
    reset_end(s, e, why);
}

static void lost_delete(struct reset *s, const struct repo *repo)
{
    struct rebuilding *b = s->rebuilding;
    struct commit *c = commit_new(b->worker, repo, NULL);

    commit_expect(c, SUITE_STATE, true, s->state_sha256);
    commit_delete(c, b->rebuild.lost.path, NULL, true);
    commit_run(c, on_committed, s);
}

static void on_staged(struct stage *stage, enum err e, const struct why *why, void *arg)
{
    struct reset *s = arg;

    if (e) {
        reset_end(s, e, why);
        return;
    }
    const struct repo *repo = reset_repo(s);
    if (!repo)
        return;
    struct commit *c = commit_new(s->rebuilding->worker, repo, NULL);
    commit_put(c, SUITE_STATE, stage,
               &(struct commit_what){
                   .content_type = "application/json", .hidden = true, .if_sha256 = s->state_sha256 });
    commit_queue_all(c, ".packages/", ".json");
    commit_queue(c, SUITE_ROOTS); /* also a repository without packages gets new sets */
    commit_run(c, on_committed, s);
}

/* --- LIST, STORE --- */

static void on_file(const struct stored_file *file, void *arg)
{
    struct reset *s = arg;

    if (suite_owns(s->rebuilding->model, file) && strcmp(file->path, SUITE_STATE) != 0)
        json_array_append_new(s->retired, json_pack("[s, I]", file->path, (json_int_t)s->settled_ms));
}

static void on_listed(void *arg)
{
    struct reset *s = arg;
    struct rebuilding *b = s->rebuilding;
    const struct repo *repo = reset_repo(s);
    const char *suite, *name;
    json_t *indexes, *index;

    if (!repo)
        return;
    /* The names stay, so that a suite whose packages were all deleted still has its empty indexes. */
    json_object_foreach (s->suites, suite, indexes)
        json_object_foreach (indexes, name, index)
            json_object_clear(index);
    const char *text =
        json_text(&b->rebuild.arena,
                  json_pack("{s:o, s:O}", "suites", s->suites ? json_incref(s->suites) : json_object(),
                            "retired", s->retired));
    s->stage = stage_bytes(b->worker, repo, text, strlen(text), 0, on_staged, s);
}

/* --- STATE --- */

static void on_state(enum err e, const struct why *why, const char *data, size_t size,
                     const struct digest_values *digests, void *arg)
{
    struct reset *s = arg;
    struct rebuilding *b = s->rebuilding;

    if (e && e != ERR_NOT_FOUND && e != ERR_DIGEST_MISMATCH) {
        reset_end(s, e, why);
        return;
    }
    const struct repo *repo = reset_repo(s);
    if (!repo)
        return;
    const json_t *state = e ? NULL : json_in(&b->rebuild.arena, json_read(data, size, 0, NULL));
    if (e != ERR_NOT_FOUND)
        hex_encode(digests->sha256, 32, s->state_sha256);
    s->suites = json_object_get(state, "suites");
    if (suite_is_retired(state, b->rebuild.lost.path))
        lost_delete(s, repo);
    else
        stored_files_each(b->worker, repo->id, "", on_file, on_listed, s);
}

void suite_reset(struct rebuilding *b)
{
    struct reset *s = arena_alloc(&b->rebuild.arena, sizeof *s);

    s->rebuilding = b;
    s->retired = json_in(&b->rebuild.arena, json_array());
    s->settled_ms = time_settled(b->worker->reader);
    const struct repo *repo = reset_repo(s);
    if (repo)
        registry_load_intact(b->worker, repo, SUITE_STATE, STATE_MAX, on_state, s);
}
