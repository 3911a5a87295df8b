/* SPDX-License-Identifier: Apache-2.0 */
/* Webhooks, how far each has come in the audit log, and what became of its deliveries.
 * What:    the rows, and when a failed delivery is tried again. They are replicated, so the next leader
 *          continues where the last one has reported.
 * Not:     which rows of the log are events, and HTTP (api/webhooks).
 * Ops:     webhook.put {name, url, events, repositories, enabled, secret, keep_secret, format?} → {created}
 *          webhook.secret {name, secret, overlap_ms}: the old secret signs too for that long
 *          webhook.delete {name}
 *          webhook.retry {name, event}: sends a listed delivery again
 *          webhook.report {id, position, attempts: [{event, type, status, message, wait_ms}]}
 * Threads: the reader's. */
#ifndef PANTERA_META_WEBHOOK_H
#define PANTERA_META_WEBHOOK_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { WEBHOOKS_MAX = 100 };

/* A deleted repository stays in the list of a webhook as "deleted:NAME:ITS LAST EVENT", because its last
 * events are still to be sent, and because an empty list means all repositories. */
#define WEBHOOK_DELETED "deleted:"

#define WEBHOOK_STANDARD "standard"
/* SQL: the format of the current row of `webhook`. Before migration 42 the table lacks the column, and the
 * name means the constant of the outer query. */
#define WEBHOOK_FORMAT_SQL                                                                                   \
    "(SELECT ifnull((SELECT format FROM webhook same WHERE same.id = webhook.id), format) "                  \
    "FROM (SELECT '" WEBHOOK_STANDARD "' AS format))"

struct webhook {
    int64_t id;
    const char *name, *url, *format;
    json_t *events, *repositories; /* arrays of names; the arena's. Empty: all */
    bool enabled;
    const char *secret, *old_secret; /* sealed; the old one signs until old_secret_until_ms */
    int64_t old_secret_until_ms;
    int64_t position;    /* the rows of the log up to this one were sent, or have a delivery that waits */
    int64_t failures;    /* attempts since the last success */
    int64_t resume_ms;   /* after a failure nothing is sent before this time */
    const char *problem; /* of the last attempt; "": it succeeded */
    int64_t waiting;     /* deliveries that will be tried again */
    int64_t created_ms;
};

struct webhook_delivery {
    int64_t event;     /* a row of the audit log */
    const char *type;  /* of the event */
    const char *state; /* "delivered", "waiting" or "failed" */
    int64_t attempts;
    int status; /* of the last answer; 0: there was no answer */
    const char *message;
    int64_t last_ms, next_ms;
};

/* The webhook `name`, or with NULL all of them, by name. Returns their number. */
unsigned webhook_list(struct meta_reader *r, struct arena *a, const char *name, struct webhook **ret);
/* The newest `limit` deliveries. `state` NULL: in any state. Returns their number. */
unsigned webhook_deliveries(struct meta_reader *r, struct arena *a, int64_t id, const char *state,
                            unsigned limit, struct webhook_delivery **ret);
/* True if nothing may be sent now. A pause that only a wrong clock can have made so long does not count. */
bool webhook_is_paused(const struct webhook *hook, int64_t now_ms);
/* The oldest `limit` events whose next attempt is due. Returns their number. */
unsigned webhook_due(struct meta_reader *r, int64_t id, int64_t now_ms, unsigned limit, int64_t *ret_events);
const char *webhook_aad(struct arena *a, int64_t id);

#endif
