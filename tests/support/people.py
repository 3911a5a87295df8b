# SPDX-License-Identifier: Apache-2.0
"""Users with passwords, second factors and tokens."""
import base64
import hmac
import struct
import time

from pantera import Client, wait_until

PASSWORD = "Second-Factor-Test-1!"


def totp(secret, step):
    """RFC 6238 with RFC 4226's truncation; an independent implementation."""
    mac = hmac.digest(base64.b32decode(secret), struct.pack(">Q", step), "sha1")
    return f"{(struct.unpack_from('>I', mac, mac[19] & 15)[0] & 0x7fffffff) % 1000000:06}"


class Person:
    """A local user with a second factor. Steps only go up: each code that is given out is a new one."""

    def __init__(self, admin, nodes, name, confirm=True):
        self.nodes, self.name = nodes, name
        admin.put_user(name, PASSWORD)
        self.session = Client(nodes[0]).login(name, PASSWORD)
        self.secret = self.session.must("POST", "/auth/mfa/enrol", {"password": PASSWORD})["secret"]
        self.step = int(time.time()) // 30 - 2  # the clock is allowed to be one step off: three codes
        self.backup = None
        if confirm:
            r = self.session.at(nodes[1]).must("POST", "/auth/mfa/confirm", {"mfa_code": self.code()})
            self.backup = r["backup_codes"]
            self.session = Client(nodes[0], token=r["token"])  # confirming has ended the one before

    def code(self):
        wait_until("no step ends just now", lambda: time.time() % 30 < 28)
        self.step = max(self.step + 1, int(time.time()) // 30 - 1)
        return totp(self.secret, self.step)

    def wrong(self):
        now = int(time.time()) // 30
        right = {totp(self.secret, s) for s in range(now - 2, now + 3)}
        return next(c for c in ("000000", "111111", "222222", "333333", "444444", "555555") if c not in right)

    def sign_in(self, node, code=None):
        body = {"name": self.name, "pass": PASSWORD}
        return Client(node).api("POST", "/auth/token", {**body, "mfa_code": code} if code else body)


def new_token(admin, days=1):
    t = admin.must("POST", "/auth/token/generate", {"label": "t", "expiry_days": days})
    return t["token"], t["id"]
