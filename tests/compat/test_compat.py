# SPDX-License-Identifier: Apache-2.0
"""Today's program against each release: it opens the release's data, and offers what the release offered.

All tests are in one file because they share the filled nodes. The fixtures note what they see before any test
writes, so the tests do not depend on their order."""
import base64
import contextlib
import json
import os
import re
from types import SimpleNamespace

import pytest

import compat_accounts as accounts
import compat_advisories as advisories
import compat_automation as automation
import compat_dialects as dialects
import compat_fleet as fleet
import compat_leavers as leavers
import compat_moving as moving
import compat_operator as operator
import compat_origins as origins
import compat_packages as packages
import compat_policies as policies
import compat_promotion as promotion
import compat_publishing as publishing
import compat_replaced as replaced
import compat_scans as scans
import compat_space as space
import compat_supply as supply
import compat_tails as tails
import compat_tour as tour
import oci
from command_line import Cli
from compat_compare import changed_answers, changed_values
from compat_installation import Installation
from compat_openapi import changed_operations
from compat_releases import ACCEPTED, RELEASES, unaccepted
from format_bench import Bench
from job_issuer import key_set
from moving_names import GoLatest, IndexTag, NpmNext, Snapshot
from oci import sha
from old_servers import Artifactory
from pantera import PASSWORD, ROOT, USER, Node, wait_until
from people import totp
from shipping import wait_shipped
from slapd import Slapd
from upgrades import TODAY, replace, wait_state
from upstream import Upstream

# pytest shares a fixture by its place in this list, so the newest comes first, as in the lists of since().
# The newest release is part of every run. The older ones are long tests, because each needs another build.
EACH_RELEASE = [pytest.param(r, id=r.version, marks=[] if r is RELEASES[-1] else pytest.mark.long)
                for r in reversed(RELEASES)]
SCHEMA = max(int(name[:4]) for name in os.listdir(os.path.join(ROOT, "migrations")) if name.endswith(".sql"))


def since(version):
    """Limits a test to the releases that have what `version` introduced."""
    later = [each for each in EACH_RELEASE if each.values[0].at_least(version)]
    return pytest.mark.parametrize("release", later, indirect=True, scope="module")


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def assert_none(differences):
    assert not differences, "\n" + "\n".join(line[:400] for line in differences)


@contextlib.contextmanager
def installation(tmp_path_factory, name, release):
    site = Installation(tmp_path_factory.mktemp(name), release)
    try:
        yield site
    finally:
        site.node.kill()


def look(site):
    seen = advisories.look(site) if site.release.at_least("0.4.0") else {}
    if site.release.at_least("0.5.0"):
        seen |= scans.look(site)
    if site.release.at_least("0.6.0"):
        seen |= tails.look(site) | publishing.look(site) | replaced.look(site) | fleet.look(site)
    if site.release.at_least("0.7.0"):
        seen |= leavers.look(site) | supply.look(site)
    if site.release.at_least("0.8.0"):
        seen |= origins.look(site) | space.look(site)
    if site.release.at_least("0.3.0"):
        seen |= automation.look(site) | promotion.look(site) | moving.look(site)
    seen |= packages.look(site) | accounts.look(site) | policies.look(site) | policies.look_at_marks(site)
    return seen | dialects.look(site) if site.release.at_least("0.2.0") else seen


