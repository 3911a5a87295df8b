/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/unpush.c: DELETE. Deleting a tag keeps its manifest. Deleting a manifest also
 * deletes its tags and its entry in its subject's list of referrers. A collection then deletes the
 * layers, platforms and attachments that nothing else needs (pantera/registry/parts.h).
 *
 *   LOAD the manifest → PARSE (pool): its subject → TAGS, in slices → COMMIT → COLLECT
 *                                                     ↑_________________|  if a tag has moved, and
 *                                                        at the end, for tags that were pushed meanwhile */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/registry/background.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/parts.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "pantera/worker.h"
#include "pantera/registry/mend.h"
#include "src/formats/docker/image/image.h"

enum { SLICE = 200, TAGS_MOST = 4000, ATTEMPTS = 20 };

struct unpush {
    struct request_task task; /* the deletion continues if the client is gone */
    struct work work;
    struct task turn;
    registry_done_cb *done;
    const json_t *envelope;
    struct arena tags_arena;
    const char *image, *path;
    struct oci_digest digest;
    unsigned char sha256[32];
    char hex[65];
    const char *data;
    size_t size;
    struct oci_manifest m;
    enum err parsed;
    const char **tags, *after;
    unsigned tag_count, attempts;
    bool more, gone; /* more: tags remain; gone: the manifest is deleted */
};

static const struct repo *repo_again(struct unpush *u)
{
    return task_repo(&u->task);
}

static void unpush_end(struct unpush *u, enum err e, const struct why *why)
{
    struct http_request *req = u->task.req;
    registry_done_cb *done = u->done;
    struct why text = why ? *why : (struct why){ "" };

    arena_release(&u->tags_arena);
    task_free(&u->task);
    if (req)
        done(req, e, &text);
}

/* --- COLLECT --- */

/* The image is deleted in any case. The daily retention job deletes the parts that are left. */
static void on_collected(enum err e, const struct why *why, const struct parts_collected *sum, void *arg)
{
    unpush_end(arg, OK, NULL);
}

static void collect(struct unpush *u)
{
    const struct repo *repo = repo_again(u);
    const struct parts_order order = {
        .repo = u->task.repo, .package = u->image, .released = u->path, .done = on_collected, .arg = u
    };

    if (repo && repository_kind(repo) == REPO_LOCAL)
        parts_collect_for_request(u->task.worker, &order);
    else
        unpush_end(u, OK, NULL);
}

/* --- COMMIT --- */

static void tags_begin(struct unpush *u);

static void on_committed(enum err e, const struct why *why, void *arg)
{
    struct unpush *u = arg;

    if (u->gone && (e == ERR_PRECONDITION || (!e && !u->more))) { /* done or pushed again */
        collect(u);
        return;
    }
    u->gone = u->gone || (!e && !u->more);
    if ((e == ERR_PRECONDITION && ++u->attempts < ATTEMPTS) || !e)
        tags_begin(u);
    else
        unpush_end(u, e, why);
}

static void add_names(void *arg, struct commit *c)
{
    struct unpush *u = arg;
    const struct repo *repo = repo_again(u);

    commit_attribute(c, u->envelope);
    for (unsigned i = 0; i < u->tag_count; i++)
        commit_delete(c, tag_path(&u->tags_arena, u->image, u->tags[i]), u->hex, true);
    if (u->gone)
        commit_expect(c, u->path, false, NULL);
    if (u->gone || u->more)
        return;
    if (repo)
        commit_release(c, repo, u->path);
    commit_delete(c, u->path, u->hex, false);
}

static enum err apply(void *arg, const char *data, size_t size, struct buf *ret, struct why *why)
{
    struct unpush *u = arg;

    return referrers_remove(data, size, oci_digest_text(&u->task.arena, &u->digest), ret, why);
}

