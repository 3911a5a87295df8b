# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format hexpm."""
import gzip
import hashlib
import io
import os
import re
import subprocess
import tarfile
import uuid
import zipfile

# On a busy machine, the spinning schedulers of Erlang starve its own work and that of other tests.
NO_BUSY_WAITING = "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none"
PUBLISH = """
main([Url, Key, Name, Version | Needs]) ->
    code:add_patha("beams"),
    {ok, _} = application:ensure_all_started(inets), {ok, _} = application:ensure_all_started(ssl),
    B = fun(Text) -> list_to_binary(Text) end,
    Need = [{B(N), #{<<"app">> => B(N), <<"optional">> => false, <<"requirement">> => <<"~> 1.0">>}}
            || N <- Needs],
    Meta = #{<<"name">> => B(Name), <<"app">> => B(Name), <<"version">> => B(Version), <<"files">> => [],
             <<"description">> => <<"Gr\\x{fc}n"/utf8>>, <<"licenses">> => [<<"MIT">>], <<"links">> => #{},
             <<"build_tools">> => [<<"rebar3">>], <<"requirements">> => maps:from_list(Need)},
    App = io_lib:format("{application, ~s, [{vsn, ~p}, {applications, [kernel, stdlib]}]}.", [Name, Version]),
    Code = io_lib:format("-module(~s).\\n-export([v/0]).\\nv() -> ~p.\\n", [Name, Version]),
    {ok, #{tarball := Tar}} = r3_hex_tarball:create(Meta, [
        {"src/" ++ Name ++ ".app.src", iolist_to_binary(App)},
        {"src/" ++ Name ++ ".erl", iolist_to_binary(Code)}]),
    Config = (r3_hex_core:default_config())#{api_url => B(Url), api_key => B(Key)},
    {ok, {Status, _, Answer}} = r3_hex_api_release:publish(Config, Tar),
    io:format("~p ~p~n", [Status, Answer]).
"""


def tar(files):
    b = io.BytesIO()
    with tarfile.open(fileobj=b, mode="w") as t:
        for path, data in files.items():
            info = tarfile.TarInfo(path)
            info.size = len(data)
            t.addfile(info, io.BytesIO(data))
    return b.getvalue()


def package(name, version, content="x", requirements="[]", checksum=None):
    """A package without Erlang, the same bytes each time."""
    app = f'{{application, {name}, [{{vsn, "{version}"}}, {{applications, [kernel, stdlib]}}]}}.\n'
    contents = tar({f"src/{name}.app.src": app.encode(), "notes": content.encode()})
    metadata = (f'{{<<"name">>,<<"{name}">>}}.\n{{<<"version">>,<<"{version}">>}}.\n'
                f'{{<<"description">>,<<"A demonstration">>}}.\n{{<<"requirements">>,{requirements}}}.\n')
    files = {"VERSION": b"3", "metadata.config": metadata.encode(),
             "contents.tar.gz": gzip.compress(contents, mtime=0)}
    digest = hashlib.sha256(b"".join(files.values())).hexdigest().upper()
    return tar({**files, "CHECKSUM": (checksum or digest).encode()})


def number(data, at):
    value = shift = 0
    while True:
        value |= (data[at] & 127) << shift
        at, shift = at + 1, shift + 7
        if data[at - 1] < 128:
            return value, at


def fields(data):
    """A message of Protocol Buffers: field → values."""
    at, all_fields = 0, {}
    while at < len(data):
        head, at = number(data, at)
        value, at = number(data, at)
        if head & 7 == 2:
            value, at = data[at:at + value], at + value
        all_fields.setdefault(head >> 3, []).append(value)
    return all_fields


def registry(body):
    """The message Package of a signed document."""
    return fields(fields(gzip.decompress(body))[1][0])


def releases(body):
    return {r[1][0].decode(): r for r in map(fields, registry(body).get(1, ()))}


class Hex:
    """rebar3 with a home of its own."""

    def __init__(self, folder, admin, host):
        self.folder, self.admin, self.host, self.key = str(folder), admin, host, token_of(admin)
        self.env = {**os.environ, "HOME": self.folder, "LANG": "C.UTF-8", "ERL_FLAGS": NO_BUSY_WAITING}
        os.makedirs(f"{folder}/beams")
        os.makedirs(f"{folder}/.config/rebar3")
        with zipfile.ZipFile("/usr/bin/rebar3") as z:
            for name in z.namelist():
                if "/r3_" in name and name.endswith(".beam"):
                    self.write(f"beams/{os.path.basename(name)}", z.read(name))
        self.write("publish.escript", b"#!/usr/bin/env escript\n" + PUBLISH.encode())

    def write(self, path, data):
        os.makedirs(os.path.dirname(f"{self.folder}/{path}"), exist_ok=True)
        with open(f"{self.folder}/{path}", "wb") as f:
            f.write(data)

    def run(self, *args, cwd="", ok=True):
        r = subprocess.run(args, cwd=f"{self.folder}/{cwd}", env=self.env, stdin=subprocess.DEVNULL,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                           timeout=300)
        assert (r.returncode == 0) == ok, r.stdout
        return r.stdout

    def publish(self, repo, name, version, *needs, key=None):
        return self.run("escript", "publish.escript", f"{self.host}/{repo}/api", key or self.key, name,
                        version, *needs)

    def compile(self, repo, dependencies, ok=True):
        """The versions in a new lock file, or rebar3's refusal."""
        public = get(self.admin, f"/{repo}/public_key").decode()
        self.write(".config/rebar3/rebar.config",
                   f'{{hex, [{{repos, [#{{name => <<"{repo}">>, repo_url => <<"{self.host}/{repo}">>, '
                   f'repo_key => <<"{self.key}">>, repo_public_key => <<"{public}">>}}]}}]}}.\n'.encode())
        app = f"app{uuid.uuid4().hex}"
        self.write(f"{app}/rebar.config", f"{{deps, [{dependencies}]}}.\n".encode())
        self.write(f"{app}/src/app.app.src",
                   b'{application, app, [{vsn, "1"}, {applications, [kernel, stdlib]}]}.\n')
        out = self.run("rebar3", "compile", cwd=app, ok=ok)
        if not ok:
            return out
        with open(f"{self.folder}/{app}/rebar.lock", encoding="ascii") as f:
            return dict(re.findall(r'{pkg,<<"(\w+)">>,<<"([^"]+)">>}', f.read()))


def token_of(client):
    return client.must("POST", "/auth/token/generate", {"label": "hex"})["token"]


def get(client, path):
    return client.get(path).body


def push(client, repo, *args, status=201, **keys):
    r = client.repo("POST", f"/{repo}/api/publish", package(*args, **keys))
    assert r.status == status, r
    return r
