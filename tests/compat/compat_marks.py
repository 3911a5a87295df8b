# SPDX-License-Identifier: Apache-2.0
"""A request for each row that has the mark of a release after the first. They succeed in this order."""
import base64
import re
from typing import NamedTuple

from pantera import PASSWORD


class Request(NamedTuple):
    method: str
    path: str
    body: object = None
    headers: object = None


# No request reaches these rows in an older cluster. tests/unit/api/test_change_needs.c asks the gate itself.
WITHOUT_REQUEST = {
    "a node proposes it in the background": [
        "periodic.report", "storage.claim", "storage.offer_key", "absence.note", "object.unpark",
        "provider.report", "download.record", "download.sweep", "agent.sweep",
        "token.connect", "token.use", "garbage.hold", "blob.replace", "cache.evict", "time.settle",
        "download.note", "deleted.sweep", "webhook.report", "indexed", "queue_all", "rewrite", "base",
        "deletion.give_way", "node.barrier", "owner.record", "manifest.served", "scim.settle"],
    "only a job or a sweep proposes it": [
        "job.run", "job.step", "job.end", "garbage.adopt", "retention.done", "deleted.lose", "repo.storage",
        "advisory.report", "advisory.match", "advisories", "cooldown.fix",
        "contents.queue", "contents.put", "contents.sweep", "contents.queue anew", "summary.put",
        "blob.move", "rewrite.step", "unchanged"],
    "it needs a service account: test_config_plans.py has the request": [
        "trust.put config.read_configuration"],
    "it needs something that the older cluster cannot store": [
        "agent.heartbeat", "agent.inventory", "agent.delete", "agent.events", "agent.threats", "pin.free",
        "trust.put", "trust.delete", "trust.exchange", "trust.end", "token.add replaces",
        "user.first_password", "webhook.retry", "threat.remove", "job.cancel",
        "repo_key.add", "repo_key.delete", "project.member", "repo.put project", "repo.delete if_empty",
        "token.add secret", "device.answer", "device.take", "queue", "restore", "user.erase",
        "scim.put", "scim.delete", "deletion.purge", "repo.restore", "artifact.commit deletion_id",
        "alias.put leaves_deleted", "owner.forget"],
    "the node leaves it out in an older cluster": ["folder.make", "folder.forget", "open_tail", "append",
                                                   "object.park", "served.forget", "project.token"],
    "it needs a copy of a storage: test_moved_folders.py has the request": ["alias.put checked_stamp"],
    "it needs a file that was deleted twice": ["artifact.commit deleted_id"],
    "it needs a provider that an earlier request has made": [
        "provider.config enabled", "provider.config priority"],
    "it needs a new cluster, or changes members or keys": [
        "system.admin", "member.exclude", "member.admit", "secrets.reseal", "restore", "* is_remote"],
    "it needs a configuration with which the older release does not start": ["user.register"],
}

TYPE_VALUES = {"SWITCH": True, "NUMBER": 1, "BYTES": 10**9, "DURATION": "1d", "TEXT": "x", "LIST": ["x"]}
REPOSITORY_VALUES = {
    "signature": "own", "default_registry": "sparse+https://crates.example/", "suite": "stable",
    "architectures": ["amd64"], "index_html": True, "repository": "acme", "upstream_signature": True,
    "accept_files": {"a/b/1/b-1.jar": "0" * 64}, "depth": 1, "host": "modules.example", "upload_to": "files",
    "advisories.refuse_from": "high", "advisories.refuse_unknown": True, "advisories.only_fixed": True,
    "advisories.only_unused": True, "advisories.refuse_unknown_contents": True, "offline": True,
    "deny_upstream": ["corp-*"], "cache.metadata.grace": "1m", "cache.keep_vanished": True, "quota": 10**9,
    "retention": [{"keep_versions": 5}], "keep_deleted": "14d", "write_policy": "once",
    "write_policy_except": ["latest"], "expiring_paths": ["APKINDEX.tar.gz"],
    "pulls.refuse_from": "high", "pulls.only_fixed": True, "pulls.refuse_unscanned": True,
    "protect_immutable_tags": True, "origin": "Acme", "label": "Acme",
    "revalidation": "never", "site_urls": "ignore", "incomplete_audits": "fail",
    "refuse_files": ["*.pkl"], "share_gated": True, "share_private": True, "third_party": True,
    "trusted_keys": "-----BEGIN PUBLIC KEY-----\n"
                    "MCowBQYDK2VwAyEA3EkAigcs+TYMZBqHoQiadYORYah3vGGpcmldv81GaxY=\n"
                    "-----END PUBLIC KEY-----\n",
}
# A version 4 packet with an Ed25519 key of zeros.
KEY_PACKET = bytes.fromhex("c633040000000016092b06010401da470f01010740") + bytes(32)
PUBLIC_KEY = f"-----BEGIN PGP PUBLIC KEY BLOCK-----\n\n{base64.b64encode(KEY_PACKET).decode()}\n"
REMOTE_VALUES = {"auth_host": "localhost", "refuses_unknown": True, "aws": True, "public_key": PUBLIC_KEY}
RULE_VALUES = {"match": "*", "older_than": "90d", "unused_for": "30d", "keep_versions": 5, "prerelease": True,
               "except": ["v*"], "packages": ["lib"], "versions": ["1.*"], "protect": False,
               "untagged": True, "folders": "nightly/*"}
