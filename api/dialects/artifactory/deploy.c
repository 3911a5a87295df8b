/* SPDX-License-Identifier: Apache-2.0 */
/* PUT /artifactory/KEY/PATH: stores a file, gives it the matrix parameters as properties, and describes it.
 *
 * The bytes get there in one of three ways:
 *   by the format's protocol   its answer is held back (http_rehearse) until the properties are set
 *   as an import               if that protocol has no PUT of a file (foreign_format.plain_uploads)
 *   by their digest            X-Checksum-Deploy, if the caller may read a file with these bytes
 *
 * Each way ends in properties_set -> on_properties -> answer. A PUT of a folder only makes that folder. */
#include <string.h>
#include <strings.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/artifactory/artifactory.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/packages/model.h"
#include "pantera/registry/document.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"

enum { PLACES_MAX = 64 }; /* files with the same bytes, among which one is looked for */

struct deploy {
    struct http_request *req;
    const char *asked_repo; /* can be a group */
    struct repo_ref repo;   /* takes the file */
    const char *path;       /* as asked; at the end as stored */
    json_t *properties;
    struct put_condition condition; /* of a deploy by the digest */
    int status;
    const char *body; /* of the format's answer; NULL: it had none */
};

/* --- after the file is stored --- */

/* Some formats store an upload by the name in its content, so the path of the URL can be another team's
 * file. */
static bool may_write_stored(const struct deploy *d)
{
    struct http_request *req = d->req;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &d->repo);

    return repo && reach_has_stored(reach_of(&req->arena, req->principal, repo->name, repo->type, REPO_WRITE),
                                    worker_of(req), repo, d->path);
}

static void answer(struct deploy *d)
{
    struct http_request *req = d->req;
    struct artifact_row row;

    if (d->body) {
        http_reply(req, d->status, *d->body == '{' ? "application/json" : "text/plain", d->body,
                   strlen(d->body));
        return;
    }
    bool found = !artifact_get(worker_of(req)->reader, &req->arena, d->repo.id, d->path, &row) &&
                 !row.hidden && may_write_stored(d);
    json_t *item = artifactory_item_json(req, d->asked_repo, d->path, found ? &row : NULL);
    http_set_header(req, "Location", json_string_value(json_object_get(item, "downloadUri")));
    reply_done(req, d->status, item);
}

static void on_properties(struct http_request *req, enum err e, const struct why *why, json_t *result,
                          void *arg)
{
    if (e)
        reply_fail_text(req, e, "the file was stored, but its properties were not: %.190s",
                        why ? why->text : "");
    else
        answer(arg);
}

/* Checksums and indexes that clients send with a file are not stored, so they can't have properties. */
static void properties_set(struct deploy *d)
{
    struct http_request *req = d->req;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &d->repo);
    const char *asked = d->path;

    if (repo && !layout_has(req, repo, asked))
        d->path = layout_translate(req, repo, asked);
    if (!may_write_stored(d))
        d->path = asked;
    if (!json_object_size(d->properties)) {
        answer(d);
    } else if (repo && layout_has(req, repo, d->path) && may_write_stored(d)) {
        auth_propose(req, "property.change",
                     json_pack("{s:I, s:s, s:O}", "repo_id", (json_int_t)repo->id, "path", d->path, "set",
                               d->properties),
                     on_properties, d);
    } else {
        http_set_header(req, "Warning",
                        "299 - \"the properties were not set, because there is no file at this path\"");
        answer(d);
    }
}

/* --- by the format's protocol --- */

/* Errors need their headers, so they are sent as they are. */
static void held_error(struct http_request *req, struct reply_error *e)
{
    http_rehearse(req, NULL, NULL);
    artifactory_error(req, e);
}

static void on_format_answered(struct http_request *req, int status, const void *body, size_t size, void *arg)
{
    struct deploy *d = arg;

    d->status = status;
    /* Warnings go into the description of the file, which clients parse. */
    d->body = size && !(status < 300 && req->warnings) ? arena_strndup(&req->arena, body, size) : NULL;
    if (status < 300)
        properties_set(d);
    else
        answer(d);
}

static void format_upload(struct deploy *d, const struct repo *repo)
{
    struct http_request *req = d->req;
    const struct format_clients *foreign = format_clients(repo->format);
    struct strbuf query = strbuf_in(&req->arena);

    for (unsigned i = 0; i < 2 && foreign->upload_parameters[i][0]; i++) {
        const char *const *names = foreign->upload_parameters[i];
        const json_t *values = json_object_get(d->properties, names[0]);
        if (json_array_size(values) > 1) {
            reply_fail_text(req, ERR_BAD_REQUEST,
                            "'%s' accepts only one value; upload the file once for each value", names[0]);
            return;
        }
        if (values)
            strbuf_printf(&query, "%s=%s&", names[1],
                          percent_encode(&req->arena, json_string_value(json_array_get(values, 0)), false));
    }
    strbuf_puts(&query, req->query);
    req->query = query.text;
    req->error_form = held_error;
    http_rehearse(req, on_format_answered, d);
    layout_serve(req, repo, d->path);
}

