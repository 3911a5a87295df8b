# SPDX-License-Identifier: Apache-2.0
"""Azurite, Microsoft's emulator of Azure Blob Storage, and a relay that makes its listings as awkward as the
real service's may be."""

import base64
import email.utils
import hashlib
import hmac
import http.client
import os
import re
import ssl
import subprocess
import threading
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from pantera import free_port, wait_until
from slow_bucket import BucketHandler
from tools import script
from upstream import Server

ACCOUNT, CONTAINER = "pantera", "artifacts"
KEY = base64.b64encode(b"the key of the test's account").decode()


class Azurite:
    """With `tls`, it also accepts bearer tokens and issues the keys for their links."""

    def __init__(self, folder, tls=False):
        self.port, self.context, self.ca_file = free_port(), None, None
        command = [f"{script('npm-install', 'azurite')}/node_modules/.bin/azurite-blob", "--silent"]
        command += ["--disableTelemetry", "--skipApiVersionCheck", "--location", f"{folder}/data"]
        command += ["--blobHost", "127.0.0.1", "--blobPort", str(self.port)]
        os.makedirs(f"{folder}/data")
        if tls:
            script("certs", str(folder), "1")
            self.ca_file = f"{folder}/ca.pem"
            self.context = ssl.create_default_context(cafile=self.ca_file)
            command += ["--oauth", "basic", "--cert", f"{folder}/node-1.pem", "--key", f"{folder}/node-1.key"]
        self.endpoint = f"{'https' if tls else 'http'}://127.0.0.1:{self.port}/{ACCOUNT}"
        with open(f"{folder}/log", "wb") as log:
            env = os.environ | {"AZURITE_ACCOUNTS": f"{ACCOUNT}:{KEY}"}
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env=env)
        wait_until("Azurite", lambda: self.call("PUT", restype="container")[0] == 201, 120, 0.2)

    def stop(self):
        self.process.kill()
        self.process.wait()

    def connection(self):
        if self.context:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=self.context)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)

    def call(self, method, key=None, data=b"", **query):
        """Sends a request, signed with the shared key."""
        path = f"/{ACCOUNT}/{CONTAINER}" + (f"/{quote(key)}" if key else "")
        headers = {"x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": "2021-08-06"}
        headers = {"x-ms-blob-type": "BlockBlob"} | headers if data else headers
        lines = [method, "", "", str(len(data) or ""), *[""] * 8]
        lines += [f"{name}:{value}" for name, value in headers.items()]
        lines += [f"/{ACCOUNT}{path}", *(f"{name}:{value}" for name, value in sorted(query.items()))]
        signature = hmac.digest(base64.b64decode(KEY), "\n".join(lines).encode(), hashlib.sha256)
        headers["Authorization"] = f"SharedKey {ACCOUNT}:{base64.b64encode(signature).decode()}"
        connection = self.connection()
        try:
            connection.request(method, f"{path}?{urlencode(query)}", data or None, headers)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def storage(self, prefix, endpoint=None):
        storage = {"type": "azure", "account": ACCOUNT, "container": CONTAINER, "prefix": prefix}
        storage |= {"endpoint": f"{endpoint}/{ACCOUNT}" if endpoint else self.endpoint}
        storage |= {"ca-file": self.ca_file} if self.ca_file else {}
        return storage | {"credentials": {"type": "shared-key", "accountKey": KEY}}

    def keys(self, prefix):
        status, body = self.call("GET", comp="list", restype="container", prefix=prefix)
        assert status == 200 and "<NextMarker/>" in body, body[-500:]
        return re.findall(r"<Name>([^<]*)</Name>", body)

    def delete(self, key):
        assert self.call("DELETE", key)[0] == 202

    def replace(self, key, data):
        assert self.call("PUT", key, data)[0] == 201


class RelayHandler(BucketHandler):
    def forward(self, target):
        connection = self.server.azurite.connection()
        try:
            connection.request(self.command, target, self.body(), dict(self.headers))
            response = connection.getresponse()
            headers = {k.title(): v for k, v in response.getheaders() if k.lower() != "transfer-encoding"}
            return response.status, response.read(), headers
        finally:
            connection.close()

    def list_page(self, path, query):
        """Pages have two entries, and every other page is empty. Only the relay can read its markers."""
        number, name = self.server.markers[query.pop("marker", "")]

        def marker(next_name):
            text = f"2!{base64.b64encode(os.urandom(7)).decode()}"
            self.server.markers[text] = (number + 1, next_name)
            return f"<NextMarker>{text}</NextMarker>"

        if number % 2:
            return 200, f"<EnumerationResults><Blobs/>{marker(name)}</EnumerationResults>".encode()
        query |= {"maxresults": 2} | ({"marker": name} if name else {})
        status, body, _ = self.forward(f"{path}?{urlencode(query)}")
        return status, re.sub(
            "<NextMarker>([^<]+)</NextMarker>", lambda m: marker(m[1]), body.decode()
        ).encode()

    def do_GET(self):
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query))
        if query.get("comp") != "list":
            self.answer(*self.forward(self.path))
        elif query.get("marker", "") in self.server.markers:
            self.answer(*self.list_page(url.path, query))
        else:
            self.answer(400, b"<Error><Code>InvalidQueryParameterValue</Code></Error>")

    do_PUT = do_POST = do_DELETE = do_GET


class OpaqueMarkers(Server):
    """Azurite's marker is the last name, which would hide a client that relies on that. The relay changes
    queries, so it works only with bearer tokens."""

    def __init__(self, azurite):
        super().__init__(("127.0.0.1", 0), RelayHandler)
        self.azurite, self.markers = azurite, {"": (0, "")}
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()
