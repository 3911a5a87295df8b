/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `explain` that do not run the request: parsing pasted error messages, and evaluating
 * writes. */
#ifndef API_EXPLAIN_QUESTION_H
#define API_EXPLAIN_QUESTION_H

#include "pantera/auth.h"
#include "pantera/registry.h"

struct explain_question {
    const char *method, *url, *repository, *package; /* each can be NULL */
};
/* If `url` or `package` is a client's error message, replaces it by the request or the package that it names.
 * BAD_REQUEST: it names neither. */
enum err explain_question_read(struct arena *a, struct explain_question *q, struct why *why);

/* Notes the steps of an upload to req->target, or of its deletion, without running a handler. Returns the
 * refusal, or OK if the answer depends on the content. */
enum err explain_change(struct http_request *req, bool deletes, struct why *why);

struct request_place {
    const struct repo *repo;
    const char *path;  /* inside the repository */
    const char *image; /* NULL unless the path is an image's */
};
/* repository_port.c: where req->target leads. */
enum err api_repository_locate(struct http_request *req, struct request_place *ret, struct why *why);

/* A missing right to read gives 404, which misleads a `caller` who asks for another user or for a token.
 * Returns what the request's principal lacks on a repository that `caller` sees, or NULL. */
const char *explain_missing_right(struct http_request *req, struct principal *caller);

#endif
