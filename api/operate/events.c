/* SPDX-License-Identifier: Apache-2.0 */
/* Events: what was published, deleted or blocked, and changes of repositories and users. They come from the
 * audit log, which every node has in the same order. So the id of an event is the same everywhere, and a
 * client continues on any node where it stopped.
 *
 *   audit log → feed: the last events, rendered once for all listeners of a worker → listeners
 *
 * A listener has a place in the log and one write under way, not a queue: a slow one costs no more memory. If
 * the feed no longer has its next event, the listener reads the log itself. */
#include "api/operate/events.h"

#include <stdlib.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/hosting/hooks.h"
#include "api/internal.h"
#include "pantera/auth/access.h"
#include "pantera/base/buf.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/registry/reach.h"

enum { FEED = 4096, ROWS = 500, LOOK_MS = 50, QUIET_MS = 15000, SLOW_MS = 15000 };
#define WRITE_MOST KIB(64)
#define IN_REPOSITORY PERM_COUNT /* no permission, but reading the repository */
#define OWN PERM_UNSET           /* no permission, but being the actor */

enum { DELETED = -1 };
enum { AHEAD_MOST = 10000 }; /* rows that another node may show a moment before this one */

struct event {
    int64_t seq;
    enum permission need;
    char *repo;          /* of IN_REPOSITORY: the name that the repository had then */
    bool ends_name;      /* the repository was renamed or deleted by this event */
    bool has_many_files; /* which can belong to several teams */
    char *subject;       /* what it is about within the repository, or NULL */
    enum { ABOUT_FILE, ABOUT_FOLDER, ABOUT_PACKAGE } about;
    char *repo_now;  /* its name when somebody last asked; NULL: nobody has asked, or it is deleted */
    int64_t repo_id; /* with repo_now; DELETED if it is deleted */
    char *actor;     /* of OWN */
    char *text;      /* NULL: a change that is no event */
    size_t size;
};

struct listener { /* the request's memory */
    struct listener *next, **at;
    struct http_request *req;
    int64_t seq; /* the last row of the log that it has passed */
    uint64_t written_ms, user_stamp, policy_stamp;
    bool busy;
    struct buf out;
};

struct events {
    struct worker *worker;
    uv_timer_t timer;
    struct listener *first;
    struct event feed[FEED]; /* at seq % FEED: the rows after `last` - FEED, up to `last` */
    int64_t begin, last;     /* rows from `begin` on are there */
};

static _Thread_local struct events *mine; /* of this worker */

/* --- from a row to an event --- */

static const struct {
    const char *action, *type;
    enum permission need;
} kinds[] = {
#define EVENT(action, type, need) { action, type, need },
#include "api/operate/events.def"
#undef EVENT
};

/* A commit publishes files, deletes them, or changes only the index of a package, as a yank does. */
static const char *commit_type(const json_t *before, const json_t *after)
{
    const char *effect = audit_commit_effect(before, after);

    if (strcmp(effect, "artifact.publish") == 0)
        return "artifact_published";
    return strcmp(effect, "artifact.delete") == 0 ? "artifact_deleted" : "artifact_changed";
}

/* Adds the fields on which all changed versions agree. A folder is deleted in steps, so its changes may still
 * be incomplete. */
static void change_facts_add(json_t *data, const struct audit_row *row)
{
    json_t *shared = NULL, *value;
    const char *key;
    void *next;

    if (row->has_more_changes || strcmp(row->action, "artifact.delete_tree") == 0)
        return;
    for (unsigned i = 0; i < row->change_count; i++) {
        const struct audit_change *c = &row->changes[i];
        if (!audit_change_is_main(row, c))
            continue;
        json_t *facts = json_pack("{s:s, s:s, s:s, s:s*}", "effect", c->effect, "package", c->package,
                                  "version", c->version, "tag", c->tag);
        if (!shared)
            shared = json_incref(facts);
        json_object_foreach_safe (shared, next, key, value)
            if (!json_equal(value, json_object_get(facts, key)))
                json_object_del(shared, key);
        json_decref(facts);
    }
    json_object_update_new(data, shared);
}

