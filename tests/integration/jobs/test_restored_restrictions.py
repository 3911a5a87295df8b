# SPDX-License-Identifier: Apache-2.0
"""Going back in time keeps later revocations and blocks. test_restrictions.c has the single rules."""
import base64
import contextlib
import hashlib

import pytest

from apk_kit import Signer
from backup_site import BackupSite
from drivers import FORMATS
from job_issuer import key_set, trust_rule
from pantera import PASSWORD, Client, Node, wait_until
from people import Person, new_token, totp
from shipping import moment, wait_shipped
from signed_images import Key

NEW_PASSWORD = "Another-Password-2!"
BAD_DIGEST = "sha256:" + hashlib.sha256(b"bad").hexdigest()
UNDONE = ["user 'deleted' was deleted", "user 'disabled' was disabled",
          "the password of 'robbed' was changed",
          "all tokens and sessions of 'robbed' were ended", "the role 'team' lost rights",
          "the token 't' of 'dev' was revoked", "a session of 'dev' was ended",
          f"digest {BAD_DIGEST} was blocked: malware"]


def start_shipping(site):
    site.admin.must("PUT", "/settings/backup", {"period": "1h", "storage": "backups"})
    wait_shipped(site.admin)


def sign_out(client):
    (session,) = client.must("GET", "/auth/sessions")["sessions"]
    client.must("DELETE", f"/auth/sessions/{session['id']}")


class Incident:
    """After `time`, people lose access, a file is blocked, and a repository is deleted by mistake."""

    def __init__(self, site):
        self.site, admin, node = site, site.admin, site.node
        admin.put_repo("libs")
        admin.put("/libs/good", b"good")
        admin.put("/libs/bad", b"bad")
        admin.put_role("team", {"libs": ["read", "write"]})
        for name in ("dev", "deleted", "disabled", "robbed"):
            admin.put_user(name, roles=["team"])
        session = Client(node).login("dev")
        self.kept, (token, token_id) = Client(node, token=new_token(session)[0]), new_token(session)
        self.ended = {name: Client(node, name, PASSWORD) for name in ("deleted", "disabled", "robbed")}
        self.ended |= {"token": Client(node, token=token), "session": session,
                       "session of robbed": Client(node).login("robbed")}
        start_shipping(site)
        self.time = moment()

        later_token, later_id = new_token(session)
        self.later_token = Client(node, token=later_token)
        for revoked in (token_id, later_id):
            session.must("DELETE", f"/auth/tokens/{revoked}")
        sign_out(session)
        self.ended["later session"] = Client(node).login("dev")
        sign_out(self.ended["later session"])
        admin.must("DELETE", "/users/deleted")
        admin.must("POST", "/users/disabled/disable")
        admin.put_user("robbed", NEW_PASSWORD, ["team"])
        admin.put_role("team", {"libs": ["read"], "files": ["write"]})
        admin.must("POST", "/blocks", {"digest": BAD_DIGEST, "reason": "malware"})
        admin.must("DELETE", "/repositories/libs")
        wait_shipped(admin)

    def statuses(self, node):
        return {name: client.at(node).repo("GET", "/libs/good").status for name, client in self.ended.items()}


@pytest.fixture(scope="module", name="incident")
def incident_fixture(tmp_path_factory):
    folder = tmp_path_factory.mktemp("incident")
    node = Node(str(folder / "node"))
    with contextlib.ExitStack() as stack:
        stack.callback(node.kill)
        yield Incident(BackupSite(node.start(), folder / "backups"))


def go_back(new, first, time, *options):
    """The sentences that the command lists."""
    key_file = first.backups.parent / "saved.key"
    key_file.write_text(first.key(), encoding="ascii")
    out = new.cli()("backup", "restore", "backups", "--time", time, "--key-file", str(key_file), *options)
    listed = out.partition("made after the restore point:")[2]
    return [line.strip() for line in listed.splitlines() if line.startswith("  ")]


def test_restrictions_are_listed_and_applied_again(incident, make_node):
    new = BackupSite(make_node(), incident.site.backups)
    assert go_back(new, incident.site, incident.time, "--dry-run") == UNDONE
    assert new.admin.api("GET", "/repositories/libs").status == 404

    assert go_back(new, incident.site, incident.time) == UNDONE
    assert incident.statuses(new.node) == dict.fromkeys(incident.ended, 401)
    incident.later_token.at(new.node).get("/libs/good", 401)
    Client(new.node, "robbed", NEW_PASSWORD).get("/libs/good")
    dev = incident.kept.at(new.node)
    assert dev.get("/libs/good").body == b"good"
    dev.get("/libs/bad", 403)
    assert dev.repo("PUT", "/libs/new", b"new").status == 403
    assert dev.repo("PUT", "/files/new", b"new").status == 404  # the later grant is undone


def test_the_operator_can_decline(incident, make_node):
    new = BackupSite(make_node(), incident.site.backups)
    assert go_back(new, incident.site, incident.time, "--no-reapply") == UNDONE
    assert incident.statuses(new.node) == dict.fromkeys(incident.ended, 200)
    incident.later_token.at(new.node).get("/libs/good", 401)
    incident.kept.at(new.node).get("/libs/bad")
    incident.kept.at(new.node).put("/libs/new", b"new")