LDAP = {
    "start-tls": False, "client-cert-file": "/missing.pem", "client-key-file": "/missing.key",
    "bind-dn": "cn=reader", "bind-password": "secret", "schema": "openldap", "user-base": "ou=people",
    "user-filter": "(uid=*)", "username-attribute": "uid", "login-attributes": "uid", "id-attribute": "uid",
    "email-attribute": "mail", "groups-attribute": "memberOf", "group-base": "ou=groups",
    "group-filter": "(cn=*)", "member-attribute": "member", "member-value": "dn", "nested-groups": False,
    "timeout-seconds": 1, "cache-seconds": 60, "sync-seconds": 600,
}


def put_repository(name, kind, address, keys):
    repo = {"members": ["files"]} if kind.endswith("-group") else {"storage": "default"}
    if kind.endswith("-proxy"):
        repo["remotes"] = [{"url": f"http://{address}"}]
    return Request("PUT", f"/repositories/{name}", {"repo": {"type": kind, **repo, **keys}})


def generated(row, name, address):
    """The request for a row of a table whose rows are all used alike, or None."""
    key = row.name[0]
    if row.table == "format":
        return put_repository(name, key, address, {})
    if row.table == "permission":
        return Request("PUT", f"/roles/{name}", {"permissions": {key: [row.name[1]]}})
    if row.table == "remote key" and key in REMOTE_VALUES:
        remote = {"url": f"http://{address}", key: REMOTE_VALUES[key]}
        return put_repository(name, "deb-proxy", address, {"remotes": [remote]})
    if row.table == "retention key" and key in RULE_VALUES:
        rule = {"keep_versions": 9, key: RULE_VALUES[key]}
        return put_repository(name, "file", address, {"retention": [rule]})
    if row.table != "repository key":
        return None
    words = re.search(r'\.words = "(\w+)', row.text)
    usual = words[1] if words else TYPE_VALUES.get(re.search(r'",\s+(\w*)', row.text)[1])
    if (keys := REPOSITORY_VALUES.get(key, usual)) is None:
        return None
    for part in reversed(key.split(".")):
        keys = {part: keys}
    if key in ("write_policy_except", "protect_immutable_tags"):
        keys["write_policy"] = "once"
    if key == "build_cache":
        keys["quota"] = 10**9
    if key.startswith("advisories.") and not row.owner and "IN_LOCAL" in row.name[1]:
        keys["third_party"] = True
    kind = re.search(r'\.formats = "(\w+)|$', row.text)[1] or "file"
    kind += {"IN_PROXY": "-proxy", "IN_GROUP": "-group"}.get(row.name[1].split()[0], "")
    return put_repository(name, kind, address, keys)


