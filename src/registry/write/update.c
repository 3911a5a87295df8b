/* SPDX-License-Identifier: Apache-2.0 */
/* Changes a document that the server makes. One operation writes the
 * document and everything else that belongs to the change.
 *
 *   QUEUE → LOAD → APPLY → STAGE → COMMIT → (freed)
 *             ↑______________________|  another node has changed it
 *
 *   QUEUE   waits on earlier updates of the same document in this process
 *   LOAD    waits on the current bytes         APPLY   waits on the pool
 *   STAGE   waits on the store                 COMMIT  waits on artifact.commit
 *
 * A change that fits into the document's tail needs neither LOAD nor STAGE (tail.c).
 * If LOAD finds the document lost, it is rebuilt first (mend.h), so that its other entries stay. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/registry/capacity.h"
#include "pantera/registry/mend.h"
#include "src/registry/write/staging.h"
#include "src/registry/write/tail.h"

/* Our replica may be some milliseconds behind the leader. */
enum { AGAIN_MS = 5, PATIENCE_MS = 15000, REBUILDS_MOST = 3 };

struct update {
    struct update *next; /* in its document's queue */
    struct worker *worker;
    struct registry_update order; /* its strings are the arena's */
    struct arena arena;
    struct repo_ref repo;
    const char *owner;
    json_t *audit;
    uint64_t deadline_ms;
    unsigned attempts, rebuilds;
    /* of this attempt */
    char *data; /* NULL: the document does not exist */
    size_t size;
    char sha256[65]; /* of `data`, or "" */
    struct buf out;
    bool out_open;
    bool appends;                /* `apply` gets an excerpt, and `out` is the next entry of the tail */
    struct tail_end tail;        /* if it appends */
    struct tail_excerpt excerpt; /* of `tail` if it appends, otherwise of `out` */
    size_t staged_size;
    enum err applied;
    struct why why;
    struct stage *stage;
    struct work work;
    struct task task;
    uv_timer_t timer;
};

struct queue { /* the updates of one document; `head` runs */
    struct queue *next;
    struct update *head, **tail;
};

static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;
static struct queue *queues; /* one for each document that is being changed */

static void update_start(struct task *task);

static void init(void)
{
    check(uv_mutex_init(&lock) == 0);
}

static bool same_document(const struct update *a, const struct update *b)
{
    return a->repo.id == b->repo.id && strcmp(a->order.path, b->order.path) == 0;
}

/* True: no other update of the document runs. */
static bool queue_join(struct update *u)
{
    struct queue *q;
    bool first;

    uv_once(&once, init);
    uv_mutex_lock(&lock);
    for (q = queues; q && !same_document(q->head, u); q = q->next)
        ;
    first = q == NULL;
    if (first) {
        q = calloc(1, sizeof *q);
        check(q != NULL);
        q->tail = &q->head;
        q->next = queues;
        queues = q;
    }
    *q->tail = u;
    q->tail = &u->next;
    uv_mutex_unlock(&lock);
    return first;
}

static void queue_leave(struct update *u)
{
    struct queue **at = &queues, *q;

    uv_mutex_lock(&lock);
    while ((*at)->head != u)
        at = &(*at)->next;
    q = *at;
    q->head = u->next;
    if (q->head) {
        q->head->task.run = update_start;
        loop_post(&q->head->worker->loop, &q->head->task);
    } else {
        *at = q->next;
        free(q);
    }
    uv_mutex_unlock(&lock);
}

/* --- the end --- */

static void attempt_clear(struct update *u)
{
    free(u->data);
    u->data = NULL;
    u->size = 0;
    u->sha256[0] = 0;
    if (u->out_open)
        buf_free(&u->out);
    u->out_open = u->appends = false;
    tail_excerpt_free(&u->excerpt);
    stage_drop(u->stage);
    u->stage = NULL;
}

static void on_closed(uv_handle_t *handle)
{
    struct update *u = container_of((uv_timer_t *)handle, struct update, timer);

    arena_release(&u->arena);
    free(u);
}

static void update_end(struct update *u, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };

    if (e == ERR_AGAIN)
        e = fail(&text, ERR_UNAVAILABLE, "too many concurrent changes; try again");
    attempt_clear(u);
    json_decref(u->audit);
    queue_leave(u);
    u->order.done(e, &text, u->order.arg);
    uv_close((uv_handle_t *)&u->timer, on_closed);
}