def use(site, upstream, provider, directory, old_server):
    """Fills a node with all that its release offers, calls the other endpoints, and notes what it shows."""
    later, issuer = site.release.at_least("0.2.0"), provider.url
    packages.fill(site, upstream)
    if site.release.at_least("0.3.0"):
        moving.fill(site, old_server)  # before the blocks, because a blocked file is not exported
    accounts.fill(site, issuer)
    policies.fill(site, upstream)
    if later:
        dialects.fill(site, upstream)
        dialects.tour(site, upstream)
    if site.release.at_least("0.3.0"):
        automation.fill(site, issuer, directory)
        automation.tour(site, issuer)
        promotion.fill(site, issuer)
        promotion.tour(site, issuer)
        moving.tour(site)
    if site.release.at_least("0.4.0"):
        advisories.fill(site)
        advisories.tour(site)
    if site.release.at_least("0.5.0"):
        scans.fill(site)
        scans.tour(site)
    if site.release.at_least("0.6.0"):
        tails.fill(site)
        publishing.fill(site)
        publishing.tour(site)
        replaced.fill(site, upstream)
        fleet.fill(site)
        fleet.tour(site)
    if site.release.at_least("0.7.0"):
        leavers.fill(site, provider)
        leavers.tour(site)
        supply.fill(site, upstream)
    if site.release.at_least("0.8.0"):
        origins.fill(site, upstream)
        space.fill(site)
        space.tour(site)
    tour.tour(site, issuer)
    tour.knock(site)
    used = SimpleNamespace(site=site, cached=packages.cached_files(site), data=look(site))
    if later:
        site.run_job("/backups", {"storage": "backups"})
        site.admin.must("GET", "/backups?storage=backups")
    if site.release.at_least("0.3.0"):
        site.run_job("/backups/verify", {"storage": "backups"})
    used.commands, used.options = operator.run_commands(site, issuer), operator.offered_options(site)
    used.place = policies.look_at_place(site)  # after the commands, whose deleted files are kept
    used.metrics = operator.offered_metrics(site)
    used.openapi = site.unrecorded().must("GET", "/openapi.json")
    used.answers, used.not_toured = dict(site.answers), tour.not_toured(site)
    assert site.node.stop() == 0
    return used


def reopen(site, upstream):
    """Notes what today's program shows of the release's data. The cached files come first and without the
    upstream, or else a proxy that has lost them would fetch them again."""
    wait_until("today's schema", lambda: site.admin.must("GET", "/cluster")["schema"] == SCHEMA, 60)
    upstream.node.stop()
    try:
        cached = packages.cached_files(site)
    finally:
        upstream.start()
    return SimpleNamespace(site=site, cached=cached, data=look(site), place=policies.look_at_place(site))


@pytest.fixture(scope="module", params=EACH_RELEASE)
def release(request):
    assert request.param.program  # a missing history is reported here, with its remedy
    return request.param


@pytest.fixture(scope="module")
def upstream(tmp_path_factory, release):
    """The registry behind the proxies: another node, because it speaks every format."""
    with installation(tmp_path_factory, "upstream", release) as site:
        packages.fill_upstream(site.start())
        yield site


@pytest.fixture(scope="module")
def issuer():
    """A mock OpenID provider, which has only its description and its keys. It also receives the webhooks."""
    with contextlib.closing(Upstream()) as mock:
        description = {"issuer": mock.url, "authorization_endpoint": f"{mock.url}/authorize",
                       "token_endpoint": f"{mock.url}/token", "jwks_uri": f"{mock.url}/keys"}
        mock.files[".well-known/openid-configuration"] = json.dumps(description).encode()
        mock.files["keys"] = json.dumps(key_set()).encode()
        mock.files["hook"] = b""
        yield mock


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    slapd = Slapd(tmp_path_factory.mktemp("slapd"))
    try:
        slapd.person(automation.DIRECTORY_USER)
        yield slapd
    finally:
        slapd.stop()


@pytest.fixture(scope="module")
def old_server():
    with contextlib.closing(Artifactory()) as mock:
        moving.fill_old_server(mock)
        yield mock


@pytest.fixture(scope="module")
def old(tmp_path_factory, release, upstream, issuer, directory, old_server):
    """What the release showed. Its node has stopped."""
    with installation(tmp_path_factory, "release", release) as site:
        yield use(site.start(release.program), upstream, issuer, directory, old_server)


@pytest.fixture(scope="module")
def today(tmp_path_factory, release, upstream, issuer, directory, old_server):
    """What today's program showed for the same calls."""
    with installation(tmp_path_factory, "today", release) as site:
        yield use(site.start(), upstream, issuer, directory, old_server)


@pytest.fixture(scope="module")
def upgraded(old, upstream):
    """Today's program, running on the folder of the release."""
    return reopen(old.site.start(), upstream)


@pytest.fixture(scope="module")
def restored(tmp_path_factory, release, old, upstream):
    """Today's program, running with the backup that the release has made."""
    with installation(tmp_path_factory, "restored", release) as site:
        site.start().admin.must("PUT", "/storages/backups", policies.backup_storage(old.site))
        site.must_run(f"backup restore backups --key-file '{old.site.node.data}/cluster.key'")
        site.kept, site.admin = old.site.kept, site.sign_in(USER)
        yield reopen(site, upstream)


