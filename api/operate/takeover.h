/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the cluster's claims to its storages, for answers and metrics. */
#ifndef API_OPERATE_TAKEOVER_H
#define API_OPERATE_TAKEOVER_H

#include "pantera/meta/repositories/storage_claim.h"

json_t *storage_claims_json(struct meta_reader *r, struct arena *a); /* a new array */
unsigned storages_disputed(struct meta_reader *r);                   /* also counts yielded ones */

#endif
