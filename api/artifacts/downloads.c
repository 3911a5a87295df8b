/* SPDX-License-Identifier: Apache-2.0 */
/* Sends files to browsers. A request needs the usual credentials or a download
 * token, which is safe in a URL because it is valid for one file and one minute. All nodes accept
 * it. It ends early if its user is disabled or revoked. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/packages/model.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stored_path.h"

enum { TOKEN_SECONDS = 60 };

/* --- sending --- */

/* RFC 6266: the name in ASCII for all clients, and the real name in UTF-8 if it is different. */
static const char *disposition(struct arena *a, const char *name)
{
    char *ascii = arena_strdup(a, name);

    for (char *c = ascii; *c; c++)
        if ((unsigned char)*c < 0x20 || (unsigned char)*c > 0x7e || *c == '"' || *c == '\\' || *c == '%')
            *c = '_';
    if (strcmp(ascii, name) == 0)
        return arena_printf(a, "attachment; filename=\"%s\"", ascii);
    return arena_printf(a, "attachment; filename=\"%s\"; filename*=UTF-8''%s", ascii,
                        percent_encode(a, name, false));
}

static void send_allowed(struct http_request *req, const struct repo *holder, const char *path)
{
    const struct registry_as as = { .content_type = "application/octet-stream",
                                    .disposition = disposition(&req->arena, path_file_name(path)) };

    if (!registry_get_as(req, holder, path, &as, reply_fail))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* Only an export gets the descriptors of blocked versions, which builds read too. Where a document lists the
 * versions, even an export does not, because the import of a descriptor would list its version. */
static struct stored_path wanted_of(const struct http_request *req, const struct repo *repo, const char *path)
{
    const char *purpose = http_header(req, "pantera-purpose");
    struct stored_path wanted = { .path = path, .descriptors = DESCRIPTORS_REFUSED };

    if (!purpose || strcmp(purpose, "export") != 0)
        return wanted;
    if (!model_has_document(package_model(repo->type)))
        wanted.descriptors = DESCRIPTORS_ALLOWED;
    wanted.takes_withdrawn = true;
    return wanted;
}

const char *artifacts_download_path(struct arena *a, const struct repo *repo, const char *stored)
{
    const struct format_clients *clients = format_clients(repo->format);

    return clients->download_path ? clients->download_path(a, stored) : stored;
}

/* `download`: a result of artifacts_download_path. */
static void send_by_format(struct http_request *req, const struct repo *repo, const char *path,
                           const char *download)
{
    const struct format *format = format_find(repo->format);
    struct arena *a = &req->arena;

    http_set_header(req, "Content-Disposition", disposition(a, path_file_name(path)));
    req->query = ""; /* A download site would pass it on to its upstream. */
    if (*download == '/')
        format->handle_root(req, arena_printf(a, "/%s", format->root),
                            arena_printf(a, "%s%s", repo->name, download));
    else
        format->handle(req, repo, download);
}

static void send_file(struct http_request *req, const struct repo *asked, const char *path)
{
    struct worker *w = worker_of(req);
    struct path_holder holder;
    struct why why = { "" };
    enum err e =
        stored_path_resolve(w->registry, &req->arena, asked, wanted_of(req, asked, path), &holder, &why);

    if (e == ERR_NOT_FOUND || !reach_has_stored(req->reach, w, holder.member, path)) {
        artifacts_missing(req, path);
        return;
    }
    if (e != OK) {
        reply_fail(req, e, &why);
        return;
    }
    const struct format *format = format_find(asked->format);
    const char *download = holder.is_in_doubt ? artifacts_download_path(&req->arena, asked, path) : NULL;
    req->dates_can_go_back = repository_kind(asked) != REPO_LOCAL;
    if (download)
        send_by_format(req, asked, path, download);
    else if (format->stored_judge)
        format->stored_judge(req, asked, holder.member, path, send_allowed);
    else
        send_allowed(req, holder.member, path);
}

void artifacts_download(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *path = repo ? artifacts_query_path(req, PATH_FILE) : NULL;

    if (path)
        send_file(req, repo, path);
}

/* --- download tokens: signatures (auth_sign) that come without the file's path --- */

void artifacts_download_token(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *path = repo ? artifacts_query_path(req, PATH_FILE) : NULL, *token;
    struct artifact_row row;

    if (!path)
        return;
    if (artifacts_row(req, repo, path, &row)) {
        artifacts_missing(req, path);
        return;
    }
    token = auth_sign(worker_of(req)->auth, req,
                      &(struct signed_request){ repo->id, HTTP_M_GET | HTTP_M_HEAD, path, repo->name },
                      TOKEN_SECONDS);
    reply_json(req, 200, json_pack("{s:s, s:i}", "token", token, "expires_in", TOKEN_SECONDS));
}

void artifacts_download_direct(struct http_request *req)
{
    const char *name = req->params[0], *token = query_get(&req->arena, req->query, "token");
    const struct repo *repo = NULL;
    struct why why = { "" };
    enum err e = auth_signed(worker_of(req)->auth, req, token ? token : "", &why);

    if (!e && !may_part(principal_of(req), name, REPO_READ))
        e = fail(&why, ERR_FORBIDDEN,
                 "the creator of this download token no longer has read access to the repository");
    if (!e &&
        (!(repo = registry_repo(worker_of(req)->registry, name)) ||
         repo->id != principal_of(req)->only->repo_id || !(principal_of(req)->only->methods & req->method)))
        e = fail(&why, ERR_UNAUTHORIZED, "the download token was issued for a different request");
    if (e)
        reply_refuse(req, e, &why);
    else if (artifacts_part(req, REPO_READ))
        send_file(req, repo, principal_of(req)->only->path);
}
