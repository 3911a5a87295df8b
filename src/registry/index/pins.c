/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the pins of recent releases from index to index (pantera/registry/pins.h).
 *
 *     walk_begin → round_run: follows the pins as far as the indexes are known → walk_end
 *                      ⇅
 *                   on_index, for each one that is missing
 *
 * These are the indexes that the client will ask for next, so it then finds them in the cache. The walk has a
 * request of its own, which keeps their headers and failures out of the client's response. */
#include "src/registry/index/pins.h"

#include <string.h>

#include "pantera/auth/configuration.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/registry/task.h"
#include "pantera/reply/explain.h"
#include "pantera/reply/held.h"

enum { INDEXES_AT_ONCE = 32, INDEXES_MAX = 1000, RELEASES_MAX = 200 };

struct walk {
    struct request_task task;
    struct document root;
    const char *base;
    /* package → {"held": {version: [repository, released_ms]}, "pins": as document_answer.pins} */
    json_t *indexes;
    unsigned pending; /* indexes that are being read */
    struct http_listener_options listener;
    struct http_request *own;
    struct task round;
    pins_cb *done;
    void *arg;
};

struct lookup {
    struct walk *walk;
    json_t *index;
};

/* --- reading indexes --- */

static void index_fill(json_t *index, const struct composed *c, struct arena *a)
{
    char *lines = c->answer.held ? arena_strdup(a, c->answer.held) : NULL;
    json_t *held = json_object();

    for (struct held_version h; held_next(&lines, &h);)
        if (h.released_ms != HELD_BY_OWNER)
            json_object_set_new(held, h.version,
                                json_pack("[I, I]", (json_int_t)h.repo_id, (json_int_t)h.released_ms));
    json_object_set_new(index, "held", held);
    if (c->answer.pins)
        json_object_set_new(index, "pins", json_loads(c->answer.pins, 0, NULL));
}

static void pending_end(struct walk *w)
{
    if (--w->pending == 0)
        loop_post(&w->task.worker->loop, &w->round);
}

static void on_index(const struct composed *c, void *arg)
{
    struct lookup *lookup = arg;

    if (c)
        index_fill(lookup->index, c, &lookup->walk->task.arena);
    pending_end(lookup->walk);
}

/* Returns what is known of a package, and otherwise starts to read its index. */
static const json_t *index_get(struct walk *w, const char *package)
{
    struct arena *a = &w->task.arena;
    json_t *index = json_object_get(w->indexes, package);
    const struct repo *repo = task_repo(&w->task);
    struct document d;

    if (index || !repo || w->pending > INDEXES_AT_ONCE || json_object_size(w->indexes) >= INDEXES_MAX)
        return index;
    index = json_object();
    json_object_set_new(w->indexes, package, index);
    if (!w->root.kind->pinned(&w->root, package, a, &d))
        return index;
    w->pending++;
    gather_peek(w->own, repo, &d, w->base, on_index,
                arena_memdup(a, &(struct lookup){ w, index }, sizeof(struct lookup)));
    return index;
}

/* --- following pins --- */

static const json_t *entry_of(const json_t *index, const char *list, const char *version)
{
    return json_object_get(json_object_get(index, list), version);
}

/* A client takes a higher version of the range if someone has allowed one. That version is recent too. */
static const char *version_taken(struct walk *w, const json_t *index, const char *lowest, const char *range)
{
    const struct repo *repo = task_repo(&w->task);
    const json_t *pins;
    const char *version;

    if (!repo || !entry_of(index, "held", lowest) ||
        range_read(&w->task.arena, type_rules(repo->type), range, &range, NULL) != OK)
        return lowest;
    json_object_foreach (json_object_get(index, "pins"), version, pins)
        if (!entry_of(index, "held", version) && !strchr(version, '-') &&
            range_contains(type_rules(repo->type), range, version))
            return version;
    return lowest;
}

/* Appends [release, package, version] to `waiting` for each pin in cooldown that the release leads to. */
static void release_follow(struct walk *w, const char *release, json_t *pins, json_t *waiting)
{
    json_t *queue = json_copy(pins), *seen = json_object();

    for (size_t i = 0; i < json_array_size(queue); i++) {
        const char *package, *lowest, *range;
        if (json_unpack(json_array_get(queue, i), "[s, s, s]", &package, &lowest, &range) != 0)
            continue;
        const json_t *index = index_get(w, package);
        const char *version = version_taken(w, index, lowest, range);
        if (!json_object_get(seen, package))
            json_object_set_new(seen, package, json_object());
        if (entry_of(seen, package, version))
            continue;
        json_object_set_new(json_object_get(seen, package), version, json_true());
        if (entry_of(index, "held", version))
            json_array_append_new(waiting, json_pack("[s, s, s]", release, package, version));
        json_array_extend(queue, (json_t *)entry_of(index, "pins", version));
    }
    json_decref(queue);
    json_decref(seen);
}

