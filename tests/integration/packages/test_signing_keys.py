# SPDX-License-Identifier: Apache-2.0
"""The keys that sign a repository's indexes: made, imported, deleted, and the same on every node."""
import subprocess

KEYS = "/repositories/repo/signing-keys"


def gpg(home, *args, data=None):
    return subprocess.run(["gpg", "--homedir", home, "--batch", "--pinentry-mode", "loopback", *args],
                          input=data, check=True, capture_output=True).stdout


def fingerprints(home, public):
    """Those of the keys in a public key block, as gpg reads them."""
    lines = gpg(home, "--with-colons", "--import-options", "show-only", "--import", data=public.encode())
    return [line.split(":")[9].lower() for line in lines.decode().splitlines() if line.startswith("fpr:")]


def test_keys_are_made_rotated_and_deleted_on_every_node(cluster, tmp_path):
    """After an answer each node lists the same keys; gpg finds them in the public key block."""
    home = str(tmp_path)
    tmp_path.chmod(0o700)
    clients = [node.admin() for node in cluster.nodes]
    clients[0].put_repo("repo")
    assert clients[1].must("GET", KEYS) == {"items": [], "public_key": None}
    first = clients[1].must("POST", KEYS, {})["fingerprint"]
    second = clients[2].must("POST", KEYS)["fingerprint"]
    for c in clients:
        keys = c.must("GET", KEYS)
        assert [(k["fingerprint"], k["newest"]) for k in keys["items"]] == [(second, True), (first, False)]
        assert fingerprints(home, keys["public_key"]) == [second, first]
    clients[0].must("DELETE", f"{KEYS}/{first}")
    for c in clients:
        assert fingerprints(home, c.must("GET", KEYS)["public_key"]) == [second]
    last = clients[1].api("DELETE", f"{KEYS}/{second}")
    assert last.status == 409 and "only signing key" in last.json()["message"]
    assert clients[1].api("DELETE", f"{KEYS}/{first}").status == 404


def test_an_imported_key_stays_itself_and_secret(cluster, tmp_path):
    """A key from gpg keeps its fingerprint. No answer and no row of the audit log contains its secret."""
    home = str(tmp_path)
    tmp_path.chmod(0o700)
    gpg(home, "--passphrase", "sesame", "--quick-gen-key", "a <a@b.c>", "rsa2048", "default", "never")
    secret = gpg(home, "--passphrase", "sesame", "--armor", "--export-secret-keys").decode()
    client = cluster.node(1).admin()
    client.put_repo("repo")
    wrong = client.api("POST", KEYS, {"private_key": secret, "passphrase": "open"})
    assert wrong.status == 400 and "passphrase is wrong" in wrong.json()["message"]
    made = client.must("POST", KEYS, {"private_key": secret, "passphrase": "sesame"})["fingerprint"]
    assert made in fingerprints(home, client.must("GET", KEYS)["public_key"])
    assert client.api("POST", KEYS, {"private_key": secret, "passphrase": "sesame"}).status == 409
    audit = client.api("GET", "/audit?size=100").body.decode()
    assert f"repo/{made}" in audit
    assert "PRIVATE" not in audit and "sesame" not in audit


def test_only_administrators_of_the_repository_change_its_keys(cluster):
    """Readers see the public keys; without the right to change repositories nobody makes a key."""
    admin = cluster.node(1).admin()
    admin.put_repo("repo")
    admin.put_role("readers", {"repo": ["read"]})
    admin.put_user("reader", roles=["readers"])
    admin.put_user("stranger")
    reader, stranger = cluster.node(2).admin().login("reader"), cluster.node(2).admin().login("stranger")
    assert reader.api("GET", KEYS).status == 200
    assert reader.api("POST", KEYS, {}).status == 403
    assert stranger.api("GET", KEYS).status in (403, 404)
