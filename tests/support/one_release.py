# SPDX-License-Identifier: Apache-2.0
"""Publishes, deletes, promotes and frees one version, for the tests of versions that keep their bytes."""
import re
import shlex


class Releases:
    """One package in a new repository."""

    def __init__(self, place, kind, package=None, **keys):
        self.admin, self.kind, self.package = place.admin, kind, package or kind.packages[0]
        self.repo = place.repository(kind, **keys)
        self.api = f"/repositories/{self.repo}"
        self.built = {}

    def send(self, content, version="1.0.0", package=None):
        """Builds each upload once, because an archive can contain the time."""
        key = (package or self.package, version, content)
        if key not in self.built:
            self.built[key] = self.kind.requests(self.admin, self.repo, *key)
        for request in self.built[key]:
            response = self.admin.repo(*request)
            if response.status >= 300:
                break
        return response

    def publish(self, content, version="1.0.0"):
        response = self.send(content, version)
        assert response.status < 300, response

    def refusal(self, content, version="1.0.0", package=None):
        response = self.send(content, version, package)
        assert response.status in (400, 403, 409, 422), (self.kind.name, response)
        return response

    def served(self, version="1.0.0"):
        response = self.kind.download(self.admin, self.repo, self.package, version)
        return response.body if response.status == 200 else None

    def names(self):
        """The only version, as the API names it."""
        if self.kind.name == "file":
            return {"path": self.kind.file(self.package, "1.0.0")}
        [package] = self.admin.must("GET", f"{self.api}/packages")["items"]
        return {"package": package["name"], "version": package["latest"]}

    def delete(self):
        names = self.names()
        if "path" in names:
            self.admin.must("DELETE", f"{self.api}/artifacts", names)
        else:
            version = names["version"].replace("+", "%2B")
            self.admin.must("DELETE", f"{self.api}/packages/{names['package']}?version={version}")

    def copy_to(self, target, move):
        return self.admin.api("POST", f"{self.api}/copy", {"to": target.repo, "move": move, **self.names()})

    def free_as_told(self, refusal):
        command = re.search(r"pantera (package|file) free [^\"\n]+", refusal.body.decode(errors="replace"))
        assert command, refusal
        _, noun, _, repo, *words = shlex.split(command[0])
        body = dict(zip(["path"] if noun == "file" else ["package", "version"], words, strict=True))
        has_more = True
        while has_more:  # a busy leader can stop after any file of the version
            freed = self.admin.must("POST", f"/repositories/{repo}/free", body)
            assert freed["files"] > 0
            has_more = freed["more"]
