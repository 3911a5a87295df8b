# SPDX-License-Identifier: Apache-2.0
"""Mocks of Artifactory, Harbor and Nexus, made from the descriptions of their APIs, and `pantera migrate` as
an operator runs it. The mocks show only that we follow those descriptions. nexus.py has a real Nexus, with
three formats."""

import base64
import hashlib
import http.server
import json
import os
import re
import subprocess
import threading
from urllib.parse import parse_qs, unquote, urlsplit

from oci import EMPTY, OCI_INDEX, OCI_MANIFEST, sha
from pantera import PASSWORD, binary, inherited
from upstream import Server

OLD_ADMIN = ("admin", "admin123")
MODIFIED = "2014-02-24T21:20:36.000+04:00"


class Operator:
    """Runs the command line in a folder of its own, signed in to `node`."""

    def __init__(self, node, folder):
        self.folder = folder
        self.env = inherited() | {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "TMPDIR": str(folder),
            "PANTERA_URL": f"http://127.0.0.1:{node.api_port}",
            "PANTERA_REPO_URL": f"http://127.0.0.1:{node.port}",
            "PANTERA_USER_NAME": "admin",
            "PANTERA_USER_PASS": PASSWORD,
            "PANTERA_SOURCE_PASS": OLD_ADMIN[1],
        }

    def start(self, *words):
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True, "pipesize": 4096}
        return subprocess.Popen(
            ["pantera", *words], executable=binary(), env=self.env, cwd=self.folder, **pipes
        )

    def __call__(self, *words, code=0):
        """The output, with the errors."""
        process = self.start(*words)
        output = process.communicate(timeout=1800)[0]
        assert process.returncode == code, output[-3000:]
        return output

    def plan(self):
        return json.loads((self.folder / "migration.json").read_text())

    def move(self, old, kind="nexus", code=0):
        """Plans and copies. Returns what the plan has printed."""
        shown = self("migrate", kind, old.url, "--source-user", "admin", "--force")
        self("migrate", "run", code=code)
        return shown

    def differences(self, *options):
        """The lines of `migrate verify` that name one."""
        process = self.start("migrate", "verify", *options)
        output = process.communicate(timeout=1800)[0]
        found = re.findall(r"(?m)^pantera: (.*)", output)
        assert process.returncode == bool(found), output
        return found

    def edit(self, plan):
        (self.folder / "migration.json").write_text(json.dumps(plan))


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def do_GET(self):
        mock, url = self.server.mock, urlsplit(self.path)
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.route, self.query = url.path, {k: v[0] for k, v in parse_qs(url.query, True).items()}
        scheme, _, self.credentials = self.headers.get("Authorization", "").partition(" ")
        name, _, password = (
            base64.b64decode(self.credentials).decode().partition(":") if scheme == "Basic" else "   "
        )
        self.user = name if mock.passwords.get(name) == password else None
        mock.asked.append((self.command, self.path, name))
        if scheme == "Basic" and not self.user and not mock.lets_everybody_in:
            status, body, headers = 401, {"errors": [{"status": 401, "message": "Bad credentials"}]}, {}
        else:
            status, body, headers = (*(mock.answer(self) or (404, b"")), {})[:3]
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for key, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(key, str(value))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_HEAD = do_POST = do_GET


class Mock:
    """`documents` has what administrators get for a path. `asked` has (method, path, user) of requests."""

    def __init__(self):
        self.passwords, self.documents, self.asked = dict([OLD_ADMIN]), {}, []
        self.lets_everybody_in = False
        self.without_referrers = 404  # the status of that API
        self.pages_at = ""  # where the link to the next page of tags leads
        self.blobs, self.tags = {}, {}  # by digest; {IMAGE: {TAG: digest}}
        self.server = Server(("127.0.0.1", 0), Handler)
        self.server.mock = self
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def answer(self, request):
        raise NotImplementedError

    def store(self, data, kind):
        self.blobs[sha(data)] = data
        return {"mediaType": kind, "digest": sha(data), "size": len(data)}

    def add_image(self, name, tag, layer, **more):
        """Returns the digest. `tag` may be None."""
        config = self.store(EMPTY, "application/vnd.oci.image.config.v1+json")
        layers = [self.store(layer, "application/vnd.oci.image.layer.v1.tar")]
        manifest = {"schemaVersion": 2, "mediaType": OCI_MANIFEST, "config": config, "layers": layers} | more
        digest = self.store(json.dumps(manifest).encode(), OCI_MANIFEST)["digest"]
        self.tags.setdefault(name, {}).update({tag: digest} if tag else {})
        return digest

    def tags_page(self, name, request):
        """One tag on each page."""
        later = sorted(tag for tag in self.tags[name] if tag > request.query.get("last", ""))
        link = {"Link": f'<{self.pages_at}{request.route}?last={later[0]}>; rel="next"'} if later[1:] else {}
        return 200, {"name": name, "tags": later[:1]}, link

    def registry(self, path, request):
        """The distribution protocol, without the referrers API. `path` follows /v2/."""
        name, kind, reference = re.fullmatch(r"(.*)/(tags|manifests|blobs|referrers)/(.*)", path).groups()
        if kind == "tags":
            return self.tags_page(name, request)
        if kind == "referrers":
            return self.without_referrers, b""
        data = self.blobs.get(self.tags[name].get(reference, reference))
        return (200, data, {"Content-Type": OCI_MANIFEST}) if data else None


