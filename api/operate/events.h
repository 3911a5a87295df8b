/* SPDX-License-Identifier: Apache-2.0 */
/* The events of events.c, for webhooks. They leave out events that only the user who acted may see. */
#ifndef API_OPERATE_EVENTS_H
#define API_OPERATE_EVENTS_H

#include <jansson.h>

#include "pantera/meta/audit/audit.h"

/* {id, type, timestamp, data}, a new reference. NULL: the row is no such event. */
json_t *event_for_others(const struct audit_row *row);
/* The names of their types, as a new array. */
json_t *event_types(void);

#endif
