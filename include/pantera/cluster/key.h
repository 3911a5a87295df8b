/* SPDX-License-Identifier: Apache-2.0 */
/* The file in a node's data folder with every key that the cluster has sealed secrets
 * with, one on each line (seal_key_read). The first one seals new secrets.
 * Not:    how keys are made and spread (cluster/keys.c).
 * Limits: the whole file fits into the request of a restore. */
#ifndef PANTERA_CLUSTER_KEY_H
#define PANTERA_CLUSTER_KEY_H

#define CLUSTER_KEY_FILE "cluster.key"
enum { CLUSTER_KEYS_MOST = 200, CLUSTER_KEY_FILE_BYTES = CLUSTER_KEYS_MOST * 74 + 1 };

struct seal_key;
/* Writes a chain of keys in the format of the file cluster.key. */
void keys_text(const struct seal_key *k, char ret[CLUSTER_KEY_FILE_BYTES]);

#endif
