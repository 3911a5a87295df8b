/* SPDX-License-Identifier: Apache-2.0 */
/* npm audit asks for the advisories about the packages of a project. Every upstream
 * is asked too, but must not learn the names of private packages, which are in the same list.
 *
 *   pool   unpack and read the list, collect its names
 *   loop   ask the registry which of them are private and which have findings, some in each turn
 *   pool   write a list for each proxy, without them and without the names that the proxy denies
 *   loop   forward the lists in parallel, and merge the answers with the findings */
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/memory.h"
#include "pantera/base/work.h"
#include "pantera/registry/denied.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/task.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/npm/audit/audit.h"
#include "src/formats/npm/npm.h"

#define PACKED_MOST MIB(8)
#define LIST_MOST MIB(16)
#define VALUES_MOST MIB(128) /* memory for the parsed list */
enum { VALUE_BYTES = 256, TURNS = 2000 };

struct audit_proxy {
    struct repo_ref repo;
    bool *denied; /* for each name */
    char *list;   /* for its upstream; NULL: no name is left */
};

struct audit {
    struct request_task task;
    struct work work;
    struct task turn;
    bool bulk;
    char *path;
    struct buf list; /* as the client sent it */
    size_t text_bytes, parsed_bytes;
    struct audit_proxy *proxies;
    unsigned proxy_count;
    json_t *json, *names, *findings;
    const char **name; /* the keys of `names` */
    bool *private;
    unsigned count, judged, turns;
    enum err err;
    struct why why;
};

static void audit_free(struct audit *a)
{
    buf_free(&a->list);
    json_decref(a->json);
    json_decref(a->names);
    json_decref(a->findings);
    free(a->name);
    free(a->private);
    free(a->path);
    for (unsigned i = 0; i < a->proxy_count; i++)
        free(a->proxies[i].list);
    task_free(&a->task);
}

/* --- on the pool --- */

static enum err unpack(struct buf *list, struct why *why)
{
    struct buf plain;
    enum err e;

    buf_init(&plain, LIST_MOST);
    e = archive_unpack(list->data, list->length, &plain, why);
    buf_free(list);
    *list = plain;
    return e;
}

/* Estimates the memory for the parsed list: "{}," has three bytes, but needs a hundred times as
 * many when parsed. */
static bool is_dense(const struct buf *list)
{
    size_t values = 0;

    for (size_t i = 0; i < list->length; i++)
        values += list->data[i] == ',' || list->data[i] == '{' || list->data[i] == '[';
    return values > VALUES_MOST / VALUE_BYTES;
}

static enum err list_parse(struct audit *a)
{
    const char *name;
    json_t *value;

    a->json = json_read(a->list.data ? a->list.data : "", a->list.length, 0, NULL);
    if (!json_is_object(a->json))
        return fail(&a->why, ERR_BAD_REQUEST, "expected a JSON object, optionally compressed with gzip");
    a->names = npm_audit_names(a->json, a->bulk);
    a->name = calloc(json_object_size(a->names) + 1, sizeof *a->name);
    a->private = calloc(json_object_size(a->names) + 1, sizeof *a->private);
    check(a->name && a->private);
    json_object_foreach (a->names, name, value)
        a->name[a->count++] = name;
    return OK;
}

static void audit_read(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);

    if (a->list.length > 1 && memcmp(a->list.data, "\x1f\x8b", 2) == 0)
        a->err = unpack(&a->list, &a->why);
    if (!a->err && is_dense(&a->list))
        a->err = fail(&a->why, ERR_TOO_BIG, "the audit request has too many entries");
    if (a->err)
        return;
    a->text_bytes = a->list.length;
    budget_begin(a->text_bytes);
    a->err = list_parse(a);
    a->parsed_bytes = budget_memory_used();
    a->err = budget_end(a->err, "the audit request", &a->why);
    buf_free(&a->list);
}

/* Makes a random replacement for each private name, which matches no upstream package. */
static json_t *hidden_names(const struct audit *a, const struct audit_proxy *proxy)
{
    json_t *hidden = json_object();
    char random[17];

    random_hex(random, 8);
    for (unsigned i = 0; i < a->count; i++)
        if (a->private[i] || proxy->denied[i])
            json_object_set_new(hidden, a->name[i], json_sprintf("private-%u-%s", i + 1, random));
    return hidden;
}