def written(address):
    """(table, name): request. `address` refuses connections. A default value would change nothing."""
    url = f"http://{address}"
    azure = {"type": "azure", "account": "account", "container": "container", "endpoint": url,
             "http": {"retry-timeout": 100}, "credentials": {"type": "shared-key", "accountKey": "YQ=="}}
    s3 = {"type": "s3", "bucket": "bucket", "endpoint": url, "path-style": True, "region": "here",
          "http": {"retry-timeout": 100},
          "credentials": {"type": "basic", "accessKeyId": "id", "secretAccessKey": "secret"}}
    encryption = {"type": "aws:kms", "kms-key-id": "key", "bucket-key": True}
    oidc = {"issuer": url, "client-id": "pantera", "allow-http": True, "userinfo": False}
    leavers = {"reauthenticate-after": "30d", "scim-account": "builder", "scim-id-claim": "oid"}
    ldap = {"url": f"ldaps://{address}", **LDAP}
    by_search = {key: value for key, value in ldap.items() if key != "groups-attribute"}
    by_attribute = {key: ldap[key] for key in ("url", "user-base", "groups-attribute")}
    preset = ("PUT", "/presets/office", {"format": "npm", "url": url})
    copy = {"to": "target", "path": "a.txt"}
    examples = [
        ("operation", ["user.service"], "PUT", "/service-accounts/builder", {"roles": []}),
        ("operation", ["repo.quickstart"], "POST", "/quickstart",
         {"format": "file", "name": "quick", "remotes": [{"url": url}], "force": True}),
        ("operation", ["preset.put"], *preset),
        ("stored setting", ["presets"], *preset),
        ("operation", ["preset.delete"], "DELETE", "/presets/office"),
        ("operation", ["property.change"], "PATCH", "/repositories/files/properties?path=a.txt",
         {"set": {"stage": ["tested"]}}),
        ("operation", ["deleted.purge"], "POST", "/repositories/files/purge", {}),
        ("operation", ["webhook.put"], "PUT", "/webhooks/ci", {"url": url, "enabled": False}),
        ("argument", ["webhook.put format"], "PUT", "/webhooks/chat",
         {"url": url, "enabled": False, "format": "slack"}),
        ("operation", ["webhook.secret"], "POST", "/webhooks/ci/secret", {}),
        ("operation", ["webhook.delete"], "DELETE", "/webhooks/ci"),
        ("operation", ["block.add"], "POST", "/blocks", {"format": "npm", "package": "a", "reason": "bad"}),
        ("argument", ["block.add campaign"], "POST", "/blocks",
         {"format": "npm", "package": "worm", "reason": "bad", "campaign": "worm"}),
        ("operation", ["block.change"], "PUT", "/blocks/1", {"reason": "worse"}),
        ("argument", ["block.add campaigns"], "POST", "/blocks",
         {"format": "npm", "package": "worms", "reason": "bad", "campaigns": ["first", "second"]}),
        ("argument", ["block.change campaigns"], "PUT", "/blocks/1", {"campaigns": ["first"]}),
        ("operation", ["block.remove"], "DELETE", "/blocks/1"),
        ("operation", ["block.feed"], "POST", "/block-imports", {"records": [{"id": "MAL-1"}]}),
        ("operation", ["advisory.import"], "POST", "/advisory-imports", {"records": [{"id": "GHSA-1"}]}),
        ("setting", ["advisories sources", "advisories interval"], "PUT", "/settings/advisories",
         {"sources": [], "interval": "2h"}),
        ("operation", ["scan.add", "scan.store"], "PUT", "/scans/sha256:" + "0" * 64,
         {"bomFormat": "CycloneDX"}),
        ("operation", ["read_only.put"], "PUT", "/read-only", {"reason": "moving"}),
        ("operation", ["read_only.delete"], "DELETE", "/read-only"),
        ("operation", ["signing_key.replace"], "POST", "/auth/signing-key", {}),
        ("operation", ["device.begin"], "POST", "/auth/devices", {"client": "a laptop"}),
        ("operation", ["threat.report"], "POST", "/panguard/api/threats", {"value": "pkg:npm/b", "risk": 50}),
        ("operation", ["threat.judge"], "POST", "/panguard/api/iocs", {"value": "pkg:npm/c"}),
        ("operation", ["agent.policy"], "POST", "/panguard/api/policy", {"name": "none", "rules": []}),
        ("operation", ["agent.register"], "POST", "/panguard/api/agents/register",
         {"hostname": "prod", "os": "linux", "version": "1"}),
        ("argument", ["mfa.enrol codes"], "POST", "/panguard/api/auth/totp/setup", {"password": PASSWORD}),
        ("stored setting", ["components"], "PUT", "/packyard/api/v1/components/a", {"visibility": "private"}),
        ("operation", ["job.start"], "POST", "/check", {}),
        ("job", ["check"], "POST", "/check", {}),
        ("job", ["backup"], "POST", "/backups", {"storage": "backups"}),
        ("argument", ["job.start args.verify"], "POST", "/backups", {"storage": "backups", "verify": 50}),
        ("job", ["verify"], "POST", "/backups/verify", {"storage": "backups"}),
        ("argument", [f"job.start args.{name}" for name in ("time", "dry_run", "reapply")], "POST",
         "/restore", {"storage": "backups", "time": "2020-01-01T00:00:00Z", "dry_run": True,
                      "reapply": True}),
        ("setting", ["backup period", "backup storage"], "PUT", "/settings/backup",
         {"period": "1d", "storage": "backups"}),
        ("job", ["retention"], "POST", "/retention"),
        ("argument", ["job.start args.only_repository"], "POST", "/repositories/target/retention"),
        ("job", ["relocate"], "POST", "/repositories/target/relocate", {"storage": "second"}),
        ("argument", ["* only_new"], "PUT", "/storages/once", s3, {"If-None-Match": "*"}),
        ("argument", ["user.put enabled"], "PUT", "/users/idle", {"pass": PASSWORD, "enabled": False}),
        ("argument", ["role.put enabled"], "PUT", "/roles/paused", {"permissions": {}, "enabled": False}),
        ("argument", ["cooldown.unblock until_ms"], "POST", "/repositories/files/cooldown/unblock",
         {"artifact": "a", "version": "1", "expires": "1d"}),
        ("argument", ["* _object.dry_run", "* _object.assumed"], "PUT", "/roles/tried?dry_run=true", {}),
        ("argument", ["* _object.source", "* _object.hands_over"], "PUT", "/roles/marked", {},
         {"Pantera-Source": "roles.yaml"}),
        ("operation", ["object.mark"], "PUT", "/config/objects/role/admin", {"source": "roles.yaml"}),
        ("operation", ["object.unmark"], "DELETE", "/config/objects/role/marked"),
        ("item", ["inherit"], "POST", "/repositories/files/copy", copy),
        ("item", ["join"], "POST", "/repositories/files/copy", copy | {"to_path": "b.txt", "move": True}),
        ("setting", ["downloads keep_days", "downloads max_rows", "downloads addresses"], "PUT",
         "/settings/downloads", {"keep_days": 30, "max_rows": 1000, "addresses": False}),
        ("setting", ["rate_limit per_account", "rate_limit per_anonymous_address"], "PUT",
         "/settings/rate_limit", {"per_account": 10000, "per_anonymous_address": 10000}),
        ("setting", ["publishing reuse_versions"], "PUT", "/settings/publishing", {"reuse_versions": True}),
        ("setting", ["retention delete_orphaned_layers"], "PUT", "/settings/retention",
         {"delete_orphaned_layers": False}),
        ("stored setting", ["account_rate_limits"], "PUT", "/rate-limits/admin", {"requests_per_minute": 0}),
        ("setting", ["password min_length"], "PUT", "/settings/password", {"min_length": 9}),
        ("stored setting", ["old_server"], "PUT", "/old-server", {"url": url, "period": "1d"}),
        ("storage key", ["encryption", *encryption], "PUT", "/storages/s3", s3 | {"encryption": encryption}),
        ("storage key", ["min-size", "seconds"], "PUT", "/storages/s3",
         s3 | {"redirect": {"min-size": 1 << 30, "seconds": 30}}),
        ("storage key", ["sign-parts"], "PUT", "/storages/s3", s3 | {"multipart": {"sign-parts": True}}),
        ("storage key", ["client"], "PUT", "/storages/s3", s3 | {"client": "builtin"}),
        # The keys of a new type are refused together with that type.
        ("storage key", [*azure, "bucket", "accountKey", "prefix", "ca-file", "multipart", "redirect"], "PUT",
         "/storages/azure", azure),
        ("credentials", ["shared-key"], "PUT", "/storages/azure", azure),
        ("credentials", ["workload-identity"], "PUT", "/storages/gcs?dry_run=true",
         {"type": "gcs", "bucket": "bucket", "endpoint": url}),  # A dry run asks for no token.
        ("credentials", ["container"], "PUT", "/storages/s3", s3 | {"credentials": {"type": "container"}}),
        ("provider key", ["userinfo"], "POST", "/auth-providers", {"type": "oidc", "config": oidc}),
        ("provider key", leavers, "POST", "/auth-providers", {"type": "okta", "config": oidc | leavers}),
        ("provider key", by_search, "POST", "/auth-providers", {"type": "ldap", "config": by_search}),
        ("provider key", by_attribute, "POST", "/auth-providers", {"type": "ldap", "config": by_attribute}),
        ("provider type", ["ldap"], "POST", "/auth-providers", {"type": "ldap", "config": by_attribute}),
    ]
    return {(table, name): Request(*request) for table, names, *request in examples for name in names}


def requests_for(rows, address):
    """(table, name): request, for all rows that a request can reach. Fails for a row without an example."""
    names = {(row.table, " ".join(row.name)): row for row in rows}
    requests = {name: request for name, request in written(address).items() if name in names}
    excused = {name for group in WITHOUT_REQUEST.values() for name in group}
    for number, row in enumerate(rows):
        name = " ".join(row.name)
        if request := generated(row, f"row{number}", address):
            requests[row.table, f"{row.owner} {name}"] = request
        else:
            assert (row.table, name) in requests or name in excused, f"no example: {row.table} {name}"
    return requests
