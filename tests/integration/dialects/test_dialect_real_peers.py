# SPDX-License-Identifier: Apache-2.0
"""The dialects against the real programs: jf as a client, and a Nexus that gets the same requests."""

import json
import os
import subprocess

import pytest

from nexus import REST, Nexus
from pantera import PASSWORD, wait_until
from stand_ins import BOTH, form
from tools import script

pytestmark = pytest.mark.long


def test_jf(make_node, tmp_path):
    node = make_node(BOTH)
    admin, program = node.admin(), script("conda-install", "jf", "jfrog-cli=2") + "/jf"
    env = os.environ | {"CI": "true", "JFROG_CLI_HOME_DIR": str(tmp_path / "home")}
    env |= {"JFROG_CLI_REPORT_USAGE": "false", "JFROG_CLI_AVOID_NEW_VERSION_WARNING": "true"}

    def jf(*words):
        done = subprocess.run([program, *words], cwd=tmp_path, env=env, capture_output=True, text=True)
        assert done.returncode == 0, (words, done.stdout, done.stderr)
        return done.stdout

    def found(*words):
        return [row["path"] for row in json.loads(jf("rt", "search", *words))]

    files = {"a.bin": os.urandom(20_000), "b.txt": b"b"}
    files |= {"sub/c d.bin": os.urandom(6 << 20), "sub/e.tmp": b"e"}
    for name, data in files.items():
        (tmp_path / "out" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "out" / name).write_bytes(data)
    for name in ("r", "s"):
        admin.put_repo(name)
    sign_in = ["--user", "admin", "--password", PASSWORD, "--basic-auth-only", "--enc-password=false"]
    jf("config", "add", "ours", "--url", f"http://127.0.0.1:{node.port}", "--interactive=false", *sign_in)
    assert jf("rt", "ping").strip() == "OK"

    jf("rt", "upload", "out/*", "r/", "--exclusions", "*.tmp", "--target-props", "a=1,2;b=x y")
    assert found("r/*") == ["r/out/a.bin", "r/out/b.txt", "r/out/sub/c d.bin"]
    assert json.loads(jf("rt", "search", "r/out/a.bin"))[0]["props"] == {"a": ["1", "2"], "b": ["x y"]}
    assert found("r/*", "--sort-by", "size", "--sort-order", "desc", "--limit", "1") == ["r/out/sub/c d.bin"]

    jf("rt", "download", "r/out/*.bin", "got/", "--exclusions", "*/a.*")
    assert [path.name for path in (tmp_path / "got").rglob("*.*")] == ["c d.bin"]
    assert (tmp_path / "got/out/sub/c d.bin").read_bytes() == files["sub/c d.bin"]

    jf("rt", "set-props", "r/*.bin", r"keep=yes\,sure", "--exclusions", "*/sub/*")
    assert found("r/*", "--props", r"keep=yes\,sure") == ["r/out/a.bin"]
    jf("rt", "delete-props", "r/*.txt", "a")
    assert found("r/*", "--exclude-props", "a=1") == ["r/out/b.txt"]

    jf("rt", "copy", "r/out/*", "s/copy/", "--exclusions", "*.txt")
    assert found("s/*") == ["s/copy/out/a.bin", "s/copy/out/sub/c d.bin"]
    jf("rt", "move", "s/copy/out/(*).bin", "s/moved/{1}.dat", "--exclusions", "*/sub/*")
    assert found("s/*") == ["s/copy/out/sub/c d.bin", "s/moved/a.dat"]

    jf("rt", "delete", "r/*", "--exclusions", "*.txt;*/sub/*", "--quiet")
    assert found("r/*") == ["r/out/b.txt", "r/out/sub/c d.bin"]
    jf("rt", "delete", "r/*", "--exclude-props", "a=1", "--quiet")
    assert found("r/*") == ["r/out/sub/c d.bin"]
    jf("rt", "delete", "s/copy", "--quiet")
    assert found("s/*") == ["s/moved/a.dat"]

    # A folder has no properties, so it must not be found as something that lacks one.
    jf("rt", "upload", "out/*", "s/", "--sync-deletes", "s/out", "--quiet")
    assert found("s/out/*") == [f"s/out/{name}" for name in files]
    jf("rt", "upload", "out/*.bin", "s/", "--sync-deletes", "s/out/", "--target-props", "keep=1", "--quiet")
    jf("rt", "move", "s/out", "r/", "--exclude-props", "keep=1")
    jf("rt", "delete", "s/out", "--exclude-props", "keep=1", "--quiet")
    assert found("s/out/*") == ["s/out/a.bin", "s/out/sub/c d.bin"]


