/* SPDX-License-Identifier: Apache-2.0 */
/* A console session: relays between the client's WebSocket and a shell in a pod.
 *
 *   STARTING   relay_start audits the start. on_start_audited answers 101 and starts the shell.
 *   RUNNING    on_input passes the client's bytes to the shell, and on_shell_output the shell's to the
 *              client. on_timer checks the user's permissions again. session_stop and session_fail cancel the
 *              shell.
 *   ENDING     on_shell_done tells the client. Unless the shell has exited by itself, a second command hangs
 *              it up. Then the end is audited.
 *   CLOSING    on_end_audited closes the WebSocket, and the reply ends with its last output.
 *
 * Binary messages are the terminal's bytes, and text messages are Denia's control frames in JSON. Each side
 * is read only while the other side keeps up. The connection stays open until the end has been audited, so a
 * node that drains waits for that entry. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "api/hosting/console.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/http/upgrade.h"
#include "pantera/kubernetes/exec.h"
#include "pantera/websocket.h"

enum {
    SESSIONS_PER_NODE = 64,
    SESSIONS_PER_USER = 8,
    BACKLOG_PAUSE_BYTES = 64 << 10, /* a queue of this size pauses the side that fills it */
    BACKLOG_ABORT_BYTES = 4 << 20,  /* only a client that pings without reading gets this far */
    OUTPUT_BYTES = 16 << 10,
    CHECK_INTERVAL_MS = 2000,
    CHECKS_PER_PING = 10,
    HANGUP_TIMEOUT_MS = 5000,
    UNCHECKED_MS_MAX = 30000, /* long enough for an election */
};

enum relay_state { RELAY_STARTING, RELAY_RUNNING, RELAY_ENDING, RELAY_CLOSING };

struct relay {
    enum relay_state state;
    unsigned refs; /* the request, the timer and a proposal each hold one */
    struct worker *worker;
    struct http_request *req; /* NULL: the connection is closed */
    struct arena arena;
    unsigned slot;
    char id[37];
    json_t *ticket, *audit;
    const char *accept;
    struct proposal proposal;
    struct websocket *client;
    struct kube_exec shell, hangup;
    char greeting[16];
    size_t greeting_length;
    const char *pid;   /* NULL: the shell has not printed it yet */
    json_t *exit_code; /* NULL: the shell has not exited by itself */
    uv_timer_t timer;  /* open while `shell` or `hangup` runs */
    uint64_t started_ms, checked_ms;
    unsigned checks;
    const char *end_reason;
    bool has_failed; /* the user must be told end_reason */
    bool is_writing, is_input_paused;
    char output[OUTPUT_BYTES];
};

/* --- the limit on sessions, which all workers share --- */

static struct {
    pthread_mutex_t lock;
    uint64_t users[SESSIONS_PER_NODE]; /* 0: the slot is free */
} slots = { .lock = PTHREAD_MUTEX_INITIALIZER };

static enum err slot_take(const struct http_request *req, unsigned *ret_slot, struct why *why)
{
    uint64_t user = auth_caller_id(req) | 1;
    unsigned slot = SESSIONS_PER_NODE, own = 0;
    enum err e = OK;

    pthread_mutex_lock(&slots.lock);
    for (unsigned i = 0; i < SESSIONS_PER_NODE; i++) {
        if (slots.users[i] == user)
            own++;
        if (slots.users[i] == 0)
            slot = i;
    }
    if (own >= SESSIONS_PER_USER)
        e = fail(why, ERR_TOO_MANY, "you have %u console sessions on this node; close one first", own);
    else if (slot == SESSIONS_PER_NODE)
        e = fail(why, ERR_TOO_MANY, "this node has reached its limit of %d console sessions; retry later",
                 SESSIONS_PER_NODE);
    else
        slots.users[slot] = user;
    pthread_mutex_unlock(&slots.lock);
    *ret_slot = slot;
    return e;
}

static void relay_unref(struct relay *r)
{
    if (--r->refs > 0)
        return;
    pthread_mutex_lock(&slots.lock);
    slots.users[r->slot] = 0;
    pthread_mutex_unlock(&slots.lock);
    websocket_free(r->client);
    arena_release(&r->arena);
    free(r);
}

/* --- the audit log --- */

