/* SPDX-License-Identifier: Apache-2.0 */
/* /api/v1/webhooks. Only administrators have webhooks, because events come from the audit log, which only
 * they may read. A secret appears in one answer: that of the request which made it. */
#include "api/webhooks/webhooks.h"

#include <stdlib.h>
#include <string.h>

#include "api/config/addresses.h"
#include "api/internal.h"
#include "api/operate/events.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/base/url_mask.h"
#include "pantera/registry/task.h"

#define OVERLAP_MS (24LL * 3600 * 1000)
#define OVERLAP_MAX_MS (30 * OVERLAP_MS)
enum { DELIVERIES_SHOWN = 200 };

/* The webhook that the path names. NULL: the 404 has been sent. */
static const struct webhook *webhook_of(struct http_request *req)
{
    struct webhook *hook;
    struct why why;

    if (webhook_list(worker_of(req)->reader, &req->arena, req->params[0], &hook))
        return hook;
    reply_refuse(req, fail(&why, ERR_NOT_FOUND, "Webhook '%.100s' not found", req->params[0]), &why);
    return NULL;
}

/* --- a request of this node to the receiver, for which the administrator waits --- */

struct trial {
    struct request_task task;
    struct post post;
    void (*then)(struct http_request *req, const struct post *p);
};

static void on_tried(struct post *p)
{
    struct trial *t = container_of(p, struct trial, post);

    if (t->task.req)
        t->then(t->task.req, p);
    task_free(&t->task);
}

static struct post *trial_new(struct http_request *req,
                              void (*then)(struct http_request *req, const struct post *p))
{
    struct trial *t = task_new(sizeof *t, req, NULL);

    t->post.done = on_tried;
    t->then = then;
    return &t->post;
}

/* --- reading --- */

/* The address of a chat is enough to post there, so readers of the configuration see only its host. */
static json_t *webhook_json(struct http_request *req, const struct webhook *hook)
{
    const char *url = hook->url, *problem = *hook->problem ? hook->problem : NULL;
    const char *format = strcmp(hook->format, WEBHOOK_STANDARD) != 0 ? hook->format : NULL;

    if (!may(req->principal, PERM_ADMIN)) {
        url = url_mask(&req->arena, url);
        if (problem) /* the receiver's refusal often repeats the path */
            problem = "a delivery failed; ask an administrator for details";
    }
    return json_pack("{s:s, s:s*, s:s, s:O, s:O, s:b, s:I, s:I, s:s?, s:o}", "name", hook->name, "format",
                     format, "url", url, "events", hook->events, "repositories", hook->repositories,
                     "enabled", hook->enabled, "waiting", (json_int_t)hook->waiting, "failures",
                     (json_int_t)hook->failures, "problem", problem, "created", api_time(hook->created_ms));
}

void webhooks_list(struct http_request *req)
{
    json_t *items = json_array();
    struct webhook *hooks;
    unsigned count = webhook_list(worker_of(req)->reader, &req->arena, NULL, &hooks);

    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, webhook_json(req, &hooks[i]));
    reply_json(req, 200, json_pack("{s:o, s:o}", "items", items, "event_types", event_types()));
}

void webhooks_get(struct http_request *req)
{
    const struct webhook *hook = webhook_of(req);

    if (hook)
        reply_json(req, 200, webhook_json(req, hook));
}

/* --- saving: check → connect to the receiver → webhook.put --- */

/* req->context: the arguments of webhook.put. */
static void put_done(struct http_request *req, json_t *result)
{
    bool created = json_flag_at(result, "created");
    const char *secret = created ? json_string_at(req->context, "secret") : NULL;

    reply_done(req, created ? 201 : 200, json_pack("{s:s, s:s*}", "name", req->params[0], "secret", secret));
}

/* A receiver may start later, so only a forbidden address is refused. */
static void put_probed(struct http_request *req, const struct post *p)
{
    if (p->forbidden) {
        reply_fail_input(req, "url", "'url': %s", p->message);
        return;
    }
    if (*p->message)
        reply_warn(req, "%s", p->message);
    api_propose(req, "webhook.put", json_deep_copy(req->context), put_done);
}

/* A dry run connects only to a new address, to learn whether it is forbidden. A plan never connects. */
static bool needs_probe(struct http_request *req, const char *url)
{
    struct webhook *old;

    if (req->call->draft)
        return false;
    return !req->call->is_dry_run ||
           !webhook_list(worker_of(req)->reader, &req->arena, req->params[0], &old) ||
           strcmp(old->url, url) != 0;
}