static void unpush_commit(struct unpush *u)
{
    const struct repo *repo = repo_again(u);
    struct commit *c;

    if (!repo) {
        unpush_end(u, ERR_NOT_FOUND, NULL);
        return;
    }
    if (u->gone && u->tag_count == 0) {
        collect(u);
        return;
    }
    if (u->gone || u->more || u->parsed || !u->m.has_subject) {
        c = commit_new(u->task.worker, repo, u->task.req);
        add_names(u, c);
        commit_run(c, on_committed, u);
        return;
    }
    registry_update(u->task.worker, repo,
                    &(struct registry_update){
                        .path = referrers_path(&u->task.arena, u->image, &u->m.subject),
                        .content_type = TYPE_OCI_INDEX,
                        .limit = REFERRERS_LIMIT,
                        .req = u->task.req,
                        .apply = apply,
                        .add = add_names,
                        .done = on_committed,
                        .arg = u,
                    });
}

/* --- TAGS: in slices, so that the loop can serve other requests in between --- */

static void tag_look(struct unpush *u, const struct repo *repo, const char *tag)
{
    struct registry_stat stat;

    if (!registry_stat(u->task.worker->registry, &u->tags_arena, repo,
                       tag_path(&u->tags_arena, u->image, tag), &stat) &&
        memcmp(stat.digests.sha256, u->sha256, 32) == 0)
        u->tags[u->tag_count++] = tag;
}

static void tags_slice(struct task *task)
{
    struct unpush *u = container_of(task, struct unpush, turn);
    const struct repo *repo = repo_again(u);
    struct registry_entry *entries;
    unsigned count = 0;
    bool more = false;

    if (!repo) {
        unpush_end(u, ERR_NOT_FOUND, NULL);
        return;
    }
    if (registry_list(u->task.worker->registry, &u->tags_arena, repo,
                      arena_printf(&u->tags_arena, "%s/_tags", u->image), u->after, SLICE, &entries, &count,
                      &more))
        count = 0;
    for (unsigned i = 0; i < count; i++)
        tag_look(u, repo, entries[i].name);
    if (count)
        u->after = entries[count - 1].name;
    u->more = more && u->tag_count + SLICE > TAGS_MOST;
    if (more && count && !u->more)
        loop_post(&u->task.worker->loop, &u->turn);
    else
        unpush_commit(u);
}

static void tags_begin(struct unpush *u)
{
    arena_reset(&u->tags_arena);
    u->tags = arena_alloc(&u->tags_arena, TAGS_MOST * sizeof *u->tags);
    u->tag_count = 0;
    u->after = NULL;
    u->more = false;
    u->turn.run = tags_slice;
    loop_post(&u->task.worker->loop, &u->turn);
}

/* --- LOAD, PARSE --- */

static void on_parsed(struct work *work)
{
    tags_begin(container_of(work, struct unpush, work));
}

/* A manifest that cannot be parsed has no subject. */
static void parse(struct work *work)
{
    struct unpush *u = container_of(work, struct unpush, work);

    u->parsed = oci_manifest_parse(&u->task.arena, u->data, u->size, NULL, &u->m, NULL);
}

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct unpush *u = arg;
    struct why mismatch;

    if (e && e != ERR_DIGEST_MISMATCH) { /* A lost manifest can be deleted too. */
        unpush_end(u, e, why);
        return;
    }
    if (if_match_check(if_match_of(u->task.req), digests->sha256, &mismatch) != OK) {
        unpush_end(u, ERR_PRECONDITION, &mismatch);
        return;
    }
    memcpy(u->sha256, digests->sha256, 32);
    hex_encode(u->sha256, 32, u->hex);
    u->data = arena_memdup(&u->task.arena, data ? data : "", size);
    u->size = size;
    work_submit_parser(WORK_REWRITES, (struct work_input){ .parsed = size }, &u->work, &u->task.worker->loop,
                       parse, on_parsed);
}

