# SPDX-License-Identifier: Apache-2.0
"""`pantera convert` replaces only the registries that a group serves, and fails if another one is left."""

import json
import re
import shlex
import subprocess

import pytest

from command_line import FAILED, USAGE, Cli
from pantera import PASSWORD

OLD = "https://old.example/private"
RENV = {"R": {"Repositories": [{"Name": "RSPM", "URL": "@ @"}, {"Name": "Internal", "URL": "@ @"}]}}
RENV["Packages"] = {"a": {"Repository": "@ @", "URL": "https://home.example"}}
NUGET = """<configuration><packageSources>
  <add key="old" value="@ @/index.json" />
</packageSources>
<packageSourceMapping><packageSource key="old" /></packageSourceMapping></configuration>"""
REWRITTEN = [  # the format, a file, and its text, in which @ @ stands for a registry's address
    ("npm", ".npmrc", "@corp:registry=@ @/\n"),
    ("npm", "package-lock.json", '{"resolved": "@ @/@s/a/-/a-1.tgz", "x": "@ @/b/-/b-1.tgz"}'),
    ("npm", "yarn.lock", '  resolution: "@s/a@npm:1::__archiveUrl=@ @%2F%40s%2Fa%2F-%2Fa-1.tgz"\n'),
    ("npm", "packages/[ui]/.yarnrc.yml", 'npmScopes:\n  corp:\n    npmRegistryServer: "@ @"\n'),
    ("pypi", "pyproject.toml", '[[tool.uv.index]]\nname = "a"\nurl = "@ @/simple"\n'),
    ("pypi", "Pipfile", '[[source]]\nurl = "@ @/simple/"\n'),
    ("gem", "Gemfile", "source '@ @' do\n  gem 'a'\nend\n"),
    ("gem", "Gemfile.lock", "GEM\n  remote: @ @/\n"),
    ("helm", "charts/app/Chart.yaml", "dependencies:\n- repository: @ @\n"),
    ("conda", "explicit.txt", "@EXPLICIT\n@ @/linux-64/a-1-0.conda\n"),
    ("nuget", "NuGet.config", NUGET),
    ("cran", "renv.lock", json.dumps(RENV, indent=2)),
    ("pub", "pkgs/member/pubspec.yaml", "dependencies:\n  a:\n    hosted: @ @\n"),
]
LEFT = [  # registries that no rule rewrites
    ("cargo", "Cargo.lock", 'source = "sparse+@ @/index/"'),
    ("cargo", ".cargo/config.toml", '[registries.a]\nindex = "sparse+@ @/"'),
    ("conda", "environment.yml", "channels: [@ @]"),
    ("cran", "renv.lock", '{"R": {"Repositories": [{"URL": "@ @", "Name": "Internal"}]}}'),
    ("galaxy", "requirements.yml", "collections:\n- name: a.b\n  source: @ @\n"),
    ("gem", "Gemfile.lock", "GEM\n  remote: HERE/\n  remote: @ @/\n"),
    ("helm", "Chart.yaml", "dependencies:\n- repository: oci://old.example/charts\n"),
    ("maven", "lib/build.gradle", "repositories {\n  maven { credentials { }\n url = '@ @' }\n}"),
    ("npm", "bunfig.toml", '[install.scopes]\ncorp = "@ @"\n'),
    ("npm", "package-lock.json", '{"resolved": "@ @/download/@s/a/1.0.0/ab12"}'),
    ("nuget", "src/app/app.csproj", "<RestoreSources>HERE/index.json;@ @</RestoreSources>"),
    ("php", "composer.json", '{"repositories": [{"url": "@ @", "only": ["a/*"], "type": "composer"}]}'),
    ("php", "composer.lock", '{"dist": {"url": "@ @/a.zip", "type": "zip"}}'),
    ("pub", "pubspec.lock", 'packages:\n  a:\n    description:\n      url: "@ @"\n    source: hosted\n'),
    ("pypi", "requirements.txt", "--extra-index-url \\\n  @ @\n"),
    ("pypi", "pyproject.toml", '[tool.uv]\nextra-index-url = [\n  "HERE/simple",\n  "@ @",\n]'),
    ("pypi", "uv.lock", 'source = { registry = "HERE/simple" }\nwheels = [{ url = "@ @/a.whl" }]'),
    ("pypi", "poetry.lock", '[[package]]\n[package.source]\ntype = "legacy"\nurl = "@ @"'),
]
DIRECT = [  # Git and URL dependencies
    ("cargo", "Cargo.lock", 'source = "git+@ @#ab"\nsource = "registry+https://github.com/rust-lang/index"'),
    ("cargo", "Cargo.toml", 'homepage = "https://home.example"\na = { git = "@ @" }'),
    ("cran", "renv.lock", '{"RemoteHost": "old.example", "URL": "https://home.example"}'),
    ("galaxy", "requirements.yml", "collections:\n- name: a.b\n  source: @ @\n  type: git\n"),
    ("gem", "Gemfile", "gem 'a', git: '@ @' # source https://home.example\n"),
    ("gem", "Gemfile.lock", "GIT\n  remote: git@old.example:a/b.git\n"),
    ("npm", "package.json", '{"homepage": "https://home.example", "dependencies": {"a": "@ @/a.tgz"}}'),
    ("npm", "package-lock.json", '{"resolved": "@ @/-/archive/a.tgz", "funding": "https://home.example"}'),
    ("npm", "yarn.lock", '  resolved "git+ssh://git@old.example/a.git#ab"'),
    ("php", "composer.lock", '{"dist": {"type": "zip", "url": "@ @/zipball/ab"}}'),
    ("pub", "pubspec.lock", 'a:\n  description:\n    url: "@ @"\n  source: git\n'),
    ("pypi", "requirements.txt", "a @ git+@ @  # https://home.example\n"),
    ("pypi", "uv.lock", 'source = { url = "@ @/a.whl" }\nwheels = [{ url = "@ @/a.whl" }]'),
]
POM = f"""<project><url>https://home.example</url>
<distributionManagement><repository><url>https://releases.example</url></repository></distributionManagement>
<repositories><repository><releases></releases><url>{OLD}</url></repository></repositories>
<scm><url>https://git.example</url></scm></project>"""
GRADLE = 'repositories { maven { url "$corp" } }\npublishing { repositories { maven { url "$ours" } } }'
VARIABLE = "takes a registry from the variable {}, which cannot be checked"
UNCERTAIN = [  # with the warning
    ("maven", "pom.xml", POM, "points to old.example. After `pantera setup`"),
    ("maven", "lib/pom.xml", POM.replace(OLD, "${corp.url}"), VARIABLE.format("corp.url")),
    ("maven", "build.gradle", GRADLE, VARIABLE.format("corp")),
    ("npm", ".npmrc", "@corp:registry=${CORP}\n//a.example/:_authToken=${TOKEN}", VARIABLE.format("CORP")),
    ("pypi", "requirements.txt", "--extra-index-url ${CORP}", VARIABLE.format("CORP")),
]


