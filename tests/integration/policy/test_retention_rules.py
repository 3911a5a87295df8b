# SPDX-License-Identifier: Apache-2.0
"""The dates of versions, protecting rules, untagged images, folders, and the warnings about rules."""
import pytest

from command_line import Cli
from fake_clock import stopped_replica
from image_kinds import push, push_platforms
from image_site import ImageSite
from oci import sha
from pantera import PASSWORD, USER, Client
from retention_site import import_aged, running_site_fixture, site_fixture

__all__ = ["running_site_fixture", "site_fixture"]


@pytest.fixture(name="cli")
def cli_fixture(site, tmp_path):
    return Cli(tmp_path, f"http://127.0.0.1:{site.node.api_port}").login()


def going(site, *rules, key="version"):
    return {row[key] for row in site.preview(*rules)["items"]}


def reasons(site, *rules, kept="spared"):
    return {row["version"]: row["reason"] for row in site.preview(*rules, kept=kept)["kept"]}


def save(site, *rules):
    return site.client.api("PATCH", f"/repositories/{site.repo}", {"repo": {"retention": rules}})


def upload(site, *paths):
    for path in paths:
        site.send("PUT", path, path.encode())


def tool(version, ending=".zip"):
    return f"tool/{version}/tool-{version}{ending}"


def test_a_late_file_does_not_displace_a_newer_version(site):
    site.create("file")
    upload(site, *map(tool, "12345"), tool(1, ".sbom"), tool(2, ".sbom"))
    assert going(site, {"keep_versions": 2}) == {"3"}


def test_imported_versions_have_their_original_dates(site):
    site.create("file", retention=[IMPORTED | {"older_than": "25d"}])
    site.run()  # Later runs read only what has changed.
    for version, days in (("10", 20), ("11", 10), ("8", 40), ("9", 30)):
        import_aged(site.client, site.repo, tool(version), days)
    for limit in ({"keep_versions": 2}, {"older_than": "25d"}):
        assert going(site, IMPORTED | limit) == {"8", "9"}
    assert site.run()["progress"]["versions"] == 2


def test_a_rule_says_that_it_leaves_imported_versions_out(site):
    site.create("file")
    import_aged(site.client, site.repo, tool(1), 40)
    rule = {"older_than": "25d"}
    assert not going(site, rule) and '"include_imported": true' in reasons(site, rule)["1"]
    assert '"include_imported": true' in site.preview(rule)["warnings"][0]
    assert site.preview(rule | {"include_imported": False})["warnings"] == []


def test_packages_matches_paths_only_on_request(site):
    site.create("file")
    import_aged(site.client, site.repo, "nightly/setup.sh", 40)
    rule = IMPORTED | {"older_than": "25d", "packages": ["nightly/*"]}
    assert not going(site, rule) and '"package_paths": true' in site.preview(rule)["warnings"][0]
    assert going(site, rule | {"package_paths": True}, key="path") == {"nightly/setup.sh"}


@pytest.mark.parametrize("days", [None, 30], ids=["no dates", "equal dates"])
def test_versions_in_unknown_order_stay_until_newer_ones_arrive(site, days):
    site.create("file")
    for version in ("10", "8", "9"):
        import_aged(site.client, site.repo, tool(version), days)
    upload(site, tool(11))
    rule = IMPORTED | {"keep_versions": 2}
    assert not going(site, rule)
    assert "the order is unknown" in reasons(site, rule)["10"]
    upload(site, tool(12))
    assert going(site, rule) == {"8", "9", "10"}


def test_paths_apply_to_all_files_of_a_version(site, cli):
    site.create("file")
    paths = [tool(1, ending) for ending in ("-debug.zip", ".zip", ".zip.sha256")]
    upload(site, *paths, tool(2, "-debug.zip"))
    rule = {"keep_versions": 1}
    assert tool(1) in reasons(site, rule | {"match": "*-debug.zip"})["1"]
    assert not going(site, rule | {"except": [tool(1)]})
    assert reasons(site, rule, {"protect": True, "match": tool(1)}) == {"1": "protected by rule 2"}
    site.configure(retention=[rule | {"match": "*.zip"}])
    listed = cli("retention", "show", site.repo, "--files")
    assert [line.split()[-1] for line in listed.splitlines()[1:]] == paths


def test_protected_releases_stay_with_their_earlier_images(site):
    name = f"{site.create('docker')}/app"
    with site.long_ago():
        replaced = push_platforms(site.client, name, "1.0.0", "first")
        site.client.must("POST", f"/repositories/{site.repo}/copy",
                         {"to": site.repo, "package": "app", "version": replaced, "to_version": "sha-0"})
        for tag in ("sha-1", "1.1.0-rc.1", "1.0.0"):
            push_platforms(site.client, name, tag)
    protection = {"protect": True, "prerelease": False}
    assert going(site, protection, {"keep_versions": 1}) == {"sha-0", "sha-1"}
    site.configure(retention=[{"older_than": "1d"}, protection])
    assert site.run()["progress"]["versions"] == 3
    site.run()
    for reference in ("1.0.0", replaced):
        ImageSite([site.node], None).pull(name, reference)


