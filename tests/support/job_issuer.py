# SPDX-License-Identifier: Apache-2.0
"""A platform that gives its jobs OpenID Connect tokens, as GitHub Actions does, on loopback."""
import base64
import functools
import http.server
import json
import subprocess
import tempfile
import threading
import time
import uuid
from urllib.parse import parse_qs, urlsplit

AUDIENCE = "127.0.0.1"
JOB = {"sub": "repo:acme/app:ref:refs/heads/main", "repository": "acme/app", "repository_id": "4711",
       "ref": "refs/heads/main", "sha": "c0ffee" * 6 + "c0de", "event_name": "push", "run_id": "99",
       "workflow_ref": "acme/app/.github/workflows/release.yml@refs/heads/main"}
GRANT = {"grant_type": "urn:ietf:params:oauth:grant-type:token-exchange",
         "subject_token_type": "urn:ietf:params:oauth:token-type:id_token"}


def encoded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*words, key, data=b""):
    """The key goes through a descriptor, so that no file is left."""
    with tempfile.TemporaryFile() as file:
        file.write(key)
        file.flush()
        command = ["openssl", *words, f"/dev/fd/{file.fileno()}"]
        return subprocess.check_output(command, input=data, pass_fds=[file.fileno()])


@functools.cache
def key_pair(kid):
    """The private key, and the public one as a JSON Web Key."""
    key = subprocess.check_output(["openssl", "genrsa", "2048"], stderr=subprocess.DEVNULL)
    modulus = openssl("rsa", "-noout", "-modulus", "-in", key=key).decode().strip().split("=")[1]
    return key, {"kty": "RSA", "kid": kid, "alg": "RS256", "e": "AQAB", "n": encoded(bytes.fromhex(modulus))}


def key_set(*kids):
    return {"keys": [key_pair(kid)[1] for kid in kids or ("first",)]}


def job_token(issuer, kid="first", signer=None, **changes):
    """A change to None leaves the claim out."""
    now = int(time.time())
    claims = {"iss": issuer, "aud": AUDIENCE, "iat": now, "exp": now + 600, "jti": str(uuid.uuid4()), **JOB}
    claims = {name: value for name, value in (claims | changes).items() if value is not None}
    text = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": kid}, claims))
    signature = openssl("dgst", "-sha256", "-sign", key=key_pair(signer or kid)[0], data=text.encode())
    return f"{text}.{encoded(signature)}"


def trust_rule(issuer, account, repositories, **more):
    return {"issuer": issuer, "audience": AUDIENCE, "claims": {"repository_id": "4711"},
            "service_account": account, "repositories": repositories, **more}


class Issuer(http.server.ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.kids, self.asked = f"http://127.0.0.1:{self.server_port}", ["first"], []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def token(self, **changes):
        return job_token(self.url, **changes)

    def github_variables(self):
        return {"GITHUB_ACTIONS": "true", "ACTIONS_ID_TOKEN_REQUEST_URL": f"{self.url}/token?version=1",
                "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "the runner's"}

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        issuer, url = self.server, urlsplit(self.path)
        issuer.asked.append(url.path)
        if url.path == "/token":
            answer = {"value": issuer.token(aud=parse_qs(url.query)["audience"][0])}
        elif url.path == "/keys":
            answer = key_set(*issuer.kids)
        else:
            answer = {"issuer": issuer.url, "jwks_uri": f"{issuer.url}/keys"}
        body = json.dumps(answer).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
