/* SPDX-License-Identifier: Apache-2.0 */
/* Receives and inspects an upload or import. store.c does the rest.
 *
 * `states` lists the steps, what each one waits for, and which step may follow. publication_enter() aborts on
 * any other move. The publication owns everything that an upload holds, and publication_end() is the only
 * exit. If the client goes away before COMMIT, nothing is published. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/http/record.h"
#include "pantera/registry/origin.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/state.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/http/tether.h"
#include "pantera/packages/package_restore.h"
#include "pantera/registry/background.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/reach.h"
#include "pantera/reply/warnings.h"
#include "pantera/worker/address.h"
#include "src/packages/publish/publication.h"

/* --- what `inspect` calls --- */

void *upload_format(struct upload *u, size_t size)
{
    if (!u->format)
        u->format = arena_alloc(&u->arena, size);
    return u->format;
}

const char *upload_text(const struct upload *u, const char *name)
{
    for (unsigned i = 0; i < u->part_count; i++)
        if (strcmp(u->parts[i].name, name) == 0)
            return u->parts[i].data;
    return NULL;
}

enum err upload_json(struct upload *u, const char *name, json_t **ret, struct why *why)
{
    for (unsigned i = 0; i < u->part_count; i++) {
        if (strcmp(u->parts[i].name, name) != 0)
            continue;
        json_error_t error;
        json_t *object = json_in(&u->arena, json_read_foreign(u->parts[i].data, u->parts[i].size, 0, &error));
        if (!json_is_object(object))
            return fail(why, ERR_BAD_REQUEST, "the upload's metadata is not a JSON object: %.100s",
                        object ? "found a different JSON type" : json_error_reason(&error));
        *ret = object;
        return OK;
    }
    return fail(why, ERR_BAD_REQUEST, "the upload has no JSON metadata");
}

static void name_add(struct publication *p, const struct named *n)
{
    p->names = arena_grow(&p->upload.arena, p->names, p->name_count, sizeof *n);
    p->names[p->name_count++] = *n;
}

void upload_put(struct upload *u, const struct upload_file *file)
{
    struct publication *p = container_of(u, struct publication, upload);
    struct named n = { .file = *file };

    if (file->data)
        sha256(file->data, file->size, n.sha256);
    else
        memcpy(n.sha256, u->digests->sha256, sizeof n.sha256);
    name_add(p, &n);
}

void upload_link(struct upload *u, const char *path, const char *from, const unsigned char sha256[32])
{
    struct publication *p = container_of(u, struct publication, upload);
    struct linked link = { .path = path, .from = from };

    memcpy(link.sha256, sha256, sizeof link.sha256);
    p->links = arena_grow(&u->arena, p->links, p->link_count, sizeof link);
    p->links[p->link_count++] = link;
}

void upload_rename(struct upload *u, const char *path, const char *new_path)
{
    struct publication *p = container_of(u, struct publication, upload);

    for (unsigned i = 0; i < p->name_count; i++)
        if (strcmp(p->names[i].file.path, path) == 0)
            p->names[i].file.path = new_path;
}

void upload_delete(struct upload *u, const char *path, bool may_miss)
{
    struct publication *p = container_of(u, struct publication, upload);
    struct deleted d = { path, may_miss, false };

    p->deleted = arena_grow(&u->arena, p->deleted, p->deleted_count, sizeof d);
    p->deleted[p->deleted_count++] = d;
}

void upload_restore(struct upload *u, const char *path)
{
    struct publication *p = container_of(u, struct publication, upload);

    upload_delete(u, path, true);
    p->deleted[p->deleted_count - 1].restored = true;
}

void upload_finish(struct upload *u, const char *prefix)
{
    struct publication *p = container_of(u, struct publication, upload);

    p->finished = arena_grow(&u->arena, p->finished, p->finished_count, sizeof *p->finished);
    p->finished[p->finished_count++] = prefix;
}

void upload_expect(struct upload *u, const char *path, bool exists, const unsigned char *sha256)
{
    struct publication *p = container_of(u, struct publication, upload);
    char *hex = sha256 ? arena_alloc(&u->arena, 65) : NULL;
    struct expected e = { .path = path, .sha256 = hex, .exists = exists };

    if (hex)
        hex_encode(sha256, 32, hex);
    p->expected = arena_grow(&u->arena, p->expected, p->expected_count, sizeof e);
    p->expected[p->expected_count++] = e;
}