/* Takes `detail`. `on_done` must call relay_unref. */
static void session_audit(struct relay *r, const char *action, json_t *detail,
                          void (*on_done)(struct proposal *p))
{
    json_t *note = json_deep_copy(r->audit);

    json_object_update_new(detail,
                           json_pack("{s:s, s:s, s:s}", "session_id", r->id, "deployment_id",
                                     text_at(r->ticket, "deployment_id"), "pod", text_at(r->ticket, "pod")));
    json_object_update_new(note, json_pack("{s:s, s:s, s:s, s:o}", "action", action, "type", "console",
                                           "resource", text_at(r->ticket, "service_id"), "detail", detail));
    r->proposal =
        (struct proposal){ .op = "audit.note", .args = note, .home = &r->worker->loop, .on_done = on_done };
    r->refs++;
    cluster_propose(r->worker->cluster, &r->proposal);
}

/* --- to the client --- */

static void on_output_sent(struct http_request *req, void *arg);

static void output_flush(struct relay *r)
{
    if (r->req && !r->is_writing) {
        size_t size = websocket_output(r->client, r->output, sizeof r->output);

        r->is_writing = size > 0;
        if (r->is_writing)
            http_reply_write(r->req, r->output, size, on_output_sent, r);
        else if (r->state == RELAY_CLOSING)
            http_reply_end(r->req);
    }
    if (r->state == RELAY_RUNNING)
        kube_exec_pause(&r->shell, websocket_backlog(r->client) > BACKLOG_PAUSE_BYTES);
}

static void on_output_sent(struct http_request *req, void *arg)
{
    struct relay *r = arg;

    r->is_writing = false;
    output_flush(r);
}

/* Takes `frame`. */
static void control_send(struct relay *r, json_t *frame)
{
    const char *text = json_text(&r->arena, frame);

    websocket_send(r->client, WEBSOCKET_TEXT, text, strlen(text));
    output_flush(r);
}

/* Denia's command-line client ignores error frames, so the terminal shows the message too. */
static void error_send(struct relay *r, const char *message)
{
    const char *line = arena_printf(&r->arena, "\r\npantera: %s\r\n", message);

    websocket_send(r->client, WEBSOCKET_BINARY, line, strlen(line));
    control_send(
        r, json_pack("{s:s, s:o}", "type", "error", "message", json_text_foreign(message, strlen(message))));
}

/* --- commands in the pod --- */

static void script_start(struct relay *r, struct kube_exec *exec, const char *script)
{
    struct kube_api api = hosting_kube_api(r->worker, &r->arena);

    exec->path = arena_printf(&r->arena,
                              "/api/v1/namespaces/%s/pods/%s/exec?container=" CONTAINER_NAME
                              "&command=%%2Fbin%%2Fsh&command=-c&command=%s",
                              percent_encode(&r->arena, text_at(r->ticket, "namespace"), false),
                              percent_encode(&r->arena, text_at(r->ticket, "pod"), false),
                              percent_encode(&r->arena, script, false));
    kube_exec_start(&api, exec);
}

/* --- the end --- */

/* Leads to on_shell_done. The first reason counts. */
static void session_stop(struct relay *r, const char *reason)
{
    if (r->end_reason)
        return;
    r->end_reason = arena_strdup(&r->arena, reason);
    if (r->state == RELAY_RUNNING)
        kube_exec_cancel(&r->shell);
}

/* Like session_stop, but the user sees the reason as an error. */
static void session_fail(struct relay *r, const char *reason)
{
    if (!r->end_reason)
        r->has_failed = true;
    session_stop(r, reason);
}

static void on_end_audited(struct proposal *p)
{
    struct relay *r = container_of(p, struct relay, proposal);

    if (p->err != OK)
        log_warn("hosting", "cannot write the audit entry for the end of console session %s (%s): %s", r->id,
                 r->end_reason, why_text(&p->why, p->err));
    json_decref(p->result);
    r->state = RELAY_CLOSING;
    websocket_close(r->client);
    output_flush(r);
    relay_unref(r);
}

static void end_audit(struct relay *r)
{
    json_t *detail =
        json_pack("{s:o, s:O?, s:I}", "reason", json_text_foreign(r->end_reason, strlen(r->end_reason)),
                  "exit_code", r->exit_code, "duration_ms", (json_int_t)(clock_mono_ms() - r->started_ms));

    session_audit(r, "console.end", detail, on_end_audited);
}

static void on_timer_closed(uv_handle_t *handle)
{
    relay_unref(container_of((uv_timer_t *)handle, struct relay, timer));
}

