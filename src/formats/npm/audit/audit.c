/* SPDX-License-Identifier: Apache-2.0 */
/* npm audit asks for the advisories about the packages of a project. Upstream
 * is asked too, but it must not learn the names of private packages, which are in the same list.
 *
 *   pool   unpack and read the list, collect its names
 *   loop   ask the registry which of them are private and which have findings, some in each turn
 *   pool   write the list without them
 *   loop   forward it; the answer is streamed back, or merged with the findings */
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/work.h"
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

struct audit {
    struct request_task task;
    struct work work;
    struct task turn;
    bool bulk;
    char *path;
    struct buf list; /* as the client sent it */
    char *text;      /* for upstream; NULL: no public packages */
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
    free(a->text);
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

static void audit_read(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);
    const char *name;
    json_t *value;

    if (a->list.length > 1 && memcmp(a->list.data, "\x1f\x8b", 2) == 0)
        a->err = unpack(&a->list, &a->why);
    if (!a->err && is_dense(&a->list))
        a->err = fail(&a->why, ERR_TOO_BIG, "the audit request has too many entries");
    if (a->err)
        return;
    a->json = json_read(a->list.data ? a->list.data : "", a->list.length, 0, NULL);
    buf_free(&a->list);
    if (!json_is_object(a->json)) {
        a->err = fail(&a->why, ERR_BAD_REQUEST, "expected a JSON object, optionally compressed with gzip");
        return;
    }
    a->names = npm_audit_names(a->json, a->bulk);
    a->name = calloc(json_object_size(a->names) + 1, sizeof *a->name);
    a->private = calloc(json_object_size(a->names) + 1, sizeof *a->private);
    check(a->name && a->private);
    json_object_foreach (a->names, name, value)
        a->name[a->count++] = name;
}

/* Makes a random replacement for each private name, which matches no upstream package. */
static json_t *hidden_names(const struct audit *a)
{
    json_t *hidden = json_object();
    char random[17];

    random_hex(random, 8);
    for (unsigned i = 0; i < a->count; i++)
        if (a->private[i])
            json_object_set_new(hidden, a->name[i], json_sprintf("private-%u-%s", i + 1, random));
    return hidden;
}

static void audit_write(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);
    json_t *hidden = hidden_names(a), *list = npm_audit_without(a->json, a->bulk, hidden);

    if (!a->bulk || json_object_size(list)) {
        a->text = json_dumps(list, JSON_COMPACT);
        check(a->text != NULL);
    }
    json_decref(list);
    json_decref(hidden);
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

static void audit_forward(struct audit *a, const struct repo *proxy)
{
    struct http_request *req = a->task.req;

    reach_lift(req); /* advisories are public */
    if (json_object_size(a->findings) || registry_has_advisories(req, proxy)) {
        json_t *ours = json_pack("{s:o*, s:o}", "list", a->json, "findings", a->findings);
        a->json = a->findings = NULL;
        void *merger = audit_merger(req, proxy, a->bulk ? npm_audit_merge_bulk : npm_audit_merge_tree, ours);
        audit_merger_refuse_stale(merger);
        registry_forward_read(req, proxy, a->path, a->text, audit_answer, merger);
    } else {
        registry_forward(req, proxy, a->path, a->text, reply_fail);
    }
    a->text = NULL;
}

static void audit_written(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);
    const struct repo *repo = task_repo(&a->task);
    const struct repo *proxy = a->task.req && repo ? npm_upstream(a->task.req, repo) : NULL;

    if (a->task.req && !proxy)
        a->err = fail(&a->why, ERR_NOT_FOUND, "cannot run the audit: '%.200s' no longer has an upstream",
                      a->task.repo.name);
    else if (a->task.req && !a->text)
        reply_done(a->task.req, 200, json_object());
    else if (a->task.req)
        audit_forward(a, proxy);
    audit_end(a, a->err);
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
    a->judged += registry_findings(a->task.req, repo, a->name + a->judged, a->count - a->judged,
                                   a->private + a->judged, a->findings);
    if (a->judged < a->count)
        loop_post(&a->task.worker->loop, &a->turn);
    else
        work_submit_to(WORK_INDEXES, &a->work, &a->task.worker->loop, audit_write, audit_written);
}

static void audit_was_read(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);

    if (a->err)
        audit_end(a, a->err);
    else
        audit_judge(&a->turn);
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
    a->turn.run = audit_judge;
    a->bulk = path->what == NPM_BULK;
    a->findings = json_object();
    a->path = strdup(path->whole);
    check(a->path != NULL);
    buf_init(&a->list, PACKED_MOST);
    (void)buf_add(&a->list, data, size); /* the request may end while the pool reads it */
    work_submit_to(WORK_INDEXES, &a->work, &a->task.worker->loop, audit_read, audit_was_read);
}

void npm_audit(struct http_request *req, const struct repo *repo)
{
    struct repo_ref ref = repo_ref_of(repo);

    http_body_collect(req, PACKED_MOST, on_list, arena_memdup(&req->arena, &ref, sizeof ref));
}
