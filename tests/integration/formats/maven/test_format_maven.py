# SPDX-License-Identifier: Apache-2.0
"""Maven repositories, with mvn as their client.

mvn's own plugins come from wherever this machine's mvn gets them (its settings); a folder of one session
keeps them, so that they are fetched once."""
import concurrent.futures
import hashlib
import os
import re
import threading
import zipfile

import pytest

from pantera import PASSWORD, Client
from maven_kit import (ALL, GET, PLUGINS, deploy_file, forget, jar, metadata, mvn, plugins, put_repo, url,
                       versions)

DEPLOY = PLUGINS.format("deploy", "3.1.1", "deploy")


def check_checksums(client, path):
    """Each of the four, by the bytes that come with it."""
    body = client.get(path).body
    for name in ALL:
        assert client.get(f"{path}.{name}").body.decode() == hashlib.new(name, body).hexdigest(), name
    return body


def test_deploy_and_get(make_node, mvn, plugins, tmp_path):
    """deploy-file of a release; what comes back is what went up."""
    node = make_node()
    c = node.admin()
    put_repo(c, "maven")
    file = jar(tmp_path / "lib.jar")
    data = open(file, "rb").read()
    deploy_file(mvn, node, file, "1.10")
    for version in ("1.0", "1.9"):
        c.put(f"/maven/org/example/lib/{version}/lib-{version}.jar", data)
    assert versions(c) == ["1.0", "1.9", "1.10"]
    m = metadata(c, "org/example/lib")
    assert m.findtext("groupId") == "org.example" and m.findtext("artifactId") == "lib"
    assert m.findtext("versioning/latest") == m.findtext("versioning/release") == "1.10"
    assert re.fullmatch(r"\d{14}", m.findtext("versioning/lastUpdated"))
    check_checksums(c, "/maven/org/example/lib/maven-metadata.xml")
    check_checksums(c, "/maven/org/example/lib/1.10/lib-1.10.pom")
    assert check_checksums(c, "/maven/org/example/lib/1.10/lib-1.10.jar") == data
    forget(plugins, "org/example")
    mvn(GET, f"-DremoteRepositories=pantera::default::{url(node)}", "-Dartifact=org.example:lib:RELEASE")
    got = os.path.join(plugins, "org/example/lib/1.10/lib-1.10.jar")
    assert open(got, "rb").read() == data


@pytest.mark.long
def test_mvn_shows_why_a_deploy_is_refused(make_node, mvn, tmp_path):
    node = make_node()
    c = node.admin()
    put_repo(c, "maven")
    file = jar(tmp_path / "lib.jar")
    data = (tmp_path / "lib.jar").read_bytes()
    deploy_file(mvn, node, file, "1.10")
    # A release again: refused, and mvn says why. The same bytes again are no redeploy.
    out = deploy_file(mvn, node, jar(tmp_path / "other.jar", "other"), "1.10", ok=False)
    assert "BUILD FAILURE" in out and "does not allow redeploying a release" in out
    assert c.get("/maven/org/example/lib/1.10/lib-1.10.jar").body == data
    assert c.repo("PUT", "/maven/org/example/lib/1.10/lib-1.10.jar", data).status == 201
    out = deploy_file(mvn, node, file, "2.0", password="wrong", ok=False)
    assert "BUILD FAILURE" in out and "401" in out
    assert versions(c) == ["1.10"]


def test_only_a_rejection_has_problem_details(make_node):
    """mvn 3.10 would take a 404 or a 401 with details for a failed transfer."""
    node = make_node()
    c = node.admin()
    put_repo(c, "maven", snapshots=False)
    accept = {"Accept": "application/problem+json,*/*"}
    snapshot = "/maven/org/example/lib/1-SNAPSHOT/lib-1-SNAPSHOT.jar"

    rejected = c.repo("PUT", snapshot, b"jar", accept)
    assert rejected.headers["content-type"] == "application/problem+json"
    assert rejected.json()["status"] == rejected.status
    assert "accepts no snapshots" in rejected.json()["detail"]

    others = (c.repo("PUT", snapshot, b"jar"), c.repo("GET", snapshot, None, accept),
              Client(node).repo("PUT", snapshot, b"jar", accept))
    assert [r.status for r in others] == [rejected.status, 404, 401]
    assert not [r for r in others if "problem" in r.headers["content-type"]]


