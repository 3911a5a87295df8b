/* SPDX-License-Identifier: Apache-2.0 */
/* On Kubernetes: saves the cluster's keys in a secret, which outlives the volumes.
 * All functions run on the loop given to key_secret_start. */
#ifndef SRC_KEY_SECRET_H
#define SRC_KEY_SECRET_H

#include "pantera/cluster.h"
#include "pantera/config.h"

struct key_secret;

/* NULL: the configuration names no secret. */
struct key_secret *key_secret_start(struct loop *loop, struct cluster *cluster, const struct config *config);
/* Lets a running request end, and then frees `s`, which may be NULL. */
void key_secret_stop(struct key_secret *s);

#endif
