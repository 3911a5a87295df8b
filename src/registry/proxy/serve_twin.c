/* SPDX-License-Identifier: Apache-2.0 */
/* Saves a fetch if the proxy has a twin of the wanted file: the same bytes in another version of the package.
 * The twin's bytes get the wanted path too, and the download goes on as for any stored file. If a step fails,
 * the file is fetched after all.
 *
 *   find candidates → digest one, unless its row has the digest → copy its origin → link → serve_resume */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/input.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "src/registry/proxy/serve.h"

enum { VERSIONS_MAX = 256, TWINS_MAX = 4 };
#define DIGESTED_MAX MIB(64) /* a client would wait too long for the digest of a larger file */

struct twin {
    const char *path;
    struct digest_values digests;
};

struct twin_search {
    struct request_task task;
    struct serve *serve; /* It is valid as long as task.req. */
    struct twin twins[TWINS_MAX];
    unsigned count, at;
    struct digest_values wanted;
    int64_t size;
    int fd;
    bool is_equal;
    struct work work;
    struct proposal origin;
};

static void search_end(struct twin_search *t)
{
    if (t->task.req)
        serve_resume(t->serve);
    task_free(&t->task);
}

/* --- linking --- */

static void on_linked(enum err e, const struct why *why, void *search)
{
    search_end(search);
}

static void on_origin_stored(struct proposal *p)
{
    struct twin_search *t = container_of(p, struct twin_search, origin);
    const struct repo *proxy = task_repo(&t->task);
    const struct twin *twin = &t->twins[t->at];

    json_decref(p->result);
    if (p->err != OK || !proxy || !t->task.req) {
        search_end(t);
        return;
    }
    const struct file_want *want = &t->serve->want;
    const struct commit_what what = { .name = want->package, .version = want->version, .if_absent = true };
    struct commit *c = commit_new(t->task.worker, proxy, NULL);
    commit_link(c, want->path, proxy, twin->path, twin->digests.sha256, &what);
    commit_run(c, on_linked, t);
}

/* The origin is stored first, so that blocks of upstreams and the cooldown never meet the file without it. */
static void origin_store(struct twin_search *t)
{
    const struct file_want *want = &t->serve->want;
    struct worker *w = t->task.worker;
    struct upstream_row row = { .remote = "" };

    (void)upstream_row_get(w->reader, &t->task.arena, t->task.repo.id, t->twins[t->at].path, &row);
    json_t *origin = json_pack("{s:s, s:s?, s:I}", "remote", row.remote, "url", row.url, "released_ms",
                               (json_int_t)want->facts->released_ms);
    json_t *args = json_pack("{s:I, s:s, s:o}", "repo_id", (json_int_t)t->task.repo.id, "path", want->path,
                             "upstream", origin);
    t->origin = (struct proposal){
        .op = "upstream.seen", .args = args, .home = &w->loop, .on_done = on_origin_stored
    };
    cluster_propose(w->cluster, &t->origin);
}

/* --- digests that rows do not have --- */

static void twin_open(struct twin_search *t, const struct repo *proxy);

static void twin_digest(struct work *work)
{
    struct twin_search *t = container_of(work, struct twin_search, work);
    struct digest_values *digests = &t->twins[t->at].digests;
    struct input in;
    struct why why;

    input_init(&in, NULL, t->fd, (size_t)t->size);
    input_digest(&in, (size_t)t->size, t->wanted.kinds | DIGEST_SHA256, digests);
    t->is_equal = input_end(&in, OK, &why) == OK && announced_compare(&t->wanted, digests, &why) == OK;
    close(t->fd);
}

static void on_twin_digested(struct work *work)
{
    struct twin_search *t = container_of(work, struct twin_search, work);
    const struct repo *proxy = t->task.req ? task_repo(&t->task) : NULL;

    if (proxy && t->is_equal)
        origin_store(t);
    else if (proxy && ++t->at < t->count)
        twin_open(t, proxy);
    else
        search_end(t);
}

static void on_twin_opened(enum err e, const struct why *why, int fd, int64_t size, void *search)
{
    struct twin_search *t = search;

    t->fd = fd;
    if (e == OK)
        work_submit_parser(WORK_INDEXES, (struct work_input){ .streamed = (size_t)size }, &t->work,
                           &t->task.worker->loop, twin_digest, on_twin_digested);
    else
        search_end(t);
}

static void twin_open(struct twin_search *t, const struct repo *proxy)
{
    registry_fd(t->task.worker, proxy, t->twins[t->at].path, DIGESTED_MAX, on_twin_opened, t);
}

/* --- candidates --- */

static void twin_offer(struct twin_search *t, const char *path)
{
    struct artifact_row row;

    if (!path || artifact_get(t->task.worker->reader, &t->task.arena, t->task.repo.id, path, &row) != OK ||
        row.size != t->size)
        return;
    for (unsigned i = 0; i < t->count; i++)
        if (!digests_differ(&t->twins[i].digests, &row.digests))
            return;
    t->twins[t->count++] = (struct twin){ path, row.digests };
}

/* Offers the files that have the same name in other versions, if paths are PACKAGE/VERSION/NAME. */
static void namesakes_offer(struct twin_search *t, const struct repo *proxy, const struct file_want *want)
{
    struct arena *a = &t->task.arena;
    const char *folder = arena_printf(a, "%s/%s/", want->package, want->version);
    struct registry_entry *versions;
    unsigned count;
    bool more;

    if (strncmp(want->path, folder, strlen(folder)) != 0 ||
        registry_list(t->task.worker->registry, a, proxy, want->package, NULL, VERSIONS_MAX, &versions,
                      &count, &more) != OK)
        return;
    for (unsigned i = 0; i < count && t->count < TWINS_MAX; i++)
        twin_offer(t,
                   arena_printf(a, "%s/%s/%s", want->package, versions[i].name, want->path + strlen(folder)));
}

enum progress twin_link(struct serve *s, const struct repo *proxy)
{
    const struct file_want *want = &s->want;
    struct twin_search *t = task_new(sizeof *t, s->req, proxy);

    serve_facts(s)->lacks_twin = true; /* If one is linked, the proxy has a copy. */
    t->serve = s;
    t->wanted = want->facts->digests;
    t->size = want->facts->size;
    bool rows_have_digest = t->wanted.kinds & DIGEST_SHA256;
    if (rows_have_digest)
        twin_offer(
            t, registry_twin(s->worker->registry, &t->task.arena, proxy, want->package, t->wanted.sha256));
    else
        namesakes_offer(t, proxy, want);
    if (!t->count) {
        task_free(&t->task);
        return PROGRESS_NOTED;
    }
    if (rows_have_digest)
        origin_store(t);
    else
        twin_open(t, proxy);
    return PROGRESS_WAITS;
}