static bool is_match(const struct audit_row *row)
{
    return strcmp(row->action, "advisory.match") == 0;
}

/* `file` is the state that the audit log has of a tag or a manifest. */
static void image_facts_set(json_t *data, const json_t *file)
{
    if (!json_object_get(file, "kind"))
        return;
    json_object_set(data, "package", json_object_get(file, "package"));
    json_object_set(data, "version", json_object_get(file, "version"));
    json_object_set_new(data, "digest", json_sprintf("sha256:%s", json_get_text(file, "sha256")));
    json_object_set(data, "kind", json_object_get(file, "kind"));
}

/* A commit is about the image at `path`. Its version is the first of that image's tags among the files. */
static void image_facts_add(json_t *data, const char *path, json_t *files)
{
    const json_t *named = json_object_get(files, path);
    json_t *tags = json_array(), *file;
    const char *key;

    image_facts_set(data, named);
    json_object_foreach (files, key, file) {
        bool is_same = json_equal(json_object_get(file, "sha256"), json_object_get(named, "sha256")) &&
                       json_equal(json_object_get(file, "package"), json_object_get(named, "package"));
        if (is_same && !strchr(json_get_text(file, "version"), ':'))
            json_array_append(tags, json_object_get(file, "version"));
    }
    if (json_array_size(tags) && strchr(json_get_text(data, "version"), ':'))
        json_object_set(data, "version", json_array_get(tags, 0));
    if (json_array_size(tags) > 1)
        json_object_set(data, "tags", tags);
    json_decref(tags);
}

/* The event without its framing: {type, timestamp, data}. NULL: the row is no event. */
static json_t *event_json(const struct audit_row *row, enum permission *ret_need)
{
    size_t i = 0, n = sizeof kinds / sizeof *kinds;
    char time[32];

    while (i < n && strcmp(kinds[i].action, row->action) != 0)
        i++;
    if (i == n)
        return NULL;
    *ret_need = kinds[i].need;
    bool commit = strcmp(row->action, "artifact.commit") == 0;
    json_t *before = commit && row->before ? json_loads(row->before, 0, NULL) : NULL;
    json_t *after = commit && row->after ? json_loads(row->after, 0, NULL) : NULL;
    const char *type = commit ? commit_type(before, after) : kinds[i].type,
               *path = strchr(row->resource, '/');
    json_t *data = json_object();
    if (*ret_need == OWN || *ret_need == PERM_ANYONE) {
        json_object_update_new(data, json_loads(row->after, 0, NULL));
    } else if (*ret_need != IN_REPOSITORY) {
        json_object_set_new(data, "name", json_string(row->resource));
        if (*ret_need == PERM_AGENT_READ)
            json_object_update_new(data, json_loads(row->after, 0, NULL));
    } else {
        json_object_set_new(
            data, "repository",
            json_stringn(row->resource, path ? (size_t)(path - row->resource) : strlen(row->resource)));
        if (path)
            json_object_set_new(data, is_match(row) ? "name" : "path", json_string(path + 1));
        if (is_match(row) || strcmp(row->action, "version.publish") == 0 ||
            strcmp(row->action, "cooldown.fix") == 0)
            json_object_update_new(data, json_loads(row->after, 0, NULL));
    }
    json_t *files = strcmp(type, "artifact_deleted") == 0 ? before : after;
    if (json_object_size(files))
        json_object_set(data, "files", files);
    if (commit && path)
        image_facts_add(data, path + 1, files);
    if (strcmp(row->action, "artifact.delete") == 0 && row->before) {
        before = json_loads(row->before, 0, NULL);
        image_facts_set(data, before);
    }
    if (strcmp(row->type, "artifact") == 0 && !json_object_get(data, "kind"))
        change_facts_add(data, row);
    if (strcmp(row->action, "user.enable") == 0)
        json_object_set_new(data, "effect", json_string(audit_effect(row)));
    json_decref(before);
    json_decref(after);
    return json_pack("{s:I, s:s, s:s, s:o}", "id", (json_int_t)row->seq, "type", type, "timestamp",
                     clock_rfc3339(row->time_ms, time), "data", data);
}

