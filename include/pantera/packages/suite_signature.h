/* SPDX-License-Identifier: Apache-2.0 */
/* Serves the detached signature of a root index (Release, repomd.xml) that a proxy or group passes on
 * unchanged. Clients fetch index and signature in two requests, and refuse a pair that does not match. So the
 * signature comes from the same member as the index, and is cached under the digest of that index. */
#ifndef PANTERA_SUITE_SIGNATURE_H
#define PANTERA_SUITE_SIGNATURE_H

#include "pantera/registry/document.h"

struct suite_signature {       /* static const */
    struct document_kind root; /* SUITE_SIGNED */
    void (*hosted_get)(struct http_request *req, const struct repo *repo, const char *path);
};
#define SUITE_SIGNED(its_name) .name = (its_name), .limit = 16 << 20, .compose = suite_signed_compose
enum err suite_signed_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why);

/* Answers with the file at `path`. Both paths must live as long as the request. On the loop. */
void suite_signature_get(struct http_request *req, const struct repo *repo,
                         const struct suite_signature *kind, const char *root_path, const char *path);
/* Where a proxy stores that file for this root. Pure. */
const char *suite_signature_path(struct arena *a, const struct document_source *root, const char *path);
/* That file as a part of the root. Pure. */
struct document suite_signature_document(struct arena *a, const struct document_source *root,
                                         const char *root_path, const char *path);

#endif
