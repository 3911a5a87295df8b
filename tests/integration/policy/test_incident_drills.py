# SPDX-License-Identifier: Apache-2.0
"""Three incidents with harmless stand-ins and the real syft, handled with the commands of the manual."""

import io
import json
import pathlib
import zipfile

import pytest

from command_line import Cli
from images import INDEX, pushed
from npm_kit import api_token, publish, put_npm
from oci import make_proxy, make_repo
from osv_feeds import CRITICAL, osv_record, osv_zip
from pantera import PASSWORD, USER, Client, wait_until
from sboms import cyclonedx, layer_of, npm_layer, push_layer_image
from scanners import syft_fixture

__all__ = ["syft_fixture"]
pytestmark = [pytest.mark.long, pytest.mark.parametrize("news", ["first", "last"])]


class Company:
    """Builds use the first node, the scanner the second, and the person on call the third."""

    def __init__(self, cluster, folder, syft):
        self.nodes, self.syft = cluster.nodes, syft
        self.admin = self.nodes[0].admin()
        make_repo(self.admin, "images")
        self.cli = Cli(folder / "on-call", f"http://127.0.0.1:{self.nodes[2].api_port}").login()
        self.cli("role", "put", "scanners", "api_scan_permissions=write", "*=read")
        self.cli("service", "put", "scanner", "--role", "scanners")
        self.scanner = Cli(folder / "scanner", f"http://127.0.0.1:{self.nodes[1].api_port}")
        self.scanner.variables = {
            "PANTERA_TOKEN": self.cli("service", "token", "scanner").strip(),
            "PANTERA_REPO_URL": f"http://127.0.0.1:{self.nodes[1].port}",
        }

    def client(self, label):
        return Client(self.nodes[0], token=api_token(self.admin, label))

    def pull(self, label, name, tag, platform=None):
        client = self.client(label)
        manifest = client.get(f"/v2/{name}/manifests/{tag}").json()
        if platform:
            manifest = client.get(f"/v2/{name}/manifests/{platform['digest']}").json()
        for blob in manifest["config"], *manifest["layers"]:
            client.get(f"/v2/{name}/blobs/{blob['digest']}")

    def scan(self, *image):
        self.scanner("scan", "--program", self.syft, *image)

    def advise(self, source, *records):
        pathlib.Path(self.cli.folder, "all.zip").write_bytes(osv_zip(records))
        self.cli("advisory", "import", "all.zip", "--source", source)

    def expect(self, question, verdict, gaps, **lists):
        """Waits for exactly these gaps, packages and tokens. Returns the printed answer."""
        wanted = {name: [] for name in ("stored", "downloads", "contained", "pulls", "unknown")} | lists
        seen = {}

        def is_answered():
            answer = self.cli.json("affected", *question)
            for name in wanted:
                seen[name] = sorted({i.get("token_label") or i["package"] for i in answer[name]["items"]})
            seen["gaps"] = {gap["kind"] for gap in answer["unchecked"]} - {"period"}
            return seen == wanted | {"gaps": set(gaps)}

        try:
            wait_until("the answer", is_answered, pause=0.3)
        finally:
            print(seen, printed := self.cli("affected", *question))
        assert printed.startswith(verdict)
        assert printed.count("\nNot checked: ") == len(gaps) + 1  # the period of the record is always named
        assert "downloads before " + printed.split("is complete from ")[1].split()[0] in printed
        if "--from" in question:  # the answer to a list has only hits
            lists.pop("unknown", None)
        assert all(name in printed for names in lists.values() for name in names)
        return printed

    def expect_matches(self, *names):
        def matched():
            return {match["name"] for match in self.cli.json("advisory", "matches")}

        wait_until(f"matches of {names}", lambda: matched() == set(names), pause=0.3)

    def findings(self, *version):
        return " ".join(self.cli("package", "show", *version).split())


@pytest.fixture(name="company")
def company_fixture(make_cluster, tmp_path, syft):
    return Company(make_cluster(), tmp_path, syft)


def jar(name, version, bundled=None):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr("META-INF/MANIFEST.MF", "Manifest-Version: 1.0\n")
        properties = f"groupId=org.example\nartifactId={name}\nversion={version}\n"
        archive.writestr(f"META-INF/maven/org.example/{name}/pom.properties", properties)
        if bundled:
            archive.writestr(f"BOOT-INF/lib/logger-{bundled}.jar", jar("logger", bundled))
    return data.getvalue()