@pytest.mark.long
def test_refusals_have_their_reason(make_node, mvn, tmp_path):
    """No permission; no snapshots here: in mvn's own words, of a body that is larger than any buffer."""
    node = make_node()
    c = node.admin()
    put_repo(c, "maven", snapshots=False)
    c.put_role("reader", {"maven": ["read"]})
    c.put_user("reader", roles=["reader"])
    file = str(tmp_path / "large.jar")
    with zipfile.ZipFile(file, "w") as z:
        z.writestr("noise", os.urandom(5 << 20))
    out = deploy_file(mvn, node, file, "2.0", user="reader", ok=False)
    assert "no permission to write to repository 'maven'" in out, out
    out = deploy_file(mvn, node, file, "1.1-SNAPSHOT", ok=False)
    assert "accepts no snapshots" in out, out


PROJECT = """<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId>
<artifactId>project</artifactId><version>{version}</version><packaging>jar</packaging>
<properties><maven.compiler.source>8</maven.compiler.source><maven.compiler.target>8</maven.compiler.target>
<project.build.sourceEncoding>UTF-8</project.build.sourceEncoding></properties>
<distributionManagement>
<repository><id>pantera</id><url>{url}</url></repository>
<snapshotRepository><id>pantera</id><url>{url}</url></snapshotRepository>
</distributionManagement></project>
"""


@pytest.mark.long
def test_project_is_built_and_deployed(make_cluster, mvn, tmp_path):
    """mvn deploy of a project: a snapshot through one node, its release through another; the third has both.
    """
    cluster = make_cluster()
    c = cluster.node(3).admin()
    put_repo(c, "maven")
    for node, version in ((cluster.node(1), "1.0-SNAPSHOT"), (cluster.node(2), "1.0")):
        (tmp_path / "pom.xml").write_text(PROJECT.format(version=version, url=url(node)), encoding="utf-8")
        mvn("deploy")
    assert versions(c, "org/example/project") == ["1.0-SNAPSHOT", "1.0"]
    assert metadata(c, "org/example/project").findtext("versioning/release") == "1.0"
    check_checksums(c, "/maven/org/example/project/1.0/project-1.0.jar")
    assert b"<version>1.0</version>" in c.get("/maven/org/example/project/1.0/project-1.0.pom").body


@pytest.mark.long
def test_snapshots(make_cluster, mvn, plugins, tmp_path):
    """Two deploys of a snapshot, each through another node; a third node's metadata leads to the second."""
    cluster = make_cluster()
    c = cluster.node(1).admin()
    put_repo(c, "maven")
    first, second = jar(tmp_path / "a.jar", "a"), jar(tmp_path / "b.jar", "b")
    for ext, data in (("jar", open(first, "rb").read()), ("pom", b"<project/>")):
        c.put(f"/maven/org/example/lib/1.1-SNAPSHOT/lib-1.1-20200102.030405-1.{ext}", data)
    deploy_file(mvn, cluster.node(2), second, "1.1-SNAPSHOT")
    third = c.at(cluster.node(3))
    m = metadata(third, "org/example/lib/1.1-SNAPSHOT")
    assert m.findtext("version") == "1.1-SNAPSHOT" and m.findtext("versioning/snapshot/buildNumber") == "2"
    values = {s.findtext("extension"): s.findtext("value") for s in m.iter("snapshotVersion")}
    assert set(values) == {"jar", "pom"} and values["jar"].endswith("-2")
    assert versions(third) == ["1.1-SNAPSHOT"]
    assert metadata(third, "org/example/lib").find("versioning/release") is None
    forget(plugins, "org/example")
    mvn(GET, f"-DremoteRepositories=pantera::default::{url(cluster.node(3))}",
        "-Dartifact=org.example:lib:1.1-SNAPSHOT")
    got = os.path.join(plugins, "org/example/lib/1.1-SNAPSHOT/lib-1.1-SNAPSHOT.jar")
    assert open(got, "rb").read() == open(second, "rb").read()


