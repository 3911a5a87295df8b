# SPDX-License-Identifier: Apache-2.0
"""Uploads files, and makes and revokes tokens, through the service.

    writes.py write HOST TOKEN    prints each acknowledged write as a line of JSON, until standard input ends
    writes.py check HOST TOKEN    reads such lines, and prints those whose effect is missing
"""
import contextlib
import http.client
import json
import select
import sys
import time

MODE, HOST, TOKEN = sys.argv[1:]
FILES_PER_TOKEN = 20


def ask(method, path, body=None, token=TOKEN):
    port = 8086 if path.startswith("/api/") else 8080
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=15)) as connection:
        connection.request(method, path, body, {"Authorization": f"Bearer {token}"})
        response = connection.getresponse()
        return response.status, response.read()


def acknowledge(kind, subject):
    print(json.dumps({"time": time.time(), "kind": kind, "subject": subject}), flush=True)


def write_round():
    made = [ask("POST", "/api/v1/auth/token/generate", '{"label": "load"}') for _ in range(2)]
    if any(status >= 300 for status, _ in made):
        return
    kept, revoked = (json.loads(body) for _, body in made)
    acknowledge("token", kept["token"])
    for _ in range(FILES_PER_TOKEN):
        path = f"/builds/load/{time.time_ns()}"
        if ask("PUT", path, path * 50)[0] == 201:
            acknowledge("file", path)
        time.sleep(0.02)
    if ask("DELETE", f"/api/v1/auth/tokens/{revoked['id']}")[0] < 300:
        acknowledge("revocation", revoked["token"])


def is_back(kind, subject):
    if kind == "file":
        return ask("GET", subject) == (200, subject.encode() * 50)
    return ask("GET", "/api/v1/auth/me", token=subject)[0] == {"token": 200, "revocation": 401}[kind]


def main():
    while MODE == "write" and not select.select([sys.stdin], [], [], 0)[0]:
        with contextlib.suppress(OSError, http.client.HTTPException):
            write_round()
    for line in sys.stdin:
        write = json.loads(line)
        if not is_back(write["kind"], write["subject"]):
            print(line, end="")


main()
