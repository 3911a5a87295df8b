# SPDX-License-Identifier: Apache-2.0
"""NuGet: symbol packages, and the symbol server."""

import io
import os
import struct
import uuid
import zipfile
from pathlib import Path

import pytest

from backups import run_retention
from client_habits import Dotnet
from nuget_kit import SPEC
from pantera import PASSWORD, USER, Client
from replicas import select
from workstation import Workstation

SYMBOLS = '<packageTypes><packageType name="SymbolsPackage"/></packageTypes>'


def zipped(files):
    b = io.BytesIO()
    with zipfile.ZipFile(b, "w") as z:
        for name, data in files.items():
            z.writestr(zipfile.ZipInfo(name), data)
    return b.getvalue()


class Build:
    """An assembly with its portable PDB file, as far as a server reads them."""

    def __init__(self, version="1.0.0", package="Lib"):
        self.package, self.version, self.guid = package, version, uuid.uuid4()
        head = b"BSJB" + struct.pack("<HHII", 1, 1, 0, 12) + b"PDB v1.0\0\0\0\0" + struct.pack("<HH", 0, 1)
        self.pdb = head + struct.pack("<II", 48, 20) + b"#Pdb\0\0\0\0" + self.guid.bytes_le + bytes(4)
        self.key = f"symbols/Lib.pdb/{self.guid.hex.upper()}FFFFFFFF/Lib.pdb"
        self.stem = f"{package}/{version}/{package}.{version}".lower()

    def nupkg(self):
        assembly = bytes(65530) + b"RSDS" + self.guid.bytes_le
        spec = SPEC.format(self.package, self.version, "")
        return zipped({"Lib.nuspec": spec, "lib/net8.0/Lib.dll": assembly})

    def snupkg(self, more=None, kind=SYMBOLS):
        spec = SPEC.format(self.package, self.version, kind)
        return zipped({"Lib.nuspec": spec, "lib/net8.0/Lib.pdb": self.pdb, **(more or {})})

    def push(self, bench, repo):
        bench.admin.put(f"/{repo}/package", self.nupkg())
        bench.admin.put(f"/{repo}/symbolpackage", self.snupkg())
        return self

    def status(self, client, repo):
        r = client.repo("GET", f"/{repo}/{self.key}")
        assert r.status != 200 or r.body == self.pdb
        return r.status


def signed_in(bench, folder):
    urls = {
        "PANTERA_URL": f"http://127.0.0.1:{bench.node.api_port}",
        "PANTERA_REPO_URL": f"http://127.0.0.1:{bench.node.port}",
    }
    w = Workstation(folder, urls)
    w.run(f"pantera login --user {USER} --pass {PASSWORD}")
    return w


def test_symbols_are_served_by_their_key_also_through_a_group(bench):
    group, hosted = bench.group("nuget")
    build = Build().push(bench, hosted).push(bench, hosted)
    for repo in (hosted, group):
        for key in (build.key, build.key.lower(), build.key.replace("FFFFFFFF/", "1/")):
            assert bench.admin.get(f"/{repo}/{key}").body == build.pdb
        for key in (Build().key, build.key[:-1] + "_", "symbols/index2.txt", "symbols/"):
            assert bench.admin.repo("GET", f"/{repo}/{key}").status == 404
    assert not bench.asked("symbols")
    assert bench.admin.get(f"/{hosted}/content/lib/index.json").json() == {"versions": ["1.0.0"]}
    assert bench.admin.get(f"/{hosted}/content/{build.stem}.snupkg").body == build.snupkg()


