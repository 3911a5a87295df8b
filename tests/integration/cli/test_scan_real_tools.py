# SPDX-License-Identifier: Apache-2.0
"""`pantera scan` with the real Trivy and Grype, and databases of a few records."""

import json
import os

import pytest

import scanner_databases
import scanners
from command_line import FAILED, Cli
from download_record import affected
from pantera import wait_until
from sboms import layer_of, push_layer_image

pytestmark = pytest.mark.long


def debian(release, **packages):
    """Each package is "VERSION" or "VERSION SOURCE"."""
    status = ""
    for name, text in packages.items():
        version, _, source = text.partition(" ")
        status += f"Package: {name}\nStatus: install ok installed\nArchitecture: amd64\nVersion: {version}\n"
        status += f"Source: {source or name}\n\n"
    return {
        "etc/os-release": f'ID=debian\nVERSION_ID="{release}"\n',
        "etc/debian_version": f"{release}.1\n",
        "var/lib/dpkg/status": status,
    }


def alpine(release, openssl):
    return {
        "etc/os-release": f"ID=alpine\nVERSION_ID={release}.1\n",
        "etc/alpine-release": f"{release}.1\n",
        "lib/apk/db/installed": f"P:libssl3\nV:{openssl}\nA:x86_64\no:openssl\n\n",
    }


JUPYTER = {
    "usr/lib/python3/site-packages/jupyter_server_proxy-4.1.0.dist-info/METADATA": "Metadata-Version: 2.1\n"
    "Name: jupyter_server_proxy\nVersion: 4.1.0\n"
}
VULNERABLE = JUPYTER | debian(
    13, libssl3="3.5.1-1 openssl", bsdutils="1:2.41-5 util-linux (2.41-5)", tar="1.35-1"
)
FIXES = {"jupyter-server-proxy": "4.1.1", "libssl3": "3.5.2-1", "bsdutils": "1:2.41-6", "tar": None}


class Scanner:
    """Scans the image web:1 of its own repository."""

    def __init__(self, bench, home, tool):
        self.admin, self.tool, self.repo = bench.admin, tool, bench.repository("docker")
        self.database = home / "database"
        self.write_database()
        self.cli = Cli(home, f"http://127.0.0.1:{bench.node.api_port}")
        self.cli.variables = scanners.OFFLINE | {
            "PANTERA_TOKEN": bench.admin.authorization.split()[1],
            "PANTERA_REPO_URL": f"http://127.0.0.1:{bench.node.port}",
            "TRIVY_CACHE_DIR": "database",  # relative, as in many pipelines
            "GRYPE_DB_CACHE_DIR": "database",
        }

    def write_database(self, age_days=0):
        getattr(scanner_databases, f"write_{self.tool}")(self.database, age_days)

    def scan(self, files, *options, **variables):
        """Returns the image as its page shows it."""
        layer = layer_of({path: text.encode() for path, text in (files | {"repo": self.repo}).items()})
        push_layer_image(self.admin, f"{self.repo}/web", layer, "1")
        program = scanners.install(self.tool)
        self.cli(
            "scan", f"{self.repo}/web:1", "--tool", self.tool, "--program", program, *options, env=variables
        )
        return self.admin.must("GET", f"/repositories/{self.repo}/packages/web?version=1")["versions"][0]


@pytest.fixture(name="scanner", params=["trivy", "grype"])
def scanner_fixture(request, bench, tmp_path):
    return Scanner(bench, tmp_path, request.param)


def fixes(image):
    return {finding["package"]: finding.get("fixed") for finding in image["findings"]}


def gaps(image):
    return " ".join(image["contents"]["unchecked"])


def images_with(admin, question):
    return [item["repository"] for item in affected(admin, question)["contained"]["items"]]


def test_fixes_are_found_under_both_names_and_with_epochs(bench, scanner):
    image = scanner.scan(VULNERABLE)
    assert (fixes(image), gaps(image)) == (FIXES, "")
    target = bench.repository("docker", advisories={"refuse_from": "high", "only_fixed": True})
    scanner.cli("package", "copy", scanner.repo, "web", "1", target, code=FAILED)
    assert "does not accept 3 findings" in scanner.cli.err


