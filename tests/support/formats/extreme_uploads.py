# SPDX-License-Identifier: Apache-2.0
"""The free-form places of each format's uploads, in which values can nest or be long.

`upload(text)` returns a request that has the text in that place, for version 1.0.0 in the repository "r"."""

import base64
import hashlib
import json
from collections.abc import Callable
from typing import NamedTuple
from unittest import mock

from cargo_kit import crate, frames
from deb_kit import small_deb
from extremes import JSON_LEVELS, MARK, XML_LEVELS, YAML_LEVELS, elements, lists, objects
from format_examples import packed
from format_examples.apk import apk_upload
from format_examples.cargo import cargo_upload
from format_examples.conan import conan_upload
from format_examples.conda import conda_upload
from format_examples.cran import cran_upload
from format_examples.galaxy import galaxy_upload
from format_examples.gem import gem_upload
from format_examples.go import go_upload
from format_examples.helm import helm_upload
from format_examples.hexpm import hexpm_upload
from format_examples.npm import npm_upload
from format_examples.nuget import nuget_upload
from format_examples.pakx import pakx_upload
from format_examples.pub import pub_upload
from format_examples.pypi import pypi_upload
from format_examples.rpm import rpm_upload
from format_examples.terraform import terraform_upload
from huggingface_kit import commit_body
from npm_kit import document, tgz
from oci import OCI_MANIFEST
from pakx_kit import bundle
from php_kit import package as composer_package
from pypi_kit import form

VERSION = "1.0.0"
CONDA_LEVELS = 32
INDEX_TYPE = OCI_MANIFEST.replace("manifest", "index")
SUBJECT = {"mediaType": OCI_MANIFEST, "digest": "sha256:" + "ab" * 32, "size": 2}


class Spot(NamedTuple):
    name: str
    upload: Callable
    nest: Callable  # (levels): a nested value
    levels: int = 0  # the most that an upload can have; 0: it is accepted at any depth, or never
    long: Callable = lambda size: "x" * size


def quoted(size):
    return f'"{"x" * size}"'


def repeated(unit):
    return lambda levels: unit * levels


def marked(make):
    """For kits that write their JSON themselves: `make` puts MARK where the text belongs."""

    def upload(text):
        dumps = json.dumps
        with mock.patch("json.dumps", lambda *args, **kw: dumps(*args, **kw).replace(f'"{MARK}"', text)):
            return make()

    return upload


def in_json(name, wrappers, make):
    return Spot(name, marked(make), objects, JSON_LEVELS - wrappers, quoted)


def in_yaml(name, wrappers, upload):
    return Spot(name, upload, lists, YAML_LEVELS - wrappers)


def in_readme(upload):
    return Spot("readme", upload, lambda levels: "> - " * levels + "![*" * levels)


def in_range(upload):
    return Spot("dependency", upload, repeated("("))


def npm_publish(edit):
    body = document("lib", VERSION, tgz("lib", VERSION))
    edit(body)
    return "PUT", "/r/lib", json.dumps(body).encode(), {"Content-Type": "application/json"}


def npm_provenance(body):
    payload = base64.b64encode(b'{"predicateType": "https://slsa.example/provenance/v1"}').decode()
    text = json.dumps({"dsseEnvelope": {"payload": payload}, "x": MARK})
    body["_attachments"][f"lib-{VERSION}.sigstore"] = {"data": text, "length": len(text)}


def pypi_attested():
    data = packed({f"lib-{VERSION}/PKG-INFO": f"Metadata-Version: 2.1\nName: lib\nVersion: {VERSION}\n"})
    fields = {":action": "file_upload", "name": "lib", "version": VERSION, "filetype": "sdist"}
    fields |= {"sha256_digest": hashlib.sha256(data).hexdigest(), "attestations": json.dumps([{"x": MARK}])}
    return "POST", "/r/", *form(fields, data, f"lib-{VERSION}.tar.gz")


