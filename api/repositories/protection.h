/* SPDX-License-Identifier: Apache-2.0 */
/* What the quick start does to keep bad packages out. Strings are the request's. */
#ifndef API_REPOSITORIES_PROTECTION_H
#define API_REPOSITORIES_PROTECTION_H

#include "api/internal.h"
#include "pantera/format.h"

/* Adds the default cooldown to the settings of a new proxy, if its format and its upstream suit one. */
void protection_cooldown_add(struct http_request *req, const struct format *format, json_t *settings);
/* The minimum age that applies in a proxy, such as "1d". NULL: it has no cooldown. */
const char *protection_cooldown_of(struct http_request *req, const char *proxy);

/* Returns the URL of the format's malware feed. Returns NULL if the format has no feed, if the registry
 * already follows one, or if the caller is not allowed to add it. */
const char *protection_feed_offer(struct http_request *req, const struct format *format);
/* The arguments of setting.merge that add a feed, in the request's memory. FORBIDDEN, BAD_REQUEST. */
enum err protection_feed_args(struct http_request *req, const char *url, json_t **ret, struct why *why);

#endif