/* The address as a reader sees it stands for the stored one. */
static enum err url_unmask(struct http_request *req, json_t *body, struct why *why)
{
    struct arena *a = &req->arena;
    json_t *stored = NULL;
    struct webhook *old;

    if (webhook_list(worker_of(req)->reader, a, req->params[0], &old))
        stored = json_in(a, json_pack("[{s:s}]", "url", old->url));
    return addresses_unmask(a, json_in(a, json_pack("[O]", body)), stored, why);
}

void webhooks_put(struct http_request *req)
{
    json_t *args;
    struct why why;

    enum err e = url_unmask(req, req->call->body, &why);
    if (e == OK)
        e = webhook_order_read(req, req->call->body, &args, &why);
    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    struct post *p = trial_new(req, put_probed);
    const char *url = json_get_text(args, "url");
    req->context = args;
    if (!needs_probe(req, url) || !post_probe(worker_of(req), p, url))
        on_tried(p);
}

void webhooks_delete(struct http_request *req)
{
    api_propose(req, "webhook.delete", json_pack("{s:s}", "name", req->params[0]), api_done_204);
}

/* --- a new secret --- */

static void secret_done(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_pack("{s:s}", "secret", (const char *)req->context));
}

void webhooks_secret_post(struct http_request *req)
{
    const json_t *overlap = json_object_get(req->call->body, "overlap");
    int64_t overlap_ms = OVERLAP_MS;
    struct why why;

    if (overlap &&
        typed_duration_check("overlap", json_string_value(overlap), 0, OVERLAP_MAX_MS, &overlap_ms, &why)) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
    } else {
        char *secret = req->context = webhook_secret_new(&req->arena);
        api_propose(req, "webhook.secret",
                    json_pack("{s:s, s:s, s:I}", "name", req->params[0], "secret", secret, "overlap_ms",
                              (json_int_t)overlap_ms),
                    secret_done);
    }
}

/* --- a test --- */

static void test_done(struct http_request *req, const struct post *p)
{
    reply_json(req, 200,
               json_pack("{s:b, s:i, s:o}", "delivered", !*p->message, "status", p->status, "message",
                         json_text_foreign(p->message, strlen(p->message))));
}

void webhooks_test_post(struct http_request *req)
{
    const struct webhook *hook = webhook_of(req);
    char id[33];

    if (!hook)
        return;
    random_hex(id, 16);
    const json_t *ping =
        json_in(&req->arena, json_pack("{s:s, s:o, s:{s:s}}", "type", "ping", "timestamp",
                                       api_time(clock_wall_ms()), "data", "name", hook->name));
    struct post *p = trial_new(req, test_done);
    if (!post_event(worker_of(req), p, hook, arena_printf(&req->arena, "msg_%s", id), ping))
        on_tried(p);
}

/* --- deliveries --- */

static json_t *delivery_json(const struct webhook *hook, const struct webhook_delivery *d)
{
    int64_t next_ms = d->next_ms && d->next_ms < hook->resume_ms ? hook->resume_ms : d->next_ms;

    return json_pack("{s:I, s:s, s:s, s:I, s:i, s:s, s:o, s:o}", "id", (json_int_t)d->event, "type", d->type,
                     "state", d->state, "attempts", (json_int_t)d->attempts, "status", d->status, "message",
                     d->message, "last_attempt", api_time(d->last_ms), "next_attempt", api_time(next_ms));
}

void webhooks_deliveries_get(struct http_request *req)
{
    const char *state = json_string_at(req->call->query, "state");
    const struct webhook *hook = webhook_of(req);
    struct webhook_delivery *rows;

    if (!hook)
        return;
    json_t *items = json_array();
    unsigned count =
        webhook_deliveries(worker_of(req)->reader, &req->arena, hook->id, state, DELIVERIES_SHOWN + 1, &rows);
    if (count > DELIVERIES_SHOWN)
        api_incomplete(req, "it has only the newest %d deliveries", DELIVERIES_SHOWN);
    for (unsigned i = 0; i < count && i < DELIVERIES_SHOWN; i++)
        json_array_append_new(items, delivery_json(hook, &rows[i]));
    reply_json(req, 200, json_pack("{s:o}", "items", items));
}

void webhooks_retry_post(struct http_request *req)
{
    api_propose(req, "webhook.retry",
                json_pack("{s:s, s:I}", "name", req->params[0], "event", api_id(req->params[1])),
                api_done_204);
}
