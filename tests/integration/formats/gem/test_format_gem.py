# SPDX-License-Identifier: Apache-2.0
"""Ruby's gems, with gem and bundler as their clients."""
import hashlib
import os
import pty

import pytest

from pantera import PASSWORD, Client, Node, import_file
from upstream import Upstream
from gem_kit import Gem, gem, push, token_of


def put_repo(client, name="ruby", suffix="", **keys):
    if suffix != "-group":
        keys["storage"] = "default"
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": f"gem{suffix}", **keys}})


def text(client, path, **headers):
    r = client.repo("GET", path, headers=headers)
    assert r.status in (200, 206), r
    return r.body.decode()


def publish_packages(site, tmp_path):
    """Returns the client that has pushed, and the addresses for pushing and for installing."""
    admin = site.admin()
    put_repo(admin)
    key = token_of(admin)
    host, source = f"http://127.0.0.1:{site.port}/ruby", f"http://admin:{key}@127.0.0.1:{site.port}/ruby/"
    ruby = Gem(tmp_path / "ruby", key)
    for version in ("1.0.0", "1.1.0"):
        assert "Successfully registered" in ruby.push(host, "base", version)
    ruby.push(host, "demo", "0.1.0", "'base', '~> 1.0'")
    return ruby, host, source


def test_gem_and_bundler_install(make_site, tmp_path):
    ruby, _, source = publish_packages(make_site(), tmp_path)
    ruby.run("gem", "install", "--no-document", "--clear-sources", "--source", source, "demo")
    assert os.path.isdir(f"{tmp_path}/ruby/gems/gems/base-1.1.0")
    assert ruby.bundle(source, "'demo'") == {"demo": "0.1.0", "base": "1.1.0"}
    assert ruby.run("bundle", "exec", "ruby", "-e", "require 'base'; puts Base::V") == "1.1.0\n"


@pytest.mark.long
def test_gem_and_bundler_follow_pushes_and_yanks(make_site, tmp_path):
    site = make_site()
    ruby, host, source = publish_packages(site, tmp_path)
    assert ruby.bundle(source, "'demo'") == {"demo": "0.1.0", "base": "1.1.0"}
    assert "base (1.1.0)" in ruby.run("gem", "list", "-r", "--clear-sources", "--source", source)
    ruby.push(host, "base", "1.2.0")
    assert "base 1.2.0" in ruby.run("bundle", "update")  # has the beginning of /versions already
    assert '"/ruby/versions","http.response.status_code":206' in site.log()
    for version in ("1.1.0", "1.2.0"):
        ruby.run("gem", "yank", "base", "-v", version, "--host", host)
    newcomer = Gem(tmp_path / "newcomer")  # bundler prefers what is installed
    assert newcomer.bundle(source, "'demo'") == {"demo": "0.1.0", "base": "1.0.0"}
    assert "roles control" in ruby.run("gem", "owner", "base", "--host", host, ok=False)
    assert "already" in ruby.push(host, "demo", "0.1.0", ok=False)


@pytest.mark.long
def test_gem_signs_in_and_shows_refusals(make_site, tmp_path):
    site = make_site()
    admin = site.admin()
    put_repo(admin)
    host = f"http://127.0.0.1:{site.port}/ruby"
    admin.put_role("reader-of-gems", {"ruby": ["read"]})
    admin.put_user("reader", roles=["reader-of-gems"])
    reader = Gem(tmp_path / "reader", token_of(Client(site).login("reader", PASSWORD)))
    assert "write" in reader.push(host, "demo", "1.0.0", ok=False)
    newcomer = Gem(tmp_path / "newcomer")
    person, terminal = pty.openpty()  # gem only asks on a terminal
    os.write(person, f"admin\n{PASSWORD}\nmy key\n".encode() + b"n\n" * 10)
    newcomer.env["RUBYGEMS_HOST"] = host  # with --host alone, gem 3.3 asks its default host as well
    newcomer.run("gem", "signin", stdin=terminal)
    assert "Successfully registered" in newcomer.push(host, "demo", "1.0.0")
    assert "my key" in [t["label"] for t in admin.must("GET", "/auth/tokens")["tokens"]]


