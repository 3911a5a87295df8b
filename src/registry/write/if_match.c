/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the conditions of a PUT or a DELETE with a file (pantera/registry/if_match.h). */
#include "pantera/registry/if_match.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/worker.h"

/* --- PUT --- */

enum err put_condition_read(const struct http_request *req, struct arena *a, struct put_condition *ret,
                            struct why *why)
{
    const char *none = http_header(req, "if-none-match"), *match = http_header(req, "if-match");

    *ret = (struct put_condition){ .if_absent = none != NULL };
    if (none && strcmp(none, "*") != 0)
        return fail(why, ERR_BAD_REQUEST, "a PUT request only supports \"*\" in If-None-Match");
    if (!match)
        return OK;
    if (strlen(match) != 66 || match[0] != '"' || match[65] != '"')
        return fail(why, ERR_PRECONDITION, "If-Match is not an ETag issued by this server");
    ret->if_sha256 = arena_strndup(a, match + 1, 64);
    return OK;
}

enum err put_condition_check(struct put_condition condition, struct worker *w, const struct repo *repo,
                             const char *path, struct why *why)
{
    struct registry_stat stat;
    struct arena a;
    char hex[65] = "";

    if (!condition.if_absent && !condition.if_sha256)
        return OK;
    arena_init(&a);
    if (registry_stat(w->registry, &a, repo, path, &stat) == OK)
        hex_encode(stat.digests.sha256, 32, hex);
    arena_release(&a);
    if (condition.if_absent && *hex)
        return fail(why, ERR_PRECONDITION, "'%.200s' already exists", path);
    if (condition.if_sha256 && strcmp(condition.if_sha256, hex) != 0)
        return fail(why, ERR_PRECONDITION, "'%.200s' does not have the expected content", path);
    return OK;
}

void commit_put_condition(struct commit *c, const char *path, struct put_condition condition)
{
    if (condition.if_absent)
        commit_expect(c, path, false, NULL);
    if (condition.if_sha256)
        commit_expect(c, path, true, condition.if_sha256);
}

/* --- DELETE --- */

/* "*" asks only that the target exists, and the deletion of a missing one fails anyway. */
const char *if_match_of(const struct http_request *req)
{
    const char *tags = req && req->method == HTTP_M_DELETE ? http_header(req, "if-match") : NULL;

    return tags && strcmp(tags, "*") != 0 ? tags : NULL;
}

enum err if_match_check(const char *tags, const unsigned char *sha256, struct why *why)
{
    char etag[67] = "\"";

    if (!tags)
        return OK;
    if (!sha256)
        return fail(why, ERR_PRECONDITION, "If-Match is only supported when deleting a single file");
    hex_encode(sha256, 32, etag + 1);
    etag[65] = '"';
    for (const char *at = tags; (at = strstr(at, etag)); at++)
        if (at == tags || at[-1] != '/') /* a weak tag, after "W/", never matches */
            return OK;
    return fail(why, ERR_PRECONDITION, "If-Match failed: the file has different content");
}

bool if_match_admits_many(struct http_request *req, registry_done_cb *failed)
{
    struct why why;
    enum err e = if_match_check(if_match_of(req), NULL, &why);

    if (e != OK)
        failed(req, e, &why);
    return e == OK;
}