static void list_write(const struct audit *a, struct audit_proxy *proxy)
{
    json_t *hidden = hidden_names(a, proxy), *list = npm_audit_without(a->json, a->bulk, hidden);

    if (!a->bulk || json_object_size(list)) {
        proxy->list = json_dumps(list, JSON_COMPACT);
        check(proxy->list != NULL);
    }
    json_decref(list);
    json_decref(hidden);
}

static void audit_write(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);

    for (unsigned i = 0; i < a->proxy_count; i++)
        list_write(a, &a->proxies[i]);
    if (json_object_size(a->findings))
        return;
    json_decref(a->json); /* here on the pool, because it takes long */
    a->json = NULL;
}

/* --- on the loop --- */

static void audit_end(struct audit *a, enum err e)
{
    if (a->task.req && e)
        reply_fail(a->task.req, e, &a->why);
    audit_free(a);
}

/* Takes the client's list and the findings. */
static void *merger_new(struct audit *a, const struct repo *repo)
{
    json_t *ours = json_pack("{s:o*, s:o}", "list", a->json, "findings", a->findings);
    void *merger =
        audit_merger(a->task.req, repo, a->bulk ? npm_audit_merge_bulk : npm_audit_merge_tree, ours);

    a->json = a->findings = NULL;
    audit_merger_refuse_stale(merger);
    return merger;
}

/* The answer of the only upstream is streamed to the client, unless there is something to add or check. */
static void forward_to_one(struct audit *a, const struct repo *repo, const struct repo *proxy)
{
    struct http_request *req = a->task.req;

    if (json_object_size(a->findings) || registry_has_advisories(req, repo) ||
        registry_fails_incomplete_audits(repo))
        registry_forward_read(req, proxy, a->path, a->proxies->list, audit_answer, merger_new(a, repo));
    else
        registry_forward(req, proxy, a->path, a->proxies->list, reply_fail);
    a->proxies->list = NULL;
}

struct audit_answers { /* the request's memory */
    void *merger;
    audit_join_fn *join;
    unsigned pending;
};

/* An upstream without the endpoint has no advisories that the audit could miss. */
static void on_answer(struct http_request *req, enum err e, const struct why *why, const char *data,
                      size_t size, void *arg)
{
    struct audit_answers *answers = arg;

    if (e == OK && size)
        audit_merger_add(answers->merger, data, size);
    else if (e != ERR_NOT_FOUND)
        audit_merger_add_failure(answers->merger);
    if (--answers->pending == 0)
        audit_answer_joined(req, answers->merger, answers->join, "npm-notice");
}

static void forward_to_all(struct audit *a, const struct repo *repo)
{
    struct http_request *req = a->task.req;
    struct audit_answers *answers = arena_alloc(&req->arena, sizeof *answers);

    answers->merger = merger_new(a, repo);
    answers->join = a->bulk ? audit_join_lists : npm_audit_join_tree;
    answers->pending = a->proxy_count;
    if (!a->proxy_count) /* Third-party packages have only our own findings. */
        audit_answer_joined(req, answers->merger, answers->join, "npm-notice");
    for (struct audit_proxy *p = a->proxies; p < a->proxies + a->proxy_count; p++) {
        const struct repo *proxy = repo_ref_get(a->task.worker->registry, &p->repo);
        if (proxy && p->list) {
            registry_forward_read(req, proxy, a->path, p->list, on_answer, answers);
            p->list = NULL;
        } else {
            on_answer(req, ERR_NOT_FOUND, NULL, NULL, 0, answers);
        }
    }
}

static void audit_forward(struct audit *a, const struct repo *repo)
{
    const struct repo *only =
        a->proxy_count == 1 ? repo_ref_get(a->task.worker->registry, &a->proxies->repo) : NULL;
    bool has_list = false;

    for (unsigned i = 0; i < a->proxy_count; i++)
        has_list |= a->proxies[i].list != NULL;
    reach_lift(a->task.req); /* advisories are public */
    if (!has_list && a->proxy_count && !json_object_size(a->findings))
        reply_done(a->task.req, 200, json_object());
    else if (only && has_list)
        forward_to_one(a, repo, only);
    else
        forward_to_all(a, repo);
}