/* --- COMMIT --- */

static void update_load(struct update *u);
static void update_load_whole(struct update *u);

static void on_timer(uv_timer_t *timer)
{
    update_load(container_of(timer, struct update, timer));
}

static void on_committed(enum err e, const struct why *why, void *arg)
{
    struct update *u = arg;
    unsigned spread = u->attempts < 6 ? 1u << u->attempts : 64;

    if (!e)
        u->stage = NULL; /* the commit took it */
    if (e != ERR_AGAIN || clock_mono_ms() > u->deadline_ms) {
        update_end(u, e, why);
        return;
    }
    attempt_clear(u);
    u->attempts++;
    uv_timer_start(&u->timer, on_timer, AGAIN_MS + clock_mono_us() % (AGAIN_MS * spread), 0);
}

static const struct repo *update_repo(struct update *u)
{
    const struct repo *repo = repo_ref_get(u->worker->registry, &u->repo);

    if (repo)
        return repo;
    update_end(u, ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" });
    return NULL;
}

static void update_commit(struct update *u)
{
    const struct repo *repo = update_repo(u);
    struct commit_what what = { .content_type = u->order.content_type,
                                .hidden = true,
                                .if_sha256 = u->sha256 };
    struct commit *c;

    if (!repo)
        return;
    c = commit_new_as(u->worker, repo, u->owner, u->audit ? json_incref(u->audit) : NULL);
    if (u->stage) {
        commit_put(c, u->order.path, u->stage, &what);
        commit_or_again(c);
        if (u->order.key)
            commit_open_tail(c, &u->order, u->staged_size, &u->excerpt);
    } else if (!u->applied && u->appends) {
        commit_append(c, &u->order, &u->tail, &u->out);
    } else if (!u->applied && u->sha256[0]) {
        commit_delete(c, u->order.path, u->sha256, false);
        commit_or_again(c);
    }
    if (u->order.add)
        u->order.add(u->order.arg, c);
    commit_run(c, on_committed, u);
}

/* --- STAGE --- */

static void on_staged(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct update *u = arg;

    (void)s;
    if (e)
        update_end(u, e, why);
    else
        update_commit(u);
}

static void on_applied(struct work *work)
{
    struct update *u = container_of(work, struct update, work);
    const struct repo *repo;

    if (buf_err(&u->out) && (u->applied == OK || (u->applied == ERR_TOO_BIG && !*u->why.text)))
        u->applied = fail(&u->why, ERR_TOO_BIG,
                          "'%.200s' would be larger than %zu bytes. Delete old versions to make room",
                          u->order.path, u->order.limit);
    if (u->applied && u->applied != ERR_AGAIN) {
        update_end(u, u->applied, &u->why);
    } else if (!u->applied && u->appends && !tail_entry_fits(&u->tail, &u->out)) {
        attempt_clear(u);
        update_load_whole(u);
    } else if (u->applied || u->appends || u->out.length == 0) {
        update_commit(u);
    } else if ((repo = update_repo(u))) {
        u->staged_size = u->out.length;
        u->stage = stage_index(u->worker, repo, u->out.data, u->out.length, on_staged, u);
        buf_free(&u->out);
        u->out_open = false;
    }
}

/* --- APPLY, LOAD --- */

static enum err apply_to_excerpt(struct update *u)
{
    const struct buf *text = &u->excerpt.text;
    enum err e = u->order.tail->excerpt(u->tail.entry, u->size, &u->excerpt, &u->why);

    return e ? e
             : u->order.apply(u->order.arg, text->length ? text->data : NULL, text->length, &u->out, &u->why);
}

static enum err document_change(struct update *u)
{
    budget_begin(u->size + u->order.input_bytes);
    enum err e =
        u->appends ? apply_to_excerpt(u) : u->order.apply(u->order.arg, u->data, u->size, &u->out, &u->why);
    return budget_end(e, "the stored index", &u->why);
}

/* Prepares the next appends to the rewritten document. */
static enum err excerpt_take(struct update *u)
{
    if (!u->order.key || !tail_is_worthwhile(u->out.length))
        return OK;
    budget_begin(u->out.length);
    enum err e = u->order.tail->excerpt(u->out.data, u->out.length, &u->excerpt, &u->why);
    return budget_end(e, "the stored index", &u->why);
}

static enum err growth_check(struct update *u)
{
    struct document_size size = { .text_bytes = u->out.length, .limit_bytes = u->order.limit };

    if (!u->order.is_upload || u->out.length <= u->size)
        return OK;
    if (u->order.tail)
        size.list_bytes = u->excerpt.key_count * u->order.tail->key_bytes;
    return capacity_check(u->repo.name, u->order.path, size, &u->why);
}

static void apply(struct work *work)
{
    struct update *u = container_of(work, struct update, work);

    u->applied = document_change(u);
    free(u->data); /* Staging makes further copies of the result. */
    u->data = NULL;
    if (u->applied != OK || u->appends || buf_err(&u->out))
        return;
    u->applied = excerpt_take(u);
    if (u->applied == OK)
        u->applied = growth_check(u);
}

static void update_apply(struct update *u)
{
    u->why.text[0] = 0;
    buf_init(&u->out, u->order.limit);
    u->out_open = true;
    tail_excerpt_init(&u->excerpt, u->order.key, u->order.limit);
    work_submit_parser(WORK_REWRITES, (struct work_input){ .parsed = u->size + u->order.input_bytes },
                       &u->work, &u->worker->loop, apply, on_applied);
}

static void on_rebuilt(enum err e, const struct why *why, void *arg)
{
    struct update *u = arg;

    if (e) {
        update_end(u, e == ERR_NOT_IMPLEMENTED ? ERR_IO : e, why);
        return;
    }
    u->deadline_ms = clock_mono_ms() + PATIENCE_MS;
    uv_timer_start(&u->timer, on_timer, AGAIN_MS, 0);
}

static void update_rebuild(struct update *u, const unsigned char lost_sha256[32], const struct why *why)
{
    const struct repo *repo = update_repo(u);

    if (repo && u->rebuilds++ == REBUILDS_MOST)
        update_end(u, ERR_IO, why);
    else if (repo)
        registry_rebuild(u->worker, repo, u->order.path, lost_sha256, on_rebuilt, u);
}

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct update *u = arg;

    if (e == ERR_DIGEST_MISMATCH) {
        update_rebuild(u, digests->sha256, why);
        return;
    }
    if (e && e != ERR_NOT_FOUND) {
        update_end(u, e, why);
        return;
    }
    if (!e) {
        u->data = malloc(size + 1);
        check(u->data != NULL);
        memcpy(u->data, data, size);
        u->data[size] = 0;
        u->size = size;
        hex_encode(digests->sha256, 32, u->sha256);
    }
    update_apply(u);
}

