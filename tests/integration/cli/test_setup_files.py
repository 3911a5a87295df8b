# SPDX-License-Identifier: Apache-2.0
"""What `pantera setup` does to files that people already have, and which token it puts into them."""

import configparser
import datetime
import itertools
import json
import netrc
import re
import stat
import tomllib
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

from client_habits import link
from pantera import PASSWORD, ROOT, USER, Client, Node
from tools import script
from workstation import Workstation

FORMATS = {"cargo": "cargo", "pip": "pypi", "npm": "npm", "yarn": "npm", "mvn": "maven", "dotnet": "nuget"}
FORMATS |= {
    "docker": "docker",
    "curl": "file",
    "go": "go",
    "gem": "gem",
    "composer": "php",
    "gradle": "maven",
    "conan": "conan",
    "micromamba": "conda",
}


@pytest.fixture(name="admin", scope="module")
def _admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    admin = node.admin()
    for kind in set(FORMATS.values()):
        hosted, group = (
            {"type": kind, "storage": "default"},
            {"type": f"{kind}-group", "members": [f"{kind}-own"]},
        )
        admin.must("PUT", f"/repositories/{kind}-own", {"repo": hosted})
        admin.must("PUT", f"/repositories/{kind}-all", {"repo": group})
    admin.url = f"http://127.0.0.1:{node.port}"
    admin.session = admin.must("POST", "/auth/token", {"name": USER, "pass": PASSWORD})["token"]
    yield admin
    node.stop()


@pytest.fixture(name="w")
def _w(admin, tmp_path):
    variables = {"PANTERA_URL": f"http://127.0.0.1:{admin.node.api_port}", "PANTERA_TOKEN": admin.session}
    return Workstation(tmp_path, variables)


def tokens(admin):
    return admin.must("GET", "/auth/tokens")["tokens"]


def ini(text):
    parser = configparser.RawConfigParser()
    parser.read_string(text)
    return {key: value.split() for key, value in parser["global"].items()}


def xml_values(text, path):
    return [element.get("key") or element.text for element in ElementTree.fromstring(text).iterfind(path)]


