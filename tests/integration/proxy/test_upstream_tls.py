# SPDX-License-Identifier: Apache-2.0
"""A CA file excludes the system's authorities, and mail goes without TLS only if the operator says so."""
import os
import shlex
import shutil
import subprocess

import pytest

from discovery import begin, discovery
from mailbox_server import Mailbox
from panguard import ask
from pantera import PASSWORD, ROOT, Client, binary
from upstream import Upstream


def test_a_ca_file_excludes_the_authorities_of_the_system(make_node, tmp_path):
    """The node runs in a mount namespace of its own, where the test's authority is that of the system."""
    public, private, system = (tmp_path / name for name in ("public", "private.pem", "system"))
    subprocess.run([os.path.join(ROOT, "scripts/certs"), public, "1"], check=True)
    # Another name than the public authority's: OpenSSL looks no further once it has found the issuer's name.
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=private",
                    "-out", private, "-keyout", tmp_path / "private.key"], check=True, capture_output=True)
    system.mkdir()
    shutil.copy(public / "ca.pem", system / "ca-certificates.crt")
    subprocess.run(["openssl", "rehash", system], check=True)
    node = make_node(start=False)
    node.program = tmp_path / "panterad"
    inside = f'mount --bind {shlex.quote(str(system))} /etc/ssl/certs && exec "$0" "$@"'
    command = shlex.join(["unshare", "-rm", "sh", "-c", inside, binary()])
    node.program.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    node.program.chmod(0o755)
    admin = node.start().admin()
    up = Upstream("127.0.0.1", (str(public / "node-1.pem"), str(public / "node-1.key")))
    try:
        provider = discovery(up)
        path = f"/auth-providers/{admin.must('POST', '/auth-providers', provider)['id']}/config"
        assert begin(node).status == 200
        admin.must("PUT", path, provider["config"] | {"ca-file": str(private)})
        assert begin(node).status == 503
        shutil.copy(public / "ca.pem", private)  # a replaced file counts at once
        assert begin(node).status == 200
    finally:
        up.close()


def test_mail_to_a_relay_without_tls(make_node):
    """127.0.0.2 stands for the other machine."""
    ann = {"email": "ann@example.org"}
    with Mailbox("127.0.0.2") as box:
        node = make_node({"mail": box.config | {"tls": False}})
        node.admin().must("PUT", "/users/ann", ann | {"pass": PASSWORD})
        assert ask(Client(node), "POST", "/auth/forgot-password", ann).status == 200
        assert box.token_for(ann["email"])


@pytest.mark.parametrize("mail", [{"user": "registry", "password": "s3cret"}, {"password": "s3cret"},
                                  {"url": "smtp://registry:s3cret@127.0.0.2"}, {"url": "smtps://127.0.0.2"}])
def test_mail_without_tls_takes_no_password(make_node, mail):
    node = make_node({"mail": {"url": "smtp://127.0.0.2", "from": "r@example.org", "tls": False} | mail},
                     start=False)
    node.start(wait=False)
    assert node.process.wait(20) == 2
    assert "meta.mail.tls: can be false only" in node.tail() and "s3cret" not in node.tail()