def deploy_by_hand(client, version, problems):
    """What mvn does, request by request."""
    try:
        base = f"/maven/org/example/many/{version}/many-{version}"
        for ext, body in (("jar", os.urandom(3000)), ("pom", f"<project>{version}</project>".encode())):
            for path, data in ((f"{base}.{ext}", body),
                               (f"{base}.{ext}.sha1", hashlib.sha1(body).hexdigest().encode()),
                               (f"{base}.{ext}.md5", hashlib.md5(body).hexdigest().encode())):
                r = client.repo("PUT", path, data)
                assert r.status == 201, (path, r)
        path = "/maven/org/example/many/maven-metadata.xml"
        r = client.repo("PUT", path, b"<metadata><versioning><versions><version>0</version></versions>"
                                     b"</versioning></metadata>")
        assert r.status == 201, r
        assert version in versions(client, "org/example/many"), version
    except Exception as e:  # pylint: disable=broad-except
        problems.append(e)


def test_concurrent_deploys_are_all_in_the_metadata(make_cluster):
    """Eight versions of one artifact at the same moment over three nodes; every node knows all of them, and a
    checksum is that of the metadata beside it."""
    cluster = make_cluster()
    c = cluster.node(1).admin()
    put_repo(c, "maven")
    problems = []
    threads = [threading.Thread(target=deploy_by_hand, daemon=True,
                                args=(c.at(cluster.nodes[n % 3]), f"1.{n}", problems)) for n in range(8)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert not problems, problems
    bodies = set()
    for node in cluster.nodes:
        assert versions(c.at(node), "org/example/many") == [f"1.{n}" for n in range(8)]
        bodies.add(check_checksums(c.at(node), "/maven/org/example/many/maven-metadata.xml"))
    assert len(bodies) == 1
    for n in range(8):
        check_checksums(c, f"/maven/org/example/many/1.{n}/many-1.{n}.jar")
    # A version that is deleted is not offered any more, in the next request at another node.
    c.repo("DELETE", "/maven/org/example/many/1.7/")
    assert versions(c.at(cluster.node(3)), "org/example/many")[-1] == "1.6"


def test_rules(make_node):
    """Checksum policy, redeploy policy, plugin prefixes, and what is not to be written."""
    c = make_node().admin()
    put_repo(c, "maven")
    put_repo(c, "loose", redeploy="allow", checksums="lenient", releases=True)
    put_repo(c, "nightly", releases=False)
    path = "/{}/org/example/lib/1.0/lib-1.0.jar"
    for repo in ("maven", "loose"):
        c.put(path.format(repo), b"one")
    assert c.repo("PUT", path.format("nightly"), b"one").status == 409
    wrong = c.repo("PUT", path.format("maven") + ".sha1", b"0" * 40)
    assert wrong.status == 409 and b"checksum mismatch" in wrong.body
    assert c.repo("PUT", path.format("maven") + ".md5", b"nonsense").status == 400
    assert c.repo("PUT", path.format("loose") + ".sha1", b"0" * 40).status == 201
    check_checksums(c, path.format("loose"))
    assert c.repo("PUT", path.format("maven"), b"two").status == 409
    assert c.repo("PUT", path.format("loose"), b"two").status == 201
    assert c.get(path.format("loose")).body == b"two"
    c.put(path.format("maven") + ".asc", b"signature")
    check_checksums(c, path.format("maven") + ".asc")
    assert c.repo("PUT", "/maven/.maven/plugins/x.xml", b"x").status == 404
    assert c.api("PUT", "/repositories/bad", {"repo": {"type": "maven", "storage": "default",
                                                       "redeploys": "deny"}}).status == 400
    # Two plugins of one group, told of one after the other; a third that is not there.
    for name in ("a-maven-plugin", "b-maven-plugin"):
        c.put(f"/maven/org/tools/{name}/1.0/{name}-1.0.jar", b"x")
    for name in ("a", "b", "c"):
        r = c.repo("PUT", "/maven/org/tools/maven-metadata.xml",
                   f"<metadata><plugins><plugin><name>{name} &amp; co</name><prefix>{name}</prefix>"
                   f"<artifactId>{name}-maven-plugin</artifactId></plugin></plugins></metadata>".encode())
        assert r.status == 201, r
    m = metadata(c, "org/tools")
    assert [p.text for p in m.iter("prefix")] == ["a", "b"] and m.findtext("plugins/plugin/name") == "a & co"
    bad = c.repo("PUT", "/maven/org/tools/maven-metadata.xml", b"<metadata><plugins><plugin>")
    assert bad.status == 400, bad
    assert c.repo("GET", "/maven/org/none/maven-metadata.xml").status == 404
    r = c.repo("GET", "/maven/org/tools/maven-metadata.xml")
    assert c.repo("GET", "/maven/org/tools/maven-metadata.xml",
                  headers={"If-None-Match": r.headers["ETag"]}).status == 304
    assert r.headers["X-Checksum-Sha1"] == hashlib.sha1(r.body).hexdigest()
    listing = c.repo("GET", "/maven/", headers={"Accept": "text/html"})
    assert b"org/" in listing.body and b".maven" not in listing.body


def test_checksums_before_their_file(cluster):
    """Bazel sends a file and its checksums at once, in any order: each is compared when the file is complete,
    through whatever nodes they come."""
    a, b, d = (n.admin() for n in cluster.nodes)
    put_repo(a, "maven")
    at = "/maven/org/example/lib/{0}/lib-{0}.jar"

    def put(client, path, data, status=201):
        r = client.repo("PUT", path, data)
        assert r.status == status, (path, r)
        return r.body

    for n in range(5):
        path, data = at.format(f"1.{n}"), b"jar %d" % n
        sums = [(f"{path}.{kind}", hashlib.new(kind, data).hexdigest().encode())
                for kind in ("md5", "sha1", "sha256", "sha512")]
        work = [(path, data), *sums]
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            list(pool.map(lambda w: put((a, b, d)[hash(w[0]) % 3], *w), work[n:] + work[:n]))
        check_checksums(b, path)
    path = at.format("2.0")
    put(a, path + ".sha1", hashlib.sha1(b"old").hexdigest().encode())  # its file never comes
    put(b, path + ".sha1", b"0" * 40)
    assert b"checksum mismatch" in put(d, path, b"new", 409)
    assert a.repo("GET", path).status == 404
    put(a, path, b"new")  # the client's next try, from the start
    put(b, path + ".sha1", b"0" * 40, 409)
    put(b, path + ".sha1", hashlib.sha1(b"new").hexdigest().encode())
    # A wrong checksum at the same moment: one of the two is refused, and a refused file is not stored.
    for n in range(8):
        path = at.format(f"3.{n}")
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            said = [pool.submit(client.repo, "PUT", name, data)
                    for client, name, data in ((a, path, b"jar"), (b, path + ".sha1", b"0" * 40))]
        file, checksum = (s.result().status for s in said)
        assert sorted((file, checksum)) == [201, 409]
        assert d.repo("GET", path).status == (200 if file == 201 else 404)


def test_paths_and_versions_as_others_take_them(make_node):
    """Slashes are merged before permissions are asked; a version that is only SNAPSHOT is a snapshot."""
    node = make_node()
    c = node.admin()
    put_repo(c, "maven")
    put_repo(c, "hidden")
    assert c.repo("PUT", "/maven//org/example//lib/1.0/lib-1.0.jar", b"one").status == 201
    for path in ("/maven/org/example/lib/1.0/lib-1.0.jar", "//maven/org//example/lib/1.0//lib-1.0.jar"):
        assert c.get(path).body == b"one"
    c.put_role("maven-only", {"maven": ["read"]})
    c.put_user("ann", roles=["maven-only"])
    ann = Client(node, "ann", PASSWORD)
    assert ann.get("//maven//org/example/lib/1.0/lib-1.0.jar").body == b"one"
    assert ann.repo("GET", "//hidden//org/x").status == ann.repo("GET", "/none/org/x").status
    for n in (1, 2):
        c.put(f"/maven/org/example/lib/SNAPSHOT/lib-20260102.03040{n}-{n}.jar", b"%d" % n)
    m = metadata(c, "org/example/lib/SNAPSHOT")
    assert m.findtext("versioning/snapshot/timestamp") == "20260102.030402"
    assert m.findtext("version") == "SNAPSHOT"
    assert versions(c) == ["SNAPSHOT", "1.0"]