IMPORTED = {"include_imported": True}
RELEASES = {"protect": True, "prerelease": False}


@pytest.mark.parametrize(("kind", "doubtful", "others"), [
    ("maven", ["1.3-a3f9c21"], ["1.4-rc1"]),
    ("docker", ["1.3-jre-rc1", "release-1.2"], ["1.4.0-rc.1", "pr-5", "a3f9c21"])])
def test_what_may_be_a_release_is_protected(site, kind, doubtful, others):
    site.create(kind)
    with site.long_ago():
        site.publish(*doubtful, *others, "2.0")
    assert going(site, {"older_than": "1d"}, RELEASES) == set(others)
    assert "may be a release" in reasons(site, {"older_than": "1d"}, RELEASES)[doubtful[0]]


def test_files_without_a_version_may_be_releases(site):
    site.create("file")
    with site.long_ago():
        upload(site, "releases/1.0.0/app.zip", "app-1.2.0.zip")
    old = {"older_than": "1d"}
    assert not going(site, old, RELEASES)
    assert "every file without a clear version" in save(site, old, RELEASES).json()["warnings"][0]
    assert going(site, old, RELEASES | {"match": "releases/*"}, key="path") == {"app-1.2.0.zip"}


def test_cached_layers_may_be_releases(site):
    name = f"{site.create('docker')}/app"
    push(site.client, name, "1.0.0")
    remote = {"url": f"http://127.0.0.1:{site.node.port}", "username": USER, "password": PASSWORD}
    site.create("docker-proxy", remotes=[remote])
    with site.long_ago():
        ImageSite([site.node], None).pull(f"{site.repo}/{name}", "1.0.0")
    unprotected, protected = going(site, {"older_than": "1d"}), going(site, {"older_than": "1d"}, RELEASES)
    site.create("file")  # The fixture cannot reset a proxy.
    assert unprotected and not protected


@pytest.mark.parametrize("keys", [{"prerelease": True}, {"packages": ["a"], "versions": ["2.0"]}])
def test_saving_warns_if_a_whole_rule_protects_nothing(site, keys):
    site.create("file")
    upload(site, "a/1.0/a-1.0.zip", "b/2.0/b-2.0.zip")
    (warning,) = save(site, {"protect": True} | keys).json()["warnings"]
    assert "protects nothing" in warning
    assert site.preview(RELEASES)["warnings"] == []


def test_an_empty_repository_explains_the_wildcards(site):
    site.create("docker")
    (warning,) = save(site, {"older_than": "1d", "except": ["^v[0-9]+$"]}).json()["warnings"]
    assert "regular expressions are not supported" in warning


def test_a_match_for_half_a_version_says_why_it_deletes_nothing(site):
    site.create("maven")
    upload(site, *(f"g/lib/{n}/lib-{n}.{ending}" for n in "123" for ending in ("jar", "txt")))
    rule = {"match": "*.jar", "keep_versions": 2}
    assert "does not match its file g/lib/1/lib-1.txt" in reasons(site, rule, kept="all")["1"]
    assert 'leaves out "g/lib/1/lib-1.txt"' in save(site, rule).json()["warnings"][0]
    assert site.preview(rule | {"match": "g/*"})["warnings"] == []


def test_scripts_get_the_reason_as_the_seventh_and_last_column(site, cli):
    site.create("file", retention=[{"keep_versions": 1}])
    upload(site, tool(1), tool(2))
    assert cli("retention", "show", site.repo).splitlines()[0].split()[6:] == ["REASON"]
    assert "PUBLISHED" in cli.at_terminal("retention", "show", site.repo)[1]


def test_the_last_folder_that_can_be_downloaded_stays(site, cli):
    site.create("file", retention=[{"folders": "ci/*", "keep_versions": 2}])
    upload(site, *(f"ci/{n}/{name}" for n in "1234" for name in ("app.zip", "notes.txt")))
    for n in "34":
        cli("block", "add", sha(f"ci/{n}/app.zip".encode()), "--reason", "a miner")
    assert site.spared() == {"": "all newer folders have blocked files"}
    site.run()
    assert site.has("ci/2/app.zip") and site.has("ci/2/notes.txt") and not site.has("ci/1/app.zip")


