/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the header If-Match of a DELETE with a file (pantera/registry/if_match.h). */
#include "pantera/registry/if_match.h"

#include <string.h>

#include "pantera/base/text.h"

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
