/* SPDX-License-Identifier: Apache-2.0 */
/* The status of the cluster, which is the same on every node (status.c).
 * Threads: the cluster's. */
#ifndef CLUSTER_STATUS_H
#define CLUSTER_STATUS_H

struct cluster;
struct proposal;

/* Takes the command "cluster.status", and answers it now or later. */
void status_command(struct cluster *c, struct proposal *command);
/* Logs why the leader keeps this node out of service, if it does. */
void status_step(struct cluster *c);

#endif