def test_untagged_images_age_from_the_loss_of_their_tag(site):
    name = f"{site.create('docker')}/app"
    rule = {"untagged": True, "older_than": "5d"}
    with site.long_ago():
        loose = push(site.client, name, None)["digest"]
        earlier, _ = (push_platforms(site.client, name, "main", build) for build in "12")
    assert going(site, rule) == {loose}
    assert reasons(site, rule, kept="all") == {"main": "no rule matches its tag",
                                               earlier: "untagged: formerly 'main', had a tag within 5d"}
    assert reasons(site, {"keep_versions": 5}, kept="all").keys() == {"main", earlier, loose}
    assert going(site, rule | {"untagged": False}) == {"main"}

    with stopped_replica(site.node) as db:
        db.execute("UPDATE tag_change SET time_ms = time_ms - 6 * 86400000")
    site.client.close()
    assert going(site, rule) == {loose, earlier}
    site.configure(retention=[rule])
    site.run()
    assert reasons(site, rule, kept="all").keys() == {"main"} and not going(site, rule)
    ImageSite([site.node], None).pull(name, "main")


def test_folders_count_as_versions(site):
    def files(*numbers):
        return {f"a/nightly/{n}/{name}" for n in numbers for name in ("x.zip", "x.zip.sig", f"logs/{n}.txt")}

    rule = {"folders": "*/nightly/*", "keep_versions": 2}
    others = {"a/nightly/README", "b/nightly/1/x.zip", "a/stable/1/x.zip"}
    site.create("file", retention=[rule])
    with site.long_ago():
        upload(site, *others, *files(1), *files(9), *files(10), *files(11))
    assert going(site, rule, key="path") == files(1, 9)
    assert going(site, rule | {"except": ["9.txt"]}, key="path") == files(1)
    assert going(site, rule, {"protect": True, "packages": ["*/11/x.zip"]}, key="path") == files(1)
    site.run()
    upload(site, "a/nightly/11/late.txt", "a/nightly/12/other.zip")
    assert going(site, {"folders": "a/nightly/*", "older_than": "5d"}, key="path") == files(10)
    site.run()
    assert set(filter(site.has, others | files(1, 9, 10, 11))) == others | files(11)


def test_a_run_for_one_repository_leaves_the_others_and_the_schedule_alone(site, cli):
    repos = []
    for _ in range(2):
        repos.append(site.create("file", retention=[{"keep_versions": 1}]))
        upload(site, tool(1), tool(2))
    with stopped_replica(site.node) as db:
        db.execute("UPDATE job SET created_ms = created_ms - 3600000")
    site.client.close()
    next_run = site.show()["next_run"]
    cli("retention", "run", repos[0])
    assert [site.client.repo("GET", f"/{repo}/{tool(1)}").status for repo in repos] == [404, 200]
    assert site.show()["next_run"] == next_run


@pytest.mark.parametrize(("kind", "rules", "words"), [
    ("docker", [{"except": ["1.*$"]}], 'which has entries like "lib:1.0"'),
    ("maven", [{"packages": ["org.example.*"]}], 'which has entries like "org.example:lib"'),
    ("docker", [{"except": ["1.*"]}, {}], "rule 2 can still delete"),
    ("file", [{"match": "lib/*"}], 'use "folders"'),
    ("docker", [{"except": ["^v[0-9]+$"]}], "regular expressions are not supported"),
    ("maven", [{"folders": "org/*"}], "only to hosted file repositories"),
    ("maven", [{"untagged": True}], "only to hosted images")])
def test_saving_warns_about_likely_mistakes(site, kind, rules, words):
    site.create(kind)
    site.publish("1.0")
    (warning,) = save(site, *(rule | {"keep_versions": 1} for rule in rules)).json()["warnings"]
    assert words in warning


def test_a_warning_admits_that_the_search_stopped_early(site):
    site.create("file")
    upload(site, *(f"{number:03}" for number in range(110)))
    rule = {"older_than": "1d", "packages": ["109"] * 100}
    assert site.preview(rule)["warnings"] == []
    assert "too many to check" in save(site, *[rule] * 32).json()["warnings"][0]


@pytest.mark.parametrize("keys", [{"protect": True}, {"folders": "nightly"}, {"folders": "nightly/*/"},
                                  {"folders": "*", "match": "*.zip"}, {"untagged": True, "prerelease": True}])
def test_rules_without_a_clear_meaning_are_rejected(site, keys):
    response = save(site, keys | {"older_than": "1d"})
    assert response.status == 400 and next(iter(keys)).encode() in response.body


def test_warnings_reveal_no_names_without_permission_to_read(site):
    site.create("file")
    upload(site, "secret-plan.txt")
    permissions = {"api_repository_permissions": ["create", "update"], site.repo: ["write"]}
    site.client.must("PUT", "/roles/editor", {"permissions": permissions})
    site.client.must("PUT", "/users/editor", {"pass": PASSWORD, "roles": ["editor"]})
    repo = {"type": "file", "storage": "default", "retention": [{"match": "x", "older_than": "1d"}]}
    editor = Client(site.node, "editor", PASSWORD)
    response = editor.api("PUT", f"/repositories/{site.repo}", {"repo": repo})
    assert "secret-plan" not in f"{response.headers} {response.body}"
    assert b"permission to read" in editor.api("PUT", "/repositories/unreadable", {"repo": repo}).body
