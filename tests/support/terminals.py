# SPDX-License-Identifier: Apache-2.0
"""Both neighbours of the console's relay: a user's terminal, and a mock of Kubernetes' pods/exec."""

import contextlib
import fcntl
import json
import os
import socket
import struct
import subprocess
import termios
import threading

from wsproto import ConnectionType, WSConnection, events

STDIN, STDOUT, STATUS, RESIZE = 0, 1, 3, 4


class Terminal:
    """A WebSocket client of the console. `status` is that of the handshake."""

    def __init__(self, address, path, tls=None):
        self.socket = socket.create_connection(address, timeout=30)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=address[0])
        self.protocol = WSConnection(ConnectionType.CLIENT)
        self.status, self.output, self.frames, self.is_closed = None, bytearray(), [], False
        self.send(events.Request(host=address[0], target=path))
        self.read_until(lambda: self.status)

    def send(self, event):
        self.socket.sendall(self.protocol.send(event))

    def type(self, text):
        self.send(events.BytesMessage(text.encode() if isinstance(text, str) else text))

    def control(self, **frame):
        self.send(events.TextMessage(json.dumps(frame)))

    def read_until(self, condition):
        while not condition():
            data = self.socket.recv(65536)
            assert data, f"closed after {self.frames} and {self.output[-300:]}"
            self.protocol.receive_data(data)
            for event in self.protocol.events():
                if isinstance(event, events.AcceptConnection):
                    self.status = 101
                elif isinstance(event, events.RejectConnection):
                    self.status = event.status_code
                elif isinstance(event, events.BytesMessage):
                    self.output += event.data
                elif isinstance(event, events.TextMessage):
                    self.frames.append(json.loads(event.data))
                elif isinstance(event, events.CloseConnection):
                    self.is_closed = True

    def expect(self, text):
        self.read_until(lambda: text.encode() in self.output[-200_000:])

    def finish(self):
        """Reads up to the close frame, and returns the control frames by their type."""
        self.read_until(lambda: self.is_closed)
        self.socket.close()
        return {frame["type"]: frame for frame in self.frames}


def exit_status(code):
    if code == 0:
        return {"status": "Success"}
    return {"status": "Failure", "details": {"causes": [{"reason": "ExitCode", "message": str(code)}]}}


def serve_exec(handler, command):
    """Accepts the WebSocket of an http.server handler, and runs `command` here, with a terminal. As in
    Kubernetes, the command keeps running if the client disconnects."""
    protocol, lock = WSConnection(ConnectionType.SERVER), threading.Lock()
    protocol.initiate_upgrade_connection([(k.encode(), v.encode()) for k, v in handler.headers.items()], "/")
    terminal, device = os.openpty()
    shell = subprocess.Popen(["setsid", "--ctty", *command], stdin=device, stdout=device, stderr=device)
    os.close(device)

    def send(event):
        with lock:
            handler.connection.sendall(protocol.send(event))

    def send_output():
        with contextlib.suppress(OSError):  # Reading fails when the command has ended.
            while data := os.read(terminal, 32768):
                with contextlib.suppress(OSError):
                    send(events.BytesMessage(bytes([STDOUT]) + data))
        with contextlib.suppress(OSError):
            send(events.BytesMessage(bytes([STATUS]) + json.dumps(exit_status(shell.wait())).encode()))

    def receive(message):
        if message[0] == STDIN:
            os.write(terminal, message[1:])
        elif message[0] == RESIZE:
            size = json.loads(message[1:])
            fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", size["Height"], size["Width"], 0, 0))

    next(protocol.events())
    send(events.AcceptConnection(subprotocol="v5.channel.k8s.io"))
    send(events.BytesMessage(bytes([STDOUT])))
    sender = threading.Thread(target=send_output, daemon=True)
    sender.start()
    message = b""
    with contextlib.suppress(OSError):
        while data := handler.connection.recv(65536):
            protocol.receive_data(data)
            for event in protocol.events():
                if isinstance(event, events.BytesMessage):
                    message += event.data
                    if event.message_finished:
                        receive(message)
                        message = b""
    sender.join(60)
    shell.kill()
    os.close(terminal)
    handler.close_connection = True
