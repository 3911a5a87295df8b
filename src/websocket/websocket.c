/* SPDX-License-Identifier: Apache-2.0 */
/* WebSocket framing with wslay. wslay expects to read and write a socket, so its callbacks get the caller's
 * buffers instead, and report "would block" at their end. */
#include "pantera/websocket.h"

#include <stdlib.h>
#include <string.h>
#include <wslay/wslay.h>

#include "pantera/base/digest.h"
#include "pantera/base/err.h"
#include "pantera/base/ids.h"
#include "pantera/base/text.h"

enum { KEY_BYTES = 16, QUEUE_ENTRY_BYTES = 128 };

struct websocket {
    wslay_event_context_ptr wslay;
    websocket_message_cb *on_message;
    void *arg;
    bool is_closing;
    const uint8_t *input; /* during websocket_input */
    size_t input_left;
    uint8_t *output; /* during websocket_output */
    size_t output_room;
};

const char *websocket_accept(struct arena *a, const char *key)
{
    static const char guid[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"; /* RFC 6455 §1.3 */
    struct digest_values digest;
    size_t size = 0;

    if (!key || !base64_decode(a, key, strlen(key), &size) || size != KEY_BYTES)
        return NULL;
    struct digester *digester = digester_new(DIGEST_SHA1);
    digester_update(digester, key, strlen(key));
    digester_update(digester, guid, strlen(guid));
    digester_final(digester, &digest);
    digester_free(digester);
    return base64_encode(a, digest.sha1, sizeof digest.sha1);
}

/* --- wslay's callbacks --- */

static ssize_t would_block(struct websocket *ws)
{
    wslay_event_set_error(ws->wslay, WSLAY_ERR_WOULDBLOCK);
    return -1;
}

static ssize_t on_read(wslay_event_context_ptr wslay, uint8_t *ret, size_t room, int flags, void *arg)
{
    struct websocket *ws = arg;
    size_t size = ws->input_left < room ? ws->input_left : room;

    if (size == 0)
        return would_block(ws);
    memcpy(ret, ws->input, size);
    ws->input += size;
    ws->input_left -= size;
    return (ssize_t)size;
}

static ssize_t on_write(wslay_event_context_ptr wslay, const uint8_t *data, size_t size, int flags, void *arg)
{
    struct websocket *ws = arg;

    if (size > ws->output_room)
        size = ws->output_room;
    if (size == 0)
        return would_block(ws);
    memcpy(ws->output, data, size);
    ws->output += size;
    ws->output_room -= size;
    return (ssize_t)size;
}

static int on_mask_needed(wslay_event_context_ptr wslay, uint8_t *ret, size_t size, void *arg)
{
    random_bytes(ret, size);
    return 0;
}

static void on_received(wslay_event_context_ptr wslay, const struct wslay_event_on_msg_recv_arg *message,
                        void *arg)
{
    struct websocket *ws = arg;
    enum websocket_type type = message->opcode == WSLAY_TEXT_FRAME ? WEBSOCKET_TEXT : WEBSOCKET_BINARY;

    if (!wslay_is_ctrl_frame(message->opcode) && message->msg_length > 0)
        ws->on_message(ws->arg, type, (const char *)message->msg, message->msg_length);
}

/* --- the public functions --- */

struct websocket *websocket_new(enum websocket_role role, websocket_message_cb *on_message, void *arg)
{
    static const struct wslay_event_callbacks callbacks = { .recv_callback = on_read,
                                                            .send_callback = on_write,
                                                            .genmask_callback = on_mask_needed,
                                                            .on_msg_recv_callback = on_received };
    struct websocket *ws = calloc(1, sizeof *ws);

    check(ws != NULL);
    ws->on_message = on_message;
    ws->arg = arg;
    if (role == WEBSOCKET_SERVER)
        check(wslay_event_context_server_init(&ws->wslay, &callbacks, ws) == 0);
    else
        check(wslay_event_context_client_init(&ws->wslay, &callbacks, ws) == 0);
    wslay_event_config_set_max_recv_msg_length(ws->wslay, WEBSOCKET_MESSAGE_BYTES);
    return ws;
}

void websocket_free(struct websocket *ws)
{
    if (!ws)
        return;
    wslay_event_context_free(ws->wslay);
    free(ws);
}

bool websocket_input(struct websocket *ws, const void *data, size_t size)
{
    ws->input = data;
    ws->input_left = size;
    if (wslay_event_recv(ws->wslay) != 0)
        wslay_event_shutdown_read(ws->wslay);
    return wslay_event_want_read(ws->wslay);
}

static void queue(struct websocket *ws, uint8_t opcode, const void *data, size_t size)
{
    struct wslay_event_msg message = { .opcode = opcode, .msg = data, .msg_length = size };

    if (!ws->is_closing)
        check(wslay_event_queue_msg(ws->wslay, &message) != WSLAY_ERR_NOMEM);
}

void websocket_send(struct websocket *ws, enum websocket_type type, const void *data, size_t size)
{
    queue(ws, type == WEBSOCKET_TEXT ? WSLAY_TEXT_FRAME : WSLAY_BINARY_FRAME, data, size);
}

void websocket_ping(struct websocket *ws)
{
    queue(ws, WSLAY_PING, NULL, 0);
}

void websocket_close(struct websocket *ws)
{
    ws->is_closing = true;
}

size_t websocket_output(struct websocket *ws, void *ret, size_t room)
{
    ws->output = ret;
    ws->output_room = room;
    (void)wslay_event_send(ws->wslay);
    /* wslay lets a close frame overtake other messages, so it gets that frame only now. */
    if (ws->is_closing && wslay_event_get_queued_msg_count(ws->wslay) == 0 &&
        wslay_event_queue_close(ws->wslay, WSLAY_CODE_NORMAL_CLOSURE, NULL, 0) == 0)
        (void)wslay_event_send(ws->wslay);
    return room - ws->output_room;
}

size_t websocket_backlog(const struct websocket *ws)
{
    return wslay_event_get_queued_msg_length(ws->wslay) +
           wslay_event_get_queued_msg_count(ws->wslay) * QUEUE_ENTRY_BYTES;
}
