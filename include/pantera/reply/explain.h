/* SPDX-License-Identifier: Apache-2.0 */
/* Why a request is answered as it is, step by step.
 * What:     GET /api/v1/explain rehearses a request (http_rehearse): the functions that decide real
 *           requests run and note here what they find. So an explanation cannot differ from the real
 *           answer. Ordinary requests have no explanation, and explain() does nothing for them.
 * Not here: who may see a step, and what would fix it (api/repository_port/explain.c).
 * Threads:  the worker's loop. */
#ifndef PANTERA_EXPLAIN_H
#define PANTERA_EXPLAIN_H

#include "pantera/base/err.h"
#include "pantera/http.h"

enum explain_verdict {
    EXPLAIN_PASSED,  /* the request goes on, or this step has answered it */
    EXPLAIN_SKIPPED, /* this step has nothing: the next one is asked */
    EXPLAIN_REFUSED, /* this step does not let the request pass */
};

struct explain_step {
    const char *name; /* "cache", "policy", ...; static */
    const char *repo; /* that it is about; NULL: none */
    enum explain_verdict verdict;
    const char *text; /* a sentence for people */
};

enum { HELD_BYTES = 256 * 1024 };
enum { HELD_BY_OWNER = -1 }; /* instead of a date in explanation.held: an earlier member owns the version */

/* A moving name that resolves to a former target (pantera/registry/targets.h). */
struct waiting_target {
    const char *name;   /* "latest" */
    const char *served; /* the version that clients get */
    const char *newest; /* the version that upstream has under this name */
};

struct waiting_pins;

struct explanation { /* the request's memory */
    struct explain_step *steps;
    size_t count;
    const char *path, *package, *version; /* of the requested file; NULL: not known */
    const char *error;                    /* the text of the error reply, or NULL */
    /* The versions that the cooldown keeps out of the requested index, as lines "REPO_ID RELEASED_MS
     * VERSION", up to about HELD_BYTES. A catalog has "PACKAGE VERSION". NULL: the index judges no dates. */
    const char *held;
    const struct waiting_pins *pins;      /* that keep releases out of the index (registry/pins.h); or NULL */
    bool held_is_whole;                   /* the cooldown allows every other version of the index */
    const struct waiting_target *waiting; /* or NULL */
    int64_t until_ms;                     /* when the policy's refusal of the file ends; 0: unknown */
    /* Set by the caller: upstream is not asked about a file if its index says all that the policy needs. */
    bool trusts_index;
    bool lacks_sha256; /* The allowed file is not stored, and nothing has told its SHA-256. */
};

/* Adds a step. `repo` may be NULL. */
void explain(struct http_request *req, const char *name, const char *repo, enum explain_verdict verdict,
             const char *fmt, ...) PRINTF_LIKE(5, 6);
/* Sets explanation.waiting to a copy. `waiting` may be NULL. */
void explain_waiting(struct http_request *req, const struct waiting_target *waiting);
const struct waiting_target *waiting_target_copy(struct arena *a, const struct waiting_target *waiting);

#endif
