/* SPDX-License-Identifier: Apache-2.0 */
/* The sentence with which an explanation begins. */
#ifndef API_EXPLAIN_SUMMARY_H
#define API_EXPLAIN_SUMMARY_H

#include "api/repository_port/explain_policy.h"

/* `status` and `error` are those of the rehearsal; status 0: a change that was not tried. `policy` is zeroed
 * unless the question names a package. `lacks_index`: the 404 is for an index that all packages share. The
 * result belongs to the request. */
const char *explain_summary(struct http_request *req, int status, const char *error, bool lacks_index,
                            const struct policy_outcome *policy);

#endif
