/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of a service's console. Browsers cannot add credentials to a WebSocket request, so a client
 * first gets a ticket, and puts that into the URL.
 *
 * A ticket is a ConfigMap in the build namespace, named after the ticket's hash. Any node can read it, and
 * only one can delete it, which makes it single-use. It has a signature (auth_sign) that stands for the
 * caller's credentials, so revoking those also ends the ticket and its session. */
#include "api/hosting/console.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/text.h"
#include "pantera/http/upgrade.h"
#include "pantera/websocket.h"

enum {
    TICKET_LIFETIME_MS = 30000,
    TICKETS_PER_PROJECT = 64,
    SESSION_SECONDS_MAX = 12 * 3600,
    COLUMNS_DEFAULT = 120,
    ROWS_DEFAULT = 32,
    NO_REPOSITORY = 0, /* in a signature, which then allows no download */
};

static void console_require(struct flow *f)
{
    if (!f->config->console)
        flow_error(f, ERR_NOT_IMPLEMENTED,
                   "the console is disabled; set meta.hosting.console to allow shells in services");
    if (!f->req)
        flow_error(f, ERR_CLOSED, "the client disconnected");
}

/* --- replicas --- */

static const char *deployment_id_of(struct flow *f, const json_t *pod)
{
    return flow_printf(f, "%s.%s", id_of(f), object_label(pod, LABEL_DEPLOYMENT));
}

/* The running pods of the deployment that serves. A replica's index is its position in this array. */
static json_t *replicas_of(struct flow *f)
{
    json_t *pods = service_pods(f), *replicas = flow_json(f, json_array()), *pod = NULL;
    const json_t *serving = deployment_serving(f, deployments_list(f));
    size_t i = 0;

    if (!serving)
        flow_error(f, ERR_CONFLICT, "the service has no healthy deployment; deploy it first");
    json_array_foreach (pods, i, pod) {
        bool is_running = value_at(pod_container_status(pod), "state.running") &&
                          !value_at(pod, "metadata.deletionTimestamp");

        if (is_running && strcmp(deployment_id_of(f, pod), text_at(serving, "id")) == 0)
            json_array_append(replicas, pod);
    }
    return replicas;
}

static void replicas_list(struct flow *f)
{
    console_require(f);

    const json_t *replicas = replicas_of(f), *pod = NULL;
    json_t *list = json_array();
    size_t i = 0;

    json_array_foreach (replicas, i, pod)
        json_array_append_new(list,
                              json_pack("{s:s, s:s, s:s, s:i, s:s}", "service_id", id_of(f), "service_name",
                                        f->name, "deployment_id", deployment_id_of(f, pod), "replica_index",
                                        (int)i, "state", "running"));
    flow_reply(f, 200, list);
}

/* --- issuing a ticket --- */

static const char *ticket_object_name(struct flow *f, const char *secret)
{
    unsigned char hash[32];
    char hex[2 * sizeof hash + 1];

    sha256(secret, strlen(secret), hash);
    hex_encode(hash, sizeof hash, hex);
    return flow_printf(f, "ticket-%s", hex);
}

/* Each new ticket removes the project's expired ones, so unused tickets cannot pile up. */
static void tickets_prune(struct flow *f)
{
    const char *selector = flow_printf(f, LABEL_KIND "=ticket," LABEL_PROJECT "=%s", f->project);
    const json_t *objects = objects_list(f, CONFIG_MAPS, f->config->build_namespace, selector);
    const json_t *object = NULL;
    unsigned valid = 0;
    size_t i = 0;

    json_array_foreach (objects, i, object) {
        if (number_at(record_of(f, object), "expires_ms") > f->now_ms)
            valid++;
        else
            object_delete(f, CONFIG_MAPS, f->config->build_namespace, text_at(object, "metadata.name"));
    }
    if (valid >= TICKETS_PER_PROJECT)
        flow_error(f, ERR_TOO_MANY, "the project has too many unused console tickets; retry in 30 seconds");
}

static const char *caller_sign(struct flow *f)
{
    struct signed_request nothing = { .repo_id = NO_REPOSITORY, .path = id_of(f), .repo = f->project };

    return auth_sign(f->worker->auth, f->req, &nothing, SESSION_SECONDS_MAX);
}

/* A client without a terminal reports the size 0, so sizes are adjusted and not rejected. */
static int size_read(struct flow *f, const char *key, int fallback, int max)
{
    int size = (int)input_number(f, f->input, key, fallback, 0, UINT16_MAX);

    if (size == 0)
        return fallback;
    return size < max ? size : max;
}

