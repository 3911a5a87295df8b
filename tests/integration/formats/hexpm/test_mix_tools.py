# SPDX-License-Identifier: Apache-2.0
"""A fresh Elixir installation gets its build tools through the mirror that it uses for packages."""

import base64
import hashlib
import os
import subprocess

import pytest

from pantera import PASSWORD, USER
from tools import ROOT


def test_the_files_for_installations_pass_and_stay_current(bench):
    group, _ = bench.group("hexpm")
    for version in (b"3.18.0", b"3.19.0"):
        bench.up.files["installs/rebar3-1.x.csv"] = version + b",digest,1.13.0\n"
        assert bench.admin.get(f"/{group}/installs/rebar3-1.x.csv").body.startswith(version)
        bench.admin.must("GET", f"/repositories/{group}/tree")
    assert bench.admin.repo("GET", f"/{group}/installs/unknown.csv").status == 404


@pytest.mark.long
def test_mix_installs_rebar(bench, tmp_path):
    subprocess.run([os.path.join(ROOT, "scripts/deps"), "elixir"], check=True)
    proxy = bench.proxy("hexpm", upstream_signature=True)
    mirror = f"http://{USER}:{PASSWORD}@127.0.0.1:{bench.node.port}/{proxy}"
    variables = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "LANG": "C.UTF-8", "HEX_MIRROR": mirror}

    def run(command, data=b""):
        done = subprocess.run(
            command.split(), input=data, cwd=tmp_path, env=variables, capture_output=True, check=False
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    run("openssl genrsa -out private.pem 2048")
    run("openssl rsa -in private.pem -pubout -out public.pem")
    run("mix local.public_keys public.pem --force")
    program = b"#!/usr/bin/env escript\n" + os.urandom(1000)
    listing = f"3.19.0,{hashlib.sha512(program).hexdigest()},1.13.0\n".encode()
    signature = base64.encodebytes(run("openssl dgst -sha512 -sign private.pem", listing))
    bench.up.files.update(
        {
            "installs/rebar3-1.x.csv": listing,
            "installs/rebar3-1.x.csv.signed": signature,
            "installs/1.13.0/rebar3-3.19.0": program,
        }
    )
    run("mix local.rebar --force")
    assert [file.read_bytes() for file in (tmp_path / ".mix").rglob("rebar3")] == [program]
