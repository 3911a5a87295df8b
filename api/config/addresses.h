/* SPDX-License-Identifier: Apache-2.0 */
/* The address of a webhook or remote can have a token in its path, so readers of the configuration get only
 * a mask (pantera/base/url_mask.h). In a change, the mask stands for the stored address. */
#ifndef API_CONFIG_ADDRESSES_H
#define API_CONFIG_ADDRESSES_H

#include "pantera/api.h"

bool may_see_remote_addresses(struct http_request *req, const char *repository);
/* `items` and `stored` are lists of objects with a `url`, or NULL. */
void addresses_mask(struct arena *a, json_t *items);
/* Replaces each mask in `items` by its address in `stored`. BAD_REQUEST: there is no clear match. */
enum err addresses_unmask(struct arena *a, json_t *items, const json_t *stored, struct why *why);

#endif