def referrer():
    index = {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": [], "subject": SUBJECT}
    body = json.dumps(index | {"annotations": {"x": MARK}}).encode()
    return "PUT", f"/v2/r/lib/manifests/{VERSION}", body, {"Content-Type": INDEX_TYPE}


def cargo_publish(**keys):
    return "PUT", "/r/api/v1/crates/new", frames("lib", VERSION, crate("lib", VERSION), **keys), {}


def hub_commit(files, **header):
    return "POST", "/r/api/models/acme/lib/commit/main", commit_body(files, **header), {}


def pom(text):
    coordinates = f"<groupId>org.example</groupId><artifactId>lib</artifactId><version>{VERSION}</version>"
    body = f"<project>{coordinates}<description>{text}</description></project>"
    return "PUT", f"/r/org/example/lib/{VERSION}/lib-{VERSION}.pom", body.encode(), {}


def skill(text):
    return pakx_upload(VERSION, bundle({"SKILL.md": f"---\nname: lib\ndescription: a\nx: {text}\n---\n"}))


def composer(**keys):
    return "PUT", "/r/lib.zip", composer_package("acme/lib", VERSION, **keys), {}


def deb(text):
    return "PUT", "/r/?suite=stable", small_deb("lib", VERSION, more=f"Depends: a{text}\n"), {}


SPOTS = {
    "apk": [in_range(lambda text: apk_upload(VERSION, f"depend = a{text}\n"))],
    "cargo": [
        in_json("metadata", 1, lambda: cargo_publish(badges=MARK)),
        in_json("features", 2, lambda: cargo_publish(features={"x": MARK}))._replace(levels=0),
        Spot("Cargo.toml", lambda text: cargo_upload(VERSION, f"x = {text}\n"), lists, long=quoted),
    ],
    "conan": [in_range(lambda text: conan_upload(VERSION, f"[requires]\na/{text}\n"))],
    "conda": [in_json("index.json", 1, lambda: conda_upload(VERSION, x=MARK))._replace(levels=CONDA_LEVELS)],
    "cran": [in_range(lambda text: cran_upload(VERSION, f"Imports: a{text}\n"))],
    "deb": [in_range(deb)],
    "docker": [in_json("annotation", 2, referrer)],
    "file": [Spot("path", lambda text: ("PUT", f"/r/{text}x", b"x", {}), repeated("a/"), 511)],
    "galaxy": [in_json("MANIFEST.json", 2, lambda: galaxy_upload(VERSION, x=MARK))],
    "gem": [in_yaml("metadata", 1, lambda text: gem_upload(VERSION, summary=f"a\nx: {text}"))],
    "go": [Spot("file name", lambda text: go_upload(VERSION, {f"{text[:60_000]}x.go": ""}), repeated("a/"))],
    "gradle": [Spot("POM", pom, elements)],
    "helm": [
        in_yaml("Chart.yaml", 1, lambda text: helm_upload(VERSION, f"x: {text}\n")),
        in_yaml(
            "import-values",
            4,
            lambda text: helm_upload(VERSION, f"dependencies:\n- name: a\n  import-values: [{text}]\n"),
        ),
    ],
    "hexpm": [
        Spot(
            "metadata.config",
            lambda text: hexpm_upload(VERSION, f'[]}}.\n{{<<"extra">>,{text}'),
            lists,
            31,
            lambda size: f"<<{quoted(size)}>>",
        )
    ],
    "huggingface": [
        in_json("commit", 2, lambda: hub_commit({"a": b"a"}, x=MARK)),
        Spot("card", lambda text: hub_commit({"README.md": f"---\nx: {text}\n---\n".encode()}), lists),
        Spot("path", lambda text: hub_commit({f"{text}x": b"a"}), repeated("a/")),
    ],
    "maven": [Spot("POM", pom, elements)],
    "npm": [
        in_json("version", 3, lambda: npm_publish(lambda body: body["versions"][VERSION].update(x=MARK))),
        in_json("document", 1, lambda: npm_publish(lambda body: body.update(repository=MARK))),
        in_json("package.json", 1, lambda: npm_upload(VERSION, x=MARK)),
        in_json("provenance", 1, lambda: npm_publish(npm_provenance)),
        in_readme(lambda text: npm_publish(lambda body: body.update(readme=text))),
    ],
    "nuget": [Spot("nuspec", lambda text: nuget_upload(VERSION, f"<x>{text}</x>"), elements, XML_LEVELS - 3)],
    "pakx": [Spot("SKILL.md", skill, lists)],
    "php": [in_json("composer.json", 1, lambda: composer(extra=MARK))],
    "pub": [in_yaml("pubspec.yaml", 1, marked(lambda: pub_upload(VERSION, x=MARK)))],
    "pypi": [
        in_json("attestations", 2, pypi_attested),
        in_range(lambda text: pypi_upload(VERSION, f"Requires-Dist: a; {text}\n")),
        in_readme(lambda text: pypi_upload(VERSION, f"Description-Content-Type: text/markdown\n\n{text}\n")),
    ],
    "rpm": [in_range(lambda text: rpm_upload(VERSION, [text.encode()]))],
    "terraform": [
        Spot("main.tf", lambda text: terraform_upload(VERSION, bundle({"main.tf": text})), repeated("a {"))
    ],
}