CARGO = """# mine
[registry] # comment
global-credential-providers = [
  "cargo:libsecret", # [not.a.table]
]
[ source . "crates-io" ]
'replace-with' = "old"
[alias]
long = '''
[registries.cargo-all]
index = "text"
'''
"""
MAVEN = """<?xml version="1.0"?>
<settings xmlns="urn:settings">
  <!-- mine <mirrors><mirror><id>maven-all</id></mirror></mirrors> -->
  <servers/>
  <mirrors>
    <mirror><id>old</id><name><![CDATA[</mirrors>]]></name><mirrorOf>*</mirrorOf></mirror>
  </mirrors>
</settings>
"""
NUGET = """<configuration><!-- mine -->
<packageSources><clear /><add value="a>b" key='old' /></packageSources></configuration>
"""
# client: its file, the old text, what an independent parser reads in the new text, and the right result
EDITS = {
    "cargo": (
        "~/.cargo/config.toml",
        CARGO,
        lambda text: tomllib.loads(text) | {"registries": list(tomllib.loads(text)["registries"])},
        tomllib.loads(CARGO)
        | {"source": {"crates-io": {"replace-with": "cargo-all"}}, "registries": ["cargo-all"]},
    ),
    "pip": (
        "~/.config/pip/pip.conf",
        "[global]\n  Index_URL: old\n  trusted-host =\n    a.example\n"
        "# mine\n    b.example\n  timeout = 9\n[x]\n",
        ini,
        {
            "index-url": ["URL/pypi-all/simple/"],
            "trusted-host": ["a.example", "b.example", "HOST"],
            "timeout": ["9"],
        },
    ),
    "npm": (
        "~/.npmrc",
        "; mine\nregistry = old\n@x:registry=other\nsave-exact\n",
        lambda text: [line.split("=eyJ")[0] for line in text.splitlines() if "save" not in line],
        ["; mine", "registry=URL/npm-all/", "@x:registry=other", "//HOST/npm-all/:_authToken"],
    ),
    "yarn": (
        "~/.yarnrc.yml",
        "---\nnpmRegistries:\n    # mine\n    'https://x':\n        npmAuthToken: t\n"
        "unsafeHttpWhitelist:\n- a\n",
        lambda text: [list(yaml.safe_load(text)[key]) for key in ("npmRegistries", "unsafeHttpWhitelist")],
        [["https://x", "URL/npm-all"], ["127.0.0.1", "a"]],
    ),
    "gem": (
        "~/.gemrc",
        ":sources: # mine\n  - https://x/\ngem: --no-document\n",
        lambda text: [source.split("@")[-1] for source in yaml.safe_load(text)[":sources"]],
        ["HOST/gem-all/", "https://x/"],
    ),
    "mvn": (
        "~/.m2/settings.xml",
        MAVEN,
        lambda text: xml_values(text, "{*}*/{*}*/{*}id") + xml_values(text, ".//{*}activeProfile"),
        ["maven-all", "maven-all", "old", "pantera-maven-all", "pantera-maven-all"],
    ),
    "dotnet": (
        "~/.nuget/NuGet/NuGet.Config",
        NUGET,
        lambda text: xml_values(text, "packageSources/*") + xml_values(text, "*/nuget-all/add"),
        [None, "old", "nuget-all", "Username", "ClearTextPassword"],
    ),
    "docker": (
        "~/.docker/config.json",
        '{"auths": {"mine": {}},\n"credsStore": "desktop"}\n',
        lambda text: json.loads(text) | {"auths": list(json.loads(text)["auths"])},
        {"auths": ["mine", "HOST"], "credsStore": "desktop", "credHelpers": {"HOST": ""}},
    ),
    "curl": (
        "~/.netrc",
        '# mine\nmachine a\n  login machine\n  password "x default"\ndefault login b password c\n',
        lambda text: [line.split(" password eyJ")[0] for line in text.splitlines()[3:]],
        ['  password "x default"', "machine 127.0.0.1 login __token__", "default login b password c"],
    ),
}
SAVED = {
    "plain": lambda text: text.encode(),
    "windows": lambda text: b"\xef\xbb\xbf" + text.replace("\n", "\r\n").encode(),
    "unended": lambda text: text.rstrip().encode(),
}


@pytest.mark.parametrize("saved", SAVED)
@pytest.mark.parametrize("client", EDITS)
def test_only_our_entries_change_and_a_second_run_renews_them(admin, w, client, saved):
    name, old, read, expected = EDITS[client]
    path = w.write(name, SAVED[saved](old))
    for _ in range(2):
        w.run(f"pantera setup {client} {FORMATS[client]}-all")
    data = path.read_bytes()
    text = data.decode("utf-8-sig").replace("\r\n", "\n")
    found = json.dumps(read(text)).replace(admin.url, "URL").replace(admin.url.split("//")[1], "HOST")
    assert json.loads(found) == expected and "mine" in text
    assert (
        data.startswith(b"\xef\xbb\xbf") == (data.count(b"\r\n") == data.count(b"\n")) == (saved == "windows")
    )
    copy = w.path(f"{name}.pantera-1.bak")
    assert copy.read_bytes() == SAVED[saved](old) and stat.S_IMODE(copy.stat().st_mode) == 0o600
    if "eyJ" in text:
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        assert data != w.path(f"{name}.pantera-2.bak").read_bytes()  # it has the first token


def test_our_item_in_a_json_list_is_renewed_and_the_others_stay(w):
    link(w, script("python-clients", "conan") + "/conan")
    mine = {"remote": "mine", "user": "ann", "password": "x"}
    path = w.write("~/.conan2/credentials.json", json.dumps({"credentials": [mine]}))
    passwords = set()
    for _ in range(2):
        w.run("pantera setup conan conan-all")
        kept, ours = json.loads(path.read_text())["credentials"]
        assert kept == mine and ours["remote"] == "conan-all"
        passwords.add(ours["password"])
    assert len(passwords) == 2


