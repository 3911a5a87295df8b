# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 has kept survives the upgrade, and later deletions get the default period."""
from command_line import Cli
from fake_clock import Clock, skip_days
from image_site import ImageSite, image_of
from oci import sha
from pantera import wait_until
from rpms import packages, small_rpm
from upgrades import TODAY, replace, run_release, wait_state


def delete_file(admin, path):
    admin.put(path, path.encode())
    assert admin.repo("DELETE", path).status == 204


def kept(admin, repo):
    return [item["path"] for item in admin.must("GET", f"/repositories/{repo}/deleted")["items"]]


def test_the_upgrade_purges_nothing(make_node, tmp_path):
    clock = Clock(tmp_path)
    node = make_node(env=clock.env, start=False)
    run_release(node, "0.7.0")
    images = ImageSite([node.start()], tmp_path, "images", keep_deleted="90d")
    admin = node.admin()
    image = images.push("images/app", image_of("app", b"layer"), "1")
    images.delete("images/app", sha(image.data))
    admin.must("PUT", "/repositories/files",
               {"repo": {"type": "file", "storage": "default", "keep_deleted": "90d"}})
    delete_file(admin, "/files/old")
    admin.must("PATCH", "/repositories/files", {"repo": {"keep_deleted": "1h"}})  # 0.7.0 leaves the deadline.
    admin.put_repo("plain")

    replace(node, TODAY)
    admin = node.admin()
    wait_state(admin, "done")
    delete_file(admin, "/plain/final")
    assert kept(admin, "plain") == ["final"]

    skip_days(node, clock, 30)
    admin = node.admin()
    wait_until("the sweep has run", lambda: not kept(admin, "plain"))
    assert kept(admin, "files") == ["old"]
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()
    cli("repo", "restore", "images", f"app@{sha(image.data)}")
    assert ImageSite([node], tmp_path).pull("images/app", "1") == sha(image.data)
    cli("repo", "edit", "files", "--set", "keep_deleted=2h")
    assert "1 deleted file" in cli.err
    wait_until("the new period applies", lambda: not kept(admin, "files"))


def test_indexes_that_were_deleted_with_their_folder_are_rebuilt(make_node):
    node = make_node(start=False)
    run_release(node, "0.7.0")
    admin = node.start().admin()
    admin.must("PUT", "/repositories/rpms", {"repo": {"type": "rpm", "storage": "default", "depth": 1}})
    for folder in "el8", "el9":
        admin.put(f"/rpms/{folder}/app.rpm", small_rpm("app", "1"))
    admin.must("DELETE", "/repositories/rpms/packages", {"path": "el9"})

    replace(node, TODAY)
    admin = node.admin(timeout=10)
    admin.put("/rpms/el8/lib.rpm", small_rpm("lib", "1"))
    wait_until("the rebuild", lambda: packages(admin, "rpms", "el8/") == [("app", "1"), ("lib", "1")])
    assert packages(admin, "rpms", "el9/") == []