@pytest.fixture(scope="module")
def reopened(release, upgraded, request):
    """Each way to open the release's data: its folder, and its backup if it can make one."""
    ways = {"folder": upgraded}
    return ways | {"backup": request.getfixturevalue("restored")} if release.at_least("0.2.0") else ways


@pytest.fixture(scope="module")
def differences(release, old, today, reopened):
    """All differences from the release, by subject."""
    tables = (release.source("src/config/config.def"), read("src/config/config.def"))
    return {
        "data": [
            f"{way}: {line}" for way, now in reopened.items() for line in changed_values(old.data, now.data)
        ],
        "cached files": [
            f"{way}: {line}"
            for way, now in reopened.items()
            for line in changed_values(old.cached, now.cached)
        ],
        "storages": changed_values(old.place, reopened["folder"].place),
        "answers": changed_answers(old.answers, today.answers),
        "openapi": changed_operations(old.openapi, today.openapi),
        "commands": operator.changed_commands(old.commands, today.commands),
        "options": [f"{name} is gone" for name in sorted(old.options - today.options)],
        "settings": operator.changed_settings(*map(operator.settings, tables)),
        "metrics": [f"{name} is gone" for name in sorted(old.metrics - today.metrics)],
    }


@pytest.mark.parametrize("subject", ["data", "cached files", "storages", "answers", "openapi",
                                     "commands", "options", "settings", "metrics"])
def test_nothing_is_lost(release, differences, subject):
    assert_none(unaccepted(release, differences[subject]))


def test_accepted_differences_still_exist(release, differences):
    """A row that matches nothing would hide a later break. An older release may lack the row's feature."""
    lines = [line for found in differences.values() for line in found]
    assert_none([row.difference for row in ACCEPTED if row.release == release.version
                 and not any(re.search(row.difference, line) for line in lines)])


def test_accepted_differences_are_in_the_changelog():
    sections = re.split(r"^#+ ", read("CHANGELOG.md"), flags=re.M)
    notes = " ".join(" ".join(section.split()) for section in sections if section.startswith("Upgrade"))
    assert_none([row.changelog for row in ACCEPTED if row.changelog not in notes])


def test_the_comparison_sees_the_whole_release(release, old):
    """An endpoint that was never called, or a text that was not understood, would compare as equal."""
    assert_none(old.not_toured)
    assert {"pantera repo create --storage VALUE", "pantera --json", "panterad -f"} <= old.options
    assert "label method of metric pantera_http_requests_total" in old.metrics
    assert_none([f"{name}: {done.stderr}" for name, done in old.commands.items()
                 if done.returncode and not re.search("none|delete moved|nonsense", name)])


def test_a_configuration_with_every_default_of_the_release_starts(release, tmp_path):
    config = operator.spelled_out(operator.settings(release.source("src/config/config.def")))
    node = Node(str(tmp_path))
    config["metrics"] |= node.config.pop("metrics")
    node.config = config | node.config  # with the test's own folder, address and ports
    try:
        node.start()
    finally:
        node.kill()


def test_credentials_still_sign_in(old, reopened):
    factor = old.site.kept["second factor"]
    code = totp(factor["secret"], max(factor["step"] + 1, accounts.step_now()))
    for now in reopened.values():
        client = now.site.client()
        assert client.must("POST", "/auth/refresh", {"refresh_token": old.site.kept["refresh token"]})[
            "token"
        ]
        for proof in (code, factor["backup_codes"][0]):
            assert client.must(
                "POST", "/auth/token", {"name": "careful", "pass": PASSWORD, "mfa_code": proof}
            )["token"]


def test_the_provider_still_gets_the_client_secret(reopened, issuer):
    """The mock has no tokens to give, so the sign-in fails after the node has sent the secret."""
    expected = "Basic " + base64.b64encode(f"pantera:{accounts.CLIENT_SECRET}".encode()).decode()
    back = f"{issuer.url}/back"
    for now in reopened.values():
        issuer.log.clear()
        client = now.site.client()
        state = client.must("GET", f"/auth/providers/oidc/redirect?callback_url={back}")["state"]
        client.api(
            "POST", "/auth/callback", {"provider": "oidc", "code": "1", "state": state, "callback_url": back}
        )
        assert [headers.get("Authorization") for _, path, headers in issuer.log if path == "token"] == [
            expected
        ]