static void ticket_issue(struct flow *f)
{
    console_require(f);
    input_allow(f, f->input, "replica_index cols rows");

    int index = (int)input_number(f, f->input, "replica_index", REQUIRED, 0, INT32_MAX);
    int columns = size_read(f, "cols", COLUMNS_DEFAULT, TERMINAL_COLUMNS_MAX);
    int rows = size_read(f, "rows", ROWS_DEFAULT, TERMINAL_ROWS_MAX);
    const json_t *pod = json_array_get(replicas_of(f), (size_t)index);
    int64_t expires_ms = f->now_ms + TICKET_LIFETIME_MS;
    char expires_at[32];

    if (!pod)
        flow_error(
            f, ERR_CONFLICT,
            "replica %d is not running; use the console/replicas endpoint to list the running replicas",
            index);
    tickets_prune(f);
    if (flow_is_stopped(f))
        return;

    const char *secret = f->random;
    json_t *object =
        object_new(f, CONFIG_MAPS, f->config->build_namespace, ticket_object_name(f, secret), "ticket");
    json_t *ticket =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:i, s:i, s:i, s:I, s:s}", "service_id", id_of(f), "project",
                  f->project, "namespace", f->namespace, "pod", text_at(pod, "metadata.name"),
                  "deployment_id", deployment_id_of(f, pod), "replica_index", index, "cols", columns, "rows",
                  rows, "expires_ms", (json_int_t)expires_ms, "signature", caller_sign(f));
    record_set(f, object, flow_json(f, ticket));
    object_create(f, object);

    /* Clients replace their URL's whole path with this one, so it needs the dialect's prefix too. */
    const char *target = f->req->untidy_target;
    const char *path = flow_printf(f, "%s%.*s/ws?ticket=%s", f->req->prefix ? f->req->prefix : "",
                                   (int)(strrchr(target, '/') - target), target, secret);
    flow_reply(f, 200,
               json_pack("{s:s, s:s, s:s}", "ticket", secret, "expires_at",
                         clock_rfc3339(expires_ms, expires_at), "ws_path", path));
}

/* --- using a ticket --- */

enum err console_authorize(struct http_request *req, const json_t *ticket, struct why *why)
{
    const struct signed_request *only = NULL;
    enum project_level level = PROJECT_NOBODY;

    if (auth_signed(worker_of(req)->auth, req, text_at(ticket, "signature"), why) == OK) {
        only = principal_of(req)->only;
        level = level_in(req, text_at(ticket, "project"));
    }
    if (!request_current(req))
        return fail(why, ERR_NOT_CURRENT, "%s", err_text(ERR_NOT_CURRENT));
    if (!only || only->repo_id != NO_REPOSITORY || strcmp(only->path, text_at(ticket, "service_id")) != 0)
        return fail(why, ERR_UNAUTHORIZED, "your session has expired or was revoked");
    if (level < PROJECT_OPERATOR)
        return fail(why, ERR_FORBIDDEN, "you no longer have the role 'operator' in the project");
    return OK;
}

/* NULL: the request is not a WebSocket handshake. */
static const char *handshake_accept(struct http_request *req)
{
    const char *version = http_header(req, "sec-websocket-version");

    if (!http_wants_upgrade(req, "websocket") || !version || strcmp(version, "13") != 0)
        return NULL;
    return websocket_accept(&req->arena, http_header(req, "sec-websocket-key"));
}

static void ticket_redeem(struct flow *f)
{
    console_require(f);
    if (flow_is_stopped(f))
        return;
    if (!handshake_accept(f->req))
        flow_error(f, ERR_BAD_REQUEST,
                   "this endpoint requires a WebSocket (version 13); make sure that any proxy forwards the "
                   "Upgrade header");

    const char *name = ticket_object_name(f, input_text(f, f->input, "ticket", ""));
    json_t *ticket = record_of(f, object_get(f, CONFIG_MAPS, f->config->build_namespace, name));
    bool is_first_use = ticket && object_delete(f, CONFIG_MAPS, f->config->build_namespace, name);

    if (!is_first_use || number_at(ticket, "expires_ms") <= f->now_ms ||
        strcmp(text_at(ticket, "service_id"), f->req->params[0]) != 0)
        flow_error(f, ERR_UNAUTHORIZED,
                   "the console ticket is invalid, expired or already used; request a new one");
    if (!flow_is_stopped(f))
        f->err = console_authorize(f->req, ticket, &f->why);
    flow_reply(f, 101, json_incref(ticket));
}

static void on_ticket_redeemed(struct flow *f)
{
    if (f->err == OK)
        relay_start(f->req, f->reply, handshake_accept(f->req));
    else
        hosting_respond(f);
}

HOSTING_ROUTE(hosting_replicas_list, replicas_list, .need = PROJECT_OPERATOR)
HOSTING_ROUTE(hosting_tickets_post, ticket_issue, .need = PROJECT_OPERATOR)

static void off_report(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    if (e != OK)
        reply_fail(req, e, why);
    else
        (void)hosting_is_on(req);
}

/* Without hosting there are no tickets, so the route needs a sign-in like the others. */
void hosting_console_open(struct http_request *req)
{
    static const struct hosting_route route = { ticket_redeem, .subject = SUBJECT_NONE,
                                                .on_end = on_ticket_redeemed };

    if (worker_of(req)->config->hosting.project_count)
        hosting_serve(req, &route);
    else
        auth_guard(worker_of(req)->auth, req, PERM_ANYONE, NULL, off_report, NULL);
}
