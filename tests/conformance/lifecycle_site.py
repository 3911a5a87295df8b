# SPDX-License-Identifier: Apache-2.0
"""How test_lifecycle.py publishes, lists, downloads and names packages, plain files and images."""
import itertools
import uuid
from urllib.parse import quote

from image_site import ImageSite, image_of, index_of
from lifecycle_model import Name
from oci import expect, sha
from retention_site import import_headers

LOOKALIKES = ("1.4.0", "1.4", "1.04.0", "v1.4.0", "1.4.0+41", "1.4.0+42", "1.4.0-rc.1", "1.4.0-RC.1",
              "1.4.1", "1.4.10", "1.5.0")
OVERWRITABLE = ("file", "maven", "gradle", "helm")  # if the repository allows it
FILE_SETS = ("conan", "huggingface")  # A version has several files, in its own folder.


class Packages:
    has_images = False

    def __init__(self, kind, node, folder):
        self.kind, self.node, self.folder = kind, node, folder
        self.uploads = {}  # for each Name, the package and version as the driver takes them
        self.connect()

    def connect(self):
        self.client = self.node.admin()
        self.client.folder = str(self.folder)

    def create(self, repo, **keys):
        self.client.must("PUT", f"/repositories/{repo}",
                         {"repo": {"type": self.kind.name, "storage": "default", **keys}})

    def catalog(self):
        """Two versions differ if a repository lists them side by side, so we try the lookalikes in one."""
        self.create("catalog")
        first = self.kind.packages[0]
        for upload in itertools.product((first, first.replace("lib", "lib2")), LOOKALIKES):
            self.kind.publish(self.client, "catalog", *upload, " ".join(upload))
            for name in self.listed("catalog"):
                self.uploads.setdefault(name, upload)
        # A driver does not know the URL of a version that the server has normalized.
        return [name for name, upload in sorted(self.uploads.items())
                if self.kind.download(self.client, "catalog", *upload).status == 200]

    def listed(self, repo):
        """Unlike a download, this does not count as use."""
        api = f"/repositories/{repo}/packages"
        pages = [self.client.must("GET", f"{api}/{quote(item['title'])}")
                 for item in self.client.must("GET", api)["items"]]
        return {Name(page["title"], row["version"]) for page in pages for row in page["versions"]}

    def publish(self, repo, name):
        """Returns the digest of what clients now get, or None if the upload was rejected."""
        upload = self.uploads[name]
        if self.kind.publish(self.client, repo, *upload, " ".join(upload)).status >= 300:
            return None
        return self.download(repo, name)

    def overwrite(self, repo, name, content):
        """Like `publish`, with other content. One request ID makes its uploads one record."""
        request_id = {"X-Request-Id": uuid.uuid4().hex}
        requests = self.kind.requests(self.client, repo, *self.uploads[name], content)
        for method, path, body, headers in requests:
            if self.client.repo(method, path, body, headers | request_id).status >= 300:
                return None
        return self.download(repo, name)

    def migrate(self, repo, name, created_ms):
        """Like `publish`. `created_ms` is None if the source has no dates."""
        if not self.kind.is_migrated or self.kind.name in FILE_SETS:
            return None
        path = quote(self.kind.file(*self.uploads[name]), safe="/%")
        response = self.client.repo("PUT", f"/.import/{repo}/{path}", self.fetch("catalog", name).body,
                                    import_headers(self.kind.name, created_ms))
        assert response.status in (201, 409), response
        return self.download(repo, name) if response.status == 201 else None

    def attach(self, repo, name):
        """Adds an SBOM, in the formats that have one as a file of the version."""
        if self.kind.name in ("maven", "gradle"):
            stem = self.kind.file(*self.uploads[name]).rpartition(".")[0]
            self.client.put(f"/{repo}/{stem}-cyclonedx.json", b"{}")

    def fetch(self, repo, name):
        return self.kind.download(self.client, repo, *self.uploads[name])

    def download(self, repo, name):
        response = self.fetch(repo, name)
        assert response.status == 200, (repo, name, response)
        return sha(response.body)

    def command(self, verb, repo, name):
        return ["package", verb, repo, *name]

    def restorable(self, name):
        """What `repo restore` takes for this name."""
        folder = self.kind.file(*self.uploads[name])
        if self.kind.name in FILE_SETS:
            folder = folder.rpartition("/")[0]
        return folder

    def previewed(self, row):
        titles = {name.package.replace(":", "."): name.package for name in self.uploads}
        return {Name(titles[row["package"].replace(":", ".")], row["version"])}


class Files(Packages):
    """Each file is its own package."""

    def catalog(self):
        for upload in itertools.product(("lib", "lib2"), LOOKALIKES):
            self.uploads[Name(self.kind.file(*upload), "")] = upload
        return sorted(self.uploads)

    def listed(self, repo):
        folders = {folder: self.kind.index(self.client, repo, folder) for folder in ("lib", "lib2")}
        return {Name(f"{folder}/{entry['name']}", "") for folder, response in folders.items()
                if response.status == 200 for entry in response.json()}

    def command(self, verb, repo, name):
        return ["file", "move" if verb == "promote" else verb, repo, name.package]

    def previewed(self, row):
        return {Name(row["path"], "")}


class Images(Packages):
    has_images = True

    def __init__(self, kind, node, folder):
        super().__init__(kind, node, folder)
        self.built = {}  # by digest: the platforms, and then the image itself

    def connect(self):
        super().connect()
        self.site = ImageSite([self.node], self.folder)

    def catalog(self):
        return [Name(*pair) for pair in itertools.product(("app", "dev-app"), ("prod", "dev-1", "1.4"))]

    def listed(self, repo):
        platforms = {sha(part.data) for parts in self.built.values() for part in parts[:-1]}
        return {name for name in super().listed(repo) if name.version not in platforms}

    def build(self, platform_count):
        """All images share a base layer."""
        labels = [f"{len(self.built)}.{number}" for number in range(platform_count)]
        parts = [image_of(label, b"base", label.encode()) for label in labels]
        if platform_count > 1:
            parts.append(index_of(*parts))
        self.built[sha(parts[-1].data)] = parts
        return sha(parts[-1].data)

    def push(self, repo, name, digest):
        *platforms, image = self.built[digest]
        for platform in platforms:
            self.site.push(f"{repo}/{name.package}", platform)
        self.site.push(f"{repo}/{name.package}", image, name.version)

    def migrate(self, repo, name, created_ms):
        (image,) = self.built[self.build(1)]
        self.site.send_blobs(f"{repo}/{name.package}", image)
        expect(self.client, "PUT", f"/v2/{repo}/{name.package}/manifests/{name.version}", 201, image.data,
               import_headers("docker", created_ms) | {"Content-Type": image.kind})
        return sha(image.data)

    def fetch(self, repo, name):
        return self.client.repo("GET", f"/v2/{repo}/{name.package}/manifests/{name.version}")

    def download(self, repo, name):
        return self.site.pull(f"{repo}/{name.package}", name.version)

    def restorable(self, name):
        return ("@" if name.version in self.built else ":").join(name)

    def previewed(self, row):
        names = set()
        for path in (row["path"], *row.get("parts", ())):
            package, _, tag = path.partition("/_tags/")
            if tag:
                names.add(Name(package, tag))
            package, _, digits = path.partition("/_manifests/sha256/")
            if f"sha256:{digits}" in self.built:
                names.add(Name(package, f"sha256:{digits}"))
        return names


def site_for(kind, node, folder):
    return {"file": Files, "docker": Images}.get(kind.name, Packages)(kind, node, folder)