class Artifactory(Mock):
    def __init__(self):
        super().__init__()
        self.files, self.public = {}, set()  # {REPOSITORY: {PATH: (bytes, properties)}}
        self.damaged, self.query_limit = set(), 1000

    def add(self, collection, key, item):
        self.documents.setdefault(collection, []).append({key: item[key]})
        self.documents[f"{collection}/{item[key]}"] = item

    def repository(self, key, kind, package_type, **settings):
        self.add(
            "api/repositories", "key", {"key": key, "rclass": kind, "includesPattern": "**/*"} | settings
        )
        self.documents["api/repositories"][-1] |= {"type": kind.upper(), "packageType": package_type}
        self.files[key], self.files[key + "-cache"] = {}, {}

    def user(self, name, **more):
        self.passwords.setdefault(name, f"old-{name}")
        self.add("api/security/users", "name", {"name": name, "realm": "internal", "groups": []} | more)

    def permission(self, name, repositories, include=("**",), exclude=(), **actions):
        patterns = {"include-patterns": include, "exclude-patterns": exclude}
        repo = {"repositories": repositories, "actions": actions} | patterns
        self.add("api/v2/security/permissions", "name", {"name": name, "repo": repo})

    def search(self, query):
        results = []
        for path, (data, properties) in self.files[re.search(r'"repo":"(.*?)"', query)[1]].items():
            folder, _, name = path.rpartition("/")
            pairs = [{"key": key, "value": value} for key, values in properties.items() for value in values]
            result = {"path": folder or ".", "name": name, "size": len(data), "properties": pairs}
            # Like files of old versions, these have no SHA-256.
            results.append(
                result
                | {"actual_sha1": hashlib.sha1(data).hexdigest(), "modified": MODIFIED, "modified_by": "ben"}
            )
        cut = (
            {"notification": "AQL query reached the search hard limit"}
            if len(results) > self.query_limit
            else {}
        )
        return 200, {"results": results[: self.query_limit], "range": cut}

    def storage(self, repository, path, query):
        files = self.files[repository]
        if path not in files:
            start = path + "/" if path else ""
            names = {p[len(start) :].split("/")[0] for p in files if p.startswith(start)}
            return 200, {
                "children": [{"uri": "/" + n, "folder": start + n not in files} for n in sorted(names)]
            }
        data, properties = files[path]
        if "properties" in query:
            return (200, {"properties": properties}) if properties else None
        checksums = {kind: hashlib.new(kind, data).hexdigest() for kind in ("sha1", "sha256")}
        return 200, {
            "size": str(len(data)),
            "checksums": checksums,
            "lastModified": MODIFIED,
            "modifiedBy": "ben",
        }

    def answer(self, request):
        if not request.route.startswith("/artifactory/"):
            return None
        path = unquote(request.route).removeprefix("/artifactory/")
        if path == "api/repositories" and (request.user or self.lets_everybody_in):
            return 200, self.documents[path]
        if request.user != "admin" and re.match(r"(api/\w+/)?([^/]*)", path)[2] not in self.public:
            return 403 if request.user else 401, b""
        if path in self.documents:
            return 200, self.documents[path]
        if path == "api/search/aql":
            return self.search(request.body.decode())
        if match := re.fullmatch(r"api/storage/([^/]+)/?(.*)", path):
            return self.storage(match[1], match[2], request.query)
        if match := re.fullmatch(r"api/docker/[^/]+/v2/(.*)", path):
            return (
                (200, {"repositories": list(self.tags)})
                if match[1] == "_catalog"
                else self.registry(match[1], request)
            )
        repository, _, name = path.partition("/")
        if name in self.files.get(repository, {}):
            return 200, self.files[repository][name][0] + (b"!" if name in self.damaged else b"")
        return None


