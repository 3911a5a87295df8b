/* SPDX-License-Identifier: Apache-2.0 */
/* Passes on the files that vendors keep beside their packages and that no index
 * names: public keys, and configurations for clients. */
#include <fnmatch.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/suite.h"
#include "pantera/reply.h"

static bool is_vendor_file(const char *name)
{
    static const char *const patterns[] = { "*gpg",   "*.pgp",  "*.asc",  "*key",      "*keys",    "*.pub",
                                            "public", "*.list", "*.repo", "*.sources", "*gpg-key*" };

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0)
            return true;
    return false;
}

bool suite_vendor_file_get(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct document_kind kind = { .name = "suite-vendor-file",
                                               .limit = MIB(16),
                                               .compose = document_pass };

    if (!is_vendor_file(path_file_name(path)))
        return false;
    registry_document(req, repo, &(struct document){ .kind = &kind, .path = path }, reply_fail);
    return true;
}
