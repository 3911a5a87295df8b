/* SPDX-License-Identifier: Apache-2.0 */
/* On Kubernetes: keeps the members of the cluster equal to the pods that the StatefulSet asks for.
 * All functions and the callback run on the loop given to scaler_start. */
#ifndef SRC_SCALER_H
#define SRC_SCALER_H

#include "pantera/cluster.h"
#include "pantera/config.h"

struct scaler;

/* NULL: the configuration names no StatefulSet. */
struct scaler *scaler_start(struct loop *loop, struct cluster *cluster, const struct config *config);
/* Calls on_stopped when the cluster no longer needs this node's vote to shrink, and frees the scaler. */
void scaler_stop(struct scaler *s, void (*on_stopped)(void *arg), void *arg);

#endif
