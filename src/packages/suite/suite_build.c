/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the sets of a repository until no package waits: loads what suite_make
 * asks for, stores what it makes, and commits everything at once.
 *
 *   CLAIM → BEGIN → MAKE ⇄ LOAD           CLAIM         waits for the cluster: another node may do the work
 *             ↑      ↓                    MAKE          waits for a pool thread
 *             |    STORE → COMMIT         LOAD, STORE   wait for the store
 *             |______________↓            COMMIT        waits for the cluster
 *                          SETTLE         SETTLE        as COMMIT; a single node does both at once
 *
 * Nothing is lost if the node fails: the packages wait in the queue until a commit contains them. If two
 * nodes work at once, the condition on state.json makes the second commit fail, and its node begins again. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/document_tail.h"
#include "pantera/meta/time.h"
#include "pantera/registry/mend.h"
#include "pantera/registry/tail.h"
#include "src/packages/suite/suite_build.h"

enum { CLAIM_MS = 10000, PARALLEL = 16, MENDS_MOST = 8 };
#define CLAIM_PATH ".suites"
#define FILE_MOST MIB(128)

struct build {
    struct build *next; /* all of this process */
    struct worker *worker;
    struct repo_ref repo;
    char token[CLAIM_TOKEN];
    bool claimed;
    struct suite_make make;
    struct work work;
    struct task task;
    unsigned next_file, busy; /* in LOAD and STORE */
    bool mended;              /* LOAD has rebuilt a lost file (mend.h), so the build begins again */
    unsigned mends;           /* how often it did so since the last commit */
    enum err err;
    struct why why;
    suite_current_cb *done; /* may be NULL */
    void *arg;
};

static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;
static struct build *builds;

static void init(void)
{
    check(uv_mutex_init(&lock) == 0);
}

static struct build **build_at(int64_t repo_id) /* with the lock held */
{
    struct build **at = &builds;

    while (*at && (*at)->repo.id != repo_id)
        at = &(*at)->next;
    return at;
}

bool suite_is_building(int64_t repo_id)
{
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    bool found = *build_at(repo_id) != NULL;
    uv_mutex_unlock(&lock);
    return found;
}

static void build_end(struct build *b, enum err e, const struct why *why)
{
    if (e)
        log_warn("packages", "cannot write the indexes of repository '%s': %s", b->repo.name,
                 why_text(why, e));
    if (b->claimed)
        registry_release(b->worker, b->repo.id, CLAIM_PATH, b->token);
    suite_make_free(&b->make);
    uv_mutex_lock(&lock);
    struct build **at = build_at(b->repo.id);
    *at = b->next;
    uv_mutex_unlock(&lock);
    if (b->done)
        b->done(e, why, b->arg);
    free(b);
}

/* NULL: the repository was deleted, and the build has ended. */
static const struct repo *build_repo(struct build *b)
{
    const struct repo *repo = repo_ref_get(b->worker->registry, &b->repo);

    if (!repo)
        build_end(b, OK, NULL);
    return repo;
}

/* --- SETTLE: publishers wait until their packages are not in the queue any more --- */

static void build_begin(struct build *b);

static void on_settled(enum err e, const struct why *why, void *arg)
{
    if (e)
        build_end(arg, e, why);
    else
        build_begin(arg);
}

static void settle_add(const struct build *b, struct commit *c)
{
    for (unsigned i = 0; i < b->make.row_count; i++)
        commit_indexed(c, b->make.rows[i].package, b->make.rows[i].serial);
}

/* A publisher's node can see the queue before another node has applied the commit of the set. So the packages
 * leave the queue in a second commit, when every node has the set. */
static void build_settle(struct build *b)
{
    const struct repo *repo = build_repo(b);

    if (!repo)
        return;
    struct commit *c = commit_new(b->worker, repo, NULL);
    settle_add(b, c);
    commit_run(c, on_settled, b);
}

/* --- COMMIT --- */

static void on_committed(enum err e, const struct why *why, void *arg)
{
    struct build *b = arg;

    b->mends = 0;
    for (unsigned i = 0; i < b->make.output_count && !e; i++)
        b->make.outputs[i].stage = NULL; /* the commit took it */
    if (e && e != ERR_PRECONDITION)
        build_end(b, e, why);
    else if (e || cluster_alone(b->worker->cluster))
        build_begin(b);
    else
        build_settle(b);
}

