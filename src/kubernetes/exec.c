/* SPDX-License-Identifier: Apache-2.0 */
/* Kubernetes' remote command protocol: a WebSocket whose messages begin with the number of a channel.
 *
 *   read the token (pool) ──> connect ──> HTTP upgrade ──> messages in both directions ──> status ──> on_done
 *
 * Debian's libcurl has no WebSocket support, so this file writes the upgrade request itself. */
#include "pantera/kubernetes/exec.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/client/stream.h"
#include "pantera/websocket.h"
#include "token.h"

enum channel { CHANNEL_STDIN, CHANNEL_STDOUT, CHANNEL_STDERR, CHANNEL_STATUS, CHANNEL_RESIZE };
enum { UPGRADE_TIMEOUT_MS = 30000, HEAD_BYTES = 64 << 10, MESSAGE_BYTES = 16 << 10 };

struct kube_exec_private {
    struct kube_api api;
    struct kube_exec *exec;
    struct arena arena;
    struct work work;
    char token[KUBE_TOKEN_BYTES];
    struct client_request connection;
    const char *request; /* the part of the upgrade request that is not sent yet */
    const char *accept;  /* the expected Sec-WebSocket-Accept */
    struct buf response; /* to the upgrade request */
    struct websocket *websocket;
    bool is_submitted, is_open, is_paused;
    bool has_result; /* exec->err is final, and the connection is closing */
};

static void exec_end(struct kube_exec_private *p)
{
    struct kube_exec *x = p->exec;

    x->priv = NULL;
    websocket_free(p->websocket);
    buf_free(&p->response);
    arena_release(&p->arena);
    free(p);
    x->on_done(x);
}

/* The first result counts. */
static void exec_stop(struct kube_exec_private *p, enum err e, const char *reason)
{
    if (p->has_result)
        return;
    p->has_result = true;
    p->exec->err = e == OK ? OK : fail(&p->exec->why, e, "%s", reason);
    if (p->is_submitted)
        client_cancel(&p->connection);
}

/* --- from Kubernetes --- */

/* The Status object that ends a command. Kubernetes reports a nonzero exit code as a failure's cause. */
static void status_read(struct kube_exec_private *p, const char *data, size_t size)
{
    json_t *status = json_in(&p->arena, json_read_foreign(data, size, 0, NULL)), *cause = NULL;
    const char *message = json_string_at(status, "message");
    size_t i = 0;

    if (strcmp(json_get_text(status, "status"), "Success") == 0)
        exec_stop(p, OK, NULL);
    json_array_foreach (json_get_nested(status, "details.causes"), i, cause) {
        if (strcmp(json_get_text(cause, "reason"), "ExitCode") == 0) {
            p->exec->exit_code = (int)strtol(json_get_text(cause, "message"), NULL, 10);
            exec_stop(p, OK, NULL);
        }
    }
    exec_stop(p, ERR_UPSTREAM, message ? message : "Kubernetes sent a malformed status");
}

static void on_message(void *arg, enum websocket_type type, const char *data, size_t size)
{
    struct kube_exec_private *p = arg;

    if (p->has_result || size == 1) /* Kubernetes opens the channels with an empty message. */
        return;
    if (data[0] == CHANNEL_STDOUT && p->exec->on_output) /* A terminal has no separate stderr. */
        p->exec->on_output(p->exec, data + 1, size - 1);
    else if (data[0] == CHANNEL_STATUS)
        status_read(p, data + 1, size - 1);
}

static void frames_read(struct kube_exec_private *p, const void *data, size_t size)
{
    if (!websocket_input(p->websocket, data, size))
        exec_stop(p, ERR_UPSTREAM, "Kubernetes closed the session");
}

/* Takes the reason from the Status object in the body, if that has arrived together with the head. */
static void upgrade_refused(struct kube_exec_private *p, const char *body)
{
    const char *head = p->response.data, *object = strchr(body, '{'), *message = NULL;

    if (object) {
        json_t *status = json_read_foreign(object, strlen(object), JSON_DISABLE_EOF_CHECK, NULL);
        message = json_string_at(json_in(&p->arena, status), "message");
    }
    if (!message)
        message = arena_strndup(&p->arena, head, strcspn(head, "\r"));
    exec_stop(p, ERR_UPSTREAM, arena_printf(&p->arena, "Kubernetes rejected the session: %s", message));
}

static void upgrade_response_read(struct kube_exec_private *p, const void *data, size_t size)
{
    static const char switched[] = "HTTP/1.1 101 ", head_end[] = "\r\n\r\n";

    if (buf_add(&p->response, data, size) != OK) {
        exec_stop(p, ERR_UPSTREAM, "the Kubernetes response is not valid HTTP");
        return;
    }
    const char *head = p->response.data, *rest = strstr(head, head_end);
    if (!rest)
        return;
    rest += strlen(head_end);
    if (strncmp(head, switched, strlen(switched)) != 0 || !strstr(head, p->accept)) {
        upgrade_refused(p, rest);
        return;
    }
    p->is_open = true;
    frames_read(p, rest, p->response.length - (size_t)(rest - head));
}

static bool on_data(struct client_request *connection, const void *data, size_t size)
{
    struct kube_exec_private *p = container_of(connection, struct kube_exec_private, connection);

    if (p->is_paused)
        return false;
    if (p->is_open)
        frames_read(p, data, size);
    else
        upgrade_response_read(p, data, size);
    return true;
}