static void unpush(struct http_request *req, const struct repo *repo, const char *image,
                   const struct oci_digest *digest, registry_done_cb *done)
{
    struct unpush *u = task_new(sizeof *u, req, repo);

    arena_init(&u->tags_arena);
    u->done = done;
    u->envelope = commit_envelope(&u->task.arena, req);
    u->image = arena_strdup(&u->task.arena, image);
    u->digest = *digest;
    u->path = manifest_path(&u->task.arena, image, digest);
    registry_warn_if_needed(req, repo, u->path, false);
    registry_load_intact(u->task.worker, repo, u->path, MANIFEST_LIMIT, on_loaded, u);
}

/* --- entry points --- */

/* The distribution specification has this header for warnings. Its text is a quoted string. */
static void warning_set(struct http_request *req, const char *warning)
{
    char *text = arena_strdup(&req->arena, warning);

    for (char *c = text; *c; c++)
        if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\')
            *c = '?';
    http_set_header(req, "Warning", arena_printf(&req->arena, "299 - \"%s\"", text));
}

void oci_set_warnings(struct http_request *req)
{
    for (size_t i = 0; i < json_array_size(req->warnings); i++)
        warning_set(req, json_string_value(json_array_get(req->warnings, i)));
}

void oci_answer_deleted(struct http_request *req)
{
    oci_set_warnings(req);
    http_reply(req, 202, NULL, NULL, 0);
}

static void on_deleted(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        oci_fail_as(req, e, why, "MANIFEST_UNKNOWN");
    else
        oci_answer_deleted(req);
}

bool oci_answer_collected(struct oci_call *c, const struct repo *repo, const char *path)
{
    if (!registry_was_collected(c->req, repo, path))
        return false;
    reply_empty(c->req, 202);
    return true;
}

static void delete_unless_listed(struct http_request *req, enum err e, const char *whole)
{
    struct oci_call *c = req->context;
    const struct repo *repo = oci_repo(c);
    struct oci_digest digest;

    if (!repo)
        return;
    if (e != OK) {
        on_deleted(req, e, NULL);
    } else if (whole) {
        http_set_header(req, "Allow", "GET, HEAD, PUT");
        oci_fail(req, 405, "DENIED",
                 "%.160s lists this manifest and would break without it; delete the referencing index first",
                 whole);
    } else if (oci_digest_parse(c->reference, &digest)) {
        unpush(req, repo, c->image, &digest, on_deleted);
    }
}

void oci_manifest_delete(struct oci_call *c, const struct repo *repo)
{
    struct arena *a = &c->req->arena;
    struct oci_digest digest;
    bool by_digest = oci_digest_parse(c->reference, &digest);

    if (!by_digest && strchr(c->reference, ':')) {
        oci_fail(c->req, 400, "DIGEST_INVALID", "'%.140s' is not a valid digest", c->reference);
        return;
    }
    const char *path = by_digest ? manifest_path(a, c->image, &digest) : tag_path(a, c->image, c->reference);
    if (oci_answer_collected(c, repo, path))
        return;
    c->req->context = c;
    if (by_digest)
        oci_index_of(c->req, repo, path, delete_unless_listed);
    else
        registry_delete(c->req, repo, path, on_deleted);
}

/* "<image>/_manifests/<algorithm>/<hex>" */
bool oci_manifest_at(struct arena *a, const char *path, const char **ret_image, struct oci_digest *ret)
{
    const char *at = strstr(path, "/_manifests/"), *hex = at ? strchr(at + 12, '/') : NULL;

    if (!hex)
        return false;
    *ret_image = arena_strndup(a, path, (size_t)(at - path));
    return oci_digest_parse(arena_printf(a, "%.*s:%s", (int)(hex - at - 12), at + 12, hex + 1), ret);
}

/* Deletes for the management API. The folder of an image takes its lists of referrers along. */
void oci_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                registry_done_cb *done)
{
    struct oci_digest digest;
    const char *image;

    if (!tree && oci_manifest_at(&req->arena, path, &image, &digest))
        unpush(req, repo, image, &digest, done);
    else if (tree)
        registry_delete_tree(req, repo, path, done);
    else
        registry_delete(req, repo, path, done);
}