static const char *state_digest(const struct suite_make *m)
{
    for (unsigned i = 0; i < m->file_count; i++)
        if (strcmp(m->files[i]->path, SUITE_STATE) == 0)
            return m->files[i]->sha256;
    return "";
}

static void build_commit(struct build *b)
{
    const struct repo *repo = build_repo(b);
    struct suite_make *m = &b->make;

    if (!repo)
        return;
    if (!m->output_count) {
        build_settle(b);
        return;
    }
    struct commit *c = commit_new(b->worker, repo, NULL);
    for (unsigned i = 0; i < m->output_count; i++) {
        const struct suite_output *o = &m->outputs[i];
        struct commit_what what = { .content_type = o->content_type, .hidden = true };
        if (strcmp(o->path, SUITE_STATE) == 0)
            what.if_sha256 = state_digest(m);
        commit_put(c, o->path, o->stage, &what);
        what.if_sha256 = NULL;
        if (o->alias)
            commit_link(c, o->alias, repo, o->path, stage_digests(o->stage)->sha256, &what);
    }
    for (unsigned i = 0; i < m->deleted_count; i++)
        commit_delete(c, m->deleted[i], NULL, true);
    if (cluster_alone(b->worker->cluster))
        settle_add(b, c);
    commit_run(c, on_committed, b);
}

/* --- STORE --- */

static void store_more(struct build *b);

static void on_stored(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct build *b = arg;

    (void)s;
    b->busy--;
    if (e && !b->err) {
        b->err = e;
        b->why = *why;
    }
    store_more(b);
}

static void store_more(struct build *b)
{
    struct suite_make *m = &b->make;
    const struct repo *repo = repo_ref_get(b->worker->registry, &b->repo);

    while (repo && !b->err && b->busy < PARALLEL && b->next_file < m->output_count) {
        struct suite_output *o = &m->outputs[b->next_file++];
        b->busy++;
        o->stage =
            stage_index(b->worker, repo, o->data.data ? o->data.data : "", o->data.length, on_stored, b);
        buf_free(&o->data);
    }
    if (b->busy)
        return;
    if (b->err)
        build_end(b, b->err, &b->why);
    else
        build_commit(b);
}

/* --- LOAD --- */

struct loading {
    struct build *build;
    struct suite_file *file;
};

static void build_make(struct build *b);
static void load_more(struct build *b);

static void on_rebuilt(enum err e, const struct why *why, void *arg)
{
    struct build *b = arg;

    b->busy--;
    b->mended = true;
    if (e && !b->err) {
        b->err = e;
        b->why = *why;
    }
    load_more(b);
}

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct loading *l = arg;
    struct build *b = l->build;
    struct suite_file *f = l->file;
    const struct repo *repo = repo_ref_get(b->worker->registry, &b->repo);

    free(l);
    if (e == ERR_DIGEST_MISMATCH && repo && b->mends < MENDS_MOST) {
        registry_rebuild(b->worker, repo, f->path, digests->sha256, on_rebuilt, b);
        return;
    }
    b->busy--;
    f->state = e ? FILE_MISSING : FILE_HERE;
    if (!e) {
        buf_init(&f->data, size);
        (void)buf_add(&f->data, data, size);
        hex_encode(digests->sha256, 32, f->sha256);
        f->has_tail = document_has_tail(b->worker->reader, b->repo.id, f->path);
    } else if (e != ERR_NOT_FOUND && !b->err) {
        b->err = e;
        b->why = *why;
    }
    load_more(b);
}

/* False: the list has changed in another way too, so all of it is needed. */
static bool additions_load(struct build *b, struct suite_file *f)
{
    unsigned char since[32], revision[32];

    if (!f->since || strlen(f->since) != 2 * sizeof since || !hex_decode(f->since, 2 * sizeof since, since))
        return false;
    buf_init(&f->data, TAIL_BYTES_MAX);
    if (!document_additions_read(b->worker->reader, b->repo.id, f->path, since, &f->data, revision)) {
        buf_free(&f->data);
        return false;
    }
    hex_encode(revision, sizeof revision, f->sha256);
    f->is_addition = f->has_tail = true;
    f->state = FILE_HERE;
    return true;
}