static void on_closed(struct client_request *connection)
{
    struct kube_exec_private *p = container_of(connection, struct kube_exec_private, connection);
    const char *problem = p->is_open ? "lost the connection to Kubernetes" : "cannot reach Kubernetes";
    const char *reason =
        connection->err == OK ? "it was closed" : why_text(&connection->why, connection->err);

    p->is_submitted = false;
    exec_stop(p, ERR_UNAVAILABLE, arena_printf(&p->arena, "%s: %s", problem, reason));
    exec_end(p);
}

/* --- to Kubernetes --- */

static size_t on_writable(struct client_request *connection, void *ret, size_t room, bool *ret_later)
{
    struct kube_exec_private *p = container_of(connection, struct kube_exec_private, connection);
    size_t size = strnlen(p->request, room);

    *ret_later = true;
    if (!p->is_open) {
        memcpy(ret, p->request, size);
        p->request += size;
        return size;
    }
    size = websocket_output(p->websocket, ret, room);
    if (size > 0 && p->exec->on_sent)
        p->exec->on_sent(p->exec);
    return size;
}

static void connection_wake(struct kube_exec_private *p)
{
    if (p->is_submitted)
        client_resume(&p->connection);
}

static void channel_send(struct kube_exec_private *p, enum channel channel, const char *data, size_t size)
{
    char message[1 + MESSAGE_BYTES];

    message[0] = (char)channel;
    for (size_t at = 0; at < size; at += MESSAGE_BYTES) {
        size_t part = size - at < MESSAGE_BYTES ? size - at : MESSAGE_BYTES;
        memcpy(message + 1, data + at, part);
        websocket_send(p->websocket, WEBSOCKET_BINARY, message, 1 + part);
    }
    connection_wake(p);
}

void kube_exec_write(struct kube_exec *x, const char *data, size_t size)
{
    channel_send(x->priv, CHANNEL_STDIN, data, size);
}

void kube_exec_resize(struct kube_exec *x, unsigned columns, unsigned rows)
{
    char size[64];

    (void)snprintf(size, sizeof size, "{\"Width\":%u,\"Height\":%u}", columns, rows);
    channel_send(x->priv, CHANNEL_RESIZE, size, strlen(size));
}

void kube_exec_ping(struct kube_exec *x)
{
    websocket_ping(x->priv->websocket);
    connection_wake(x->priv);
}

size_t kube_exec_backlog(const struct kube_exec *x)
{
    return websocket_backlog(x->priv->websocket);
}

void kube_exec_pause(struct kube_exec *x, bool paused)
{
    bool resumes = x->priv->is_paused && !paused;

    x->priv->is_paused = paused;
    if (resumes)
        connection_wake(x->priv);
}

void kube_exec_cancel(struct kube_exec *x)
{
    exec_stop(x->priv, ERR_CANCELED, "the session was canceled");
}

/* --- connecting --- */

static void upgrade_request_write(struct kube_exec_private *p)
{
    struct url_parts server = url_parts(&p->arena, p->api.url);
    unsigned char nonce[16];

    random_bytes(nonce, sizeof nonce);
    const char *key = base64_encode(&p->arena, nonce, sizeof nonce);
    p->accept = websocket_accept(&p->arena, key);
    p->request = arena_printf(&p->arena,
                              "GET %s%s&stdin=true&stdout=true&tty=true HTTP/1.1\r\n"
                              "Host: %s\r\n"
                              "Authorization: Bearer %s\r\n"
                              "Connection: Upgrade\r\n"
                              "Upgrade: websocket\r\n"
                              "Sec-WebSocket-Version: 13\r\n"
                              "Sec-WebSocket-Key: %s\r\n"
                              "Sec-WebSocket-Protocol: v5.channel.k8s.io, v4.channel.k8s.io\r\n\r\n",
                              server.path, p->exec->path, server.authority, p->token, key);
}

static void token_read(struct work *work)
{
    struct kube_exec_private *p = container_of(work, struct kube_exec_private, work);

    kube_token_read(p->api.account, p->token);
}

static void on_token_read(struct work *work)
{
    struct kube_exec_private *p = container_of(work, struct kube_exec_private, work);

    if (!*p->token)
        exec_stop(p, ERR_UNAVAILABLE, arena_printf(&p->arena, "cannot read %s/token", p->api.account));
    if (p->has_result) {
        exec_end(p);
        return;
    }
    upgrade_request_write(p);
    p->connection = (struct client_request){ .method = "GET",
                                             .url = p->api.url,
                                             .ca_file = arena_printf(&p->arena, "%s/ca.crt", p->api.account),
                                             .direct = true,
                                             .head_timeout_ms = UPGRADE_TIMEOUT_MS,
                                             .read_body = on_writable,
                                             .on_data = on_data,
                                             .on_done = on_closed };
    p->is_submitted = true;
    p->connection.err = client_stream_submit(p->api.client, &p->connection, &p->connection.why);
    if (p->connection.err != OK)
        on_closed(&p->connection);
}

void kube_exec_start(const struct kube_api *api, struct kube_exec *x)
{
    struct kube_exec_private *p = calloc(1, sizeof *p);

    check(p != NULL);
    p->api = *api;
    p->exec = x;
    p->websocket = websocket_new(WEBSOCKET_CLIENT, on_message, p);
    arena_init(&p->arena);
    buf_init(&p->response, HEAD_BYTES);
    x->priv = p;
    work_submit(&p->work, api->loop, token_read, on_token_read);
}
