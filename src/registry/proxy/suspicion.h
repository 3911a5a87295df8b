/* SPDX-License-Identifier: Apache-2.0 */
/* A flight cannot leave a remote once a client has its bytes, so a remote with a corrupt copy would break
 * every attempt. After one such download, the cluster suspects the path for an hour, and its flights send
 * no unverified bytes while they have another remote to try.
 * Threads: the flight's loop. */
#ifndef REGISTRY_SUSPICION_H
#define REGISTRY_SUSPICION_H

#include <stdbool.h>

struct flight;

/* Clients have got bytes of a file that was then rejected. */
void suspicion_raise(struct flight *f);
/* Says whether clients must wait until the file of the current remote is verified. */
bool suspicion_applies(struct flight *f);

#endif