static void load_more(struct build *b)
{
    struct suite_make *m = &b->make;
    const struct repo *repo = repo_ref_get(b->worker->registry, &b->repo);

    for (; repo && !b->err && b->busy < PARALLEL && b->next_file < m->file_count; b->next_file++) {
        if (m->files[b->next_file]->state != FILE_WANTED || additions_load(b, m->files[b->next_file]))
            continue;
        struct loading *l = malloc(sizeof *l);
        check(l != NULL);
        *l = (struct loading){ b, m->files[b->next_file] };
        b->busy++;
        registry_load_intact(b->worker, repo, l->file->path, FILE_MOST, on_loaded, l);
    }
    if (b->busy)
        return;
    if (b->err || !repo)
        build_end(b, b->err, &b->why);
    else if (b->mended)
        build_begin(b);
    else
        build_make(b);
}

/* --- MAKE --- */

static void make(struct work *work)
{
    struct build *b = container_of(work, struct build, work);

    b->err = suite_make(&b->make, &b->why);
}

/* Releases before 0.8.0 delete indexes along with their folder. A state that names them counts as lost. */
static void state_rebuild(struct build *b)
{
    const struct repo *repo = build_repo(b);
    unsigned char digest[32];

    if (!repo)
        return;
    check(hex_decode(state_digest(&b->make), 2 * sizeof digest, digest));
    b->busy++;
    registry_rebuild(b->worker, repo, SUITE_STATE, digest, on_rebuilt, b);
}

static void on_make(struct work *work)
{
    struct build *b = container_of(work, struct build, work);
    enum err e = b->err;

    b->next_file = 0;
    b->err = OK;
    if (b->make.lacks_index && b->mends < MENDS_MOST)
        state_rebuild(b);
    else if (e && e != ERR_AGAIN)
        build_end(b, e, &b->why);
    else if (e)
        load_more(b);
    else
        store_more(b);
}

static void build_make(struct build *b)
{
    struct work_input input = { 0 };

    for (unsigned i = 0; i < b->make.file_count; i++)
        input.parsed += b->make.files[i]->data.length;
    work_submit_parser(WORK_REWRITES, input, &b->work, &b->worker->loop, make, on_make);
}

/* --- BEGIN --- */

static void on_signer(struct signer *s, enum err e, const struct why *why, void *arg)
{
    struct build *b = arg;

    b->make.signer = s;
    if (e)
        build_end(b, e, why);
    else
        build_make(b);
}

static void build_begin(struct build *b)
{
    const struct repo *repo = build_repo(b);
    const struct suite_kind *kind = repo ? suite_kind_of(repo) : NULL;
    struct suite_make *m = &b->make;

    if (!repo)
        return;
    b->mends += b->mended;
    b->mended = false;
    suite_make_free(m);
    *m = (struct suite_make){ .kind = kind,
                              .repo = b->repo.name,
                              .config = json_deep_copy(json_object_get(repo->config, "repo")),
                              .now_ms = clock_wall_ms(),
                              .settled_ms = time_settled(b->worker->reader) };
    arena_init(&m->arena);
    m->rows = arena_alloc(&m->arena, SUITE_PACKAGES * sizeof *m->rows);
    m->row_count = index_queue_list(b->worker->reader, &m->arena, repo->id, SUITE_PACKAGES, m->rows);
    if (!m->row_count || !kind)
        build_end(b, OK, NULL);
    else if (kind->is_signed)
        signer_get(b->worker, repo->id, repo->name, on_signer, b);
    else
        build_make(b);
}

/* --- CLAIM --- */

static void on_claimed(bool granted, enum err e, const struct why *why, void *arg)
{
    struct build *b = arg;

    b->claimed = granted;
    if (granted)
        build_begin(b);
    else
        build_end(b, e, why);
}

static void on_start(struct task *task)
{
    struct build *b = container_of(task, struct build, task);

    if (cluster_alone(b->worker->cluster)) /* a single node needs no claim */
        build_begin(b);
    else
        registry_claim(b->worker, b->repo.id, CLAIM_PATH, b->token, CLAIM_MS, on_claimed, b);
}

bool suite_build_then(struct worker *w, const struct repo_ref *repo, suite_current_cb *done, void *arg)
{
    struct build *b = calloc(1, sizeof *b);

    check(b != NULL);
    b->worker = w;
    b->repo = *repo;
    b->done = done;
    b->arg = arg;
    arena_init(&b->make.arena);
    random_hex(b->token, 16);
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    struct build **at = build_at(repo->id);
    bool first = !*at;
    if (first)
        *at = b;
    uv_mutex_unlock(&lock);
    if (!first) {
        free(b);
        return false;
    }
    b->task.run = on_start;
    loop_post(&w->loop, &b->task);
    return true;
}

void suite_build(struct worker *w, const struct repo_ref *repo)
{
    (void)suite_build_then(w, repo, NULL, NULL);
}
