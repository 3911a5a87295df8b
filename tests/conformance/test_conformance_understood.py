# SPDX-License-Identifier: Apache-2.0
"""In every format, patterns and the conditions of deletions do what they say, or the answer objects."""

import json

import pytest

from drivers import FORMATS
from pantera import Node
from places import Place
from stand_ins import BOTH

KINDS = {kind.name: kind for kind in FORMATS}
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory):
    folder = tmp_path_factory.mktemp("understood")
    node = Node(folder, config=BOTH).start()
    yield Place([node], folder)
    assert node.stop() == 0


def warnings_of(site, repo, **keys):
    answer = site.admin.api("PATCH", f"/repositories/{repo}", {"repo": keys})
    assert answer.status == 200, answer
    stored = site.admin.must("GET", f"/repositories/{repo}")["repo"]
    assert {key: stored[key] for key in keys} == keys
    return answer.json()["warnings"] if answer.body else []


@every_format
def test_only_doubtful_patterns_get_warnings(site, kind):
    hosted = site.repository(kind, write_policy="once")
    group = site.repository(kind, "-group", members=[hosted])
    names = [kind.named(package) for package in kind.packages]
    name = names[0]
    odd = [f"^{name}", f"{name}|x", f"{name}/.*$", f"{name}/", f"{name}\u200b"]
    for key in ("deny_upstream", "allow_upstream"):
        assert warnings_of(site, group, **{key: [*names, name[:-1] + "*", "*"]}) == []
        assert len(warnings_of(site, group, **{key: odd})) == len(odd)
        warnings_of(site, group, **{key: []})
    assert warnings_of(site, hosted, write_policy_except=["latest", "dev-*", "*.asc", "a/*"]) == []
    assert len(warnings_of(site, hosted, write_policy_except=odd)) == len(odd)
    rights = {f"{hosted}/{pattern}": ["read"] for pattern in (name[:-1] + "*", "**", "\ufeff" + name)}
    [warning] = site.admin.must("PUT", f"/roles/{hosted}", {"permissions": rights})["warnings"]
    assert "invisible" in warning


@pytest.mark.parametrize(
    ("name", "good", "odd", "hint"),
    [
        ("npm", "@acme/*", "@acme", "use '@acme/*'"),
        ("npm", "@acme*", "pad@1.0.0", "left-pad"),
        ("maven", "com.acme.*", "com/acme/**", "org.example:lib"),
        ("maven", "com.acme:*", "com.acme", "use 'com.acme.*'"),
        ("pypi", "Acme_*", "Acme/*", "packages 'acme/*'"),
        ("php", "acme/*", "acme", "monolog/monolog"),
        ("conan", "acme/*", "acme", "NAME/VERSION"),
        ("docker", "acme/*", "acme/app:1", "library/nginx"),
        ("go", "acme.example/*", "https://acme.example/*", "example.com/lib"),
        ("terraform", "modules/acme/*", "acme/*", "providers/"),
        ("file", "acme/*", "/acme/*", "slash"),
    ],
)
def test_a_warning_says_what_would_work(site, name, good, odd, hint):
    group = site.repository(KINDS[name], "-group", members=[site.repository(KINDS[name])])
    [warning] = warnings_of(site, group, deny_upstream=[good, odd])
    assert f"'{odd}'" in warning and hint in warning


@every_format
def test_a_block_sees_through_invisible_characters(site, kind):
    block = kind.blocked(kind.packages[0], "9.9.9") | {"reason": "x", "expires": "2100-01-01 00:00:00Z"}
    made = []
    for package in (block["package"], f"\ufeff{block['package']}\u200b"):
        made.append(site.admin.must("POST", "/blocks", block | {"package": package}))
        site.admin.must("DELETE", f"/blocks/{made[-1]['id']}")
    if kind.name == "file":  # a path can have any character
        assert "invisible" in made[1]["warnings"][0]
    else:
        assert made[1]["package"] == made[0]["package"]


@every_format
@pytest.mark.parametrize("way", ["api", "artifactory", "nexus"])
def test_a_deletion_honours_if_match(site, kind, way):
    repo, package = site.repository(kind), kind.packages[0]
    client = site.admin.clients[0]
    path = f"{package}/_tags/1.0.0" if kind.name == "docker" else kind.file(package, "1.0.0")
    assert kind.publish(site.admin, repo, package, "1.0.0").status < 300
    etag = kind.download(site.admin, repo, package, "1.0.0").headers["etag"]

    def by_api(what, target, tags):
        address, body = f"/api/v1/repositories/{repo}/{what}", json.dumps({"path": target}).encode()
        return client.request(client.node.api_port, "DELETE", address, body, {"If-Match": tags})

    def delete(tags):
        if way == "api":
            return by_api("artifacts", path, tags)
        address = f"/artifactory/{repo}/{path}"
        if way == "nexus":
            assets = client.repo("GET", f"/service/rest/v1/assets?repository={repo}").json()["items"]
            [asset] = [a for a in assets if a["path"].endswith("/" + path.split("/")[-1])] or assets
            address = f"/service/rest/v1/assets/{asset['id']}"
        return client.repo("DELETE", address, headers={"If-Match": tags})

    other = '"' + "0" * 64 + '"'
    assert [delete(tags).status for tags in (other, "W/" + etag)] == [412, 412]
    own_address = f"/v2/{repo}/{package}/manifests/1.0.0" if kind.name == "docker" else f"/{repo}/{path}"
    assert client.repo("DELETE", own_address, headers={"If-Match": other}).status >= 400
    assert by_api("packages", path.split("/")[0], other).status == 412
    assert kind.download(site.admin, repo, package, "1.0.0").status == 200
    assert delete(f"{other}, {etag}").status < 300
    assert kind.download(site.admin, repo, package, "1.0.0").status == 404
