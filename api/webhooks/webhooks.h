/* SPDX-License-Identifier: Apache-2.0 */
/* The internal interface of webhooks: validating, formatting and delivering. All of it runs on a worker's
 * loop. */
#ifndef API_WEBHOOKS_H
#define API_WEBHOOKS_H

#include "pantera/meta/audit/webhook.h"
#include "pantera/worker/periodic.h"

/* --- courier.c --- */

/* Starts a round for each webhook that has work. Fails for as long as a receiver does not take its events. */
periodic_fn webhooks_deliver;

/* --- post.c: one request to a receiver --- */

struct post {
    struct client_request request;
    struct arena arena;
    void (*done)(struct post *p);
    size_t received;
    char reason[200]; /* the beginning of the answer, in printable ASCII */
    /* out */
    int status;        /* 0: there was no answer */
    bool forbidden;    /* the address is not one that upstreams may have */
    int64_t wait_ms;   /* the receiver's Retry-After; 0: it sent none */
    char message[400]; /* what went wrong; "": it succeeded */
};

/* Sends `event` with the headers of Standard Webhooks. If it returns true, it calls `done` once, later.
 * Otherwise `message` says why. */
bool post_event(struct worker *w, struct post *p, const struct webhook *hook, const char *id,
                const json_t *event);
/* The same, but it only connects. */
bool post_probe(struct worker *w, struct post *p, const char *url);

char *webhook_secret_new(struct arena *a);
/* The key in a secret of the form whsec_BASE64, or NULL. */
const void *webhook_secret_key(struct arena *a, const char *secret, size_t *ret_size);

/* --- message.c --- */

/* The body of the request for `event`, in a webhook's format. */
const char *webhook_message(struct arena *a, const char *format, const json_t *event);
/* False for an event that would be noise in a chat. A standard webhook gets every event. */
bool webhook_message_is_wanted(const struct webhook *hook, const json_t *event);

/* --- order.c --- */

/* Checks the body of a PUT, and makes the arguments of webhook.put, which are the request's. BAD_REQUEST. */
enum err webhook_order_read(struct http_request *req, const json_t *body, json_t **ret_args, struct why *why);

#endif