json_t *event_for_others(const struct audit_row *row)
{
    enum permission need = OWN;
    json_t *event = event_json(row, &need);

    if (need != OWN)
        return event;
    json_decref(event);
    return NULL;
}

json_t *event_types(void)
{
    json_t *types = json_pack("[s]", "artifact_changed"); /* of commit_type */

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        size_t first = 0;
        while (strcmp(kinds[first].type, kinds[i].type) != 0)
            first++;
        if (first == i && kinds[i].need != OWN)
            json_array_append_new(types, json_string(kinds[i].type));
    }
    return types;
}

/* The resource is REPOSITORY/PATH, and for the cooldown REPOSITORY/PACKAGE@VERSION. */
static void subject_note(struct event *e, const struct audit_row *row)
{
    const char *slash = e->need == IN_REPOSITORY ? strchr(row->resource, '/') : NULL;

    if (!slash || !slash[1])
        return;
    e->about = strncmp(row->action, "cooldown.", strlen("cooldown.")) == 0 ? ABOUT_PACKAGE
               : strcmp(row->action, "artifact.delete_tree") == 0          ? ABOUT_FOLDER
                                                                           : ABOUT_FILE;
    const char *version = e->about == ABOUT_PACKAGE ? strrchr(slash + 2, '@') : NULL;
    e->subject = version ? strndup(slash + 1, (size_t)(version - slash - 1)) : strdup(slash + 1);
    check(e->subject != NULL);
    if (is_match(row)) /* REPOSITORY/PACKAGE */
        e->about = ABOUT_PACKAGE;
}

/* HTML, §9.2.5: the fields `id`, `event` and `data`, and an empty line. */
static void event_write(struct buf *b, int64_t seq, const json_t *json)
{
    (void)buf_printf(b, "id: %lld\nevent: %s\ndata: ", (long long)seq,
                     json_string_value(json_object_get(json, "type")));
    (void)json_write(b, json, 0);
    (void)buf_puts(b, "\n\n");
}

static struct event event_make(const struct audit_row *row)
{
    struct event e = { .seq = row->seq };
    json_t *json = event_json(row, &e.need);
    struct buf b;

    if (!json)
        return e;
    const char *repo = json_string_value(json_object_get(json_object_get(json, "data"), "repository"));
    e.has_many_files = json_object_size(json_object_get(json_object_get(json, "data"), "files")) > 1;
    buf_init(&b, WRITE_MOST);
    event_write(&b, row->seq, json);
    if (!buf_err(&b))
        e.text = buf_detach(&b, &e.size);
    buf_free(&b);
    e.actor = e.need == OWN ? strdup(row->actor) : NULL;
    e.repo = repo ? strdup(repo) : NULL;
    subject_note(&e, row);
    e.ends_name = strcmp(row->action, "repo.move") == 0 || strcmp(row->action, "repo.delete") == 0;
    json_decref(json);
    return e;
}

static void event_free(struct event *e)
{
    free(e->text);
    free(e->repo);
    free(e->subject);
    free(e->repo_now);
    free(e->actor);
    *e = (struct event){ 0 };
}

/* The present name of the event's repository; NULL: it is deleted. Reads the log only for the first
 * listener, and again after a rename. */
static const char *repository_now(struct worker *w, struct event *e)
{
    const struct repo *repo = e->repo_now ? registry_repo(w->registry, e->repo_now) : NULL;
    struct arena a;

    if (e->repo_id == DELETED || (repo && repo->id == e->repo_id))
        return e->repo_now;
    free(e->repo_now);
    e->repo_id = DELETED;
    arena_init(&a);
    const char *name = audit_repository_now(w->reader, &a, e->repo, e->seq, &e->repo_id);
    e->repo_now = name ? strdup(name) : NULL;
    arena_release(&a);
    return e->repo_now;
}