def test_every_format_takes_a_new_version(release, reopened):
    for now in reopened.values():
        for kind in packages.drivers(release):
            package = packages.own_packages(kind)[0]
            packages.publish(now.site.admin, kind, f"{kind}-hosted", package, "1.2.0")
            assert kind.versions(now.site.admin, f"{kind}-hosted", package) == {
                *packages.VERSIONS,
                "1.2.0",
            }, kind
            assert kind.download(now.site.admin, f"{kind}-group", package, "1.2.0").status == 200, kind


def test_every_proxy_still_has_the_password_of_its_upstream(release, reopened):
    for now in reopened.values():
        for kind in packages.drivers(release):
            package = packages.proxied_package(kind)
            response = kind.download(now.site.admin, f"{kind}-proxy", package, packages.NOT_CACHED)
            assert response.status == 200, (kind.name, response)


def test_the_configuration_of_every_repository_can_be_saved_again(reopened):
    for now in reopened.values():
        admin = now.site.admin
        for item in now.site.repositories():
            path = f"/repositories/{item['name']}"
            admin.must("PUT", path, {"repo": admin.must("GET", path)["repo"]})


def test_an_upload_that_the_release_began_can_be_finished(upgraded):
    site, digest = upgraded.site, sha(b"first half, second half")
    site.admin.put(f"{site.kept['upload']}?digest={digest}", b"second half")
    assert site.admin.get(f"/v2/docker-hosted/signed/blobs/{digest}").body == b"first half, second half"


def test_deleted_files_come_back(release, reopened):
    """A file that the release deleted, or in a release without that feature, a file that it stored."""
    for now in reopened.values():
        site = now.site
        if release.at_least("0.2.0"):
            repo, path, content = "tidy", "deleted", b"can be restored"
        else:
            repo, path, content = "after", "a.txt", b"in a renamed repository"
            site.put_repository(repo, "file", storage="own", keep_deleted="7d")
            site.admin.must("DELETE", f"/repositories/{repo}/artifacts", {"path": path})
        site.admin.must("POST", f"/repositories/{repo}/restore", {"path": path})
        assert site.admin.get(f"/{repo}/{path}").body == content


@since("0.2.0")
def test_the_backup_of_the_release_is_sound(upgraded, restored):
    upgraded.site.must_run("backup verify backups")
    restored.site.must_run("backup allow-deletions")


@since("0.3.0")
def test_a_webhook_sends_what_the_release_held_back(reopened, issuer):
    for now in reopened.values():
        issuer.log.clear()
        issuer.bodies.clear()
        now.site.must_run("backup take-over")  # A restored copy is silent until then.
        now.site.must_run("webhook enable ci")
        (headers,) = wait_until("the event", lambda: [sent for _, path, sent in issuer.log if path == "hook"])
        (body,) = issuer.bodies
        assert b"held-back" in body
        assert set(headers["webhook-signature"].split()) == automation.signatures(now.site, headers, body)


@since("0.3.0")
def test_the_exports_of_the_release_can_be_imported(release, upgraded):
    site = upgraded.site
    for kind in moving.exported(release):
        site.put_repository(f"{kind}-imported", kind.name)
        site.must_run(f"import export-{kind} {kind}-imported")
        for package in packages.own_packages(kind):
            assert kind.versions(site.admin, f"{kind}-imported", package) == set(packages.VERSIONS), kind
            was, now = (kind.download(site.admin, f"{kind}-{role}", package, "1.0.0")
                        for role in ("hosted", "imported"))
            assert (now.status, now.body) == (200, was.body), (kind.name, package)


@since("0.3.0")
def test_a_migration_that_the_release_began_can_be_finished(upgraded, old_server):
    site = upgraded.site
    site.admin.get("/moved-later/a/b.txt", 404)
    for command in ("migrate plan", "migrate run", "migrate verify"):
        site.must_run(command)
    ben = site.client(user="ben", password=old_server.passwords["ben"])
    assert ben.get("/moved-later/a/b.txt").body == b"moved-later"


@since("0.4.0")
def test_the_configuration_documents_of_the_release_show_no_drift(upgraded):
    upgraded.site.must_run("config diff -f registry.json")


