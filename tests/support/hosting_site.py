# SPDX-License-Identifier: Apache-2.0
"""Nodes that host the projects "shop" and "other" on a mock of Kubernetes."""

import base64
import contextlib
import itertools
import json
import ssl
from urllib.parse import urlsplit

from cloud_mocks import Mock
from kubernetes_objects import KubernetesObjects
from oci import push_image, sha
from pantera import Client, Cluster, Node, wait_until
from slapd import certificate
from slow_bucket import BucketHandler

NAMESPACES = {"shop": "shop-apps", "other": "other-apps"}
BUILDS = "builds"
MEMBERS = {
    "viewer": ("shop", "viewer"),
    "operator": ("shop", "operator"),
    "owner": ("shop", "admin"),
    "outsider": ("other", "admin"),
}
CONTEXT = b"\x28\xb5\x2f\xfd" + b"context" * 50_000
PRIVATE_KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\r\nnot-a-real-key\r\n-----END OPENSSH PRIVATE KEY-----"


class WebHandler(BucketHandler):
    """The nodes' HTTP proxy, and so the server of every domain."""

    def do_GET(self):
        url = urlsplit(self.path)
        origin = url.netloc or f"https://{self.headers['Host']}"
        self.answer(*self.server.pages.get(origin + url.path, (404,)))

    def do_CONNECT(self):
        """Serves the tunnel with a certificate that is neither trusted nor for that host."""
        self.connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
        crt = certificate(self.server.folder, "web")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(crt, crt.removesuffix("crt") + "key")
        with tls.wrap_socket(self.connection.dup(), server_side=True) as connection:
            WebHandler(connection, self.client_address, self.server)
        self.close_connection = True


def secret_values(secret):
    return {key: base64.b64decode(value).decode() for key, value in secret.get("data", {}).items()}


class HostingSite:
    """Requests go to the nodes in turn."""

    def __init__(self, nodes, kubernetes, web):
        self.nodes, self.kubernetes, self.web = nodes, kubernetes, web
        self.admin, self.numbers = nodes[0].admin(), itertools.count()
        self.registry = f"127.0.0.1:{nodes[0].port}"
        self.users = {"admin": self.admin.authorization, None: None}
        for project in (*NAMESPACES, "unlisted"):
            self.must("POST", "/projects", {"name": project}, "admin")
        for user, (project, role) in MEMBERS.items():
            self.admin.put_user(user)
            self.must("POST", f"/projects/{project}/members", {"user_id": user, "role": role}, "admin")
        self.admin.put_user("reader", roles=["reader"])  # can pull from every project, but is in none
        self.users |= {user: Client(nodes[0]).login(user).authorization for user in (*MEMBERS, "reader")}
        self.digest = self.push("shop/app", "1")
        self.push("other/app", "1")

    def open(self, method, path, body=None, user="operator", headers=None):
        """Returns the client, and the arguments for its `open` or `request`."""
        number = next(self.numbers)
        client = Client(self.nodes[number % len(self.nodes)])
        client.authorization = self.users.get(user, user)
        address = {"X-Forwarded-For": f"10.1.{number // 250 % 250}.{number % 250}"}  # each has a rate limit
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        prefix = "/denia" if path.startswith("/.") else "/denia/v1"
        return client, (client.node.api_port, method, prefix + path, data, address | (headers or {}))

    def ask(self, *request, **options):
        client, arguments = self.open(*request, **options)
        with contextlib.closing(client):
            return client.request(*arguments)

    def must(self, *request, **options):
        response = self.ask(*request, **options)
        assert response.status < 300, (request, response)
        return response.json() if response.body else None

    @contextlib.contextmanager
    def stream(self, path, user="operator"):
        client, arguments = self.open("GET", path, None, user)
        with contextlib.closing(client):
            yield client.open(*arguments)

    def push(self, image, tag, client=None):
        return sha(push_image(client or self.admin, image, tag, f"{image}:{tag}".encode()))

    def name(self):
        return f"app-{next(self.numbers)}"

    def service_body(self, **fields):
        source = {"type": "external_image", "image": "shop/app:1"}
        return {"project_id": "shop", "name": self.name(), "source": source, "internal_port": 8080} | fields

    def job_body(self, **fields):
        source = {"type": "external_image", "image": "shop/app:1"}
        return {"project_id": "shop", "name": self.name(), "source": source} | fields

    def service(self, **fields):
        return self.must("POST", "/services", self.service_body(**fields))

    def deploy(self, service, source="external_image", **fields):
        return self.must("POST", "/deployments", {"source": source, "service_id": service["id"], **fields})

    def await_status(self, deployment, status):
        def current():
            found = self.must("GET", f"/deployments/{deployment['id']}")
            return found["status"] == status and found

        return wait_until(f"the status {status}", current, pause=0.05)

    def await_object(self, namespace, resource, deployment):
        selector = f"pantera/deployment={deployment['id'].rpartition('.')[2]}"
        return wait_until(resource, lambda: self.kubernetes.all(namespace, resource, selector))[0]

    def await_idle(self):
        wait_until("the last step", lambda: not self.kubernetes.all(BUILDS, "configmaps", "pantera/active"))

    def complete(self, deployment):
        """Lets the rollout succeed. Returns the pod."""
        live = self.await_object("shop-apps", "deployments", deployment)
        container = {"name": "app", "ready": True, "state": {"running": {}}}
        pod = self.kubernetes.add_pod(live, {"phase": "Running", "containerStatuses": [container]})
        counts = dict.fromkeys(("replicas", "updatedReplicas", "availableReplicas"), 1)
        live["spec"].setdefault("replicas", 1)
        live["status"] = counts | {"observedGeneration": live["metadata"]["generation"]}
        self.await_status(deployment, "Healthy")
        return pod


@contextlib.contextmanager
def hosting_site(folder, count=1, **settings):
    kubernetes, web = KubernetesObjects(folder, {*NAMESPACES.values(), BUILDS, "traefik"}), Mock(WebHandler)
    web.pages, web.folder = {}, folder
    cluster = Cluster(folder / "cluster") if count > 1 else None
    nodes = cluster.nodes if cluster else [Node(str(folder / "node"))]
    hosting = {
        "projects": [f"{project}={namespace}" for project, namespace in NAMESPACES.items()],
        "domains": ["shop=example.com", "other=other.example.com"],
        "build_namespace": BUILDS,
        "builder_image": "builder:1",
        "registry_url": f"http://127.0.0.1:{nodes[0].port}",
        "api_url": "http://pantera.example.com/denia",
        "kubernetes_url": f"http://127.0.0.1:{kubernetes.port}",
        "account_folder": str(folder),
        "certificate_issuer": "issuer",
    }
    for node in nodes:
        node.config |= {"hosting": hosting | settings, "http_server": {"trusted_proxies": ["127.0.0.1"]}}
        proxy = f"http://127.0.0.1:{web.port}"
        node.env |= {"http_proxy": proxy, "https_proxy": proxy, "no_proxy": "127.0.0.1"}
    with contextlib.closing(kubernetes), contextlib.closing(web):
        servers = (cluster or nodes[0]).start()
        try:
            site = HostingSite(nodes, kubernetes, web)
            site.cluster = cluster
            yield site
        finally:
            servers.stop()


def events(response):
    """(name, data) of each server-sent event."""
    fields = {}
    for line in response:
        key, _, value = line.decode().removesuffix("\n").partition(": ")
        if key in ("event", "data"):
            fields[key] = value
        elif not key and fields:
            yield fields.get("event"), fields["data"]
            fields = {}
