/* SPDX-License-Identifier: Apache-2.0 */
/* api/settings.h: the current values of the settings in settings.def. Threads: the worker's. */
#ifndef API_SETTINGS_H
#define API_SETTINGS_H

#include "pantera/base/release.h"
#include "pantera/worker.h"

enum { RATE_LIMIT_MAX = 10000000 }; /* requests per minute */

/* The value that an administrator has saved, otherwise the default from the node's configuration. */
int64_t settings_number(const struct worker *w, const char *section, const char *key);
const char *settings_text(struct arena *a, const struct worker *w, const char *section, const char *key);

/* Applies the settings that have changed since the last call on this worker. Cheap if nothing has. */
void settings_apply(struct worker *w);
bool settings_access_log(void); /* as of the last settings_apply on this thread */

void settings_saved(struct http_request *req, json_t *result); /* {"status": "saved"} */
/* Empties `body` if it is exactly what GET gives `now`, so that defaults stay defaults. Returns `body`. */
json_t *settings_unless_shown(json_t *body, const json_t *now);
/* Changes keys of a stored setting, and answers. Takes `patch`. */
void settings_merge(struct http_request *req, const char *name, json_t *patch);

/* Checks the body of a section, and adds its keys to `patch` in their stored form. */
enum err settings_section_check(const struct worker *w, const char *section, const json_t *body,
                                json_t *patch, struct why *why);

json_t *settings_schema(void); /* the writable keys of each section; a new reference */

/* Checks the body of a section without a node, so every storage counts as existing. */
enum err settings_check_offline(struct arena *a, const char *section, json_t *body, struct why *why);
enum err cooldown_body_check(struct arena *a, json_t *body, struct why *why); /* policy/cooldown.c */

#endif