static void audit_written(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);
    const struct repo *repo = task_repo(&a->task);

    if (!repo)
        a->err = fail(&a->why, ERR_NOT_FOUND, "'%.200s' was deleted", a->task.repo.name);
    else if (a->task.req)
        audit_forward(a, repo);
    audit_end(a, a->err);
}

static void denied_mark(const struct audit *a, const struct audit_proxy *proxy, unsigned from)
{
    struct registry *r = a->task.worker->registry;
    const struct repo *repo = repo_ref_get(r, &proxy->repo);
    struct arena scratch;

    arena_init(&scratch);
    for (unsigned i = from; i < a->judged; i++)
        proxy->denied[i] = !repo || !registry_may_reveal_name(r, &scratch, repo, a->name[i], NULL);
    arena_release(&scratch);
}

static void audit_judge(struct task *task)
{
    struct audit *a = container_of(task, struct audit, turn);
    const struct repo *repo = task_repo(&a->task);

    if (!a->task.req || !repo) {
        audit_end(a, fail(&a->why, ERR_NOT_FOUND, "'%.200s' was deleted", a->task.repo.name));
        return;
    }
    if (++a->turns > TURNS) {
        audit_end(a, fail(&a->why, ERR_TOO_BIG, "the audit request contains too many packages"));
        return;
    }
    unsigned from = a->judged;
    a->judged +=
        registry_findings(a->task.req, repo, a->name + from, a->count - from, a->private + from, a->findings);
    for (unsigned i = 0; i < a->proxy_count; i++)
        denied_mark(a, &a->proxies[i], from);
    if (a->judged < a->count)
        loop_post(&a->task.worker->loop, &a->turn);
    else
        work_submit_parser(WORK_REWRITES, (struct work_input){ .parsed = a->text_bytes }, &a->work,
                           &a->task.worker->loop, audit_write, audit_written);
}

static void audit_was_read(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);

    for (unsigned i = 0; i < a->proxy_count; i++)
        a->proxies[i].denied = arena_alloc(&a->task.arena, (a->count + 1) * sizeof(bool));
    if (a->task.req) /* The list is merged into the answer, so it can outlive this task. */
        memory_keep(MEMORY_AUDITS, &a->task.req->arena, a->parsed_bytes);
    if (a->err)
        audit_end(a, a->err);
    else
        audit_judge(&a->turn);
}

static void proxies_find(struct audit *a, const struct repo *repo)
{
    struct arena *arena = &a->task.arena;

    for (const struct repo **m = registry_members(a->task.worker->registry, arena, repo, REPO_PROXY); *m;
         m++) {
        a->proxies = arena_grow(arena, a->proxies, a->proxy_count, sizeof *a->proxies);
        a->proxies[a->proxy_count++] = (struct audit_proxy){ .repo = repo_ref_of(*m) };
    }
}

static void on_list(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    const struct npm_path *path = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, arg);
    struct audit *a;

    if (e || !repo) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, NULL);
        return;
    }
    a = task_new(sizeof *a, req, repo);
    proxies_find(a, repo);
    a->turn.run = audit_judge;
    a->bulk = path->what == NPM_BULK;
    a->findings = json_object();
    a->path = strdup(path->whole);
    check(a->path != NULL);
    buf_init(&a->list, PACKED_MOST);
    (void)buf_add(&a->list, data, size); /* the request may end while the pool reads it */
    work_submit_parser(WORK_AUDITS, (struct work_input){ .parsed = size }, &a->work, &a->task.worker->loop,
                       audit_read, audit_was_read);
}

void npm_audit(struct http_request *req, const struct repo *repo)
{
    struct repo_ref ref = repo_ref_of(repo);

    http_body_collect(req, PACKED_MOST, on_list, arena_memdup(&req->arena, &ref, sizeof ref));
}