def test_a_dry_run_lists_later_changes_of_a_repositorys_policy(make_node, tmp_path):
    site = BackupSite(make_node(), tmp_path / "backups")

    def put_proxy(key_name, **keys):
        remote = {"url": "https://upstream.invalid", "public_key": Signer(tmp_path / key_name).public}
        repo = {"type": "apk-proxy", "storage": "default", "remotes": [remote], **keys}
        site.admin.must("PUT", "/repositories/alpine?probe=false", {"repo": repo})

    site.put_repository("images", "docker")
    put_proxy("leaked")
    start_shipping(site)
    time = moment()
    put_proxy("new", offline=True)
    keys = {"trusted_keys": Key(tmp_path / "key").public, "third_party": True,
            "pulls": {"refuse_from": "high"}}
    site.put_repository("images", "docker", **keys)
    wait_shipped(site.admin)
    cli = site.cli()
    told = cli("backup", "restore", "backups", "--time", time, "--dry-run") + cli.err
    assert all(f"the key '{key}' of 'images' was changed" in told for key in keys), told
    assert "public_key of an upstream of 'alpine' was changed" in told and "'offline' of 'alpine'" in told


@pytest.mark.long
def test_secrets_that_a_later_key_has_sealed_are_usable(make_node, tmp_path):
    first = BackupSite(make_node(), tmp_path / "backups")
    (deb,) = [kind for kind in FORMATS if kind.name == "deb"]
    keys = "/repositories/apt/signing-keys"
    first.put_repository("apt", "deb")
    assert deb.publish(first.admin, "apt", deb.packages[0], "1.0.0", "content").status < 300
    first.admin.put_user("careful")
    start_shipping(first)
    time, old_session = moment(), first.admin
    (old_key,) = first.admin.must("GET", keys)["items"]

    first.admin.must("POST", "/cluster/rotate-key")
    person = Person(first.admin, [first.node] * 2, "careful")
    new_key = first.admin.must("POST", keys, {})["fingerprint"]
    first.admin.must("DELETE", f"{keys}/{old_key['fingerprint']}")
    first.admin.must("POST", "/auth/signing-key", {"end_tokens": True})
    first.sign_in()
    wait_shipped(first.admin)

    new = BackupSite(make_node(), first.backups)
    assert "the key that signs tokens was replaced" in go_back(new, first, time)
    assert old_session.at(new.node).api("GET", "/auth/me").status == 401
    assert person.sign_in(new.node).status == 401
    assert person.sign_in(new.node, totp(person.secret, person.step)).status == 401
    assert person.sign_in(new.node, person.code()).status == 200
    new.sign_in()

    def signature():
        armored = new.admin.get("/apt/dists/stable/Release.gpg").body
        return base64.b64decode(armored.split(b"\n\n")[1].split(b"\n=")[0])

    wait_until("a signature of the new key", lambda: bytes.fromhex(new_key) in signature())


@pytest.mark.long
def test_what_a_too_early_restore_has_lost_is_not_taken_for_revoked(make_node, tmp_path):
    first = BackupSite(make_node(), tmp_path / "backups")
    first.admin.put_user("old", roles=["reader"])
    first.admin.put("/files/early", b"early")  # Without a file, the restore takes the new storage.
    start_shipping(first)
    too_early = moment()
    for name in ("hired", "fired"):
        first.admin.put_user(name, roles=["reader"])
    token = new_token(first.admin)[0]
    first.admin.put("/files/a", b"a")
    right = moment()
    first.admin.must("DELETE", "/users/fired")
    wait_shipped(first.admin)
    first.node.kill()

    second = BackupSite(make_node(), first.backups)
    go_back(second, first, too_early, "--keep-storages")
    second.sign_in()
    second.admin.must("DELETE", "/users/old")
    second.admin.must("DELETE", "/roles/developer")
    wait_shipped(second.admin)
    second.node.kill()

    third = BackupSite(make_node(), first.backups)
    assert [text.partition(";")[0] for text in go_back(third, first, right, "--keep-storages")] == [
        "user 'old' was deleted", "after an earlier restore, the audit log had role.delete of 'developer'",
        "user 'fired' was deleted"]
    Client(third.node, token=token).get("/files/a")
    for name, status in {"hired": 200, "fired": 401, "old": 401}.items():
        Client(third.node, name, PASSWORD).get("/files/a", status)


def test_grants_that_moved_with_their_repository_were_not_revoked(make_node, tmp_path):
    site = BackupSite(make_node(), tmp_path / "backups")
    admin, names = site.admin, ["left", "right", "deleted"]
    for name in names:
        admin.put_repo(name)
    team = {"left": ["read", "write"], "right/a/**": ["read"], "deleted": ["read"]}
    admin.put_role("team", team)
    admin.put_role("revoked", {"left": ["read"]})
    admin.must("PUT", "/service-accounts/ci", {"roles": ["team"]})
    admin.must("PUT", "/trust-rules/builds", trust_rule("pods", "ci", names, keys=key_set()))
    start_shipping(site)
    time = moment()
    for name, new_name in (("left", "aside"), ("right", "left"), ("aside", "right")):
        admin.must("PUT", f"/repositories/{name}/move", {"new_name": new_name})
    admin.must("DELETE", "/repositories/deleted")
    admin.put_role("revoked", {"left": ["read"]})  # which is the other repository now
    wait_shipped(admin)

    new = BackupSite(make_node(), site.backups)
    assert go_back(new, site, time) == ["the role 'revoked' lost rights"]
    restored = new.node.admin()
    assert restored.must("GET", "/roles/team")["permissions"] == team
    assert restored.must("GET", "/roles/revoked")["permissions"] == {}
    assert sorted(restored.must("GET", "/trust-rules/builds")["repositories"]) == sorted(names)
