# SPDX-License-Identifier: Apache-2.0
"""An upstream that publishes old and young versions, behind a proxy with a cooldown."""
from unittest import mock

from listed_digests import digests_text, has_digest
from pantera import import_file
from relays import Relay, days_ago

LONG_AGO_MS = 1577934245000
OLD = ("1.0.0", "1.0.5", "1.9.0")


def shares_urls(kind):
    """Two builds have one URL, and only the index tells them apart. Composer's URLs name the build."""
    return kind.index_has_digests and kind.notices_new_bytes and kind.name != "php"


class DatingRelay(Relay):
    """The files of old versions have an old Last-Modified."""

    def ask(self, request):
        answer = super().ask(request)
        if request.command == "HEAD" and request.path.endswith(".pom"):
            answer.status = 200  # A POM dates its version, but the driver publishes none.
        answer.headers["Last-Modified"] = days_ago(30 * any(version in request.path for version in OLD))
        return answer


class Story:
    """An upstream, a proxy of it with a cooldown, and a group of that proxy."""

    def __init__(self, place, kind, relay, build="x"):
        self.kind, self.admin, self.relay, self.build = kind, place.admin, relay, build
        self.hosted, self.package = place.repository(kind), kind.packages[0]
        self.name = kind.proxied(self.hosted, self.package)
        self.proxy = place.proxy_of(kind, [relay.remote(kind, self.hosted)], cooldown={"duration": "P7D"})
        self.group = place.repository(kind, "-group", members=[self.proxy])
        self.contents = {}

    def publish(self, version):
        kind = self.kind
        assert kind.publish(self.admin, self.hosted, self.package, version, self.build).status < 300
        if version in OLD and kind.keeps_age:
            data = kind.download(self.admin, self.hosted, self.package, version).body
            self.remove(version)
            path = f"{self.hosted}/{kind.file(self.package, version)}"
            import_file(self.admin, kind.name, path, data, LONG_AGO_MS)
        if version in OLD and not kind.keeps_age and kind.dated_by == "index":
            self.unblock(version)  # An upload cannot choose the date in this format's index.
        self.contents[version] = kind.download(self.admin, self.hosted, self.package, version).body

    def remove(self, version):
        assert self.kind.delete(self.admin, self.hosted, self.package, version).status < 300
        assert self.kind.download(self.admin, self.hosted, self.package, version).status == 404

    def delete_copy(self, version):
        if self.kind.delete(self.admin, self.proxy, self.name, version).status == 404:
            folder = self.kind.file(self.name, version).rsplit("/", 1)[0]  # The file's name is upstream's.
            self.admin.must("DELETE", f"/repositories/{self.proxy}/packages", {"path": folder})

    def unblock(self, version):
        named = self.kind.blocked(self.name, version)
        body = {"artifact": named["package"], "version": self.kind.full_version(version)}
        self.admin.must("POST", f"/repositories/{self.proxy}/cooldown/unblock", body)

    def listed(self, repo):
        return self.kind.versions(self.admin, repo, self.name)

    def download(self, repo, version):
        return self.kind.download(self.admin, repo, self.name, version)

    def assert_offers(self, *versions):
        for repo in (self.proxy, self.group):
            assert self.listed(repo) == set(versions), repo
            for version in versions:
                got = self.download(repo, version)
                assert (got.status, got.body) == (200, self.contents[version]), (repo, version, got)
                if shares_urls(self.kind):
                    assert has_digest(digests_text(self.kind, self.admin, repo, self.name, version), got.body)
        self.admin.must("GET", f"/repositories/{self.proxy}/tree")  # waits until the files are stored

    def lock(self, version):
        """Caches the version. Returns the path of its file, which a lock file requests without any index."""
        self.assert_offers(version)
        with mock.patch.object(self.admin, "repo", wraps=self.admin.repo) as requests:
            self.download(self.proxy, version)
        return requests.call_args.args[1].removeprefix(f"/{self.proxy}/")

    def replace_served(self):
        """1.0.0 is served, and then replaced by 1.1.0, which is in cooldown."""
        self.publish("1.0.0")
        self.assert_offers("1.0.0")
        self.publish("1.1.0")
        self.remove("1.0.0")
        self.assert_offers("1.0.0")


def story_with_field(place, kind, relay, edit):
    """Upstream has an old 1.0.0 and a young 1.1.0. The group has a hosted member too, so it must merge."""
    story = Story(place, kind, relay)
    story.publish("1.0.0")
    story.publish("1.1.0")
    story.group = place.repository(kind, "-group", members=[place.repository(kind), story.proxy])

    def change(answer):
        if answer.status == 200 and answer.body != (edited := edit(answer.body)):
            answer.body = edited
            answer.headers.pop("Docker-Content-Digest", None)

    # Some indexes are packed, and named by a digest in another one. Those are written anew, with 1.0.0 alone.
    if files := kind.vendor_files(story.package, "1.0.0", story.contents["1.0.0"], edit=edit):
        relay.files.update({f"/{story.hosted}/{path}": data for path, data in files.items()})
        relay.real_path = lambda path: path + ".missing"
        story.unblock("1.0.0")
    else:
        relay.change = change
    return story