def test_symbols_must_fit_their_package(bench):
    repo, build = bench.repository("nuget"), Build()

    def push(data, status, reason=""):
        r = bench.admin.repo("PUT", f"/{repo}/symbolpackage/", data)
        assert r.status == status and reason in r.body.decode(), r
        return r

    push(build.snupkg(), 404, "push the .nupkg first")
    bench.admin.put(f"/{repo}/package", build.nupkg())
    push(Build().snupkg(), 400, "a different build")
    push(build.snupkg(kind=""), 400, "not a symbol package")
    push(build.snupkg()[:-30], 400)
    push(build.snupkg({"a%2Fb.pdb": build.pdb}), 400, "invalid characters")
    push(build.snupkg({f"{n}.pdb": build.pdb for n in range(500)}), 413, "500 PDB files")
    cut = {f"cut{n}.pdb": build.pdb[:n] for n in range(len(build.pdb))}
    many = {f"My%20{n}.pdb": build.pdb for n in range(150)} | {"lib/net9.0/Lib.pdb": build.pdb}
    for _ in range(2):
        assert "not a portable PDB" in push(build.snupkg(cut | many), 201).headers["x-nuget-warning"]
    assert bench.admin.get(f"/{repo}/{build.key.replace('Lib', 'My%20149')}").body == build.pdb
    assert bench.admin.repo("GET", f"/{repo}/{build.key.replace('Lib', 'cut67')}").status == 404
    push(Build().snupkg(), 409)


def test_symbols_have_the_permissions_and_blocks_of_their_package(bench):
    group, hosted = bench.group("nuget")
    ours, theirs = Build(package="Team.Lib").push(bench, hosted), Build(package="Other").push(bench, hosted)
    bench.admin.put_role("team", {f"{repo}/Team.*": ["read", "write"] for repo in (hosted, group)})
    bench.admin.put_user("member", roles=["team"])
    member = Client(bench.node, "member", PASSWORD)
    for repo in (hosted, group):
        assert (ours.status(member, repo), theirs.status(member, repo)) == (200, 404)
        assert ours.status(Client(bench.node), repo) == 401
    assert member.repo("PUT", f"/{hosted}/symbolpackage", theirs.snupkg()).status == 403
    bench.block(format="nuget", package="team.lib", versions="1.0.0")
    for repo in (hosted, group):
        assert (ours.status(bench.admin, repo), theirs.status(bench.admin, repo)) == (403, 200)
    row = f".symbols/lib.pdb/{ours.guid.hex}/team.lib/1.0.0"
    assert bench.admin.api("GET", f"/repositories/{hosted}/artifact/download?path={row}").status == 403


def test_symbols_follow_their_version(bench, tmp_path):
    w = signed_in(bench, tmp_path)
    staging, releases, imported = (bench.repository("nuget", keep_deleted="7d") for _ in range(3))
    build, other = Build().push(bench, staging), Build("2.0.0").push(bench, staging)
    w.run(f"pantera package promote {staging} lib 1.0.0 {releases}")
    assert [build.status(bench.admin, repo) for repo in (staging, releases)] == [404, 200]
    w.run(f"pantera package delete {releases} lib 1.0.0")
    assert build.status(bench.admin, releases) == 404
    w.run(f"pantera repo restore {releases} lib/1.0.0")
    assert build.status(bench.admin, releases) == other.status(bench.admin, staging) == 200
    w.run(f"pantera export {releases} out && pantera import out {imported}")
    assert build.status(bench.admin, imported) == 200


def test_retention_leaves_no_pdb_file(bench):
    repo = bench.repository("nuget", retention=[{"keep_versions": 1}])
    old, new = Build().push(bench, repo), Build("2.0.0").push(bench, repo)
    run_retention(bench.admin, [bench.node])
    assert (old.status(bench.admin, repo), new.status(bench.admin, repo)) == (404, 200)
    assert pdb_rows(bench, repo) == [f".symbols/lib.pdb/{new.guid.hex}/lib/2.0.0"]


def test_many_symbols_can_be_deleted_restored_and_replaced(bench, tmp_path):
    """They fill more than one batch."""
    w = signed_in(bench, tmp_path)
    repo, target, build = bench.repository("nuget", keep_deleted="7d"), bench.repository("nuget"), Build()
    bench.admin.put(f"/{repo}/package", build.nupkg())
    bench.admin.put(f"/{repo}/symbolpackage", build.snupkg({f"{n}.pdb": build.pdb for n in range(119)}))
    for path in (f"{build.stem}.nupkg", f"{build.stem}.snupkg"):
        w.run(f"pantera file delete {repo} {path}")
        assert not pdb_rows(bench, repo)
        w.run(f"pantera repo restore {repo} {path}")
        assert len(pdb_rows(bench, repo)) == 120
    w.run(f"pantera file delete {repo} {build.stem}.snupkg && pantera package copy {repo} lib 1.0.0 {target}")
    assert build.status(bench.admin, repo) == build.status(bench.admin, target) == 404
    assert build.push(bench, target).status(bench.admin, target) == 200


