/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/remote.c: proxies and groups, except for manifests (remote_manifest.c).
 * document.h fetches and caches; this file defines the upstream paths and merges lists.
 *
 *   tags           a document: the union of all members' tags
 *   a blob         a file whose digest is its name */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

#define TAGS_BYTES MIB(16) /* TAGS_LISTED tags of maximal length, as JSON */

bool remote_owns(struct registry *r, struct arena *a, const struct repo *repo, const char *image)
{
    struct registry_entry *entries;
    unsigned count;
    bool more;

    return !registry_list(r, a, repo, arena_printf(a, "%s/_manifests", image), NULL, 1, &entries, &count,
                          &more);
}

bool remote_judges(struct oci_call *c, const struct repo *repo)
{
    return registry_judges(worker_of(c->req), repo, c->image, remote_owns);
}

/* Names, tags and digests need no escaping, because their grammar was checked. */
static const char *url_of(struct oci_call *c, const char *kind)
{
    return arena_printf(&c->req->arena, "v2/%s/%s/%s", c->image, kind, c->reference);
}

/* --- blobs --- */

static void blob_failed(struct http_request *req, enum err e, const struct why *why)
{
    oci_fail_as(req, e, why, "BLOB_UNKNOWN");
}

/* Some registries serve a manifest when its digest is requested as a blob. A client could use that
 * to bypass the policy, which judges only manifests. So if there is a policy, small blobs are
 * inspected first. */
struct inspection {
    struct request_task task;
    struct work work;
    const char *path; /* the request's memory */
    int fd;
    bool manifest;
    enum err err;
};

static void inspect(struct work *work)
{
    struct inspection *i = container_of(work, struct inspection, work);
    struct buf b;

    buf_init(&b, MANIFEST_LIMIT);
    i->err = look_read(i->fd, &b, NULL);
    i->manifest = !i->err && oci_is_manifest(b.data, b.length);
    buf_free(&b);
}

/* The cached blob was deleted, because the management API would serve it. */
static void on_forgotten(struct http_request *req, enum err e, const struct why *why)
{
    struct why text;

    (void)e, (void)why;
    blob_failed(req, fail(&text, ERR_NOT_FOUND, "this is a manifest, not a blob; request it as a manifest"),
                &text);
}

static void blob_again(struct oci_call *c, const struct repo *repo);

static void on_inspected(struct work *work)
{
    struct inspection *i = container_of(work, struct inspection, work);
    struct http_request *req = i->task.req;
    const struct repo *repo = req ? task_repo(&i->task) : NULL;
    const char *path = i->path;
    bool manifest = i->manifest;
    enum err e = i->err;

    if (i->fd >= 0)
        close(i->fd);
    task_free(&i->task);
    if (!req)
        return;
    if (!e && repo && !manifest)
        registry_note_inspected(worker_of(req)->registry, repo, path);
    if (!e && repo && manifest)
        registry_purge(req, repo, path, false, on_forgotten);
    else if (!repo || (e && e != ERR_NOT_FOUND))
        blob_failed(req, e ? e : ERR_NOT_FOUND, NULL);
    else if (e || !registry_get(req, repo, path, blob_failed)) /* it was evicted during the inspection */
        blob_again(req->context, repo);
}

static void on_blob_fd(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct inspection *i = arg;

    (void)why;
    i->fd = fd;
    i->err = e;
    if (e)
        on_inspected(&i->work);
    else
        work_submit_parser(WORK_INDEXES, (struct work_input){ .streamed = (size_t)size }, &i->work,
                           &i->task.worker->loop, inspect, on_inspected);
}

static bool on_blob_here(struct http_request *req, const struct repo *repo)
{
    const struct oci_call *c = req->context;
    struct inspection *i = task_new(sizeof *i, req, repo);
    struct oci_digest digest;

    (void)oci_digest_parse(c->reference, &digest); /* blobs.c has validated it */
    i->path = blob_path(&req->arena, c->image, &digest);
    i->fd = -1;
    registry_fd(i->task.worker, repo, i->path, (int64_t)MANIFEST_LIMIT, on_blob_fd, i);
    return true;
}

static void blob_again(struct oci_call *c, const struct repo *repo)
{
    struct oci_digest digest;

    (void)oci_digest_parse(c->reference, &digest); /* blobs.c has validated it */
    remote_blob(c, repo, &digest);
}

/* Clients skip a layer that they have from another image, so a proxy may have it only under that name. The
 * call then goes on with that image, if the caller may pull it. */
static bool other_image_try(struct oci_call *c)
{
    struct registry *r = worker_of(c->req)->registry;
    struct arena *a = &c->req->arena;
    const struct repo *repo = repo_ref_get(r, &c->repo);
    struct oci_digest digest;

    if (!repo || c->has_other_image || !oci_digest_parse(c->reference, &digest))
        return false;
    const struct digest_values wanted = oci_digest_values(&digest);
    for (const struct repo **proxy = registry_members(r, a, repo, REPO_PROXY); *proxy; proxy++) {
        const char *path = registry_twin(r, a, *proxy, NULL, wanted.sha256);
        const char *image = path ? text_without_suffix(a, path, blob_path(a, "", &digest)) : NULL;
        if (image && oci_may(c->req, repo->name, image, OCI_PULL)) {
            c->has_other_image = true;
            c->image = image;
            remote_blob(c, repo, &digest);
            return true;
        }
    }
    return false;
}

static void on_blob_missed(struct http_request *req, enum err e, const struct why *why)
{
    if (err_is_outage(e) && !http_reply_started(req) && other_image_try(req->context))
        return;
    remote_failed(req->context, e, why, "BLOB_UNKNOWN", blob_again);
}