@since("0.4.0")
def test_the_shipped_log_of_the_release_restores(release, tmp_path_factory):
    with (installation(tmp_path_factory, "shipping", release) as first,
          installation(tmp_path_factory, "successor", release) as successor):
        storage = policies.backup_storage(first)
        first.start(release.program).admin.must("PUT", "/storages/backups", storage)
        first.admin.put("/files/in-the-base", b"1")
        first.must_run("settings set backup period=7d storage=backups")
        wait_shipped(first.admin)
        first.admin.put("/files/in-the-log", b"2")
        token = first.admin.must("POST", "/auth/token/generate", {"label": "in the log"})["token"]
        wait_shipped(first.admin)
        first.node.kill()

        successor.start().admin.must("PUT", "/storages/backups", storage)
        key_file = f"{first.node.data}/cluster.key"
        successor.must_run(f"backup restore backups --keep-storages --key-file '{key_file}'")
        client = successor.client(token=token)
        assert [client.get(f"/files/in-the-{place}").body for place in ("base", "log")] == [b"1", b"2"]
        tokens = successor.sign_in(USER).must("GET", "/auth/tokens")["tokens"]
        assert [listed["label"] for listed in tokens] == ["in the log"]


@since("0.6.0")
def test_a_list_with_a_tail_takes_only_new_versions(release, reopened):
    for now in reopened.values():
        admin = now.site.admin
        for kind in tails.formats(release):
            repo, package = f"{kind}-long", kind.packages[0]
            versions = now.site.kept[repo]
            for known in (versions[0], versions[-1]):  # in the base, and in the tail
                assert kind.publish(admin, repo, package, known, "other").status in (400, 403, 409), kind
            packages.publish(admin, kind, repo, package, "2.0.0")
            assert kind.versions(admin, repo, package) == {*versions, "2.0.0"}, kind
            assert kind.delete(admin, repo, package, versions[0]).status < 300, kind  # rewrites the list
            assert kind.versions(admin, repo, package) == {*versions[1:], "2.0.0"}, kind


@since("0.6.0")
def test_a_pin_accepts_the_same_bytes_and_can_be_freed(reopened):
    for now in reopened.values():
        now.site.admin.put("/pinned-files/kept", publishing.PINNED)
        now.site.must_run("package free pinned final 1.0.0")
        assert packages.DRIVERS["npm"].publish(now.site.admin, "pinned", "final", "1.0.0", "new").status < 300


@since("0.6.0")
def test_a_deploy_that_the_release_began_can_be_finished(reopened):
    for now in reopened.values():
        publishing.finish_deploy(now.site, "1.1")
        assert publishing.deployed_versions(now.site) == {"1.0", "1.1"}


@since("0.6.0")
def test_an_agent_finds_its_inventory_unchanged(reopened):
    for now in reopened.values():
        agent = now.site.kept["agent"]
        client = now.site.client(token=agent["token"])
        assert client.must("PUT", f"/agents/{agent['id']}/inventory", agent["inventory"])["written"] == 0


@since("0.7.0")
def test_the_provider_still_manages_its_users(reopened, issuer):
    """SCIM may enable only the accounts that it has disabled itself, so that fact must be kept too."""
    for now in reopened.values():
        site = now.site
        leavers.set_active(site, site.kept["stayer"], False)
        assert not leavers.can_read(site, "stayer")
        leavers.set_active(site, site.kept["leaver"], True)
        assert leavers.sign_in(site, issuer, "leaver").get("/file-hosted/empty").body == b""
        assert not leavers.can_read(site, "leaver")  # The old token stays revoked.


@since("0.7.0")
def test_an_export_of_the_release_can_be_continued(upgraded):
    site = upgraded.site
    site.admin.put("/outgoing/second", b"2")
    site.must_run("export outgoing increment --since first-export")
    assert set(os.listdir(os.path.join(site.node.dir, "increment"))) == {".pantera-export.json", "second"}


@since("0.8.0")
def test_the_deletions_of_the_release_can_be_undone(reopened):
    for now in reopened.values():
        admin, deletions = now.site.admin, now.site.kept["deletions"]
        for repo in ("undoable", "undoable-images", "vanished"):
            admin.must("POST", f"{deletions[repo]}/undo", {})
        assert space.NPM.versions(admin, "undoable", "regretted") == set(packages.VERSIONS)
        admin.get("/v2/undoable-images/app/manifests/regretted")
        assert admin.get(f"/v2/undoable-images/app/blobs/{sha(space.LAYER)}").body == space.LAYER
        assert space.NPM.download(admin, "vanished-group", "inside", "1.0.0").status == 200
        assert admin.api("POST", f"{deletions['purged']}/undo", {}).status == 409


