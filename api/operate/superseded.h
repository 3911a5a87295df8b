/* SPDX-License-Identifier: Apache-2.0 */
/* What a superseded node still responds to (pantera/registry/owner.h). */
#ifndef API_OPERATE_SUPERSEDED_H
#define API_OPERATE_SUPERSEDED_H

#include "api/internal.h"

bool route_serves_superseded(const struct api_route *route);
/* Responds with 503 and returns true if this node is superseded. */
bool superseded_reject(struct http_request *req);

#endif