@pytest.mark.long
def test_proxy_group_and_cooldown(make_site, tmp_path):
    site = make_site()
    admin = site.admin()
    key = token_of(admin)
    put_repo(admin, "ours")
    put_repo(admin, "theirs")
    remotes = [{"url": f"http://127.0.0.1:{site.port}/theirs", "token": key}]
    cache = {"metadata": {"ttl": "0s"}}
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache=cache)
    put_repo(admin, "all", "-group", members=["ours", "proxy"])
    ruby = Gem(tmp_path / "ruby", key)
    ruby.push(f"http://127.0.0.1:{site.port}/theirs", "base", "1.0.0")
    ruby.push(f"http://127.0.0.1:{site.port}/ours", "demo", "1.0.0", "'base'")
    source = f"http://admin:{key}@127.0.0.1:{site.port}/all/"
    assert ruby.bundle(source, "'demo'") == {"demo": "1.0.0", "base": "1.0.0"}
    ruby.run("gem", "install", "--no-document", "--clear-sources", "--source", source, "demo")
    for repo in ("proxy", "all"):
        assert "base (1.0.0)" in ruby.run("gem", "list", "-r", "--clear-sources", "--source",
                                          source.replace("/all/", f"/{repo}/"))
    assert text(admin, "/proxy/versions") == text(admin, "/theirs/versions")
    assert text(admin, "/all/names") == "---\ndemo\nbase\n"

    import_file(admin, "gem", "theirs/any/name.gem", gem("old", "1.0.0"), 1577934245000)
    import_file(admin, "gem", "theirs/any/name.gem", gem("old", "1.1.0"))
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache=cache, cooldown={"duration": "P7D"})
    assert " created_at:" not in text(admin, "/all/info/old") and "1.1.0" not in text(admin, "/all/info/old")
    assert ",created_at:2020-01-02T03:04:05Z" in text(admin, "/all/info/old")
    assert ruby.bundle(source, "'old'") == {"old": "1.0.0"}
    young = admin.repo("GET", "/all/gems/old-1.1.0.gem")
    assert young.status == 403 and b"blocked" in young.body, young
    assert Gem(tmp_path / "direct").bundle(source.replace("/all/", "/proxy/"), "'old'") == {"old": "1.0.0"}


@pytest.fixture(name="admin", scope="module")
def _admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node.admin()
    node.stop()


def test_a_proxy_fetches_only_what_upstream_added(admin):
    """Also if upstream writes its list anew, which happens each month."""
    up, parts = Upstream(), []

    def answer(handler):
        data, first = up.files["versions"], handler.headers.get("Range", "bytes=0-")[6:-1]
        parts.append(int(first))
        status = 206 if parts[-1] else 200
        if parts[-1] >= len(data):
            status, data = 416, b""
        handler.answer(status, data[parts[-1]:], {"ETag": f'"{hashlib.md5(data).hexdigest()}"'})

    up.faults["versions"] = answer
    put_repo(admin, "growing", "-proxy", remotes=[{"url": up.url}], cache={"metadata": {"ttl": "0s"}})
    old = "---\n" + "".join(f"demo{i} 1.0.0 {i:032x}\n" for i in range(1000))
    new = old.replace("1.0.0", "2.0.0")
    for content, asked in ((old, [0]), (old + "a 1 x\n", [len(old) - 1]),
                           (new + "a 1 x\nb 1 x\n", [len(old) + 5, 0]), (new[:20000], [len(old) + 11, 0])):
        up.files["versions"] = content.encode()
        parts.clear()
        assert text(admin, "/growing/versions") == content
        assert parts == asked
    up.close()


COMPARE = """
require 'rubygems'
require 'zlib'
ours, theirs = ARGV
Dir.glob('*specs.4.8.gz', base: theirs).each do |file|
  lists = ARGV.map { |d| Marshal.load(Gem::Util.gunzip(File.binread("#{d}/#{file}"))).sort }
  lists[0] == lists[1] or abort "#{file}: #{lists}"
end
Dir.glob('quick/Marshal.4.8/*.rz', base: theirs).each do |file|
  specs = ARGV.map { |d| Marshal.load(Gem::Util.inflate(File.binread("#{d}/#{file}"))) }
  %i[name version platform summary authors dependencies required_ruby_version
     required_rubygems_version].each do |f|
    specs[0].send(f) == specs[1].send(f) or abort "#{file}, #{f}: #{specs.map(&f)}"
  end
end
puts 'equal'
"""