/* --- as an import --- */

static bool is_plain_upload(const struct repo *repo, const char *path)
{
    const struct format_clients *foreign = format_clients(repo->format);

    for (size_t i = 0; i < sizeof foreign->plain_uploads / sizeof *foreign->plain_uploads; i++)
        if (foreign->plain_uploads[i] && text_has_suffix(path, foreign->plain_uploads[i]))
            return true;
    return false;
}

static void on_imported(struct http_request *req, enum err e, const struct why *why,
                        const struct registry_put_result *result)
{
    struct deploy *d = req->context;
    struct registry *registry = worker_of(req)->registry;
    const struct repo *repo = repo_ref_get(registry, &d->repo);
    struct registry_place places[PLACES_MAX];

    if (e) {
        reply_fail(req, e, why);
        return;
    }
    unsigned count =
        repo ? registry_places(registry, &req->arena, repo, &result->digests, PLACES_MAX, places) : 0;
    for (unsigned i = 0; i < count; i++)
        if (strcmp(places[i].repo, repo->name) == 0)
            d->path = places[i].path;
    properties_set(d);
}

static void import_upload(struct deploy *d)
{
    const struct repo *repo = upload_repo(d->req, d->asked_repo);
    struct registry_put_order order;
    struct why why;
    enum err e = repo ? upload_order(d->req, repo, d->path, &order, &why) : OK;

    d->req->context = d;
    if (e)
        reply_fail(d->req, e, &why);
    else if (repo)
        registry_put_as(d->req, repo, d->path, NULL, upload_digests(repo), &order, on_imported);
}

/* --- by the digest --- */

struct linking { /* can outlive the request */
    struct request_task task;
    struct deploy *deploy;
    struct repo_ref from;
    const char *from_path;
    unsigned char sha256[32];
};

/* Clients send the file after a 404. It is the same for unknown bytes and for those that the caller may not
 * read, or the answer would tell that somebody has stored them. */
static void refuse_link(struct http_request *req)
{
    struct why why;

    reply_refuse(req,
                 fail(&why, ERR_NOT_FOUND, "no readable file matches this checksum; upload the file itself"),
                 &why);
}

/* PRECONDITION also means that the source has changed. Then the client sends the file, and the upload checks
 * the condition again. */
static void on_linked(enum err e, const struct why *why, void *arg)
{
    struct linking *l = arg;

    if (l->task.req && e == ERR_PRECONDITION)
        refuse_link(l->task.req);
    else if (l->task.req && e)
        reply_fail(l->task.req, e, why);
    else if (l->task.req)
        properties_set(l->deploy);
    task_free(&l->task);
}

static void on_held(enum err e, const struct why *why, void *arg)
{
    struct linking *l = arg;
    struct worker *w = l->task.req ? worker_of(l->task.req) : NULL;
    const struct repo *from = w ? repo_ref_get(w->registry, &l->from) : NULL;
    const struct repo *to = w ? repo_ref_get(w->registry, &l->deploy->repo) : NULL;

    if (e || !from || !to) {
        on_linked(ERR_PRECONDITION, NULL, l);
        return;
    }
    struct commit *c = commit_new(w, to, l->task.req);
    commit_put_condition(c, l->deploy->path, l->deploy->condition);
    commit_link(c, l->deploy->path, from, l->from_path, l->sha256, &(struct commit_what){ 0 });
    commit_run(c, on_linked, l);
}

static bool header_agrees(struct http_request *req, const char *name, const struct artifact_row *row,
                          enum digest_kind kind)
{
    const char *given = http_header(req, name), *stored = digest_text(&req->arena, &row->digests, kind);

    return !given || (stored && strcasecmp(given, stored) == 0);
}

/* Proxies are left out, because their cooldown must hold for the bytes too. */
static bool is_source(struct http_request *req, const struct repo *from, const char *path,
                      const struct repo *to)
{
    struct worker *w = worker_of(req);
    struct artifact_row row;
    struct why why;

    return from && repository_kind(from) == REPO_LOCAL && may_part(req->principal, from->name, REPO_READ) &&
           reach_has_stored(reach_of(&req->arena, req->principal, from->name, from->type, REPO_READ), w, from,
                            path) &&
           !artifact_get(w->reader, &req->arena, from->id, path, &row) && !row.hidden &&
           (!to->settings->content_length_max || row.size <= to->settings->content_length_max) &&
           header_agrees(req, "x-checksum-sha1", &row, DIGEST_SHA1) &&
           header_agrees(req, "x-checksum-md5", &row, DIGEST_MD5) &&
           !registry_allowed(w->registry, from, path, &why);
}