static void session_finish(struct relay *r)
{
    uv_close((uv_handle_t *)&r->timer, on_timer_closed);
    end_audit(r);
}

static void on_hangup_done(struct kube_exec *hangup)
{
    struct relay *r = container_of(hangup, struct relay, hangup);

    if (hangup->err != OK)
        log_warn("hosting", "the shell of console session %s may still be running in the pod %s: %s", r->id,
                 text_at(r->ticket, "pod"), why_text(&hangup->why, hangup->err));
    session_finish(r);
}

static void on_hangup_timeout(uv_timer_t *timer)
{
    kube_exec_cancel(&container_of(timer, struct relay, timer)->hangup);
}

/* Kubernetes leaves a command running when its client disconnects. A terminal would send SIGHUP. */
static void hangup_start(struct relay *r)
{
    r->hangup.on_done = on_hangup_done;
    script_start(r, &r->hangup, arena_printf(&r->arena, "kill -s HUP %s", r->pid));
    uv_timer_start(&r->timer, on_hangup_timeout, HANGUP_TIMEOUT_MS, 0);
}

static void on_shell_done(struct kube_exec *shell)
{
    struct relay *r = container_of(shell, struct relay, shell);

    r->state = RELAY_ENDING;
    if (shell->err == OK) {
        r->exit_code = json_in(&r->arena, json_integer(shell->exit_code));
        session_stop(r, "the shell exited");
    } else {
        session_fail(r, why_text(&shell->why, shell->err));
    }
    if (r->has_failed)
        error_send(r, r->end_reason);
    control_send(r, json_pack("{s:s, s:O?}", "type", "exit", "code", r->exit_code));
    if (shell->err != OK && r->pid)
        hangup_start(r);
    else
        session_finish(r);
}

static void on_request_end(void *arg)
{
    struct relay *r = arg;

    r->req = NULL;
    session_stop(r, "the client disconnected");
    relay_unref(r);
}

/* --- from the client --- */

static void control_read(struct relay *r, const char *data, size_t size)
{
    json_t *frame = json_read_foreign(data, size, 0, NULL);
    int64_t columns = number_at(frame, "cols"), rows = number_at(frame, "rows");
    bool is_size = columns > 0 && columns <= TERMINAL_COLUMNS_MAX && rows > 0 && rows <= TERMINAL_ROWS_MAX;

    if (strcmp(text_at(frame, "type"), "close") == 0)
        session_stop(r, "the client closed the session");
    else if (strcmp(text_at(frame, "type"), "resize") == 0 && is_size)
        kube_exec_resize(&r->shell, (unsigned)columns, (unsigned)rows);
    json_decref(frame);
}

static void on_message(void *arg, enum websocket_type type, const char *data, size_t size)
{
    struct relay *r = arg;

    if (r->end_reason)
        return;
    if (type == WEBSOCKET_BINARY)
        kube_exec_write(&r->shell, data, size);
    else
        control_read(r, data, size);
}

/* Input also waits for the process id, because its echo could be mistaken for that. */
static void input_throttle(struct kube_exec *shell)
{
    struct relay *r = container_of(shell, struct relay, shell);
    bool must_wait = !r->pid || kube_exec_backlog(shell) > BACKLOG_PAUSE_BYTES;

    if (!r->req || must_wait == r->is_input_paused)
        return;
    r->is_input_paused = must_wait;
    if (must_wait)
        http_body_pause(r->req);
    else
        http_body_resume(r->req);
}

static void on_input(struct http_request *req, const void *data, size_t size, enum err e, void *arg)
{
    struct relay *r = arg;

    if (e == ERR_UNAVAILABLE)
        session_fail(r, "the Pantera node is shutting down; open a new session");
    if (e != OK)
        return;
    if (!websocket_input(r->client, data, size))
        session_stop(r, "the client closed the session");
    if (websocket_backlog(r->client) > BACKLOG_ABORT_BYTES)
        http_reply_abort(req);
    if (r->state == RELAY_RUNNING)
        input_throttle(&r->shell);
    output_flush(r);
}

/* --- from the shell --- */

static void session_ready(struct relay *r)
{
    control_send(r, json_pack("{s:s, s:s, s:O, s:O, s:O}", "type", "ready", "session_id", r->id,
                              "replica_index", value_at(r->ticket, "replica_index"), "cols",
                              value_at(r->ticket, "cols"), "rows", value_at(r->ticket, "rows")));
    input_throttle(&r->shell);
}

