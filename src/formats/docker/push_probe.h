/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a push go on if the check that precedes it cannot be answered. */
#ifndef PANTERA_DOCKER_PUSH_PROBE_H
#define PANTERA_DOCKER_PUSH_PROBE_H

#include <stdbool.h>

#include "src/formats/docker/docker.h"

/* Call it after upstream has failed for a manifest. If the request can be the check before a push, the member
 * that takes the group's uploads answers. False: nothing was answered. */
bool push_probe_answer(struct oci_call *c, const struct repo *group);
/* Call it if a token for pushing may not pull. If the request is crane's check before a push, answers 404
 * whatever is stored, so that crane sends everything. False: nothing was answered. */
bool push_probe_answer_unknown(struct oci_call *c, const struct repo *target, enum oci_what what);

#endif
