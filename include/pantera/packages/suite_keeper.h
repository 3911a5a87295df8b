/* SPDX-License-Identifier: Apache-2.0 */
/* Periodic work of the leader: updates the indexes of whole repositories (suite.h) if the node that took an
 * upload has failed to. */
#ifndef PANTERA_PACKAGES_SUITE_KEEPER_H
#define PANTERA_PACKAGES_SUITE_KEEPER_H

#include "pantera/worker/periodic.h"

/* Writes the sets that still wait because the uploader's node or the store has failed. */
periodic_fn suites_catch_up;

#endif