/* Looks for the line with the shell's process id. Warnings of the shell can come before it. */
static void greeting_read(struct relay *r, char byte)
{
    if (byte == '\n') {
        r->greeting[r->greeting_length] = '\0';
        if (r->greeting_length > 0 && strspn(r->greeting, "0123456789") == r->greeting_length)
            r->pid = r->greeting;
        r->greeting_length = 0;
    } else if (byte != '\r' && r->greeting_length + 1 < sizeof r->greeting) {
        r->greeting[r->greeting_length++] = byte;
    }
}

static void on_shell_output(struct kube_exec *shell, const char *data, size_t size)
{
    struct relay *r = container_of(shell, struct relay, shell);
    size_t at = 0;

    while (!r->pid && at < size) {
        greeting_read(r, data[at++]);
        if (r->pid)
            session_ready(r);
    }
    if (at < size)
        websocket_send(r->client, WEBSOCKET_BINARY, data + at, size - at);
    output_flush(r);
}

/* --- while it runs --- */

static void permission_check(struct relay *r)
{
    struct http_listener_options listener = { .context = r->worker };
    struct http_request *req = http_own_request(r->worker->http, &listener, r->id);
    struct why why;
    enum err e = console_authorize(req, r->ticket, &why);

    http_own_end(req);
    if (e == OK)
        r->checked_ms = clock_mono_ms();
    else if (e != ERR_NOT_CURRENT || clock_mono_ms() - r->checked_ms > UNCHECKED_MS_MAX)
        session_fail(r, why_text(&why, e));
}

static void on_timer(uv_timer_t *timer)
{
    struct relay *r = container_of(timer, struct relay, timer);

    if (r->end_reason)
        return;
    permission_check(r);
    if (++r->checks % CHECKS_PER_PING == 0) { /* keeps proxies from closing, and finds dead peers */
        websocket_ping(r->client);
        kube_exec_ping(&r->shell);
        output_flush(r);
    }
}

/* --- the start --- */

static void shell_start(struct relay *r)
{
    r->refs++;
    uv_timer_init(&r->worker->loop.uv, &r->timer);
    uv_timer_start(&r->timer, on_timer, CHECK_INTERVAL_MS, CHECK_INTERVAL_MS);
    r->shell = (struct kube_exec){ .on_output = on_shell_output,
                                   .on_sent = input_throttle,
                                   .on_done = on_shell_done };
    r->state = RELAY_RUNNING;
    script_start(r, &r->shell, "echo $$; exec /bin/sh");
    input_throttle(&r->shell);
    kube_exec_resize(&r->shell, (unsigned)number_at(r->ticket, "cols"),
                     (unsigned)number_at(r->ticket, "rows"));
}

static void on_start_audited(struct proposal *p)
{
    struct relay *r = container_of(p, struct relay, proposal);

    json_decref(p->result);
    if (p->err == OK && r->req) {
        http_set_header(r->req, "Sec-WebSocket-Accept", r->accept);
        http_upgrade(r->req, "websocket", on_input, r);
        shell_start(r);
    } else if (p->err == OK) { /* The client has already left. */
        r->state = RELAY_ENDING;
        end_audit(r);
    } else if (r->req) {
        reply_fail_text(r->req, ERR_UNAVAILABLE,
                        "the session was not started, because the audit log cannot be written; retry later");
    }
    relay_unref(r);
}

void relay_start(struct http_request *req, const json_t *ticket, const char *accept)
{
    struct why why;
    unsigned slot = 0;
    enum err e = slot_take(req, &slot, &why);

    if (e != OK) {
        reply_fail(req, e, &why);
        return;
    }
    struct relay *r = calloc(1, sizeof *r);
    check(r != NULL);
    r->refs = 1;
    r->worker = worker_of(req);
    r->req = req;
    r->slot = slot;
    arena_init(&r->arena);
    random_uuid(r->id);
    r->ticket = json_in(&r->arena, json_deep_copy(ticket));
    r->audit = json_in(&r->arena, audit_envelope(req));
    r->accept = arena_strdup(&r->arena, accept);
    r->client = websocket_new(WEBSOCKET_SERVER, on_message, r);
    r->started_ms = r->checked_ms = clock_mono_ms();
    http_on_end(req, on_request_end, r);
    session_audit(r, "console.start", json_object(), on_start_audited);
}
