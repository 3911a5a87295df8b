# SPDX-License-Identifier: Apache-2.0
"""Seeded steps that change the packages of a backup_site.BackupSite, for the tests of backups."""
import os
import random

from backups import run_retention
from deletions import Deletions
from pantera import wait_until

FIRST, LAST = map(int, os.environ.get("PANTERA_TEST_BACKUP_SEEDS", "1-4").split("-"))
LONG_SEEDS = range(FIRST, LAST + 1)


class PackageSequence:
    """`packages` is the model: (repository, package) → version → bytes."""

    def __init__(self, site, seed, formats):
        self.site, self.random = site, random.Random(seed)
        self.kinds, self.packages = {}, {}
        self.published = 0
        run_retention(site.admin, [site.node])  # now the daily run cannot start between two steps
        for kind in formats:
            for number, package in enumerate(kind.packages[:2]):  # some drivers list a whole repository
                repo = f"{kind}{number}"
                site.put_repository(repo, kind.name, retention=[{"keep_versions": 2}])
                self.kinds[repo], self.packages[repo, package] = kind, {}
        for name in self.packages:
            self.publish_version(name)

    def versions(self, site, name):
        return self.kinds[name[0]].versions(site.admin, *name)

    def download(self, site, name, version):
        return self.kinds[name[0]].download(site.admin, *name, version)

    def await_index(self, site, name, versions):
        """Some formats write their indexes after the answer."""
        wait_until(f"{name} lists {sorted(versions)}", lambda: self.versions(site, name) == set(versions))

    def publish_version(self, name):
        self.published += 1
        version = f"1.{self.published}.0"
        content = self.random.choice(["shared", version])
        response = self.kinds[name[0]].publish(self.site.admin, *name, version, content)
        assert response.status < 300, (name, response)
        self.await_index(self.site, name, {*self.packages[name], version})
        response = self.download(self.site, name, version)
        assert response.status == 200, (name, response)
        self.packages[name][version] = response.body

    # --- the steps ---

    def publish(self):
        for name in self.random.sample(list(self.packages), len(self.packages) // 2):
            self.publish_version(name)

    def delete(self):
        for name in self.random.sample(list(self.packages), len(self.packages) // 6):
            if self.packages[name]:
                version = self.random.choice(list(self.packages[name]))
                response = self.kinds[name[0]].delete(self.site.admin, *name, version)
                assert response.status < 300, (name, response)
                del self.packages[name][version]
                self.await_index(self.site, name, self.packages[name])
                Deletions(self.site.admin, name[0]).purge()  # Those of `retain` stay restorable.

    def retain(self):
        """Other tests judge what retention deletes. Here it must keep the newest two versions."""
        run_retention(self.site.admin, [self.site.node])
        for name, versions in self.packages.items():
            for version in list(versions)[:-2]:
                if self.download(self.site, name, version).status == 404:
                    del versions[version]
            self.await_index(self.site, name, versions)

    def rotate(self):
        for _ in range(self.random.randint(1, 4)):
            self.site.admin.must("POST", "/cluster/rotate-key")