REFUSED = {
    "broken toml": ("cargo", "~/.cargo/credentials.toml", "[registries\n", "line 1"),
    "inline table": (
        "cargo",
        "~/.cargo/config.toml",
        'registries = { a = { index = "x" } }\n',
        "inline table",
    ),
    "dotted key": (
        "cargo",
        "~/.cargo/config.toml",
        '[source]\ncrates-io.replace-with = "x"\n',
        "dotted keys",
    ),
    "no key": ("pip", "~/.config/pip/pip.conf", "[global]\nwhat is this\n", "has no key"),
    "utf-16": ("npm", "~/.npmrc", "fund=false\n".encode("utf-16"), "UTF-16"),
    "old mac": ("npm", "~/.npmrc", "fund=false\raudit=false\r", "CR line ending"),
    "comment in json": ("docker", "~/.docker/config.json", "// mine\n{}", "line 1"),
    "list for object": (
        "composer",
        "~/.config/composer/config.json",
        '{"repositories": [{}]}',
        "not an object",
    ),
    "flow list": ("gem", "~/.gemrc", ":sources: [a] # mine\n", "an inline value"),
    "two documents": ("gem", "~/.gemrc", "a: 1\n---\nb: 2\n", "a single block-style mapping"),
    "other xml": ("mvn", "~/.m2/settings.xml", "<project/>", "root element"),
    "other login": ("curl", "~/.netrc", "machine 127.0.0.1 login ann password x\n", "different login"),
    "foreign file": ("gradle", "~/.gradle/init.d/pantera-maven-all.gradle", "// mine", "do not refer to"),
}


@pytest.mark.parametrize("case", REFUSED)
def test_an_unsafe_edit_changes_nothing_and_prints_the_text(admin, w, case):
    client, name, old, reason = REFUSED[case]
    path = w.write(name, old)
    before = set(w.home.rglob("*")), path.read_bytes(), len(tokens(admin))
    said = w.run(f"pantera setup {client} {FORMATS[client]}-all", status=1)
    assert str(path) in said and reason in said and "## configure" in said, said
    assert (set(w.home.rglob("*")), path.read_bytes(), len(tokens(admin))) == before


def test_pnpm_gets_jsr_packages_from_a_group_but_not_from_a_hosted_repository(w, admin):
    w.run("pantera setup pnpm npm-own")
    assert "@jsr" not in w.path("~/.npmrc").read_text()
    w.run("pantera setup pnpm npm-all")
    assert f"@jsr:registry={admin.url}/npm-all/\n" in w.path("~/.npmrc").read_text()


def test_a_link_stays_a_link_and_a_read_only_file_is_refused(w):
    target = w.write("~/dotfiles/npmrc", "fund=false\n")
    w.path("~/.npmrc").symlink_to("dotfiles/npmrc")
    w.run("pantera setup pnpm npm-all")
    assert w.path("~/.npmrc").is_symlink() and "_authToken" in target.read_text()
    assert list(target.parent.iterdir()) == [target]
    target.chmod(0o400)
    assert "read-only" in w.run("pantera setup npm npm-all", status=1)
    target.unlink()
    assert "missing file" in w.run("pantera setup npm npm-all", status=1)


@pytest.mark.parametrize(
    ("client", "variable", "file"),
    [
        ("cargo", "CARGO_HOME", "/credentials.toml"),
        ("docker", "DOCKER_CONFIG", "/config.json"),
        ("npm", "NPM_CONFIG_USERCONFIG", ""),
        ("pip", "XDG_CONFIG_HOME", "/pip/pip.conf"),
        ("go", "GOENV", ""),
        ("composer", "COMPOSER_HOME", "/auth.json"),
        ("gradle", "GRADLE_USER_HOME", "/init.d/pantera-maven-all.gradle"),
    ],
)
def test_a_variable_moves_the_file(w, client, variable, file):
    w.run(f"{variable}=~/moved pantera setup {client} {FORMATS[client]}-all")
    assert w.path(f"~/moved{file}").is_file()