static bool is_within_reach(struct http_request *req, const struct event *e, const char *name)
{
    struct worker *w = worker_of(req);
    const struct repo *repo = registry_repo(w->registry, name);
    struct arena a; /* not the request's, because a stream has no end */

    if (!repo)
        return false;
    arena_init(&a);
    const struct reach *reach = reach_of(&a, req->principal, name, repo->type, REPO_READ);
    bool within = e->about == ABOUT_FILE ? reach_had_file(reach, w, repo, e->subject)
                  : e->about == ABOUT_PACKAGE
                      ? artifacts_reach_has_name(&a, reach, repo, e->subject)
                      : reach_has(reach, arena_printf(&a, "%s/", e->subject), e->subject);
    arena_release(&a);
    return within;
}

/* The event with only the files that the caller may read. NULL: there are none. */
static json_t *event_part(struct http_request *req, const struct event *e, const char *name)
{
    struct worker *w = worker_of(req);
    const struct repo *repo = registry_repo(w->registry, name);
    const char *path;
    struct arena a;
    void *next;

    if (!repo)
        return NULL;
    arena_init(&a);
    const struct reach *reach = reach_of(&a, req->principal, name, repo->type, REPO_READ);
    const char *text = memchr(e->text, '{', e->size);
    json_t *event = json_loadb(text, e->size - (size_t)(text - e->text), 0, NULL), *file;
    json_t *data = json_object_get(event, "data"), *files = json_object_get(data, "files");
    json_object_foreach_safe (files, next, path, file)
        if (!reach_had_file(reach, w, repo, path))
            json_object_del(files, path);
    arena_release(&a);
    if (e->subject && is_within_reach(req, e, name))
        return event;
    if (!json_object_size(files)) {
        json_decref(event);
        return NULL;
    }
    path = json_object_iter_key(json_object_iter(files));
    json_object_set_new(data, "path", json_string(path));
    json_object_del(data, "package");
    json_object_del(data, "version");
    json_object_del(data, "tags");
    image_facts_add(data, path, files);
    return event;
}

static bool could_read_deleted(struct http_request *req, const char *name)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena a;

    arena_init(&a);
    const struct principal *before =
        principal_for_deleted(r, &a, req->principal, deleted_namesake(r, name), name);
    bool could_read = may_part(before, name, REPO_READ);
    arena_release(&a);
    return could_read;
}

/* A name can pass to another repository. So an event is for the readers of
 * its own repository, whatever that is called today. Readers of the old name only hear that it has ended. */
static bool may_hear_of_repository(struct http_request *req, struct event *e, json_t **ret_part)
{
    const struct principal *p = req->principal;

    if (may_repo_any(p, REPO_READ) || (e->ends_name && may_part(p, e->repo, REPO_READ)))
        return true;
    const char *name = repository_now(worker_of(req), e);
    if (!name)
        return e->ends_name && could_read_deleted(req, e->repo);
    if (!may_part(p, name, REPO_READ))
        return false;
    if (may_repo(p, name, REPO_READ))
        return true;
    if (e->has_many_files && (*ret_part = event_part(req, e, name)))
        return true;
    return !e->has_many_files && (!e->subject || is_within_reach(req, e, name));
}

/* *ret_part: a new object that the caller hears in the place of the whole event, or NULL. */
static bool may_hear(struct http_request *req, struct event *e, json_t **ret_part)
{
    *ret_part = NULL;
    if (!e->text)
        return false;
    if (e->need == OWN)
        return e->actor && strcmp(e->actor, principal_of(req)->name) == 0;
    if (e->need == IN_REPOSITORY)
        return e->repo && may_hear_of_repository(req, e, ret_part);
    return may(req->principal, e->need);
}

/* --- the feed --- */

