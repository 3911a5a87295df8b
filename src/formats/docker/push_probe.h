/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a push to a group go on while an upstream fails. */
#ifndef PANTERA_DOCKER_PUSH_PROBE_H
#define PANTERA_DOCKER_PUSH_PROBE_H

#include <stdbool.h>

struct oci_call;
struct repo;

/* Call it after upstream has failed for a manifest. If the request can be the check before a push, the member
 * that takes the group's uploads answers. False: nothing was answered. */
bool push_probe_answer(struct oci_call *c, const struct repo *group);

#endif