def test_old_indexes_are_those_of_gem_generate_index(admin, tmp_path):
    put_repo(admin, "old")
    ruby, made, files = Gem(tmp_path / "ruby"), tmp_path / "made", []
    os.makedirs(made / "gems")
    for name, version, *needs in (("demo", "1.0.0"), ("demo", "1.10.0", "'base', '~> 1.0', '< 1.5'"),
                                  ("demo", "1.9.0"), ("demo", "2.0.0.rc1"), ("base", "1.2", "'x', '>= 1.a'")):
        file = ruby.build(name, version, *needs)
        os.rename(f"{ruby.folder}/{file}", made / "gems" / file)
        files.append(f"quick/Marshal.4.8/{file}spec.rz")
        with open(made / "gems" / file, "rb") as f:
            assert admin.repo("POST", "/old/api/v1/gems", f.read()).status == 200
    ruby.run("gem", "generate_index", "-d", str(made))
    for file in files + ["specs.4.8.gz", "latest_specs.4.8.gz", "prerelease_specs.4.8.gz"]:
        os.makedirs(os.path.dirname(tmp_path / "ours" / file), exist_ok=True)
        with open(tmp_path / "ours" / file, "wb") as f:
            f.write(admin.repo("GET", f"/old/{file}").body)
    assert ruby.run("ruby", "-e", COMPARE, str(tmp_path / "ours"), str(made)) == "equal\n"


def test_clients_ask_only_for_what_was_added(admin):
    """The list of all gems grows at its end, and has the digest of each gem's index."""
    put_repo(admin, "log")
    push(admin, "one", "1.0.0", "log")
    old = admin.repo("GET", "/log/versions")
    assert old.headers["ETag"] == f'"{hashlib.md5(old.body).hexdigest()}"'
    assert admin.repo("GET", "/log/versions", headers={"If-None-Match": old.headers["ETag"]}).status == 304
    push(admin, "two", "1.0.0", "log")
    push(admin, "one", "1.1.0", "log", platform="x86_64-linux")
    assert admin.repo("DELETE", "/log/api/v1/gems/yank", b"gem_name=one&version=1.0.0").status == 200
    rest = admin.repo("GET", "/log/versions", headers={"Range": f"bytes={len(old.body) - 1}-"})
    whole = text(admin, "/log/versions")
    assert rest.status == 206 and old.body + rest.body[1:] == whole.encode()
    lines = [line.split(" ") for line in whole.splitlines()[1:]]
    assert [line[:2] for line in lines] == [["one", "1.0.0"], ["two", "1.0.0"], ["one", "1.1.0-x86_64-linux"],
                                           ["one", "-1.0.0"]]
    assert lines[-1][2] == hashlib.md5(text(admin, "/log/info/one").encode()).hexdigest()
    assert admin.repo("DELETE", "/log/two/1.0.0/two-1.0.0.gem").status == 204
    assert text(admin, "/log/versions").startswith(whole + "two -1.0.0 ")
    assert text(admin, "/log/names") == "---\none\n"


@pytest.mark.parametrize("data, reason", [
    (gem("a b", "1.0.0"), "not a valid gem name"),
    (gem("demo", "1.0-1"), "not a valid gem version"),
    (gem("demo", "1.0.0", platform="a/b"), "not a valid platform"),
    (gem("demo", "1.0.0", requirement="{name: 'x,y'}"), "an invalid dependency"),
    (gem("demo", "1.0.0", summary="[}"), "YAML"),
    (b"nothing", "not a readable archive"),
])
def test_bad_gems_are_refused_with_the_reason(admin, data, reason):
    put_repo(admin, "bad")
    r = admin.repo("POST", "/bad/api/v1/gems", data)
    assert r.status == 400 and reason in r.body.decode(), r


def test_names_that_look_like_versions(admin):
    """A file's name does not say where the gem's name ends."""
    put_repo(admin, "names")
    for name, version, platform in (("a-2", "1.0", "java"), ("a", "2", "ruby"), ("b-1.0-c", "2", "ruby")):
        push(admin, name, version, "names", platform=platform)
        file = f"{name}-{version}" + ("" if platform == "ruby" else f"-{platform}")
        for path in (f"gems/{file}.gem", f"quick/Marshal.4.8/{file}.gemspec.rz"):
            assert admin.repo("GET", f"/names/{path}").status == 200, path


def test_an_empty_list_and_searches(admin):
    """A proxy passes a search on, because it has only the gems that somebody has asked for."""
    put_repo(admin, "found")
    remote = {"url": f"http://127.0.0.1:{admin.node.port}/found", "token": token_of(admin)}
    put_repo(admin, "finder", "-proxy", remotes=[remote])
    assert text(admin, "/found/versions").endswith("---\n")
    push(admin, "needle", "1.0.0", "found", summary="sharp")
    for repo in ("found", "finder"):
        assert admin.get(f"/{repo}/api/v1/search.json?query=needle").json() == [
            {"name": "needle", "version": "1.0.0", "info": "sharp"}]
    assert admin.must("GET", "/repositories/found/packages/needle")["summary"] == "sharp"
