/* SPDX-License-Identifier: Apache-2.0 */
/* The health of a store, which follows from the outcomes of its requests. Any thread. */
#ifndef BLOB_HEALTH_H
#define BLOB_HEALTH_H

#include "pantera/base/dependency.h"
#include "pantera/blob.h"

struct blob_health;
/* There is one for each name in the process. It is never freed. */
struct blob_health *blob_health_of(const char *name);

struct blob_failure {
    uint64_t began_ms; /* when the attempt began, by the monotonic clock */
    enum failure_reason reason;
    const char *text;
    bool is_final; /* The request has had all its retries, so operators are told about the failure. */
};
enum failure_reason blob_failure_reason(enum err e);

/* --- the attempts of requests --- */

void blob_health_failed(struct blob_health *h, enum blob_op op, const struct blob_failure *failure);
void blob_health_worked(struct blob_health *h, enum blob_op op);
/* Returns for how long the store has been seen to be unavailable for such requests, or 0. */
uint64_t blob_unavailable_ms(struct blob_health *h, enum blob_op op);

/* --- the identity of a folder or bucket --- */

void blob_health_identified(struct blob_health *h, const char *problem); /* NULL: it has passed */
void blob_health_bucket_testing(struct blob_health *h);
/* `foreign`: the configuration of the bucket if it has failed the test, or NULL. */
void blob_health_bucket_tested(struct blob_health *h, const json_t *foreign);
/* The result holds only for the address that was tested. */
bool blob_health_is_foreign(struct blob_health *h, const json_t *config);

/* --- probes --- */

void blob_probes_begin(struct blob_health *h);
/* These return the time at which the next probe is due. */
uint64_t blob_probe_failed(struct blob_health *h, const struct blob_failure *failure);
uint64_t blob_probe_worked(struct blob_health *h, uint64_t began_ms);

#endif
