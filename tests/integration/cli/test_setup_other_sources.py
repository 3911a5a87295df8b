# SPDX-License-Identifier: Apache-2.0
"""`pantera setup` and `pantera convert` notice the sources that bypass Pantera."""

import pytest

from command_line import Cli

OLD = "https://me:secret@old.example/all"
MIRROR = "<settings><mirrors>\n{}\n</mirrors></settings>\n"
URL, CENTRAL = f"<url>{OLD}</url>", "<mirrorOf>central</mirrorOf>"
FILES = [  # the client, its format, its file, the text before the set-up, and whether that bypasses Pantera
    ("npm", "npm", ".npmrc", f"@corp:registry={OLD}\n", True),
    ("npm", "npm", ".npmrc", f"registry={OLD}\nproxy={OLD}\n; @corp:registry={OLD}\n", False),
    ("yarn", "npm", ".yarnrc.yml", f"npmScopes:\n  corp:\n    npmRegistryServer: {OLD}\n", True),
    ("pip", "pypi", ".config/pip/pip.conf", f"[global]\nextra-index-url =\n    {OLD}\n", True),
    ("pip", "pypi", ".config/pip/pip.conf", f"[install]\nindex-url = {OLD}\n", True),
    ("pip", "pypi", ".config/pip/pip.conf", f"[global]\nindex-url = {OLD}\nproxy = {OLD}\n", False),
    ("uv", "pypi", ".config/uv/uv.toml", f'[[index]]\nurl = "{OLD}"\n', True),
    ("mvn", "maven", ".m2/settings.xml", MIRROR.format(f"<mirror>{URL}\n<id>a</id>{CENTRAL}</mirror>"), True),
    ("mvn", "maven", ".m2/settings.xml", MIRROR.format(f"<mirror><id>a</id>{CENTRAL}\n{URL}</mirror>"), True),
    ("mvn", "maven", ".m2/settings.xml", MIRROR.format(f"<!-- <mirror>{CENTRAL}{URL}</mirror> -->"), False),
]


@pytest.fixture(name="cli")
def _cli(make_node, tmp_path):
    node = make_node({"single_port": True, "base_path": "/pantera"})
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.port}/pantera").login()
    cli.folder = tmp_path / "project"
    cli.folder.mkdir()
    for kind in ("npm", "pypi", "maven"):
        cli("repo", "create", kind, f"{kind}-proxy", "--remote", "http://127.0.0.1:1", "--no-test")
    return cli


def test_sources_that_remain_in_the_users_configuration_are_named(cli, tmp_path):
    for client, kind, name, text, bypasses in FILES:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        cli("setup", client, kind)
        assert (f"{name} also points to old.example." in cli.err) == bypasses, text
        assert cli.err.count("warning") == bypasses and "secret" not in cli.err
    cli("repo", "create", "own", "pypi")
    (tmp_path / ".config/pip/pip.conf").write_text(f"[global]\nindex-url = {OLD}\n")
    cli("setup", "pip", "own")
    assert "warning" not in cli.err


def proxy_create(cli, kind):
    cli("repo", "create", kind, f"{kind}-proxy", "--remote", "http://127.0.0.1:1", "--no-test")


def test_only_the_hosted_urls_of_a_pubspec_are_converted(cli):
    text = (
        "publish_to: https://old.example\ndependencies:\n"
        "  short:\n    hosted: URL # ours\n"
        "  long:\n    hosted:\n      name: long\n      url: 'URL'\n"
        "  reversed:\n    hosted:\n      url: URL\n      name: reversed\n"
        "  flow: {hosted: {name: flow, url: URL}, version: any}\n"
        "  noted:\n    hosted: # CI/CD\n      name: noted # team a/b\n      url:\n        URL\n"
        "  anchored:\n    hosted: &ours URL\n"
        "  fork:\n    git: # was hosted:\n      url: https://old.example/fork.git\n"
        "reports:\n  self_hosted: https://reports.example\n"
        "description: 'The manual is hosted: https://docs.example'\n"
    )
    proxy_create(cli, "pub")
    (cli.folder / "pubspec.yaml").write_text(text.replace("URL", OLD))
    cli("setup", "dart", "pub")
    assert "pubspec.yaml points to old.example." in cli.err
    cli("convert", "pub", "--from", OLD)
    assert (cli.folder / "pubspec.yaml").read_text() == text.replace("URL", f"{cli.url}/pub")


def test_a_collection_with_its_own_source_is_named(cli):
    proxy_create(cli, "galaxy")
    for more, bypasses in (f"    source: {OLD}\n", True), ("", False):
        (cli.folder / "requirements.yml").write_text(f"collections:\n  - name: public.base\n{more}")
        cli("setup", "ansible", "galaxy")
        assert ("requirements.yml points to old.example." in cli.err) == bypasses


def test_a_projects_r_profile_is_named_until_it_has_the_lines_of_setup(cli, tmp_path):
    profile = cli.folder / ".Rprofile"
    proxy_create(cli, "cran")
    profile.write_text('source("renv/activate.R")\n')
    cli("setup", "r", "cran")
    assert "replaces ~/.Rprofile" in cli.err
    profile.write_text((tmp_path / ".Rprofile").read_text() + profile.read_text())
    cli("setup", "r", "cran")
    assert "warning" not in cli.err


@pytest.mark.long
def test_a_neighbour_on_the_same_host_is_another_registry(cli):
    here, lock = cli.url, cli.folder / "yarn.lock"
    for neighbour in (here.replace("/pantera", "/nexus"), f"{here}-old"):
        lock.write_text(f'resolved "{neighbour}/npm/a/-/a-1.tgz"')
        cli("setup", "npm", "npm")
        assert "outside of /pantera" in cli.err
        cli("convert", "npm", "--from", neighbour)
        assert lock.read_text() == f'resolved "{here}/npm/a/-/a-1.tgz"'
        cli("setup", "npm", "npm")
        assert "warning" not in cli.err