void upload_take(struct upload *u, const char *path, const unsigned char sha256[32])
{
    struct publication *p = container_of(u, struct publication, upload);

    upload_expect(u, path, true, sha256);
    p->expected[p->expected_count - 1].taken = p->taking = true;
}

static const char *release_path(struct upload *u, const char *name)
{
    return arena_printf(&u->arena, "%s/%s/%s", u->package, u->release.version, name);
}

static void release_put(struct upload *u, const char *name, struct upload_file file,
                        const struct digest_values *digests)
{
    file.path = release_path(u, name);
    upload_put(u, &file);
    release_add_file(&u->release, &u->arena,
                     &(struct release_file){ .path = file.path,
                                             .size = file.data ? (int64_t)file.size : u->file_size,
                                             .digests = *digests });
}

void upload_name(struct upload *u, const char *name, const char *content_type)
{
    release_put(u, name, (struct upload_file){ .content_type = content_type }, u->digests);
}

void upload_add(struct upload *u, const char *name, const char *content_type, const char *data, size_t size,
                bool hidden)
{
    struct digest_values digests = { .kinds = DIGEST_SHA256 };

    sha256(data, size, digests.sha256);
    release_put(
        u, name,
        (struct upload_file){ .content_type = content_type, .data = data, .size = size, .hidden = hidden },
        &digests);
}

void upload_adopt(struct upload *u, const char *name, const char *from, int64_t size,
                  const unsigned char sha256[32])
{
    struct publication *p = container_of(u, struct publication, upload);
    struct named n = { .file = { .path = release_path(u, name),
                                 .content_type = "application/octet-stream",
                                 .size = (size_t)size },
                       .from = from };
    struct release_file file = { .path = n.file.path, .size = size, .digests.kinds = DIGEST_SHA256 };

    memcpy(n.sha256, sha256, sizeof n.sha256);
    memcpy(file.digests.sha256, sha256, sizeof n.sha256);
    name_add(p, &n);
    release_add_file(&u->release, &u->arena, &file);
    upload_delete(u, from, true);
}

/* --- the states --- */

static void seal_enter(struct publication *p);
static void inspect_enter(struct publication *p);

static const struct state states[STATES] = {
    /* name, next states, what it waits for */
    [RECEIVE] = { "receive", STATE_TO(SEAL) | STATE_TO(INSPECT) | STATE_TO(COMPARE) }, /* the client's body */
    [SEAL] = { "seal", STATE_TO(INSPECT) },       /* the store: the file is durable */
    [INSPECT] = { "inspect", STATE_TO(COMPARE) }, /* a pool thread */
    [COMPARE] = { "compare", STATE_TO(STORE) },   /* nothing */
    [STORE] = { "store", STATE_TO(COMMIT) },      /* the store: derived files are durable */
    /* the cluster; back if another change came first */
    [COMMIT] = { "commit", STATE_TO(COMPARE) | STATE_TO(INDEX) },
    [INDEX] = { "index", 0 }, /* the indexes of the whole repository (suite.h) */
};

static enum wait_place wait_place_of(enum publication_state state)
{
    switch (state) {
    case SEAL:
    case COMPARE:
    case STORE: return WAIT_STORE;
    case INSPECT: return WAIT_SANDBOX;
    case COMMIT:
    case INDEX: return WAIT_COMMIT;
    default: return WAIT_NONE;
    }
}

void publication_enter(struct publication *p, enum publication_state next)
{
    static void (*const enter[STATES])(struct publication *) = {
        [SEAL] = seal_enter,   [INSPECT] = inspect_enter, [COMPARE] = compare_enter,
        [STORE] = store_enter, [COMMIT] = commit_enter,   [INDEX] = index_enter,
    };

    p->state = state_move(states, p->state, next);
    record_wait(p->req, wait_place_of(next));
    enter[next](p);
}

void publication_free(struct publication *p)
{
    stage_drop(p->file);
    for (unsigned i = 0; i < p->name_count; i++)
        stage_drop(p->names[i].stage);
    if (p->dividing)
        body_free(&p->body);
    json_decref(p->config);
    arena_release(&p->upload.arena);
    tether_free(p);
}

