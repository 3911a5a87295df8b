/* SPDX-License-Identifier: Apache-2.0 */
/* What a new block of image tags leaves out. */
#ifndef API_POLICY_BLOCK_TAGS_H
#define API_POLICY_BLOCK_TAGS_H

#include "api/internal.h"
#include "pantera/meta/policy/block_part.h"

/* Adds warnings to the response. `parts` are those that the block will have. */
void block_tags_warn(struct http_request *req, const struct block *b, struct block_parts parts);

#endif
