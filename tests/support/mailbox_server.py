# SPDX-License-Identifier: Apache-2.0
"""A real SMTP server (aiosmtpd) that keeps what it receives."""
import email

from aiosmtpd.controller import Controller

from pantera import free_port, wait_until


class Mailbox:
    def __init__(self, host="127.0.0.1", **options):
        self.received = []
        self.server = Controller(self, hostname=host, port=free_port(), ready_timeout=60,
                                 server_hostname="mail.example", **options)
        self.config = {"url": f"smtp://{host}:{self.server.port}", "from": "registry@example.org"}

    def __enter__(self):
        self.server.start()
        return self

    def __exit__(self, *_):
        self.server.stop()

    async def handle_DATA(self, _server, _session, envelope):
        self.received.append((envelope.rcpt_tos, email.message_from_bytes(envelope.content)))
        return "250 OK"

    def token_for(self, address):
        """The last word of the first mail to this address."""
        mails = wait_until(f"a mail to {address}", lambda: [m for to, m in self.received if to == [address]])
        assert mails[0]["To"] == address and mails[0]["From"] == self.config["from"] and mails[0]["Date"]
        return mails[0].get_payload().split()[-1]