/* 201 with the address of the release's first file. */
static void created(struct http_request *req, const struct upload *u)
{
    struct arena *a = &req->arena;

    if (u->release.file_count)
        http_set_header(req, "Location",
                        arena_printf(a, "%s%s/%s", public_address(req, PUBLIC_THIS_PORT).path,
                                     req->base ? req->base : "",
                                     percent_encode(a, u->release.files[0].path, true)));
    reply_text(req, 201, "");
}

void publication_end(struct publication *p, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };

    if (batches_undo(p, e, &text) || (e == OK && lost_files_repair(p)))
        return;
    if (p->imported) {
        p->imported->already = p->imported->already || p->upload.already;
        if (p->upload.omitted)
            p->imported->omitted = arena_strdup(&p->imported->arena, p->upload.omitted);
        imported_end(p->imported, e, &text);
    } else if (p->req && p->done) {
        p->done(e, &text, p->done_arg);
    } else if (p->req && e) {
        p->kind->fail(p->req, e, &text);
    } else if (p->req) {
        if (p->kind->warning_header)
            reply_set_notices(p->req, p->kind->warning_header);
        (p->kind->answer ? p->kind->answer : created)(p->req, &p->upload);
    }
    publication_free(p);
}

const struct repo *publication_repo(struct publication *p)
{
    bool wanted = p->req || p->imported || !p->kind; /* a change without a body continues */
    const struct repo *repo = wanted ? repo_ref_get(p->worker->registry, &p->repo) : NULL;

    if (!repo)
        publication_end(p, ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" });
    return repo;
}

/* --- INSPECT --- */

static void text_add(struct upload *u, const char *data, size_t size)
{
    u->parts = arena_alloc(&u->arena, sizeof *u->parts);
    u->parts[u->part_count++] = (struct part){ "", arena_strndup(&u->arena, data, size), size };
}

/* An import of a text, which is in a stage. */
static enum err text_read(struct publication *p, int fd, struct why *why)
{
    struct buf text;

    buf_init(&text, p->kind->text_limit);
    enum err e = look_read(fd, &text, why);
    if (!e)
        text_add(&p->upload, text.data, text.length);
    buf_free(&text);
    return e == ERR_TOO_BIG ? ERR_BAD_REQUEST : e;
}

enum err publication_inspect(int fd, struct why *why, void *arg)
{
    struct publication *p = arg;
    struct upload *u = &p->upload;
    bool text = p->kind->body == PUBLISH_TEXT;
    enum err e = text && fd >= 0 ? text_read(p, fd, why) : OK;

    if (!e && text && strlen(u->parts->data) != u->parts->size)
        e = fail(why, ERR_BAD_REQUEST, "the upload is not a text file: it contains NUL bytes");
    u->release.released_ms = u->released_ms;
    return e ? e : inspect_run(p, text ? -1 : fd, why);
}

static void on_inspected(enum err e, const struct why *why, void *arg)
{
    struct publication *p = arg;

    if (e)
        publication_end(p, e == ERR_NOT_FOUND ? ERR_BAD_REQUEST : e, why);
    else if (p->kind->accompanies)
        companion_verify(p);
    else
        publication_enter(p, COMPARE);
}

static void inspect_unread(struct work *work)
{
    struct publication *p = container_of(work, struct publication, work);

    p->err = publication_inspect(-1, &p->why, p);
}

static void on_unread_inspected(struct work *work)
{
    struct publication *p = container_of(work, struct publication, work);

    on_inspected(p->err, &p->why, p);
}

static struct work_input texts_input(const struct upload *u)
{
    struct work_input input = { 0 };

    for (unsigned i = 0; i < u->part_count; i++)
        input.parsed += u->parts[i].size;
    return input;
}

static void inspect_enter(struct publication *p)
{
    struct upload *u = &p->upload;

    if (p->file) {
        u->file_size = stage_size(p->file);
        /* The commit frees the stage, and the format's answer may still name the digests. */
        u->digests = arena_memdup(&u->arena, stage_digests(p->file), sizeof *u->digests);
    }
    if (p->file && !p->kind->file_unread)
        stage_look(p->file, INT64_MAX, publication_inspect, on_inspected, p);
    else
        work_submit_parser(WORK_UPLOADS, texts_input(u), &p->work, &p->worker->loop, inspect_unread,
                           on_unread_inspected);
}

/* --- SEAL --- */

static void on_sealed(struct stage *s, enum err e, const struct why *why, void *arg)
{
    (void)s;
    if (e)
        publication_end(arg, e, why);
    else
        publication_enter(arg, INSPECT);
}

static void seal_enter(struct publication *p)
{
    stage_finish(p->file, on_sealed, p);
}

/* --- RECEIVE --- */

static void on_room(struct stage *s, void *arg)
{
    struct publication *p = arg;

    (void)s;
    p->paused = false;
    if (p->state == RECEIVE)
        record_wait(p->req, WAIT_NONE);
    if (p->req)
        http_body_resume(p->req);
}

static enum err file_bytes(const void *data, size_t size, void *arg, struct why *why)
{
    struct publication *p = arg;
    const struct repo *repo = p->file ? NULL : repo_ref_get(p->worker->registry, &p->repo);

    if (!p->file && !repo)
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    if (!p->file)
        p->file = stage_new(p->worker, repo, -1, p->kind->file_limit, p->kind->digests);
    if (!stage_write(p->file, data, size, on_room, p) && !p->paused) {
        p->paused = true;
        record_wait(p->req, WAIT_STORE);
        http_body_pause(p->req);
    }
    return OK;
}

static void on_divided(struct publication *p)
{
    if (!p->err)
        p->err = body_finish(&p->body, &p->why);
    if (!p->err && !p->file && (p->upload.file_name || !p->kind->file_optional))
        p->err = fail(&p->why, ERR_BAD_REQUEST,
                      p->upload.file_name ? "the file is empty" : "the upload has no file");
    if (p->err)
        publication_end(p, p->err, &p->why);
    else
        publication_enter(p, p->file ? SEAL : INSPECT);
}

static void on_chunk(struct http_request *req, const void *data, size_t size, enum err e, void *arg)
{
    struct publication *p = tether_job(arg);

    (void)req;
    if (!p || p->state != RECEIVE)
        return;
    if (e == ERR_TOO_BIG) /* The limit of the whole body is a sum, which would tell the sender little. */
        publication_end(
            p,
            fail(&p->why, e,
                 "payload too large: the limit is %lld bytes for the file, and %zu bytes for other data",
                 (long long)p->kind->file_limit, p->kind->text_limit),
            &p->why);
    else if (e)
        publication_end(p, e == ERR_CLOSED ? ERR_BAD_REQUEST : e, NULL);
    else if (!size)
        on_divided(p);
    else if (!p->err) /* after an error the rest is ignored: clients do not read a reply while they send */
        p->err = body_feed(&p->body, data, size, &p->why);
}

static void on_file(struct http_request *req, struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct publication *p = arg;

    (void)req;
    p->file = s;
    if (e)
        publication_end(p, e, why);
    else
        publication_enter(p, INSPECT);
}

static void on_text(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct publication *p = tether_job(arg);

    (void)req;
    if (e) {
        publication_end(p, e == ERR_CLOSED ? ERR_BAD_REQUEST : e, NULL);
        return;
    }
    text_add(&p->upload, data, size);
    publication_enter(p, INSPECT);
}

static void on_gone(void *job)
{
    struct publication *p = job;

    if (p->state <= SEAL) /* in the other states a callback follows, which ends the publication */
        publication_free(p);
}

/* --- entrance --- */

struct publication *publication_new(struct worker *w, const struct repo *repo, const char *path,
                                    const struct publish *kind)
{
    struct publication *p = tether_new(sizeof *p);
    struct upload *u = &p->upload;

    arena_init(&u->arena);
    p->kind = kind;
    p->document = kind ? kind->document : NULL;
    p->worker = w;
    p->repo = repo_ref_of(repo);
    p->config = json_deep_copy(json_object_get(repo->config, "repo")); /* another thread reads it */
    u->config = p->config;
    u->repo = p->repo.name;
    u->path = arena_strdup(&u->arena, path);
    u->query = "";
    u->released_ms = clock_wall_ms();
    return p;
}

void package_publish(struct http_request *req, const struct repo *repo, const char *path,
                     const struct publish *kind)
{
    const char *type = http_header(req, "content-type");
    bool form = type && strncasecmp(type, "multipart/", 10) == 0;
    enum publish_body body = kind->body == PUBLISH_FORM && !form ? PUBLISH_FILE : kind->body;
    struct why why = { "" };

    if (http_header(req, "content-range")) { /* RFC 9110 §14.4 */
        kind->fail(req, fail(&why, ERR_BAD_REQUEST, "send the whole file, without Content-Range"), &why);
        return;
    }
    json_t *origin;
    if (origin_read(req, &req->arena, &origin, &why) != OK) {
        kind->fail(req, ERR_BAD_REQUEST, &why);
        return;
    }
    struct publication *p = publication_new(worker_of(req), repo, path, kind);
    struct tether *tether = tether_tie_until(p, req, &p->req, on_gone);
    p->origin = json_in(&p->upload.arena, json_incref(origin));
    p->reach = reach_copy(&p->upload.arena, req->reach);
    p->upload.user = req->user ? arena_strdup(&p->upload.arena, req->user) : "";
    p->upload.content_type = type ? arena_strdup(&p->upload.arena, type) : NULL;
    p->upload.base = arena_strdup(&p->upload.arena, registry_base(req, repo));
    p->upload.query = arena_strdup(&p->upload.arena, req->query);
    if (kind->begin)
        kind->begin(&p->upload, req, repo);
    enum err e = req->method == HTTP_M_PUT && body == PUBLISH_FILE
                     ? put_condition_read(req, &p->upload.arena, &p->condition, &why)
                     : OK;
    if (e != OK) {
        publication_end(p, e, &why);
        return;
    }
    if (body == PUBLISH_FILE) {
        p->upload.file_name = path_file_name(p->upload.path);
        stage_body(req, repo, kind->file_limit, kind->digests, NULL, on_file, p);
        return;
    }
    if (body == PUBLISH_TEXT) {
        http_body_collect(req, kind->text_limit, on_text, tether);
        return;
    }
    p->dividing = true;
    p->body = (struct body){ .upload = &p->upload, .kind = kind, .file = file_bytes, .arg = p };
    e = body_init(&p->body, type, &why);
    int64_t others = (int64_t)(kind->text_limit + KIB(64));
    if (e)
        publication_end(p, e, &why);
    else
        http_body_read(req, kind->file_limit < 0 ? -1 : kind->file_limit + others, on_chunk, tether);
}

void package_import(struct imported *m, const struct publish *kind)
{
    const struct repo *repo = imported_repo(m);

    if (!repo) {
        imported_end(m, ERR_NOT_FOUND, NULL);
        return;
    }
    struct publication *p = publication_new(m->worker, repo, m->path, kind);
    p->imported = m;
    p->reach = m->reach;
    p->upload.imported = true;
    p->upload.user = arena_strdup(&p->upload.arena, m->by);
    p->upload.content_type = m->content_type;
    p->upload.released_ms = m->made_ms;
    p->upload.file_name = path_file_name(p->upload.path);
    p->file = m->stage;
    m->stage = NULL;
    if (kind->begin)
        kind->begin(&p->upload, NULL, repo);
    publication_enter(p, INSPECT);
}

struct upload *package_change_with(struct http_request *req, const struct repo *repo, commit_cb *done,
                                   void *arg)
{
    struct publication *p = publication_new(worker_of(req), repo, "", NULL);

    tether_tie(p, req, &p->req);
    p->envelope = commit_envelope(&p->upload.arena, req);
    p->reach = reach_copy(&p->upload.arena, req->reach);
    p->if_match = if_match_of(req) ? arena_strdup(&p->upload.arena, if_match_of(req)) : NULL;
    p->done = done;
    p->done_arg = arg;
    return &p->upload;
}

struct change_caller { /* the request's memory */
    struct http_request *req;
    registry_done_cb *done;
};

static void on_changed(enum err e, const struct why *why, void *arg)
{
    const struct change_caller *caller = arg;

    caller->done(caller->req, e, why);
}

struct upload *package_change(struct http_request *req, const struct repo *repo, registry_done_cb *done)
{
    const struct change_caller caller = { req, done };

    return package_change_with(req, repo, on_changed, arena_memdup(&req->arena, &caller, sizeof caller));
}

void package_change_run(struct upload *u, const struct package_document *document)
{
    struct publication *p = container_of(u, struct publication, upload);

    p->document = document;
    publication_enter(p, COMPARE);
}