/* False: the request has no SHA-256, which is the only digest by which files are found. */
static bool digest_read(const struct http_request *req, struct digest_values *ret)
{
    const char *hex = http_header(req, "x-checksum-sha256");

    hex = hex ? hex : http_header(req, "x-checksum");
    ret->kinds = DIGEST_SHA256;
    return hex && strlen(hex) == 2 * sizeof ret->sha256 && hex_decode(hex, strlen(hex), ret->sha256);
}

static void link_upload(struct deploy *d)
{
    struct http_request *req = d->req;
    struct worker *w = worker_of(req);
    const struct repo *to = upload_repo(req, d->asked_repo);
    struct registry_place places[PLACES_MAX];
    struct digest_values digests;
    struct why why;

    if (!to || !reach_admits(req, d->path, NULL, reply_fail))
        return;
    enum err e = put_condition_read(req, &req->arena, &d->condition, &why);
    if (e == OK)
        e = put_condition_check(d->condition, w, to, d->path, &why);
    if (e != OK) {
        reply_refuse(req, e, &why);
        return;
    }
    unsigned count = digest_read(req, &digests)
                         ? registry_places(w->registry, &req->arena, to, &digests, PLACES_MAX, places)
                         : 0;
    for (unsigned i = 0; i < count; i++) {
        const struct repo *from = registry_repo(w->registry, places[i].repo);
        if (!is_source(req, from, places[i].path, to))
            continue;
        struct linking *l = task_new(sizeof *l, req, NULL);
        l->deploy = d;
        l->from = repo_ref_of(from);
        l->from_path = places[i].path;
        memcpy(l->sha256, digests.sha256, sizeof l->sha256);
        registry_held(w, from, l->from_path, on_held, l);
        return;
    }
    refuse_link(req);
}

/* --- the request --- */

static bool is_set(const struct http_request *req, const char *header)
{
    return http_header(req, header) && strcasecmp(http_header(req, header), "true") == 0;
}

/* Formats that look at uploads need the bytes, so they answer a checksum alone with 404. */
static bool takes_any_bytes(const struct repo *repo)
{
    return package_model(repo->type)->kind == MODEL_PLAIN_FILES;
}

/* req->context: the deploy. */
static void folder_made(struct http_request *req, json_t *result)
{
    const struct deploy *d = req->context;

    reply_json(req, 201, artifactory_item_json(req, d->asked_repo, d->path, NULL));
}

/* jf makes a folder before it copies files there, so the request also succeeds where none can be stored. */
static void folder_make(struct deploy *d)
{
    struct http_request *req = d->req;
    const struct repo *repo = upload_repo(req, d->asked_repo);
    const char *path = repo ? artifacts_path(req, d->path, PATH_ROOT_TOO) : NULL;

    req->context = d;
    if (!path)
        return;
    if (*path && reach_shows_folder(req->reach, worker_of(req), repo, path))
        api_propose(req, "folder.make",
                    json_pack("{s:I, s:s}", "repo_id", (json_int_t)repo->id, "path", path), folder_made);
    else
        folder_made(req, NULL);
}

void artifactory_deploy(struct http_request *req, const struct repo *repo, const char *path)
{
    struct deploy *d = arena_alloc(&req->arena, sizeof *d);
    const char *matrix = artifactory_matrix(req);
    struct why why;

    *d = (struct deploy){ .req = req,
                          .asked_repo = arena_strdup(&req->arena, repo->name),
                          .repo = repo_ref_of(registry_upload_target(worker_of(req)->registry, repo)),
                          .path = path,
                          .status = 201 };
    if (matrix_read(&req->arena, matrix ? matrix : "", &d->properties, &why))
        reply_fail(req, ERR_BAD_REQUEST, &why);
    else if (is_set(req, "x-explode-archive") || is_set(req, "x-explode-archive-atomic"))
        reply_fail_text(req, ERR_NOT_IMPLEMENTED,
                        "Pantera does not unpack archives; upload the files individually");
    else if (!*path_file_name(path) && !req->has_body)
        folder_make(d);
    else if (is_set(req, "x-checksum-deploy") && !req->has_body && takes_any_bytes(repo))
        link_upload(d);
    else if (is_plain_upload(repo, path))
        import_upload(d);
    else
        format_upload(d, repo);
}
