# SPDX-License-Identifier: Apache-2.0
"""A mock of the lists of the Kubernetes API, for sizes and faults. tests/k8s has the real server."""

import json
from urllib.parse import parse_qsl, urlsplit

from cloud_mocks import Mock
from slow_bucket import BucketHandler


class ListHandler(BucketHandler):
    def do_GET(self):
        url = urlsplit(self.path)
        resource, query = url.path.rpartition("/")[2], dict(parse_qsl(url.query))
        first, limit = int(query.get("continue", "at+0").removeprefix("at+")), int(query.get("limit", 0))
        objects = self.server.objects.get(resource, [])
        if self.headers["Authorization"] != "Bearer reader":
            self.answer(401)
        elif url.path == "/api/v1/namespaces/kube-system":
            self.answer(200, json.dumps({"metadata": {"uid": self.server.uid}}).encode())
        elif (resource, first) in self.server.faults:
            self.answer(*self.server.faults[resource, first])
        else:
            metadata = {"continue": f"at+{first + limit}"} if first + limit < len(objects) else {}
            self.answer(
                200, json.dumps({"metadata": metadata, "items": objects[first : first + limit]}).encode()
            )


class KubernetesLists(Mock):
    def __init__(self, folder):
        super().__init__(ListHandler)
        self.uid = "first"
        self.objects = {}  # by the resource's name, such as "pods"
        self.faults = {}  # (resource, position of the page) → (status, body)
        (folder / "token").write_text("reader\n")
        self.options = [f"--kubernetes=http://127.0.0.1:{self.port}", f"--account={folder}"]


def kube_object(name, owner=None, **fields):
    """`owner` is "KIND/NAME". Names serve as uids."""
    metadata = {"namespace": "shop", "name": name, "uid": name}
    if owner:
        kind, owner_name = owner.split("/")
        metadata["ownerReferences"] = [
            {"kind": kind, "name": owner_name, "uid": owner_name, "controller": True}
        ]
    return {"metadata": metadata, **fields}


def template(image):
    return {"template": {"spec": {"containers": [{"name": "main", "image": image}]}}}


def pod(name, image, image_id, owner=None, phase="Running"):
    status = {"phase": phase, "containerStatuses": [{"name": "main", "imageID": image_id}]}
    return kube_object(name, owner, spec=template(image)["template"]["spec"], status=status)