/* Adds new rows of the log. True: there may be more. */
static bool feed_read(struct worker *w, struct events *v)
{
    struct audit_row *rows;
    struct arena a;
    unsigned count;

    arena_init(&a);
    audit_after(w->reader, &a, v->last, ROWS, &rows, &count);
    for (unsigned i = 0; i < count; i++) {
        struct event *place = &v->feed[rows[i].seq % FEED];
        event_free(place);
        *place = event_make(&rows[i]);
        if (rows[i].seq != v->last + 1) /* the gap of a restore */
            v->begin = rows[i].seq;
        v->last = rows[i].seq;
    }
    if (v->begin <= v->last - FEED)
        v->begin = v->last - FEED + 1;
    arena_release(&a);
    return count == ROWS;
}

/* --- listeners --- */

static void leave(void *arg)
{
    struct listener *l = arg;
    *l->at = l->next;
    if (l->next)
        l->next->at = l->at;
    buf_free(&l->out);
    if (!mine->first)
        uv_timer_stop(&mine->timer);
}

static void add(struct listener *l, struct event *e)
{
    json_t *part;
    bool hears = may_hear(l->req, e, &part);

    if (part)
        event_write(&l->out, e->seq, part);
    else if (hears)
        (void)buf_add(&l->out, e->text, e->size);
    json_decref(part);
    l->seq = e->seq;
}

/* Events that the feed no longer has, for a listener that comes back after a while. */
static void add_old(struct worker *w, struct listener *l)
{
    struct audit_row *rows;
    struct arena a;
    unsigned count;

    arena_init(&a);
    audit_after(w->reader, &a, l->seq, ROWS, &rows, &count);
    for (unsigned i = 0; i < count && l->out.length < WRITE_MOST / 2; i++) {
        struct event e = event_make(&rows[i]);
        add(l, &e);
        event_free(&e);
    }
    arena_release(&a);
}

static void pump(struct listener *l);

static void on_sent(struct http_request *req, void *arg)
{
    struct listener *l = arg;

    l->busy = false;
    pump(l);
}

/* Sends what is new. After a long silence sends only the id, so that a client which may see few events does
 * not begin far back. */
static void pump(struct listener *l)
{
    struct worker *w = worker_of(l->req);
    struct events *v = mine;
    uint64_t now = clock_mono_ms();

    if (l->busy)
        return;
    buf_clear(&l->out);
    if (l->seq + 1 < v->begin)
        add_old(w, l); /* a step at each look, so that other requests need not wait */
    while (l->seq + 1 >= v->begin && l->seq < v->last && l->out.length < WRITE_MOST / 2)
        add(l, &v->feed[(l->seq + 1) % FEED]);
    if (!l->out.length && now - l->written_ms >= QUIET_MS)
        (void)buf_printf(&l->out, ": still here\nid: %lld\n\n", (long long)l->seq);
    if (!l->out.length)
        return;
    l->busy = true;
    l->written_ms = now;
    http_reply_write(l->req, l->out.data, l->out.length, on_sent, l);
}

/* A stream ends with the rights with which it began: the client signs in again and continues. */
static bool is_over(const struct listener *l)
{
    const struct principal *p = l->req->principal;

    return l->user_stamp != gen_get(GEN_USER, hash_text(p->name)) ||
           l->policy_stamp != gen_get(GEN_POLICY, 0) || (p->expires_ms && p->expires_ms <= clock_wall_ms()) ||
           (p->suspended_ms && p->suspended_ms <= clock_wall_ms());
}

static void look(uv_timer_t *timer)
{
    struct events *v = mine;
    uint64_t now = clock_mono_ms();
    bool more = feed_read(v->worker, v);

    for (struct listener *l = v->first, *next; l; l = next) {
        next = l->next;
        if (l->busy && now - l->written_ms > SLOW_MS)
            http_reply_abort(l->req);
        else if (!l->busy && is_over(l))
            http_reply_end(l->req);
        else
            pump(l);
    }
    check(!uv_timer_start(timer, look, more ? 0 : LOOK_MS, LOOK_MS));
}

/* --- requests --- */

/* Returns where the client stopped, or -1 if it names no place. An id far in the future is from a history
 * that this cluster does not have, so everything since the last restore is new to that client. */
