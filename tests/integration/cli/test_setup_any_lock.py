# SPDX-License-Identifier: Apache-2.0
"""`setup` and `convert` warn about any lock file that points elsewhere, also those of unknown tools."""
import pytest

from command_line import FAILED, OK, Cli

OLD = "https://old.example"
LOCKS = [
    ("pypi", "pip", "pylock.toml", 'wheels = [{ url = "URL/packages/ab/lib-1.0-py3-none-any.whl" }]'),
    ("pypi", "uv", "pylock.dev.toml", 'sdist = { url = "URL/packages/ab/lib-1.0.tar.gz" }'),
    ("pypi", "pip", "pixi.lock", "- pypi: URL/packages/ab/lib-1.0-py3-none-any.whl"),
    ("conda", "conda", "pixi.lock", "- conda: URL/main/noarch/lib-1.0-0.conda"),
    ("npm", "npm", "deno.lock", '{"npm": {"lib@1.0.0": {"tarball": "URL/lib/-/lib-1.0.0.tgz"}}}'),
    ("npm", "npm", "frontend/package-lock.json", '{"resolved": "URL/lib/download/lib-1.0.0.tgz"}'),
    ("pypi", "pip", "requirements.lock", "--index-url URL/simple/"),
    ("pypi", "pip", "pylock.toml", 'sdist = { url = "URL/files/lib-1.0.tar.gz" }'),
    ("gem", "bundler", "Gemfile.next.lock", "GEM\n  remote: URL/\n"),
    ("nuget", "nuget", "paket.lock", "NUGET\n  remote: URL/index.json\n"),
    ("maven", "maven", "MODULE.bazel.lock", '{"urls": ["URL/org/demo/lib/1.0/lib-1.0.jar"]}'),
]


@pytest.fixture(name="project")
def project_fixture(bench, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()
    cli.folder = tmp_path / "app"
    cli.folder.mkdir()
    return cli


@pytest.mark.parametrize("kind, client, name, text", LOCKS)
def test_a_lock_file_is_named_until_it_points_here(bench, project, kind, client, name, text):
    proxy, lock = bench.proxy(kind), project.folder / name
    lock.parent.mkdir(exist_ok=True)
    for url, is_named in (OLD, True), (f"http://127.0.0.1:{bench.node.port}/{proxy}", False):
        lock.write_text(text.replace("URL", url))
        for command in ("setup", client, proxy, "--force"), ("convert", proxy):
            project(*command, code=FAILED if is_named and command[0] == "convert" else OK)
            assert project.err.count(f"{name} points to old.example") == is_named, project.err
        assert lock.read_text() == text.replace("URL", url)


def test_files_that_only_have_the_word_in_their_name_do_no_harm(bench, project):
    (project.folder / "folder.lock").mkdir()
    (project.folder / "binary.lock").write_bytes(b"\0\1")
    (project.folder / "blocks.json").write_text(f'{{"link": "{OLD}/about"}}')
    project("convert", bench.proxy("npm"))
    assert " points to " not in project.err and "folder.lock" not in project.err


def test_a_third_party_repository_converts_a_known_file_without_a_second_warning(bench, project):
    inside, lock = bench.repository("npm", third_party=True), project.folder / "package-lock.json"
    lock.write_text(f'{{"resolved": "{OLD}/lib/-/lib-1.0.0.tgz"}}')
    project("setup", "npm", inside)
    assert project.err.count(" points to ") == 1
    project("convert", inside, "--from", OLD)
    assert f"/{inside}/lib/-/lib-1.0.0.tgz" in lock.read_text()
