# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format gem."""
import gzip
import io
import os
import subprocess
import tarfile


def gem(name, version, platform="ruby", summary="A demonstration", requirement="", **files):
    """A gem without Ruby, the same bytes each time."""
    metadata = f"""--- !ruby/object:Gem::Specification
name: {name}
version: !ruby/object:Gem::Version
  version: {version}
platform: {platform}
authors:
- somebody
dependencies: [{requirement}]
required_ruby_version: !ruby/object:Gem::Requirement
  requirements:
  - - ">="
    - !ruby/object:Gem::Version
      version: '2.7'
summary: {summary}
specification_version: 4
"""
    b = io.BytesIO()
    with tarfile.open(fileobj=b, mode="w") as t:
        for path, text in {"metadata.gz": metadata, "data.tar.gz": "\0" * 1024, **files}.items():
            data = gzip.compress(text.encode(), mtime=0)
            info = tarfile.TarInfo(path)
            info.size = len(data)
            t.addfile(info, io.BytesIO(data))
    return b.getvalue()


class Gem:
    """gem and bundler with a home of their own."""

    def __init__(self, folder, key=None):
        self.folder = str(folder)
        os.makedirs(folder)
        self.env = {**os.environ, "HOME": self.folder, "GEM_HOME": f"{folder}/gems", "LANG": "C.UTF-8",
                    "BUNDLE_PATH": f"{folder}/vendor", "BUNDLE_APP_CONFIG": f"{folder}/.bundle"}
        if key:
            self.env["GEM_HOST_API_KEY"] = key

    def run(self, *args, ok=True, **keys):
        keys = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, **keys}
        r = subprocess.run(args, cwd=self.folder, env=self.env, stderr=subprocess.STDOUT, text=True,
                           check=False, timeout=300, **keys)
        assert (r.returncode == 0) == ok, r.stdout
        return r.stdout

    def build(self, name, version, *dependencies):
        """Makes NAME-VERSION.gem, whose code has the version in a constant."""
        os.makedirs(f"{self.folder}/lib", exist_ok=True)
        with open(f"{self.folder}/lib/{name}.rb", "w", encoding="ascii") as f:
            f.write(f"module {name.title()}; V = '{version}'; end\n")
        needs = "".join(f"s.add_runtime_dependency {d}\n" for d in dependencies)
        with open(f"{self.folder}/{name}.gemspec", "w", encoding="ascii") as f:
            f.write(f"Gem::Specification.new do |s|\ns.name = '{name}'; s.version = '{version}'\n"
                    f"s.summary = 'A demonstration'; s.authors = ['a']\n"
                    f"s.files = ['lib/{name}.rb']\n{needs}end\n")
        self.run("gem", "build", "-q", f"{name}.gemspec")
        return f"{name}-{version}.gem"

    def push(self, host, name, version, *dependencies, ok=True):
        return self.run("gem", "push", "--host", host, self.build(name, version, *dependencies), ok=ok)

    def bundle(self, source, *gems, ok=True):
        """The versions that bundler chooses for a new lock file."""
        with open(f"{self.folder}/Gemfile", "w", encoding="ascii") as f:
            f.write(f"source '{source}'\n" + "".join(f"gem {g}\n" for g in gems))
        if os.path.exists(f"{self.folder}/Gemfile.lock"):
            os.unlink(f"{self.folder}/Gemfile.lock")
        out = self.run("bundle", "install", ok=ok)
        if not ok:
            return out
        with open(f"{self.folder}/Gemfile.lock", encoding="utf-8") as f:
            return dict(line.strip(" )\n").split(" (") for line in f
                        if line.startswith("    ") and line[4] != " " and " (" in line)


def token_of(client):
    return client.must("POST", "/auth/token/generate", {"label": "gem"})["token"]


def push(client, name, version, repo="ruby", **keys):
    r = client.repo("POST", f"/{repo}/api/v1/gems", gem(name, version, **keys))
    assert r.status == 200, r
