/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of an explanation that say which versions of a package are held back. */
#ifndef API_EXPLAIN_POLICY_H
#define API_EXPLAIN_POLICY_H

#include "api/internal.h"
#include "pantera/meta/policy/notation.h"

/* Reads a package as a person wrote it, and spells its name as the index of `repo` does. */
struct written explain_package(struct http_request *req, const struct repo *repo, const char *text);

/* What the members of a repository say together. The three flags are about one version. */
struct policy_outcome {
    struct written asked;
    unsigned refusals;
    unsigned blocked_files; /* of a version whose other files are allowed */
    const char *reason;     /* these two: of the version's first refusal */
    int64_t until_ms;
    bool is_stored;       /* a member has it and allows it */
    bool may_be_fetched;  /* a proxy would allow it */
    bool has_unknown_age; /* a cooldown applies, and only the file would tell the age */
};
/* Adds steps to req->explanation: the verdict if `text` names one version, otherwise all blocks of the
 * package and the versions that the cooldown holds back. */
struct policy_outcome explain_policy(struct http_request *req, const struct repo *repo, const char *text);

#endif