def test_a_library_in_a_fat_jar_on_one_platform(company, news):
    admin, question = company.admin, ["CVE-2099-1"]
    events = "introduced 2.0, fixed 2.15.0"
    record = osv_record(
        "GHSA-log", "org.example:logger", events, "Maven", aliases=question, severity=CRITICAL
    )
    if news == "first":
        company.advise("OSV, Maven", record)
    amd, arm = (
        push_layer_image(admin, "images/shop", layer_of({"shop.jar": jar("shop", "1", logger)}), None, cpu)[0]
        for cpu, logger in (("amd64", "2.17.1"), ("arm64", "2.14.1"))
    )
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [amd, arm]})
    pushed(admin, "images/shop", index.encode(), "1", INDEX)
    company.pull("intel", "images/shop", "1", amd)
    company.pull("graviton", "images/shop", "1", arm)
    library = ["pkg:maven/org.example/logger@2.14.1"]
    company.expect(library, "None found, but", ["names", "images"], unknown=["shop"])
    company.scan(f"images/shop@{amd['digest']}")
    assert "linux/arm64" in company.expect(
        library, "None found, but", ["versions", "platforms"], unknown=["shop"]
    )

    push_layer_image(admin, "images/front", npm_layer({"harmless": "1.0.0"}), "1")
    company.scan("images/front:1")
    company.scan()
    if news == "last":
        assert "0, incomplete" in company.findings("images", "shop", "1") and "maven" in company.cli.err
        company.advise("OSV, Maven", record)
    hits = {"contained": ["shop"], "pulls": ["graviton"]}
    assert "source or scan: npm\n" in company.expect(question, "Affected.", ["ecosystems"], **hits)
    company.advise("OSV, npm", osv_record("GHSA-other", "other"))
    printed = company.expect(question, "Affected.", [], **hits)
    assert "linux/arm64" in printed and "linux/amd64" not in printed
    assert "critical maven org.example:logger 2.14.1 2.15.0" in company.findings("images", "shop", "1")
    company.expect_matches("shop")

    company.cli("repo", "create", "jars", "maven")
    admin.put("/jars/org/example/shop/1/shop-1.jar", jar("shop", "1", "2.14.1"))
    assert "without an SBOM in jars (1)" in company.expect(question, "Affected.", ["archives"], **hits)


def debian(version):
    status = "Package: liblzma5\nStatus: install ok installed\nArchitecture: amd64\nSource: xz-utils\n"
    return layer_of(
        {
            "etc/os-release": b'ID=debian\nVERSION_ID="13"\n',
            "var/lib/dpkg/status": f"{status}Version: {version}\n\n".encode(),
        }
    )


def test_a_package_of_a_distribution_in_a_proxied_image(company, make_node, news):
    """Records of distributions are not kept, so the news is a block, and later a scanner's report."""
    hub, question = make_node(), ["deb:xz-utils", "--versions", ">=5.6.0 <5.6.2"]
    block = "block", "add", *question, "--reason", "backdoor"
    if news == "first":
        company.cli(*block)
    make_repo(hub.admin(), "library")
    make_proxy(
        company.admin, "hub", f"http://127.0.0.1:{hub.port}", remote={"username": USER, "password": PASSWORD}
    )
    push_layer_image(hub.admin(), "library/stable", debian("5.4.1-1"), "1")
    bad, _ = push_layer_image(hub.admin(), "library/testing", debian("5.6.0-0.2"), "1")
    company.pull("careful", "hub/library/stable", "1")
    company.pull("daring", "hub/library/testing", "1")
    company.scan("hub/library/stable:1")
    company.expect(question, "None found, but", ["versions", "images"], unknown=["library/testing"])
    company.scan()
    if news == "last":
        company.cli(*block)
    hits = {"contained": ["library/testing"], "pulls": ["daring"]}
    company.expect(question, "Affected.", [], **hits)
    company.expect_matches("library/testing")
    assert "critical deb xz-utils 5.6.0-0.2" in company.findings("hub", "library/testing", "1")
    assert "0, incomplete" in company.findings("hub", "library/stable", "1") and "deb" in company.cli.err

    report = cyclonedx("pkg:deb/debian/liblzma5@5.6.0-0.2")
    report["components"][0]["bom-ref"] = "lzma"
    report["vulnerabilities"] = [{"id": "CVE-2099-2", "affects": [{"ref": "lzma"}]}]
    company.admin.must("PUT", f"/scans/{bad['digest']}", report)
    assert "source or scan: deb\n" in company.expect(
        ["CVE-2099-2"], "Affected.", ["ecosystems", "scans"], **hits
    )


def test_a_list_of_500_npm_versions(company, make_node, news):
    public, admin, question = make_node(), company.admin, ["--from", "worm.txt", "--format", "npm"]
    pathlib.Path(company.cli.folder, "worm.txt").write_text(
        "".join(f"worm-{n}@1.0.1\n" for n in range(500)), "utf-8"
    )
    block = "block", "add", *question, "--reason", "worm"
    put_npm(public.admin())
    remote = {"url": f"http://127.0.0.1:{public.port}/npm", "username": USER, "password": PASSWORD}
    put_npm(admin, "mirror", type="npm-proxy", remotes=[remote])
    for label, version in ("careful", "1.0.0"), ("daring", "1.0.1"):
        assert publish(public.admin(), "worm-7", version).status == 201
        company.client(label).get(f"/mirror/worm-7/-/worm-7-{version}.tgz")
    if news == "first":
        company.cli(*block)
    for name, version in ("pinned", "1.0.0"), ("updated", "1.0.1"):
        push_layer_image(admin, f"images/{name}", npm_layer({"worm-499": version}), "1")
        company.pull(f"{name}-pod", f"images/{name}", "1")
    company.scan("images/pinned:1")
    hits, gaps = {"stored": ["worm-7"], "downloads": ["daring"]}, ["names", "archives"]
    company.expect(question, "Affected.", [*gaps, "images"], unknown=["updated"], **hits)
    company.scan()
    if news == "last":
        company.cli(*block)
    printed = company.expect(
        question, "Affected.", gaps, contained=["updated"], pulls=["updated-pod"], **hits
    )
    assert "498 names never seen" in printed and "worm-250" not in printed
    company.expect_matches("worm-7", "updated")
    assert "critical npm worm-499 1.0.1" in company.findings("images", "updated", "1")
    for node in company.nodes:
        assert node.admin().repo("GET", "/mirror/worm-7/-/worm-7-1.0.1.tgz").status == 403
        node.admin().get("/mirror/worm-7/-/worm-7-1.0.0.tgz")
