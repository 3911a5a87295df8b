# SPDX-License-Identifier: Apache-2.0
"""One small driver per format: how a client publishes a version of a package, lists versions, and downloads.

A driver sends what the format's real client sends, and knows nothing about rules: those are in
test_conformance.py, once for all formats. A request is (method, path, body, headers)."""
import gzip
import hashlib
import importlib
import json
import os
import re
import uuid
from urllib.parse import quote

from condas import package as conda_package, records as conda_records
from oci import EMPTY, OCI_MANIFEST, manifest, push_blob
from pydist import sdist
from rpms import packages as rpm_packages, repodata, small_rpm
from cargo_kit import crate, frames, index_path
from deb_kit import packages as deb_packages, small_deb
from gem_kit import gem
from go_kit import escape, module_zip
from helm_kit import chart
from hexpm_kit import package as hex_package, releases as hex_releases
from huggingface_kit import api_path, commit_body
from nuget_kit import nupkg
from npm_kit import document, tgz
from pakx_kit import SKILL, bundle
from php_kit import package as composer_package
from pypi_kit import form
from terraform_kit import module, provider

SIMPLE_JSON = {"Accept": "application/vnd.pypi.simple.v1+json"}


TEXT = "TEXT.."  # the description of every package whose format has one


def sha256(data):
    return hashlib.sha256(data).hexdigest()


