/* SPDX-License-Identifier: Apache-2.0 */
/* Uploads of plain files that do not come by a format's protocol. Like an upload in the console they are
 * imports, so the format checks the file and chooses its place. */
#include "api/artifacts/artifacts.h"
#include "api/dialects/stand_in/stand_in.h"
#include "pantera/base/ids.h"
#include "pantera/format.h"
#include "pantera/registry/document.h"

const struct repo *upload_repo(struct http_request *req, const char *name)
{
    struct registry *registry = worker_of(req)->registry;
    const struct repo *asked = may_see(req->principal, name) ? registry_repo(registry, name) : NULL;
    const struct repo *target = asked ? registry_upload_target(registry, asked) : NULL;
    struct why why;
    enum err e = OK;

    if (target != asked && !may_see(req->principal, target->name))
        e = fail(&why, ERR_FORBIDDEN,
                 "permission denied: you cannot write to the repository that receives uploads for the group "
                 "'%.100s'",
                 name);
    else if (!artifacts_part_named(req, target ? target->name : name, REPO_WRITE))
        return NULL;
    else if (target && repository_kind(target) != REPO_LOCAL)
        e = fail(&why, ERR_BAD_REQUEST, "'%.100s' is a %s repository; upload to a hosted repository instead",
                 name, target->type);
    else if (target != asked)
        e = registry_group_writable(registry, asked, &why);
    if (e)
        reply_refuse(req, e, &why);
    return e ? NULL : target;
}

unsigned upload_digests(const struct repo *repo)
{
    return DIGEST_SHA256 | DIGEST_SHA1 | DIGEST_MD5 | format_find(repo->format)->import_digests;
}

enum err upload_order(struct http_request *req, const struct repo *repo, const char *path,
                      struct registry_put_order *ret, struct why *why)
{
    const struct format *format = format_find(repo->format);
    enum err e = format->importable ? format->importable(repo, path, why) : OK;
    char key[37];

    if (e)
        return e;
    *ret = (struct registry_put_order){
        .op = "artifact.put", .size = -1, .made_ms = -1, .take = format->import
    };
    if (ret->take) {
        random_uuid(key);
        ret->session = json_pack("{s:s, s:s, s:s*, s:b}", "key", key, "repo_type", repo->type, "by",
                                 req->user, "is_upload", true);
    }
    return OK;
}

bool upload_is_possible(const struct repo *repo)
{
    const struct format *format = format_find(repo->format);

    return format->import || format->rules.is_its_files;
}