/* Only a release that is allowed itself can wait for its pins. */
static json_t *releases_follow(struct walk *w)
{
    const json_t *index = index_get(w, w->root.package);
    json_t *waiting = json_array(), *pins;
    const char *release;
    unsigned count = 0;

    json_object_foreach (json_object_get(index, "pins"), release, pins)
        if (!entry_of(index, "held", release) && count++ < RELEASES_MAX)
            release_follow(w, release, pins, waiting);
    return waiting;
}

static int64_t pin_until_ms(struct walk *w, const char *package, const char *version)
{
    struct worker *worker = w->task.worker;
    struct arena *a = &w->task.arena;
    const json_t *held = entry_of(json_object_get(w->indexes, package), "held", version);
    const char *name = repository_name_of(worker->reader, a, json_integer_value(json_array_get(held, 0)));
    const struct repo *proxy = name ? registry_repo(worker->registry, name) : NULL;
    struct cooldown_verdict verdict = { 0 };

    if (proxy)
        cooldown_decide(worker->registry, a, proxy, package, version,
                        json_integer_value(json_array_get(held, 1)), &verdict);
    return verdict.until_ms;
}

static struct waiting_pins pins_of(struct walk *w, const json_t *waiting, struct arena *a)
{
    struct waiting_pins found = { arena_alloc(a, (json_array_size(waiting) + 1) * sizeof *found.list) };
    json_t *item;
    size_t i;

    json_array_foreach (waiting, i, item) {
        const char *release, *package, *version;
        check(json_unpack(item, "[s, s, s]", &release, &package, &version) == 0);
        found.list[found.count++] =
            (struct waiting_pin){ arena_strdup(a, release), arena_strdup(a, package),
                                  arena_strdup(a, version), pin_until_ms(w, package, version) };
    }
    return found;
}

/* --- the walk --- */

static void walk_end(struct walk *w, const json_t *waiting)
{
    struct http_request *req = w->task.req;

    http_own_end(w->own);
    w->done(req, req ? pins_of(w, waiting, &req->arena) : (struct waiting_pins){ 0 }, w->arg);
    task_free(&w->task);
}

/* The last round is the one that needs no further index. */
static void round_run(struct task *round)
{
    struct walk *w = container_of(round, struct walk, round);
    size_t known = json_object_size(w->indexes);

    w->pending = 1;
    json_t *waiting = w->task.req ? releases_follow(w) : NULL;
    if (json_object_size(w->indexes) == known)
        walk_end(w, waiting);
    else
        pending_end(w);
    json_decref(waiting);
}

/* `root` is the result of `d`, or NULL. */
static void walk_begin(struct http_request *req, const struct repo *repo, const struct document *d,
                       const struct composed *root, pins_cb *done, void *arg)
{
    struct walk *w = task_new(sizeof *w, req, repo);
    struct arena *a = &w->task.arena;

    w->root = document_copy(a, d);
    w->base = arena_strdup(a, registry_base(req, repo));
    w->indexes = json_in(a, json_object());
    w->listener.context = w->task.worker;
    w->own = http_own_request(w->task.worker->http, &w->listener, req->id);
    w->own->principal = principal_for_preview(&w->own->arena, &(struct principal){ .name = "#system" });
    w->round.run = round_run;
    w->done = done;
    w->arg = arg;
    if (root) {
        json_object_set_new(w->indexes, d->package, json_object());
        index_fill(json_object_get(w->indexes, d->package), root, a);
    }
    loop_post(&w->task.worker->loop, &w->round);
}

void registry_pins_find(struct http_request *req, const struct repo *repo, const struct document *d,
                        pins_cb *done, void *arg)
{
    walk_begin(req, repo, d, NULL, done, arg);
}

/* --- a client's request --- */

/* "\n1.1.0\n1.2.0\n" */
static const char *releases_text(struct arena *a, struct waiting_pins found)
{
    struct strbuf text = strbuf_in(a);

    strbuf_puts(&text, "\n");
    for (unsigned i = 0; i < found.count; i++)
        if (i == 0 || strcmp(found.list[i].release, found.list[i - 1].release) != 0)
            strbuf_printf(&text, "%s\n", found.list[i].release);
    return text.text;
}

static void on_checked(struct http_request *req, struct waiting_pins found, void *gather)
{
    struct gather *g = gather;

    g->document.withheld = found.count ? releases_text(&g->arena, found) : "";
    if (found.count == 0) {
        gather_end(g, g->text);
        return;
    }
    if (req->explanation)
        req->explanation->pins = arena_memdup(&req->arena, &found, sizeof found);
    composed_release(g->text);
    gather_repeat(g);
}

bool pins_check_begin(struct gather *g, struct composed *c)
{
    const struct repo *repo = repo_ref_get(g->worker->registry, &g->repo);
    bool has_pins = c->answer.pins && strstr(c->answer.pins, "[[");

    if (!has_pins || g->document.withheld || !g->req || !repo)
        return false;
    g->text = c;
    walk_begin(g->req, repo, &g->document, c, on_checked, g);
    return true;
}