class Format:
    name = ""              # the repository type
    packages = ("lib",)    # ordinary, then unusual names that the client accepts
    versions_accepted = ("1.0.0-rc.1",)  # versions that the client accepts, unlike a simple rule for them
    foreign_texts = ()     # descriptions that are not valid Unicode, in the place of TEXT and as long
    immutable = True       # a version cannot be replaced by other content
    strict = {}            # what a repository's configuration needs for that
    index_is_judged = True # blocked versions are left out of the index of a proxy
    index_is_filtered = True # the same for blocks, also in hosted repositories
    index_by_name = True   # a package's name is enough to find its index; deb also needs the suite
    keeps_age = True       # for a proxy, an imported version is as old as it was in the other registry
    has_versions = True    # the server knows which files are versions of the same package
    proxy_has_versions = True  # and also in a proxy
    has_index = True       # there is a document that lists versions, also in proxies and groups
    index_has_digests = True  # a proxy can tell wrong bytes by the index, or by a file beside them
    dated_by = "index"     # a proxy's source of dates: "index", or "header" for upstream's Last-Modified
    reads_uploads = True   # the server can tell that the client could not read an upload
    reads_names = True     # it lists the members of the archive that holds the publisher's files
    has_file_names = True  # URLs of files end in a name
    index_is_catalog = False  # one index lists all packages
    replaces_versions = False  # upstreams routinely replace versions, so a proxy recalls those that it has
    is_released = True     # the last release has the format
    catalogs = ()          # paths that clients read even in the empty repository {hosted}
    orders_versions = True # versions have an order, unlike tags, revisions and commits
    has_prereleases = True # a version can say that it is a prerelease
    tags_last_upload = False  # a tag or a branch moves to each new upload
    has_manifest = True    # the packages of `requests` have a manifest, so pages show dependencies
    merges_members = True  # a group joins its members' versions, instead of taking a package from one
    notices_new_bytes = True  # with index_has_digests: a fresh index tells a proxy that its copy is outdated
    is_recognizable = True # the test of a remote can verify a hosted repository by an index with a fixed name
    client_reads_index = True  # the real client reads the list of versions when it installs
    passes_signature = False  # by default, a proxy passes on the upstream's signed catalog unchanged
    replaces_versions = False  # upstreams routinely replace versions, so a proxy recalls those that it has
    is_migrated = True     # `pantera migrate` copies the content of hosted repositories

    @property
    def examples(self):
        return importlib.import_module(f"format_examples.{self.name}").EXAMPLES

    def __str__(self):
        return self.name

    def requests(self, client, repo, package, version, content="x"):
        """What publishes a version; the last request makes it visible."""
        raise NotImplementedError

    def archive(self, client, package, version):
        """The version's file, as another registry has it."""
        return self.requests(client, "", package, version)[-1][2]

    def index(self, client, repo, package):
        """The response that lists the versions."""
        raise NotImplementedError

    def parse(self, body):
        """The versions in the index."""
        raise NotImplementedError

    def file(self, package, version):
        """The path of the version's file in its repository, as the management API has it."""
        raise NotImplementedError

    def vendor_files(self, package, version, data, bad_entry=False, edit=bytes):
        """For formats whose clients ask for files by the names in the index: a repository that another tool
        has made, as {path: bytes}. The first path is the package's file, whose name does not tell what it is.
        `bad_entry`: the index also has an entry that makes no sense. `edit` changes each index."""
        return None

    def upstream(self, repo):
        """The path of a repository as a proxy's configuration has it."""
        return f"/{repo}"

    def proxied(self, repo, package):
        """The name that a package of `repo` has in a proxy of it."""
        return package

    def named(self, package):
        """The package's name in lists of an administrator."""
        return package

    def spelled(self, version):
        """What stands for a version of the tests, if the format's versions cannot look like that."""
        return version

    def full_version(self, version):
        """The version as the server stores it, with the parts that `requests` adds."""
        return self.spelled(version)

    def blocked(self, package, version):
        """A version as a block names it."""
        return {"format": self.name, "package": self.named(package), "versions": self.spelled(version)}

    def word(self, package):
        """What people type to find the package."""
        return package.split(":")[-1].split("/")[-1]

    def publish(self, client, repo, package, version, content="x"):
        for method, path, body, headers in self.requests(client, repo, package, version, content):
            response = client.repo(method, path, body, headers)
            if response.status >= 300:
                break
        return response

    def publish_file(self, client, repo, package, version, data):
        """With the client's request if its body is the file itself, else as an import."""
        method, path, body, headers = self.requests(client, repo, package, version)[-1]
        if body == self.archive(client, package, version):
            return client.repo(method, path, data, headers)
        headers = {"X-Pantera-Repo-Type": self.name, "X-Pantera-Idempotency-Key": str(uuid.uuid4())}
        return client.repo("PUT", f"/.import/{repo}/{self.file(package, version)}", data, headers)

    def versions(self, client, repo, package):
        response = self.index(client, repo, package)
        assert response.status in (200, 403, 404), response  # 403: every version is blocked
        return self.parse(response.body) if response.status == 200 else set()

    def download(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/{self.file(package, version)}")

    def delete(self, client, repo, package, version):
        return client.api("DELETE", f"/repositories/{repo}/artifacts", {"path": self.file(package, version)})

    def publish_sample(self, client, repo, sample):
        """Publishes a Sample of format_examples as version 1.0.0."""
        if sample.file:
            return client.repo("PUT", f"/{repo}/{sample.file}", sample.data)
        return self.publish_file(client, repo, sample.package, "1.0.0", sample.data)

    def digests(self, client, repo, package, version):
        """The document in which a client reads the digest of a version. It may be packed with gzip."""
        return self.index(client, repo, package).body


class File(Format):
    name, immutable, has_index, has_versions = "file", False, False, False
    packages = ("lib", "a/b/with space", "Grün_+~")
    versions_accepted = ("2023.09.18", "final")
    index_has_digests, dated_by, reads_uploads, reads_names = False, None, False, False
    orders_versions, has_manifest = False, False

    def file(self, package, version):
        return f"{package}/{package.split('/')[-1]}-{version}.bin"

    def blocked(self, package, version):
        return {"format": self.name, "package": self.file(package, version)}

    def url(self, repo, path):
        return f"/{repo}/{quote(path)}"

    def requests(self, client, repo, package, version, content="x"):
        return [("PUT", self.url(repo, self.file(package, version)), content.encode(), {})]

    def index(self, client, repo, package):
        return client.repo("GET", self.url(repo, package) + "/", headers={"Accept": "application/json"})

    def parse(self, body):
        return {re.search(r"-([\d.]+)\.bin$", entry["name"])[1] for entry in json.loads(body)}

    def download(self, client, repo, package, version):
        return client.repo("GET", self.url(repo, self.file(package, version)))


class Maven(Format):
    name, strict, keeps_age = "maven", {"redeploy": "deny"}, False  # it has only the date of the file
    packages = ("org.example:lib", "org.example.deep:Lib_2.13", "org.sbt:plugin")
    versions_accepted = ("Finchley.SR2", "1.0-alpha-1")
    dated_by, reads_uploads, reads_names = "header", False, False
    has_manifest, notices_new_bytes, is_recognizable = False, False, False

    def folder(self, package):
        group, artifact = package.split(":")
        return f"{group.replace('.', '/')}/{artifact}"

    def file(self, package, version):
        return f"{self.folder(package)}/{version}/{package.split(':')[1]}-{version}.jar"

    def requests(self, client, repo, package, version, content="x"):
        return [("PUT", f"/{repo}/{self.file(package, version)}", content.encode(), {})]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/{self.folder(package)}/maven-metadata.xml")

    def parse(self, body):
        return set(re.findall(r"<version>([^<]+)</version>", body.decode()))

    def digests(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/{self.file(package, version)}.sha1").body

    def publish_sample(self, client, repo, sample):
        self.publish(client, repo, sample.package, "1.0.0")  # the sample is a POM, which needs its jar
        return super().publish_sample(client, repo, sample)


class Npm(Format):
    name = "npm"
    packages = ("lib", "@scope/lib", "@scope/lib.js_x")
    versions_accepted = ("1.0.0-rc.1", "0.0.0")
    foreign_texts = (rb"\ud83d", rb"\u0000")
    tags_last_upload = True

    def file(self, package, version):
        return f"{package}/-/{package.split('/')[-1]}-{version}.tgz"

    def archive(self, client, package, version):
        return tgz(package, version)

    def requests(self, client, repo, package, version, content="x"):
        data = tgz(package, version, {"content": content})
        body = json.dumps(document(package, version, data, over={"description": TEXT})).encode()
        return [("PUT", f"/{repo}/{package.replace('/', '%2f')}", body, {"Content-Type": "application/json"})]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/{package.replace('/', '%2f')}")

    def parse(self, body):
        return set(json.loads(body)["versions"])


class Pypi(Format):
    name, catalogs = "pypi", ("simple/",)
    packages = ("lib", "zope.interface", "Mixed_Name")
    versions_accepted = ("2023.9", "1.0.post1", "1.0rc1")
    foreign_texts = (b"ab\xff\xfecd",)

    def upstream(self, repo):
        return f"/{repo}/simple"

    def normal(self, package):
        return re.sub(r"[-_.]+", "-", package).lower()

    def file(self, package, version):
        return f"{self.normal(package)}/{version}/{self.normal(package).replace('-', '_')}-{version}.tar.gz"

    def archive(self, client, package, version):
        with open(sdist(client.folder, package, version), "rb") as f:
            return f.read()

    def requests(self, client, repo, package, version, content="x"):
        path = sdist(client.folder, package, version, summary=content)
        with open(path, "rb") as f:
            data = f.read()
        fields = {":action": "file_upload", "name": package, "version": version, "filetype": "sdist",
                  "summary": TEXT,
                  "sha256_digest": hashlib.sha256(data).hexdigest()}
        body, headers = form(fields, data, os.path.basename(path))
        return [("POST", f"/{repo}/", body, headers)]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/simple/{self.normal(package)}/", headers=SIMPLE_JSON)

    def parse(self, body):
        return set(json.loads(body)["versions"])


class Go(Format):
    name = "go"
    packages = ("example.com/lib", "example.com/Upper/lib", "example.com/new/v2")
    index_has_digests, dated_by = False, "header"  # the client compares with the checksum database
    is_recognizable = False

    def tagged(self, package, version):
        """Go's versions: 'v' before them, and the major version of the path."""
        major = re.search(r"/v(\d+)$", package)
        return f"v{major[1]}.{version.split('.', 1)[1]}" if major else f"v{version}"

    def blocked(self, package, version):
        return {"format": self.name, "package": package, "versions": self.tagged(package, version)}

    def file(self, package, version):
        return f"{escape(package)}/@v/{self.tagged(package, version)}.zip"

    def requests(self, client, repo, package, version, content="x"):
        text = {"go.mod": f"module {package}\n", "lib.go": f"package lib // {content}\n"}
        data = module_zip(package, self.tagged(package, version), text)
        return [("PUT", f"/{repo}/{self.file(package, version)}", data, {})]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/{escape(package)}/@v/list")

    def parse(self, body):
        return {"1" + v[2:] for v in body.decode().split()}


class Helm(Format):
    name, replaces_versions = "helm", True
    packages = ("lib", "lib-2x", "a-b-c")
    versions_accepted = ("2023.09.18", "1.0", "v2.0.0")
    index_is_catalog, catalogs = True, ("index.yaml",)

    def file(self, package, version):
        return f"charts/{package}-{version}.tgz"

    def requests(self, client, repo, package, version, content="x"):
        return [("POST", f"/{repo}/api/charts", chart(package, version, files={"notes": content}), {})]

    def index(self, client, repo, package):
        self.package = package
        return client.repo("GET", f"/{repo}/index.yaml")

    def parse(self, body):
        return set(re.findall(rf"/{re.escape(self.package)}-(v?\d[^/\s\"]*)\.tgz", body.decode()))


class Docker(Format):
    name, immutable, index_is_judged, keeps_age = "docker", False, False, False
    proxy_has_versions = False
    packages = ("lib", "deep/er/lib", "a.b_c-d")
    versions_accepted = ("v1-latest", "2023.09.18")
    dated_by, reads_names, has_file_names = "header", False, False
    orders_versions, has_manifest, client_reads_index = False, False, False

    def upstream(self, repo):
        return ""

    def proxied(self, repo, package):
        return f"{repo}/{package}"

    def image(self, client, repo, package, version, content):
        config = dict(push_blob(client, f"{repo}/{package}", EMPTY),
                      mediaType="application/vnd.oci.image.config.v1+json")
        return manifest(config, [push_blob(client, f"{repo}/{package}", content.encode())],
                        annotations={"version": version})

    def requests(self, client, repo, package, version, content="x"):
        return [("PUT", f"/v2/{repo}/{package}/manifests/{version}",
                 self.image(client, repo, package, version, content), {"Content-Type": OCI_MANIFEST})]

    def archive(self, client, package, version):
        config = {"mediaType": "application/vnd.oci.empty.v1+json", "digest": f"sha256:{sha256(EMPTY)}"}
        return manifest({**config, "size": len(EMPTY)}, [])

    def publish_file(self, client, repo, package, version, data):
        method, path, _, headers = self.requests(client, repo, package, version)[-1]
        return client.repo(method, path, data, headers)

    def index(self, client, repo, package):
        return client.repo("GET", f"/v2/{repo}/{package}/tags/list")

    def parse(self, body):
        return set(json.loads(body)["tags"] or ())

    def download(self, client, repo, package, version):
        return client.repo("GET", f"/v2/{repo}/{package}/manifests/{version}",
                           headers={"Accept": OCI_MANIFEST})

    def delete(self, client, repo, package, version):
        return client.repo("DELETE", f"/v2/{repo}/{package}/manifests/{version}")

    def digests(self, client, repo, package, version):
        return self.download(client, repo, package, version).headers["Docker-Content-Digest"].encode()


class Cargo(Format):
    name, catalogs = "cargo", ("index/config.json",)
    packages = ("lib", "Mixed_Name", "ab")
    versions_accepted = ("1.0.0-rc.1", "0.0.1-0")
    foreign_texts = (rb"\ud83d", rb"\u0000")

    def upstream(self, repo):
        return f"/{repo}/index"

    def file(self, package, version):
        return f"{package.lower().replace('_', '-')}/{version}/{package}-{version}.crate"

    def archive(self, client, package, version):
        return crate(package, version)

    def requests(self, client, repo, package, version, content="x"):
        data = crate(package, version, {"src/lib.rs": content})
        return [("PUT", f"/{repo}/api/v1/crates/new", frames(package, version, data, description=TEXT), {})]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/index/{index_path(package)}")

    def parse(self, body):
        return {json.loads(line)["vers"] for line in body.decode().splitlines()}

    def download(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/api/v1/crates/{package}/{version}/download")


class Pakx(Format):
    name = "pakx"
    packages = ("team/lib", "Some-One/a.b_c")
    versions_accepted = ("1.0.0-rc.1", "2026.05+1")

    def file(self, package, version):
        return f"{package}/{version}/{package.split('/')[1]}-{version}.tgz"

    def requests(self, client, repo, package, version, content="x"):
        return [("PUT", f"/{repo}/api/v1/packages/{package}/{version}", bundle({**SKILL, "x": content}), {})]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/api/v1/packages/{package}")

    def parse(self, body):
        return {v["version"] for v in json.loads(body)["versions"]}


class Nuget(Format):
    name, catalogs = "nuget", ("index.json",)
    index_has_digests = False
    packages = ("lib", "Company.Product_2", "a-b.C")
    versions_accepted = ("1.0.0.1", "2.0.0-beta.1")

    def file(self, package, version):
        return f"{package.lower()}/{version}/{package.lower()}.{version}.nupkg"

    def archive(self, client, package, version):
        return nupkg(package, version)

    def requests(self, client, repo, package, version, content="x"):
        body, headers = form({}, nupkg(package, version, content), "package.nupkg")
        return [("PUT", f"/{repo}/package/", body, headers)]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/registrations/{package.lower()}/index.json")

    def parse(self, body):
        items = [item for page in json.loads(body)["items"] for item in page["items"]]
        return {item["catalogEntry"]["version"] for item in items}

    def download(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/content/{self.file(package, version)}")


class Conan(Format):
    """A package is a reference, and its versions are revisions."""
    name, keeps_age = "conan", False
    index_has_digests, reads_uploads, reads_names = False, False, False
    packages = ("lib/1.0/_/_", "lib/1.0/company/stable", "a+b.c_d/2023.1/_/_")
    versions_accepted = ("0cca8b2cbdda0f1ae1a1a1b1f0a2c3d4",)
    orders_versions, is_migrated = False, False

    def url(self, repo, package, version, name):
        return f"/{repo}/v2/conans/{quote(package)}/revisions/{version}/files/{name}"

    def file(self, package, version):
        return f"{package}/{version}/export/conanmanifest.txt"

    def word(self, package):
        return package.split("/")[0]

    def requests(self, client, repo, package, version, content="x"):
        return [("PUT", self.url(repo, package, version, name), content.encode(), {})
                for name in ("conanfile.py", "conanmanifest.txt")]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/v2/conans/{quote(package)}/revisions")

    def parse(self, body):
        return {row["revision"] for row in json.loads(body)["revisions"]}

    def download(self, client, repo, package, version):
        return client.repo("GET", self.url(repo, package, version, "conanmanifest.txt"))

    def publish_sample(self, client, repo, sample):
        client.repo("PUT", self.url(repo, sample.package, "1.0.0", "conanfile.py"), sample.data)
        return client.repo("PUT", self.url(repo, sample.package, "1.0.0", "conanmanifest.txt"), b"1")


class Php(Format):
    name, catalogs = "php", ("packages.json",)
    packages = ("acme/lib", "a1/lib--x.y", "acme-co/lib_2")

    def file(self, package, version):
        return f"{package}/{version}/{package.split('/')[1]}-{version}.zip"

    def requests(self, client, repo, package, version, content="x"):
        archive = composer_package(package, version, type=content[:100_000], filler=content[100_000:])
        return [("PUT", f"/{repo}/lib.zip", archive, {})]

    def index(self, client, repo, package):
        self.package = package
        return client.repo("GET", f"/{repo}/p2/{package}.json")

    def parse(self, body):
        self.urls = {}
        for version in json.loads(body)["packages"][self.package]:
            self.urls[version["version"]] = version["dist"]["url"]
        return set(self.urls)

    def download(self, client, repo, package, version):
        """From the URL in the index, or in a lock file. A proxy's URLs also have the archive's reference."""
        listed = self.index(client, repo, package)
        if listed.status == 200 and version in self.parse(listed.body):
            return client.repo("GET", "/" + self.urls[version].split("/", 3)[3])
        path = self.file(package, version)
        reference = hashlib.sha1(composer_package(package, version, type="x")).hexdigest()[:8]
        response = client.repo("GET", f"/{repo}/{path}")
        if response.status != 404:
            return response
        return client.repo("GET", f"/{repo}/{path[:-4]}-{reference}.zip")


class Gem(Format):
    name, reads_names, catalogs = "gem", False, ("versions", "specs.4.8.gz")
    packages = ("lib", "Lib_2.x-y", "lib-2")
    versions_accepted = ("1.0.0.rc.1", "2")

    def file(self, package, version):
        return f"{package}/{version}/{package}-{version}.gem"

    def requests(self, client, repo, package, version, content="x"):
        return [("POST", f"/{repo}/api/v1/gems", gem(package, version, summary=content), {})]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/info/{package}")

    def parse(self, body):
        return {line.split()[0] for line in body.decode().splitlines()[1:]}

    def download(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/gems/{package}-{version}.gem")


class Deb(Format):
    name, index_is_filtered = "deb", False  # the index is signed
    index_by_name, keeps_age = False, False
    packages = ("lib", "libx++6.1-dev", "0ad")
    dated_by, reads_names, catalogs = "header", False, ("dists/{hosted}/InRelease",)
    index_is_catalog, replaces_versions = True, True
    passes_signature = True

    def index(self, client, repo, package):
        signed = client.repo("GET", f"/{repo}/dists/stable/InRelease")
        return client.repo("GET", f"/{repo}/dists/stable/Release") if signed.status == 404 else signed

    def vendor_files(self, package, version, data, bad_entry=False, edit=bytes):
        path = "pool/Vendor-Build_9_linux_x64.deb"
        text = "Package: bad\nVersion:\nSize: many\nSHA256: xyz\n\n" if bad_entry else ""
        text += (f"Package: {package}\nVersion: {version}\nArchitecture: all\nFilename: {path}\n"
                 f"Size: {len(data)}\nSHA256: {sha256(data)}\n")
        index = gzip.compress(edit(text.encode()), mtime=0)
        release = ("Suite: stable\nCodename: stable\nComponents: main\nArchitectures: amd64\nSHA256:\n"
                   f" {sha256(index)} {len(index)} main/binary-amd64/Packages.gz\n")
        return {path: data, "dists/stable/main/binary-amd64/Packages.gz": index,
                "dists/stable/Release": edit(release.encode())}

    def file(self, package, version):
        return f"{package}/{version}/{package}_{version}_all.deb"

    def requests(self, client, repo, package, version, content="x"):
        return [("PUT", f"/{repo}/?suite=stable", small_deb(package, version, content), {})]

    def versions(self, client, repo, package):
        try:
            return {v for name, v in deb_packages(client, "stable", repo=repo) if name == package}
        except FileNotFoundError:
            return set()

    def digests(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/dists/stable/main/binary-amd64/Packages.gz").body


class Rpm(Format):
    name, index_is_filtered, keeps_age = "rpm", False, False  # the index is signed
    packages = ("lib", "libx++6.1-devel", "0ad")
    versions_accepted = ("1.0~rc1", "2023.09^git1")
    foreign_texts = (b"ab\xff\xfecd", b"a\x01\x0cbcd")
    reads_names, catalogs = False, ("repodata/repomd.xml",)
    index_is_catalog, replaces_versions = True, True
    passes_signature = True

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/repodata/repomd.xml")

    def vendor_files(self, package, version, data, bad_entry=False, edit=bytes):
        path = "Vendor-Build_9_Linux-64bit.rpm"
        bad = '<package type="rpm"><name>bad</name><version/><size package="many"/></package>' * bad_entry
        primary = ('<?xml version="1.0"?><metadata xmlns="http://linux.duke.edu/metadata/common" '
                   f'packages="{1 + bad_entry}">{bad}<package type="rpm"><name>{package}</name>'
                   f'<arch>noarch</arch><version epoch="0" ver="{version}" rel="1"/>'
                   f'<checksum type="sha256" pkgid="YES">{sha256(data)}</checksum>'
                   f'<size package="{len(data)}"/><location href="{path}"/></package></metadata>').encode()
        primary = edit(primary)
        packed = gzip.compress(primary, mtime=0)
        index = f"repodata/{sha256(packed)}-primary.xml.gz"
        root = ('<?xml version="1.0"?><repomd xmlns="http://linux.duke.edu/metadata/repo">'
                '<data type="primary">'
                f'<checksum type="sha256">{sha256(packed)}</checksum><location href="{index}"/>'
                f'<open-checksum type="sha256">{sha256(primary)}</open-checksum><size>{len(packed)}</size>'
                f'<open-size>{len(primary)}</open-size></data></repomd>')
        return {path: data, index: packed, "repodata/repomd.xml": root.encode()}

    def full_version(self, version):
        return f"{version}-1"

    def file(self, package, version):
        return f"{package}/{version}-1/{package}-{version}-1.noarch.rpm"

    def requests(self, client, repo, package, version, content="x"):
        return [("PUT", f"/{repo}/x.rpm", small_rpm(package, version, content, t1005=TEXT.encode()), {})]

    def download(self, client, repo, package, version):
        return client.repo("GET", quote(f"/{repo}/{self.file(package, version)}"))

    def versions(self, client, repo, package):
        try:
            return {v for name, v in rpm_packages(client, repo) if name == package}
        except FileNotFoundError:
            return set()

    def digests(self, client, repo, package, version):
        return repodata(client, repo, "")["primary"]


class Conda(Format):
    name, keeps_age, replaces_versions = "conda", False, True
    packages = ("lib", "_libgcc_mutex", "r-base.x")
    versions_accepted = ("2023.09.18", "1!1.0rc1+x_2")
    index_is_catalog, catalogs = True, ("noarch/repodata.json", "linux-64/repodata.json")

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/noarch/repodata.json")

    def vendor_files(self, package, version, data, bad_entry=False, edit=bytes):
        name = "vendor-9-x64.tar.bz2"
        records = {"bad-1-0.tar.bz2": {"name": 7, "version": [], "sha256": "xyz"}} if bad_entry else {}
        records[name] = {"name": package, "version": version, "build": "0", "build_number": 0, "depends": [],
                         "size": len(data), "sha256": sha256(data)}
        index = {"info": {"subdir": "noarch"}, "packages": records, "packages.conda": {},
                 "repodata_version": 1}
        return {f"noarch/{name}": data, "noarch/repodata.json": edit(json.dumps(index).encode())}

    def file(self, package, version):
        return f"{package}/{version}/noarch/{package}-{version}-0.tar.bz2"

    def requests(self, client, repo, package, version, content="x"):
        data = conda_package(package, version, content)
        return [("PUT", quote(f"/{repo}/noarch/{package}-{version}-0.tar.bz2"), data, {})]

    def download(self, client, repo, package, version):
        return client.repo("GET", quote(f"/{repo}/noarch/{package}-{version}-0.tar.bz2"))

    def versions(self, client, repo, package):
        return {r["version"] for r in conda_records(client, repo).values() if r["name"] == package}


class Terraform(Format):
    name = "terraform"
    packages = ("providers/acme/lib", "providers/a1/google-beta", "modules/acme/lib/aws", "modules/A/b_C-d/x")
    notices_new_bytes, is_migrated = False, False

    def file(self, package, version):
        last = "-".join(package.split("/")[2:])
        if package.startswith("modules/"):
            return f"{package}/{version}/{last}-{version}.tar.gz"
        return f"{package}/{version}/terraform-provider-{last}_{version}_linux_amd64.zip"

    def word(self, package):
        return package.split("/")[2]

    def requests(self, client, repo, package, version, content="x"):
        if package.startswith("modules/"):
            return [("PUT", f"/{repo}/{package}/{version}", module(content), {})]
        data = provider(package.split("/")[2], version, content)
        return [("PUT", f"/{repo}/{package}/{version}/linux_amd64", data, {})]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/v1/{package}/versions")

    def parse(self, body):
        found = json.loads(body)
        return {v["version"] for v in found.get("modules", [found])[0]["versions"]}

    def digests(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/v1/{package}/{version}/download/linux/amd64").body


class Hexpm(Format):
    name, reads_names = "hexpm", False
    packages = ("lib", "lib_2x", "l")
    versions_accepted = ("1.0.0-rc.1", "0.0.1-0")

    def file(self, package, version):
        return f"{package}/{version}/{package}-{version}.tar"

    def requests(self, client, repo, package, version, content="x"):
        return [("POST", f"/{repo}/api/publish", hex_package(package, version, content), {})]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/packages/{package}")

    def parse(self, body):
        return set(hex_releases(body))

    def download(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/tarballs/{package}-{version}.tar")


class Huggingface(Format):
    """A version is a commit on `main`, whose id has the version's bytes."""
    name = "huggingface"
    packages = ("acme/lib", "Some-One/a.b_C", "datasets/acme/tree")
    reads_uploads, reads_names = False, False
    orders_versions, tags_last_upload, merges_members = False, True, False
    has_manifest, notices_new_bytes, is_recognizable = False, False, False
    client_reads_index, is_migrated = False, False

    def spelled(self, version):
        return version.encode().ljust(20).hex()

    def file(self, package, version):
        return f"{package.lower()}/{self.spelled(version)}/model.bin"

    def archive(self, client, package, version):
        return f"{package} {version} x".encode()

    def requests(self, client, repo, package, version, content="x"):
        files = {"model.bin": f"{package} {version} {content}".encode()}
        body = commit_body(files, commitOid=self.spelled(version))
        return [("POST", f"{api_path(repo, package)}/commit/main", body, {})]

    def index(self, client, repo, package):
        return client.repo("GET", f"{api_path(repo, package.lower())}/commits/main")

    def parse(self, body):
        return {bytes.fromhex(commit["id"]).decode().strip() for commit in json.loads(body)}

    def download(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/{package}/resolve/{self.spelled(version)}/model.bin")

    def publish_sample(self, client, repo, sample):
        body = commit_body({"README.md": sample.data})
        return client.repo("POST", f"{api_path(repo, sample.package)}/commit/main", body)

    def digests(self, client, repo, package, version):
        return client.repo("GET", f"/{repo}/api/models/{package}/tree/{self.spelled(version)}").body


class Gradle(Maven):
    name = "gradle"


def drivers_below(base):
    for driver in base.__subclasses__():
        yield driver()
        yield from drivers_below(driver)


for file_name in sorted(os.listdir(os.path.dirname(__file__))):  # drivers with a file of their own
    if file_name.endswith("_driver.py"):
        importlib.import_module(file_name.removesuffix(".py"))

FORMATS = list(drivers_below(Format))