def test_micromamba_is_told_to_ask_for_shards_again(w):
    """Otherwise it installs blocked versions from its cache for a day."""
    settings = w.write("~/.mambarc", "always_yes: true\n")
    w.run("pantera setup micromamba conda-all")
    assert settings.read_text() == "always_yes: true\nrepodata_shards_ttl: 0\n"


def test_a_token_of_the_host_covers_the_earlier_repositories(admin, w):
    for name in ("second", "gone", "unused"):
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "file", "storage": "default"}})
    w.run("pantera setup curl file-own --publish; pantera setup curl gone")
    admin.must("DELETE", "/repositories/gone")
    w.run("pantera setup wget second")
    user = Client(admin.node, token=netrc.netrc(w.path("~/.netrc")).authenticators("127.0.0.1")[2])
    statuses = [user.repo("PUT", f"/{name}/a", b"x").status for name in ("file-own", "second", "unused")]
    assert statuses == [201, 403, 404]


def test_a_group_says_where_to_publish(admin, w):
    assert "upload_to" in w.run("pantera setup npm npm-all --publish", status=1)
    assert not w.path("~/.npmrc").exists()
    group = {"type": "npm-group", "members": ["npm-own"], "upload_to": "npm-own"}
    admin.must("PUT", "/repositories/one-address", {"repo": group})
    assert "read 'one-address', read and write 'npm-own'" in w.run("pantera setup npm one-address --publish")


def test_days_are_a_duration(admin, w):
    known = tokens(admin)
    w.run("pantera setup npm npm-own --expires 2w")
    (made,) = (token for token in tokens(admin) if token["id"] not in {old["id"] for old in known})
    life = datetime.datetime.fromisoformat(made["expires_at"]) - datetime.datetime.now(datetime.UTC)
    assert life.days == 13
    assert "months or minutes" in w.run("pantera setup npm npm-own --expires 6M", status=2)


def test_odd_names_get_entries_of_their_own(admin, w):
    names = ("rust.mirror", "rust-mirror", "3rd-party")
    for name in names:
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "cargo", "storage": "default"}})
        w.run(f"pantera setup cargo {name}")
    registries = tomllib.loads(w.path("~/.cargo/config.toml").read_text())["registries"]
    assert len(registries) == len(names) and all(re.fullmatch(r"[a-z][\w-]*", key) for key in registries)


def test_a_command_of_the_client_that_fails_or_is_missing_is_named(w):
    w.program("bundle", "exit 1")
    assert "bundle failed" in w.run("pantera setup bundle gem-own", status=1)
    w.path("~/bin/bundle").unlink()
    assert "not in PATH" in w.run("PATH=~/bin pantera setup bundle gem-own", status=1)


def test_every_type_has_three_texts(admin):
    for kind in re.findall(r"^FORMAT\((\w+)\)", Path(ROOT, "src/formats/formats.def").read_text(), re.M):
        remotes = [{"url": f"{admin.url}/none"}]
        for suffix, keys in {
            "": {"storage": "default"},
            "-proxy": {"storage": "default", "remotes": remotes},
            "-group": {"members": [f"every-{kind}", f"every-{kind}-proxy"]},
        }.items():
            path = f"/repositories/every-{kind}{suffix}"
            admin.must("PUT", path, {"repo": {"type": kind + suffix, **keys}})
            answer = admin.must("GET", f"{path}/setup")
            assert answer["clients"] and ("publish" in answer["scopes"]) == (not suffix), path
            for client, stage in itertools.product(answer["clients"], ("configure", "install", "publish")):
                left = set(re.findall(r"\{(\w+)\}", json.dumps(client[stage])))
                assert client[stage] and left <= {"token", "basic"}, (path, client["name"], stage)