@since("0.8.0")
def test_a_signature_that_the_release_stored_admits_its_image(reopened):
    for now in reopened.values():
        assert origins.promote(now.site, "waiting") == 200


@since("0.8.0")
def test_a_group_can_forget_an_owner_that_the_release_recorded(reopened):
    for now in reopened.values():
        now.site.must_run("package free owning contested 1.0.0")
        served = packages.content(origins.NPM.download(now.site.admin, "owning", "contested", "1.0.0"))
        assert served["digest"] != now.site.kept["owned"]


def command_line(site, folder, program=None):
    """Today's program, or another one, as a client of `site`."""
    if program:
        folder.mkdir()
        (folder / "pantera").symlink_to(program)
    cli = Cli(folder, f"http://127.0.0.1:{site.api_port}")
    cli.folder, cli.variables = folder.parent, {"PANTERA_REPO_URL": f"http://127.0.0.1:{site.port}"}
    return cli.login()


@since("0.8.0")
def test_exports_cross_between_the_release_and_today(release, make_node, tmp_path):
    """The first export is the release's, and the second today's. Each program imports both into a server of
    its own release."""
    node = make_node(start=False)
    node.program = release.program
    admin = node.start().admin()
    old, new = command_line(node, tmp_path / "old", release.program), command_line(node, tmp_path / "new")
    for repo in "outside", "inside", "other":
        oci.make_repo(admin, repo)
    images = {tag: oci.push_image(admin, "outside/app", tag, tag.encode()) for tag in "12"}
    old("export", "outside", "first")
    oci.push_image(admin, "outside/app", "3", b"3")
    new("export", "outside", "second", "--since", "first")
    for folder in "first", "second":
        old("import", folder, "other")
    assert oci.tags(admin, "other/app") == ["1", "2", "3"]

    replace(node, TODAY)
    admin = node.admin()
    new("import", "first", "inside")
    for reference in sha(images["1"]), "2":
        assert admin.repo("DELETE", f"/v2/inside/app/manifests/{reference}").status == 202
    new("import", "second", "inside")
    assert oci.tags(admin, "inside/app") == ["3"]


@since("0.7.0")
def test_moving_names_keep_the_former_targets_that_the_release_recorded(release, make_node):
    node = make_node(start=False)
    node.program = release.program
    with contextlib.closing(Bench(node.start(), node.admin())) as bench:
        names = [kind(bench) for kind in (IndexTag, NpmNext, GoLatest, Snapshot)]
        allowed = [name.move(30) for name in names]
        for name in names:
            name.move(5)  # The cached document now points to a target in cooldown.
        replace(node, TODAY)
        bench.admin = node.admin()
        wait_state(bench.admin, "done")
        assert [name.resolve() for name in names] == allowed


def test_the_release_refuses_a_newer_schema(release, tmp_path):
    """0.1.0 has no such check, as the changelog says. The refusal leaves the folder usable. While the schema
    is the same, the way back is open."""
    node = Node(str(tmp_path)).start()
    node.admin().put("/files/one", b"1")
    node.stop()
    try:
        node.program = release.program
        if release.schema == SCHEMA:
            assert node.start().admin().get("/files/one").body == b"1"
            node.stop()
        elif release.at_least("0.2.0"):
            assert node.start(wait=False).process.wait(30) != 0
            assert b"made by a newer panterad" in node.errors()[-1]
        node.program = None
        assert node.start().admin().get("/files/one").body == b"1"
    finally:
        node.kill()


def test_checks_find_nothing_wrong(reopened):
    for now in reopened.values():
        site = now.site
        for command in ("check", "audit verify"):
            done = site.cli(command)
            assert done.returncode == 0, done
        log = site.node.log(since=site.node.log_at)
        errors = re.findall(rb'.*"log.level":"(?:error|fatal)".*', log)
        assert [line for line in errors if b"quota" not in line] == []  # look() exceeds a quota on purpose
