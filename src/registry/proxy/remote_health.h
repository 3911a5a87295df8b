/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the outcomes of a proxy's requests into the health of its remotes (pantera/base/dependency.h). */
#ifndef REGISTRY_REMOTE_HEALTH_H
#define REGISTRY_REMOTE_HEALTH_H

#include "pantera/base/dependency.h"

struct flight;
struct registry;

/* The flight's request has ended. Records a success, if it was one. */
void remote_answer_note(struct flight *f);
/* The flight's request has failed and will not be repeated. Records that, if the remote is to blame. */
void remote_error_note(struct flight *f);
void remote_failure_note(struct flight *f, enum failure_reason reason, const char *message);
/* Forgets the failures of proxies that have been changed or deleted. */
void remote_health_review(struct registry *r);

#endif