@pytest.mark.parametrize("gate", ["pull", "promotion"])
def test_the_command_in_a_rejection_checks_the_image(bench, tmp_path, gate):
    scanner, admin = Scanner(bench, tmp_path, "trivy"), bench.admin
    cli, repo = scanner.cli, scanner.repo
    folders = [os.path.dirname(scanners.install(tool)) for tool in ("syft", "trivy")]
    cli.variables["PATH"] = os.pathsep.join([*folders, os.environ["PATH"]])
    files = {path: text.encode() for path, text in (VULNERABLE | {"repo": repo}).items()}
    push_layer_image(admin, f"{repo}/web", layer_of(files), "1")
    target = bench.repository("docker", advisories={"refuse_from": "high", "refuse_unknown_contents": True})

    def rejection():
        if gate == "pull":
            answer = admin.repo("GET", f"/v2/{repo}/web/manifests/1")
        else:
            copy = {"to": target, "package": "web", "version": "1"}
            answer = admin.api("POST", f"/repositories/{repo}/copy", copy)
        assert answer.status == 403
        return answer.body.decode()

    if gate == "pull":
        rule = {"refuse_from": "high", "refuse_unscanned": True}
        admin.must("PATCH", f"/repositories/{repo}", {"repo": {"pulls": rule}})
        cli("scan", "--repo", repo)
        cli("scan", "--dry-run")
        assert f"count as unscanned until you run `pantera scan --tool trivy`: {repo}/web@" in cli.err
    _, command, _ = rejection().split("`")
    cli(*command.split()[1:])
    assert "VULNERABLE" in rejection()


def test_no_file_and_no_variable_shortens_a_report(scanner, tmp_path):
    ignored = json.dumps({"ignore": [{"vulnerability": "CVE-2099-1002"}], "exclude": ["/usr/**"]})
    files = {".trivyignore": "CVE-2099-1002\n", "trivy.yaml": "severity: [LOW]\n", "other": "CVE-2099-1003\n"}
    files |= dict.fromkeys([".grype.yaml", ".grype/config.yaml", ".config/grype/config.yaml"], ignored)
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    variables = {"TRIVY_IGNOREFILE": "other", "TRIVY_IGNORE_UNFIXED": "true", "TRIVY_SKIP_DIRS": "usr"}
    variables |= {"GRYPE_CONFIG": ".grype.yaml", "GRYPE_ONLY_FIXED": "true", "GRYPE_DISTRO": "debian:10"}
    assert fixes(scanner.scan(VULNERABLE, **variables)).keys() == FIXES.keys()


def test_the_database_can_be_named_in_the_settings_of_the_user(scanner, tmp_path):
    del scanner.cli.variables["TRIVY_CACHE_DIR"], scanner.cli.variables["GRYPE_DB_CACHE_DIR"]
    (tmp_path / "mirror.yaml").write_text("cache:\n  dir: database\nseverity: [LOW]\n")
    (tmp_path / ".grype.yaml").write_text("db:\n  cache-dir: database  # a copy\nonly-fixed: true\n")
    assert fixes(scanner.scan(VULNERABLE, TRIVY_CONFIG="mirror.yaml")) == FIXES
    assert "warning" not in scanner.cli.err


def test_a_cve_finds_an_image_whatever_id_the_scanner_used(scanner):
    scanner.scan(JUPYTER | debian(13, curl="8.14.1-1"))
    cves = ["CVE-2099-1001"]
    if scanner.tool == "grype":
        cves += ["GHSA-aaaa-bbbb-cccc", "DSA-9999-1", "CVE-2099-1005", "CVE-2099-1006"]
    wait_until("all are found", lambda: all(scanner.repo in images_with(scanner.admin, cve) for cve in cves))


def test_listed_conda_packages_are_not_checked(bench, tmp_path):
    package = json.dumps({"name": "xz", "version": "5.6.1", "build": "0", "license": "0BSD"})
    files = VULNERABLE | {"opt/conda/envs/app/conda-meta/xz-5.6.1-0.json": package}
    assert gaps(Scanner(bench, tmp_path, "trivy").scan(files)).endswith("source or scan: conda")


def test_a_clean_alpine_image_is_complete(scanner):
    assert fixes(scanner.scan(alpine("3.99", "3.5.1-r0"))) == {"libssl3": "3.5.2-r0"}
    image = scanner.scan(alpine("3.99", "3.5.2-r0"))
    assert (image.get("findings"), gaps(image)) == (None, "")


def test_a_distribution_past_its_end_of_life_is_not_checked(scanner):
    image = scanner.scan(JUPYTER | debian(10, tar="1.30-6"))
    assert fixes(image).keys() == {"tar", "jupyter-server-proxy"}
    assert "source or scan: deb " in gaps(image)
    assert "end of life" in gaps(image)


def test_an_old_database_checks_nothing(scanner):
    scanner.write_database(age_days=40)
    options, variables = [], {}
    if scanner.tool == "trivy":
        options, variables = ["--tool-arg=--cache-dir", "--tool-arg=database"], {"TRIVY_CACHE_DIR": "empty"}
    image = scanner.scan(VULNERABLE, *options, **variables)
    assert fixes(image) == FIXES
    assert all(words in gaps(image) for words in ("deb", "pypi", "more than 30 days"))


def test_the_temporary_folder_may_have_any_name(scanner, tmp_path):
    (tmp_path / "job@tmp:1,2").mkdir()
    assert fixes(scanner.scan(VULNERABLE, TMPDIR=str(tmp_path / "job@tmp:1,2"))) == FIXES
    assert list((tmp_path / "job@tmp:1,2").iterdir()) == []
