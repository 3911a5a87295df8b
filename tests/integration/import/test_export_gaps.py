# SPDX-License-Identifier: Apache-2.0
"""An export and an import say what they do not bring back."""
import pytest

from backup_site import BackupSite
from drivers import FORMATS

pytestmark = pytest.mark.long
KINDS = {kind.name: kind for kind in FORMATS}


@pytest.fixture(name="site")
def _site(make_node, tmp_path):
    return BackupSite(make_node(), tmp_path / "backups")


def publish(site, name):
    """Returns a command line for the node."""
    kind = KINDS[name]
    site.put_repository("libs", name)
    for version in ("1.0.0", "1.1.0"):
        assert kind.publish(site.admin, "libs", kind.packages[0], version).status < 300
    assert kind.versions(site.admin, "libs", kind.packages[0])
    cli = site.cli()
    cli.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{site.node.port}"
    return cli


@pytest.mark.parametrize("name", ["pypi", "cargo", "gem", "nuget"])
def test_an_export_names_yanked_versions(site, name):
    cli = publish(site, name)
    for count, version in enumerate(("1.1.0", "1.0.0"), 1):
        cli("package", "yank", "libs", "lib", version)
        cli("export", "libs", "out")
        assert f"lib {version} is yanked" in cli.err
        assert cli.err.count("is yanked") == count and "not checked" not in cli.err


def test_an_export_warns_of_the_signing_key(site):
    cli = publish(site, "hexpm")
    cli("export", "libs", "out")
    assert "signing key is not exported" in cli.err and "retirements" in cli.err


def test_an_import_that_no_client_would_find_warns(site):
    cli = publish(site, "conan")
    cli("export", "libs", "out")
    site.put_repository("again", "conan")
    cli("import", "out", "again")
    assert "conan upload" in cli.err