void remote_blob(struct oci_call *c, const struct repo *repo, const struct oci_digest *digest)
{
    struct file_want want = {
        .path = blob_path(&c->req->arena, c->image, digest),
        .package = c->image,
        .url_path = url_of(c, "blobs"),
        .content_type = "application/octet-stream",
        .digest_kinds = digest->kind,
        .expected = oci_digest_values(digest),
        .owns = remote_owns,
    };

    c->req->context = c;
    if (remote_judges(c, repo)) {
        want.here = on_blob_here;
        want.here_once = true;
        want.here_most = (int64_t)MANIFEST_LIMIT;
    }
    registry_file(c->req, repo, &want, on_blob_missed);
}

/* --- tags --- */

/* Parses the next of the JSON pages in `data` and advances *at. NULL: no more pages. */
static json_t *page_next(const char *data, size_t size, size_t *at)
{
    json_error_t error;
    json_t *page = *at < size ? json_read(data + *at, size - *at, JSON_DISABLE_EOF_CHECK, &error) : NULL;

    *at += page ? (size_t)error.position : 0;
    return page;
}

/* Gives all tags of a hosted member. */
static void tags_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                        void (*give)(enum err e, const struct why *why, const char *data, size_t size,
                                     void *arg),
                        void *arg)
{
    struct registry_entry *entries;
    json_t *tags = json_array();
    const char *after = NULL;
    struct arena a;
    unsigned count;
    bool more = true;

    arena_init(&a);
    const char *folder = arena_printf(&a, "%s/_tags", package);
    while (more &&
           !registry_list(w->registry, &a, repo, folder, after, PAGE_LIMIT, &entries, &count, &more)) {
        for (unsigned i = 0; i < count; i++)
            json_array_append_new(tags, json_string(entries[i].name));
        after = count ? entries[count - 1].name : after;
        more = more && count && json_array_size(tags) < TAGS_LISTED;
    }
    enum err e = json_array_size(tags) ? OK : ERR_NOT_FOUND;
    const char *text = json_text(&a, json_pack("{s:s, s:o}", "name", package, "tags", tags));
    give(e, &(struct why){ "" }, text, strlen(text), arg);
    arena_release(&a);
}

/* A tag that no client has requested yet is judged at its first request. */
static bool is_shown(struct entry_owners *owners, const struct document_source *s, const char *tag)
{
    const struct index_entry entry = { .version = tag, .check = CHECK_KNOWN_VERDICTS };

    return index_admit(&(struct admission){ .owners = owners }, s, &entry).allowed;
}

static int by_bytes(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

/* False: the source is not a list of tags. */
static bool names_read(struct oci_names *n, struct entry_owners *owners, const struct document_source *s)
{
    json_t *page, *item;
    size_t at = 0, i;

    while (n->count < TAGS_LISTED && (page = page_next(s->data, s->size, &at))) {
        json_array_foreach (json_object_get(page, "tags"), i, item) {
            const char *tag = json_string_value(item);
            if (n->count == TAGS_LISTED || !tag || !oci_tag_valid(tag))
                continue;
            if (is_shown(owners, s, tag))
                oci_names_add(n, tag);
        }
        json_decref(page);
    }
    return at > 0;
}

/* spec: tags are in "ASCIIbetical" order. Removes duplicates. */
static enum err compose_tags(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct oci_names names = { .arena = q->arena };

    for (unsigned i = 0; i < count; i++)
        if (!names_read(&names, q->owners, &sources[i]))
            return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid tag list", sources[i].repo);
    json_t *out = json_array();
    if (names.count)
        qsort(names.list, names.count, sizeof *names.list, by_bytes);
    for (size_t i = 0; i < names.count; i++)
        if (i == 0 || strcmp(names.list[i - 1], names.list[i]) != 0)
            json_array_append_new(out, json_string(names.list[i]));
    return document_json(json_pack("{s:s, s:o}", "name", q->package, "tags", out), ret, answer);
}

/* Some registries answer with an empty list for an image that they do not have. */
static enum err find_image(const struct document_source *list, const struct file_want *want, struct arena *a,
                           struct file_facts *ret, struct why *why)
{
    size_t at = 0;
    const json_t *page = json_in(a, page_next(list->data, list->size, &at));

    return json_array_size(json_object_get(page, "tags")) > 0 ? OK : ERR_NOT_FOUND;
}

static const struct document_kind tags_kind = {
    .name = "oci-tags",
    .limit = TAGS_BYTES,
    .source = tags_source,
    .compose = compose_tags,
    .find_package = find_image,
};

const struct document *remote_first_tags(struct arena *a, const char *image)
{
    const struct document d = { .kind = &tags_kind,
                                .package = image,
                                .path = arena_printf(a, ".docker/%s/_first_tags.json", image),
                                .url_path = arena_printf(a, "v2/%s/tags/list?n=1", image),
                                .optional = true };

    return arena_memdup(a, &d, sizeof d);
}

static void on_tags(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    struct oci_call *c = arg;
    json_t *root, *tags;

    if (e) {
        remote_failed(c, e, why, "NAME_UNKNOWN", remote_tags);
        return;
    }
    root = json_read(data, size, 0, NULL);
    tags = json_incref(json_object_get(root, "tags"));
    json_decref(root);
    oci_tags_reply(c, tags);
}

void remote_tags(struct oci_call *c, const struct repo *repo)
{
    struct arena *a = &c->req->arena;
    struct document d = {
        .kind = &tags_kind,
        .package = c->image,
        .path = arena_printf(a, ".docker/%s/_tags.json", c->image),
        .url_path = arena_printf(a, "v2/%s/tags/list?n=1000", c->image),
        .owns = remote_owns,
        .paged = true,
    };

    registry_document_read(c->req, repo, &d, on_tags, c);
}