static void update_load_whole(struct update *u)
{
    const struct repo *repo = update_repo(u);

    if (repo)
        registry_load_intact(u->worker, repo, u->order.path, u->order.limit, on_loaded, u);
}

static void update_load(struct update *u)
{
    u->appends = tail_takes(u->worker->reader, &u->arena, u->repo.id, &u->order, &u->tail);
    if (!u->appends) {
        update_load_whole(u);
        return;
    }
    u->size = strlen(u->tail.entry);
    update_apply(u);
}

static void update_start(struct task *task)
{
    struct update *u = container_of(task, struct update, task);

    u->deadline_ms = clock_mono_ms() + PATIENCE_MS;
    update_load(u);
}

void registry_update(struct worker *w, const struct repo *repo, const struct registry_update *order)
{
    struct update *u = calloc(1, sizeof *u);

    check(u != NULL);
    arena_init(&u->arena);
    check(uv_timer_init(&w->loop.uv, &u->timer) == 0);
    u->worker = w;
    u->order = *order;
    u->order.path = arena_strdup(&u->arena, order->path);
    u->order.content_type = order->content_type ? arena_strdup(&u->arena, order->content_type) : NULL;
    u->order.req = NULL;
    u->order.key = arena_strdup_or_null(&u->arena, order->key);
    u->repo = repo_ref_of(repo);
    if (order->req) {
        u->audit = audit_envelope(order->req);
        u->owner = order->req->user ? arena_strdup(&u->arena, order->req->user) : NULL;
    }
    u->task.run = update_start;
    if (queue_join(u))
        loop_post(&w->loop, &u->task);
}
