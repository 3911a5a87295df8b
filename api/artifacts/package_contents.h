/* SPDX-License-Identifier: Apache-2.0 */
/* Adds to each version in a response the vulnerabilities and blocks of its components
 * (pantera/meta/contents/findings.h). */
#ifndef API_ARTIFACTS_PACKAGE_CONTENTS_H
#define API_ARTIFACTS_PACKAGE_CONTENTS_H

#include "pantera/http.h"
#include "pantera/meta/contents/findings.h"

/* The latest version of a package in a list. Pool thread. */
struct row_contents {
    struct meta_reader *reader;
    struct findings_cache *cache;
    const struct reach *reach;
    int64_t repo_id;
    const char *type, *name, *version;
};
void package_row_contents_add(const struct row_contents *row, json_t *item);

/* Notes that an SBOM or a manifest tells what a version of a page contains. `version` may be NULL. */
void version_contents_note(json_t *version, int64_t repo_id, const char *path);
/* Evaluates the notes of the page's array of versions on the pool. Calls `done`, unless it has sent an error
 * or the client is gone. */
void package_page_contents_add(struct http_request *req, const char *repo, json_t *page, bool wants_findings,
                               void (*done)(struct http_request *req, void *arg), void *arg);

#endif
