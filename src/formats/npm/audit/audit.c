/* SPDX-License-Identifier: Apache-2.0 */
/* npm audit asks for the advisories about the packages of a project. Only upstream
 * knows them, but it must not learn the names of private packages, which are in the same list.
 *
 *   pool   unpack and read the list, collect its names
 *   loop   ask the registry which of them are private, some in each turn
 *   pool   write the list without them
 *   loop   forward it; the answer is streamed back */
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/work.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "src/formats/npm/audit/audit.h"
#include "pantera/http/tether.h"
#include "src/formats/npm/npm.h"

#define PACKED_MOST MIB(8)
#define LIST_MOST MIB(16)
#define VALUES_MOST MIB(128) /* memory for the parsed list */
enum { VALUE_BYTES = 256, TURNS = 2000 };

struct audit {
    struct work work;
    struct task task;
    struct http_request *req; /* NULL: the client is gone */
    struct worker *worker;
    struct repo_ref repo;
    bool bulk;
    char *path;
    struct buf list; /* as the client sent it */
    char *text;      /* for upstream; NULL: no public packages */
    json_t *json, *names;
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
    free(a->name);
    free(a->private);
    free(a->path);
    free(a->text);
    tether_free(a);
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
        a->err = fail(&a->why, ERR_TOO_BIG, "the list has too many entries");
    if (a->err)
        return;
    a->json = json_read(a->list.data ? a->list.data : "", a->list.length, 0, NULL);
    buf_free(&a->list);
    if (!json_is_object(a->json)) {
        a->err = fail(&a->why, ERR_BAD_REQUEST, "expected a JSON object, plain or packed with gzip");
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
    json_decref(a->json); /* here on the pool, because it takes long */
    a->json = NULL;
}

/* --- on the loop --- */

static void audit_end(struct audit *a, enum err e)
{
    if (a->req && e)
        reply_fail(a->req, e, &a->why);
    audit_free(a);
}

static void audit_written(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);
    const struct repo *repo = repo_ref_get(a->worker->registry, &a->repo);
    const struct repo *proxy = a->req && repo ? npm_upstream(a->req, repo) : NULL;

    if (a->req && !proxy)
        a->err = fail(&a->why, ERR_NOT_FOUND, "'%.200s' has no upstream any more", a->repo.name);
    else if (a->req && !a->text)
        reply_done(a->req, 200, json_object());
    else if (a->req) {
        reach_lift(a->req); /* advisories are public */
        registry_forward(a->req, proxy, a->path, a->text, reply_fail);
        a->text = NULL;
    }
    audit_end(a, a->err);
}

static void audit_judge(struct task *task)
{
    struct audit *a = container_of(task, struct audit, task);
    const struct repo *repo = repo_ref_get(a->worker->registry, &a->repo);

    if (!a->req || !repo) {
        audit_end(a, fail(&a->why, ERR_NOT_FOUND, "'%.200s' was deleted", a->repo.name));
        return;
    }
    if (++a->turns > TURNS) {
        audit_end(a, fail(&a->why, ERR_TOO_BIG, "the list names too many packages"));
        return;
    }
    a->judged += registry_private_names(a->worker->registry, repo, a->name + a->judged, a->count - a->judged,
                                        a->private + a->judged);
    if (a->judged < a->count)
        loop_post(&a->worker->loop, &a->task);
    else
        work_submit_to(WORK_INDEXES, &a->work, &a->worker->loop, audit_write, audit_written);
}

static void audit_was_read(struct work *work)
{
    struct audit *a = container_of(work, struct audit, work);

    if (a->err)
        audit_end(a, a->err);
    else
        audit_judge(&a->task);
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
    a = tether_new(sizeof *a);
    a->task.run = audit_judge;
    a->worker = worker_of(req);
    a->repo = repo_ref_of(repo);
    a->bulk = path->what == NPM_BULK;
    a->path = strdup(path->whole);
    check(a->path != NULL);
    buf_init(&a->list, PACKED_MOST);
    (void)buf_add(&a->list, data, size); /* the request may end while the pool reads it */
    tether_tie(a, req, &a->req);
    work_submit_to(WORK_INDEXES, &a->work, &a->worker->loop, audit_read, audit_was_read);
}

void npm_audit(struct http_request *req, const struct repo *repo)
{
    struct repo_ref ref = repo_ref_of(repo);

    http_body_collect(req, PACKED_MOST, on_list, arena_memdup(&req->arena, &ref, sizeof ref));
}