static int64_t place_of(struct http_request *req)
{
    const char *text = http_header(req, "last-event-id");
    char *end;
    long long seq = text ? strtoll(text, &end, 10) : -1;

    if (!text || !*text || *end || seq < 0)
        return -1;
    struct meta_reader *reader = worker_of(req)->reader;
    if (seq <= audit_last(reader) + AHEAD_MOST)
        return seq;
    int64_t restore = audit_last_restore(reader);
    return restore ? restore - 1 : 0;
}

void events_stream(struct http_request *req, const char *greeting)
{
    int64_t seq = place_of(req);
    struct worker *w = worker_of(req);
    struct events *v = mine;
    struct listener *l = arena_alloc(&req->arena, sizeof *l);
    const struct principal *p = req->principal;

    if (!v->first) { /* nobody has listened for a while, so the feed is old */
        v->last = audit_last(w->reader);
        v->begin = v->last + 1;
        check(!uv_timer_start(&v->timer, look, LOOK_MS, LOOK_MS));
    }
    *l = (struct listener){ .next = v->first,
                            .at = &v->first,
                            .req = req,
                            .seq = seq < 0 ? audit_last(w->reader) : seq,
                            .written_ms = clock_mono_ms(),
                            .user_stamp = gen_get(GEN_USER, hash_text(p->name)),
                            .policy_stamp = gen_get(GEN_POLICY, 0) };
    buf_init(&l->out, 2 * WRITE_MOST);
    if (l->next)
        l->next->at = &l->next;
    v->first = l;
    http_on_end(req, leave, l);
    http_set_header(req, "Cache-Control", "no-store");
    http_set_header(req, "X-Accel-Buffering", "no"); /* nginx would collect the events */
    http_reply_begin(req, 200, "text/event-stream", -1);
    if (req->method == HTTP_M_HEAD) {
        http_reply_end(req);
        return;
    }
    (void)buf_printf(&l->out, "retry: 1000\nid: %lld\n%s\n", (long long)l->seq, greeting);
    l->busy = true;
    http_reply_write(req, l->out.data, l->out.length, on_sent, l);
}

/* For clients that ask now and then: the events after Last-Event-ID, at most ROWS rows of the log further. */
static void list(struct http_request *req, int64_t seq)
{
    struct worker *w = worker_of(req);
    json_t *items = json_array();
    struct audit_row *rows;
    unsigned count = 0;

    if (seq < 0)
        seq = audit_last(w->reader);
    else
        audit_after(w->reader, &req->arena, seq, ROWS, &rows, &count);
    for (unsigned i = 0; i < count; i++) {
        struct event e = event_make(&rows[i]);
        enum permission need;
        json_t *part;
        if (may_hear(req, &e, &part))
            json_array_append_new(items, part ? part : event_json(&rows[i], &need));
        seq = rows[i].seq;
        event_free(&e);
    }
    reply_json(
        req, 200,
        json_pack("{s:o, s:I, s:b}", "items", items, "last", (json_int_t)seq, "hasMore", count == ROWS));
}

void events_get(struct http_request *req)
{
    const char *accept = http_header(req, "accept");

    if (accept && strstr(accept, "text/event-stream"))
        events_stream(req, "");
    else
        list(req, place_of(req));
}

/* --- the worker --- */

void events_start(struct worker *w)
{
    mine = calloc(1, sizeof *mine);
    check(mine && !uv_timer_init(&w->loop.uv, &mine->timer));
    mine->worker = w;
}

void api_worker_drain(struct worker *w)
{
    log_streams_drain();
    for (struct listener *l = mine->first, *next; l; l = next) {
        next = l->next;
        if (l->busy)
            http_reply_abort(l->req);
        else
            http_reply_end(l->req);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct events *v = container_of((uv_timer_t *)handle, struct events, timer);

    for (unsigned i = 0; i < FEED; i++)
        event_free(&v->feed[i]);
    free(v);
}

void events_stop(void)
{
    uv_close((uv_handle_t *)&mine->timer, on_closed);
}