def ids(rows):
    return [row[1] for row in rows]


@pytest.fixture(name="cli")
def _cli(bench, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()
    cli.folder = tmp_path / "app"
    cli.folder.mkdir()
    return cli


def write(cli, name, text):
    path = cli.folder / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


@pytest.mark.parametrize("kind, name, text", REWRITTEN, ids=ids(REWRITTEN))
def test_a_registry_is_replaced_only_if_the_group_has_its_packages(bench, cli, kind, name, text):
    group = bench.repository(f"{kind}-group", members=[bench.proxy(kind, "/public")])
    neighbour = f"{bench.up.url}/public/private"
    path = write(cli, name, text.replace("@ @", neighbour))
    cli("convert", group, "--from", OLD, code=FAILED)
    assert path.read_text() == text.replace("@ @", neighbour)
    command = shlex.split(re.search("`pantera (.*)`", cli.err)[1])
    assert command[2:5] == ["--from", OLD, "--from"] and command[5].startswith(neighbour)
    assert cli.json(*command)["converted"] == [name]
    converted = path.read_text()
    assert bench.up.url not in converted
    path.write_text(text.replace("@ @", f"{bench.up.url}/public"))
    cli("convert", group)
    assert path.read_text() == converted


@pytest.mark.parametrize("kind, name, text", LEFT, ids=ids(LEFT))
def test_another_registry_is_an_error(bench, cli, kind, name, text):
    proxy = bench.proxy(kind)
    text = text.replace("HERE", f"http://{bench.host}/{proxy}")
    write(cli, name, text.replace("@ @", "https://ann:secret@old.example/a"))
    cli("convert", proxy, code=FAILED)
    assert re.search(f"{name} .*points to old.example", cli.err) and "secret" not in cli.err
    write(cli, name, text.replace("@ @", f"http://{bench.host}/{proxy}").replace("old.example", bench.host))
    cli("convert", proxy)
    assert not cli.err


@pytest.mark.parametrize("kind, name, text", DIRECT, ids=ids(DIRECT))
def test_a_git_or_url_dependency_is_a_warning(bench, cli, kind, name, text):
    write(cli, name, text.replace("@ @", OLD))
    cli("convert", bench.proxy(kind))
    warning = f"{name} has Git or URL dependencies on old.example, which bypass Pantera."
    assert cli.err == f"pantera: warning: {warning}\n"


def two_proxies(bench, kind, has_mirror=False, **keys):
    """A group, and its second proxy, which is of the mock's /private. A mirror is private too."""
    members = [bench.proxy(kind, "/public", private=has_mirror), bench.proxy(kind, "/private", **keys)]
    return bench.repository(f"{kind}-group", members=members), members[1]


def advice_follow(cli):
    cli(*shlex.split(re.search("`pantera (repo edit .*)`", cli.err)[1]))


@pytest.mark.parametrize("kind, name, text", REWRITTEN, ids=ids(REWRITTEN))
def test_a_registry_stays_while_another_proxy_could_supply_its_packages(bench, cli, kind, name, text):
    group, _ = two_proxies(bench, kind)
    text = text.replace("@ @", f"{bench.up.url}/private")
    path = write(cli, name, text)
    cli("convert", group, code=FAILED)
    assert path.read_text() == text and "--set private=true" in cli.err and "does not proxy" not in cli.err
    advice_follow(cli)
    assert cli.json("convert", group)["converted"] == [name]


@pytest.mark.parametrize("name", [".npmrc", "package-lock.json"])
@pytest.mark.parametrize(
    "has_mirror, keys", [(False, {"only_upstream": ["@corp/*"]}), (False, {}), (True, {"private": True})]
)
def test_the_advice_keeps_a_stranger_out_of_the_scope(bench, cli, name, has_mirror, keys):
    group, proxy = two_proxies(bench, "npm", has_mirror, **keys)
    for folder, version in ("private", "1.0.0"), ("public", "1.9.0"):
        dist = {"tarball": f"{bench.up.url}/{folder}/@team/ui/-/ui-{version}.tgz", "shasum": "0" * 40}
        release = {"name": "@team/ui", "version": version, "dist": dist}
        page = {"name": "@team/ui", "versions": {version: release}}
        for spelling in "@team/ui", "@team%2fui", "@team%2Fui":
            bench.offer(f"{folder}/{spelling}", page)
    texts = {".npmrc": "@team:registry={}/", "package-lock.json": '"resolved": "{}/@team/ui/-/ui-1.0.0.tgz"'}
    write(cli, name, texts[name].format(f"{bench.up.url}/private"))
    cli("convert", group, code=FAILED)
    advice_follow(cli)
    assert cli.json("convert", group)["converted"] == [name]
    assert list(json.loads(bench.admin.repo("GET", f"/{group}/@team%2fui").body)["versions"]) == ["1.0.0"]
    limit = bench.admin.must("GET", f"/repositories/{proxy}")["repo"].get("only_upstream", [])
    assert limit[:-1] == keys.get("only_upstream", [])


@pytest.mark.parametrize("denied", ["@team/*", "@team/ui"])
def test_a_scope_stays_if_its_proxy_denies_a_part_of_it(bench, cli, denied):
    group, _ = two_proxies(bench, "npm", private=True, deny_upstream=[denied])
    write(cli, ".npmrc", f"@team:registry={bench.up.url}/private\n")
    cli("convert", group, code=FAILED)
    assert "Remove @team/* from the deny_upstream" in cli.err


def test_a_limit_that_cannot_be_checked_needs_a_confirmation(bench, cli):
    group, _ = two_proxies(bench, "gem", only_upstream=["corp-*"])
    write(cli, "Gemfile", f"source '{bench.up.url}/private' do\n  gem 'a'\nend\n")
    cli("convert", group, code=FAILED)
    assert cli.json(*shlex.split(re.search("`pantera (.*)`", cli.err)[1]))["converted"] == ["Gemfile"]


def test_the_advice_shows_only_what_the_caller_may_see(bench, cli):
    group, proxy = two_proxies(bench, "npm", only_upstream=["@secret/*"])
    write(cli, ".npmrc", f"@team:registry={bench.up.url}/private\n")
    for readable in [group], [group, proxy]:
        user = f"reader-of-{readable[-1]}"
        bench.admin.must("PUT", f"/roles/{user}", {"permissions": {name: ["read"] for name in readable}})
        bench.admin.must("PUT", f"/users/{user}", {"pass": PASSWORD, "roles": [user]})
        cli.login(user)("convert", group, code=FAILED)
        assert "Ask an administrator" in cli.err and "@secret" not in cli.err
        assert (f"'{proxy}'" in cli.err) == (proxy in readable)


@pytest.mark.parametrize("kind, name, text, warning", UNCERTAIN, ids=ids(UNCERTAIN))
def test_a_source_that_may_lead_elsewhere_is_a_warning(bench, cli, kind, name, text, warning):
    write(cli, name, text)
    said = cli("convert", bench.proxy(kind))
    assert f"warning: {name} {warning}" in cli.err and "need to be converted" not in said + cli.err
    assert cli.err.count("warning") == 1


def test_yarns_default_registry_is_replaced_without_yarn(bench, cli):
    path = write(cli, "yarn.lock", '  resolved "https://registry.yarnpkg.com/a/-/a-1.tgz#ab"\n')
    group, _ = bench.group("npm")
    cli("convert", group, env={"PATH": "/nonexistent"})
    assert path.read_text() == f'  resolved "http://{bench.host}/{group}/a/-/a-1.tgz#ab"\n'


def test_gradle_may_publish_elsewhere(bench, cli):
    write(cli, "build.gradle", f"publishing {{\n repositories {{ maven {{ url = '{OLD}' }} }}\n}}\n")
    cli("convert", bench.proxy("maven"))


def test_the_public_registry_is_replaced_but_not_a_configured_one(bench, cli, tmp_path):
    """npm only prints its built-in address, and nothing connects to it."""
    ask = "env -i PATH=$PATH npm config get registry --userconfig=/dev/null --globalconfig=/dev/null/none"
    public = subprocess.run(["sh", "-c", ask], cwd="/", capture_output=True, text=True, check=True).stdout
    group, hosted = bench.group("npm")
    (tmp_path / ".npmrc").write_text(f"registry={OLD}/\n")
    cli.variables["NPM_CONFIG_REGISTRY"] = f"{OLD}/"
    path = write(cli, ".npmrc", f"registry={public}@corp:registry={OLD}/\n")
    cli("convert", group, code=FAILED)
    assert path.read_text().startswith(f"registry={public}") and cli.err.count("--from") == 1
    path.write_text(f"registry={public}")
    cli("convert", bench.repository("npm-group", members=[hosted]), code=FAILED)
    cli("convert", group)
    assert path.read_text() == f"registry=http://{bench.host}/{group}/\n"


def test_a_repository_outside_of_the_group_keeps_its_scope(bench, cli):
    (group, member), other = bench.group("npm"), bench.repository("npm")
    text = "registry={}/\n@a:registry=HERE/{}/\n@b:registry=HERE/{}/\n"
    text = text.replace("HERE", f"http://{bench.host}")
    path = write(cli, ".npmrc", text.format(bench.up.url, member, other))
    cli("convert", group)
    assert path.read_text() == text.format(f"http://{bench.host}/{group}", group, other)


def test_a_local_nuget_source_and_its_mapping_stay(bench, cli):
    text = NUGET.replace("@ @", bench.up.url).replace("  <add", '<add key="local" value="./packages" /><add')
    path = write(cli, "nuget.config", text)
    cli("convert", bench.proxy("nuget"), code=FAILED)
    assert path.read_text() == text


def test_no_copy_is_left_in_the_project_and_foreign_folders_are_skipped(bench, cli):
    text, proxy = f"registry={bench.up.url}\n", bench.proxy("npm")
    for name in (".npmrc", "node_modules/a/.npmrc", "module/.npmrc", "module/.git"):
        write(cli, name, text)
    before = set(cli.folder.rglob("*"))
    assert cli.json("convert", proxy)["converted"] == [".npmrc"]
    assert set(cli.folder.rglob("*")) == before
    (copy,) = cli.folder.parent.glob(".config/pantera/backups/**/app/.npmrc.pantera-1.bak")
    assert copy.read_text() == text and copy.stat().st_mode & 0o777 == 0o600
    assert (cli.folder.parent / ".config/pantera/backups/.gitignore").read_text() == "*\n"
    cli("convert", proxy, "--from", "old.example", code=USAGE)


def test_the_response_does_not_show_the_remotes(bench):
    setup = bench.admin.must("GET", f"/repositories/{bench.proxy('npm', '/secret-path')}/setup")
    assert setup["sources"]["digests"] and "secret-path" not in json.dumps(setup)