class Nexus(Mock):
    """`documents` has paths of the REST API, and REPOSITORY/PATH for what is served without being listed."""

    def __init__(self):
        super().__init__()
        self.files = {}  # {REPOSITORY: {PATH: (bytes, members of the asset)}}
        lists = ("users", "roles", "privileges", "content-selectors")
        self.documents = {f"security/{name}": [] for name in lists}
        self.documents |= {"repositorySettings": [], "security/anonymous": {"userId": "anonymous"}}

    def repository(self, name, kind, format_name, **parts):
        settings = {"name": name, "type": kind, "format": format_name, "storage": {"writePolicy": "ALLOW"}}
        self.documents["repositorySettings"].append(settings | parts)
        self.files[name] = {}

    def administrator(self, name, status="active"):
        self.documents["security/privileges"] = [{"name": "all", "type": "wildcard", "pattern": "nexus:*"}]
        self.documents["security/roles"] = [{"id": "nx-admin", "privileges": ["all"]}]
        self.documents["security/users"].append({"userId": name, "status": status, "roles": ["nx-admin"]})
        return self.documents["security/users"][-1]

    def assets(self, query):
        """Two on each page."""
        items = [
            {"path": "/" + path, "fileSize": len(data), "lastModified": MODIFIED}
            | {"checksum": {kind: hashlib.new(kind, data).hexdigest() for kind in ("sha1", "sha256")}}
            | more
            for path, (data, more) in self.files[query["repository"]].items()
        ]
        end = int(query.get("continuationToken", 0)) + 2
        return {"items": items[end - 2 : end], "continuationToken": str(end) if items[end:] else None}

    def answer(self, request):
        path = unquote(request.route).removeprefix("/service/rest/v1/").removeprefix("/repository/")
        repository, _, name = path.partition("/")
        if request.user != "admin":
            return 401, b""
        if path in self.documents:
            return 200, self.documents[path]
        if path == "assets":
            return 200, self.assets(request.query)
        if path == "components":
            return 200, {"items": [{"name": image} for image, tags in self.tags.items() if tags]}
        if name.startswith("v2/"):
            return self.registry(name.removeprefix("v2/"), request)
        return (200, self.files[repository][name][0]) if name in self.files.get(repository, {}) else None


class Harbor(Mock):
    """Its registry wants a token for each image, and sends downloads to another address."""

    def registry_with_tokens(self, request):
        path = request.route.removeprefix("/v2/")
        scope = "repository:" + re.sub(r"/(tags|manifests|blobs|referrers)/.*", "", path) + ":pull"
        if request.credentials != scope:
            challenge = f'Bearer realm="{self.url}/service/token",service="harbor-registry",scope="{scope}"'
            return 401, b"", {"WWW-Authenticate": challenge}
        if "/blobs/" in path:
            return 307, b"", {"Location": f"{self.url}/store/{path.rpartition('/')[2]}"}
        return self.registry(path, request)

    def answer(self, request):
        if request.route.startswith("/store/"):
            return 200, self.blobs[request.route.removeprefix("/store/")]
        if request.route.startswith("/v2/"):
            return self.registry_with_tokens(request)
        path = request.route.removeprefix("/api/v2.0/")
        if path == "users/current" and request.user:
            return 200, {"username": request.user}
        if request.user != "admin":
            return 403 if request.user else 401, b""
        if request.route == "/service/token":
            return 200, {"token": request.query["scope"]}
        document = self.documents.get(path + ("?" + request.query["q"] if "q" in request.query else ""), [])
        if isinstance(document, list):
            size = min(int(request.query.get("page_size", 10)), 100)
            document = document[(int(request.query.get("page", 1)) - 1) * size :][:size]
        return 200, document


def index_of(*manifests):
    """An image for several platforms. `manifests` are (bytes, architecture)."""
    entries = [
        {"mediaType": OCI_MANIFEST, "digest": sha(data), "size": len(data)}
        | {"platform": {"os": "linux", "architecture": architecture}}
        for data, architecture in manifests
    ]
    return json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": entries}).encode()