def differences(theirs, ours, place=""):
    """Members of Nexus' answer that ours lacks or has with another type. Null fits every type."""
    if theirs is None or ours is None:
        return []
    if type(theirs) is not type(ours):
        return [f"{place}: {theirs!r} and {ours!r}"]
    if isinstance(theirs, list):
        return differences(theirs[0], ours[0] if ours else "nothing", place) if theirs else []
    if not isinstance(theirs, dict):
        return []
    missing = [f"{place}.{key} is missing" for key in theirs.keys() - ours.keys() - {"sha512"}]
    inner = [differences(theirs[key], ours.get(key), f"{place}.{key}") for key in theirs]
    return missing + [line for lines in inner for line in lines]


def test_nexus_answers_in_the_same_shape(make_node, tmp_path):
    admin, nexus = make_node(BOTH).admin(), Nexus(tmp_path / "nexus")
    problems = []

    def both(method, path, body=None, headers=None):
        """`path` can be a pair: Nexus' and ours."""
        paths = (path, path) if isinstance(path, str) else path
        answers = nexus.request(method, paths[0], body, headers), admin.repo(method, paths[1], body, headers)
        if answers[0].status != answers[1].status:
            problems.append(f"{method} {path}: {answers}")
        elif answers[0].status == 200 and "json" in answers[0].headers.get("Content-Type", ""):
            problems.extend(differences(answers[0].json(), answers[1].json(), f"{method} {path}"))
        return answers

    try:
        for name, theirs, ours in ("raw", "raw", "file"), ("libs", "maven", "maven"):
            nexus.create(f"{theirs}/hosted", name)
            admin.must("PUT", f"/repositories/{name}", {"repo": {"type": ours, "storage": "default"}})
        both("PUT", "/repository/raw/d/a.txt", b"a")
        fields = {"raw.directory": "/e", "raw.asset1": b"b", "raw.asset1.filename": "b.txt"}
        both("POST", f"{REST}/components?repository=raw", *form(fields))
        for version in ("1.10", "1.9"):
            fields = {"groupId": "com.acme", "artifactId": "lib", "version": version, "generate-pom": "true"}
            fields |= {"asset1": b"jar", "asset1.extension": "jar"}
            fields = {f"maven2.{key}": value for key, value in fields.items()}
            both("POST", f"{REST}/components?repository=libs", *form(fields))
        newest = f"{REST}/search/assets/download?repository=libs&maven.groupId=com.acme&maven.extension=jar"
        wait_until("Nexus has indexed both", lambda: nexus.request("GET", newest).status == 400, 120, 1)
        for answer in both("GET", newest + "&sort=version"):
            assert answer.headers["Location"].endswith("/repository/libs/com/acme/lib/1.10/lib-1.10.jar")
        both("GET", newest)
        both("GET", newest + "&version=7")
        for path in ("status", "status/writable", "repositories", "assets", "assets?repository=missing"):
            both("GET", f"{REST}/{path}")
        both("GET", "/service/rest/repository/browse/raw/")
        for name in ("raw", "libs"):
            for kind in ("search", "search/assets", "assets", "components"):
                answers = both("GET", f"{REST}/{kind}?repository={name}")
            theirs, ours = (
                sorted((row["group"], row["name"], row["version"] or "") for row in answer.json()["items"])
                for answer in answers
            )
            assert theirs == ours
            paths = [f"{REST}/components/{answer.json()['items'][0]['id']}" for answer in answers]
            for method in ("GET", "DELETE", "GET"):
                both(method, paths)
    finally:
        nexus.stop()
    assert not problems, "\n".join(problems)
