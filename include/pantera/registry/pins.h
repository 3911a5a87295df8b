/* SPDX-License-Identifier: Apache-2.0 */
/* An index does not offer a release while one of its pins is in cooldown.
 * What:    a *pin* is the lowest version of another package that a release accepts, usually the only one.
 *          Most clients try an earlier release if a pin is missing. npm fails, or leaves an optional binary
 *          out without a word. So its index names the pins of recent releases (document_answer.pins), and
 *          the registry looks them up, with their own pins, before it sends the index.
 * Not:     downloads. A lock file names every version, so each is judged alone.
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_PINS_H
#define PANTERA_REGISTRY_PINS_H

#include "pantera/registry/document.h"

#define REASON_PIN "PIN_IN_COOLDOWN"

struct waiting_pin {
    const char *release;           /* the version of the index's package that waits for it */
    const char *package, *version; /* the pin */
    int64_t until_ms;              /* 0: until someone allows it */
};
struct waiting_pins { /* in the request's memory */
    struct waiting_pin *list;
    unsigned count;
};

/* Finds the pins that keep releases out of the index `d`. An index that cannot be read holds nothing back.
 * Calls `done` once and later; `req` is NULL if it has ended meanwhile. */
typedef void pins_cb(struct http_request *req, struct waiting_pins found, void *arg);
void registry_pins_find(struct http_request *req, const struct repo *repo, const struct document *d,
                        pins_cb *done, void *arg);

#endif