def test_lost_lists_and_pdb_files_are_rebuilt(bench, tmp_path):
    """The symbols have the earlier date, which an import can give them."""
    w = signed_in(bench, tmp_path)
    repo, target, build = bench.repository("nuget"), bench.repository("nuget"), Build()
    w.write("in/b.nupkg", build.nupkg())
    os.utime(w.write("in/a.snupkg", build.snupkg()), (10**9, 10**9))
    w.run(f"pantera import in {repo}")
    for path in Path(bench.node.data).rglob("*"):
        if path.is_file() and path.stat().st_size < 4096 and is_derived(path.read_bytes(), build):
            path.unlink()
    assert build.status(bench.admin, repo) >= 500
    w.run("pantera check --repair")
    w.run(f"pantera package copy {repo} lib 1.0.0 {target}")
    assert build.status(bench.admin, target) == 200


def is_derived(data, build):
    return data == build.pdb or (data.startswith(b"{") and build.guid.hex.encode() in data)


def pdb_rows(bench, repo):
    query = "SELECT path FROM artifact JOIN repository r ON r.id = repo_id WHERE r.name = ? AND path LIKE ?"
    return [path for (path,) in select(bench.node, query, repo, ".symbols/%")]


PROJECT = """<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net10.0</TargetFramework>
<OutputType>Exe</OutputType><UseAppHost>false</UseAppHost><UseSharedCompilation>false</UseSharedCompilation>
<IncludeSymbols>true</IncludeSymbols><SymbolPackageFormat>snupkg</SymbolPackageFormat>
<NuGetAudit>false</NuGetAudit></PropertyGroup></Project>"""
# Prints the key of its own symbols, as a debugger computes it from the assembly.
PROGRAM = """using System.Reflection.PortableExecutable;
var pe = new PEReader(System.IO.File.OpenRead(typeof(Program).Assembly.Location));
var record = pe.ReadCodeViewDebugDirectoryData(pe.ReadDebugDirectory()[0]);
var name = System.IO.Path.GetFileName(record.Path).ToLowerInvariant();
System.Console.Write($"{name}/{record.Guid:N}FFFFFFFF/{name}");
"""


@pytest.mark.long
def test_dotnet_pushes_symbols_that_a_debugger_finds(bench, tmp_path):
    w, repo = Workstation(tmp_path), bench.repository("nuget")
    Dotnet(sdk=10).prepare(w)
    source = f"http://127.0.0.1:{bench.node.port}/{repo}/index.json"
    w.write(
        "nuget.config",
        "<configuration><packageSources><clear/>"
        f'<add key="r" value="{source}" allowInsecureConnections="true"/>'
        f'</packageSources><packageSourceCredentials><r><add key="Username" value="{USER}"/>'
        f'<add key="ClearTextPassword" value="{PASSWORD}"/></r></packageSourceCredentials></configuration>',
    )
    w.write("Acme.Tool.csproj", PROJECT)
    w.write("Program.cs", PROGRAM)
    for version, options in (("1.0.0", ""), ("2.0.0", "--no-symbols")):
        w.run(f"dotnet pack -o out -p:Version={version} --disable-build-servers")
        path = f"/{repo}/symbols/" + w.run("dotnet bin/Release/net10.0/Acme.Tool.dll")
        w.run(f"dotnet nuget push out/Acme.Tool.{version}.nupkg --source r {options}")
        if options:
            assert bench.admin.repo("GET", path).status == 404
            w.run(f"dotnet nuget push out/Acme.Tool.{version}.snupkg --source r")
        assert bench.admin.get(path).body == w.path("bin/Release/net10.0/Acme.Tool.pdb").read_bytes()
    w.run("dotnet pack -o out -p:Version=3.0.0 --disable-build-servers")
    w.run("dotnet nuget push out/Acme.Tool.3.0.0.nupkg --source r --no-symbols")
    w.write("Program.cs", "System.Console.Write(1);", "ab")
    w.run("dotnet pack -o out -p:Version=3.0.0 --disable-build-servers")
    assert "a different build" in w.run("dotnet nuget push out/Acme.Tool.3.0.0.snupkg --source r", 1)
