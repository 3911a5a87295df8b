# SPDX-License-Identifier: Apache-2.0
"""Lists, undoes and purges the deletions of one repository through the API."""
import collections


def delete_for_good(client, path):
    """Deletes /REPOSITORY/FILE, and purges the repository's deleted files."""
    assert (answer := client.repo("DELETE", path)).status == 204, answer
    Deletions(client, path.split("/")[1]).purge()


def delete_repository_for_good(client, repo):
    client.must("DELETE", f"/repositories/{repo}")
    deletions = Deletions(client, repo)
    deletions.purge(deletions.of_repository())


def keep_nothing(client, repo):
    """From now on, the repository hands the objects of deleted files straight to the garbage collector."""
    client.must("PATCH", f"/repositories/{repo}", {"repo": {"keep_deleted": "0"}})


class Deletions:
    def __init__(self, client, repo):
        self.client, self.repo = client, repo

    def get(self, deletion):
        return self.client.must("GET", f"/deletions/{deletion}")

    def all(self, query=None):
        """Newest first."""
        items, marker = [], ""
        while marker is not None:
            parts = filter(None, (f"repository={self.repo}" if query is None else query, marker))
            page = self.client.must("GET", "/deletions?" + "&".join(parts))
            items += page["items"]
            marker = page["marker"] and f"marker={page['marker']}"
        return items

    def kept(self):
        return [item["id"] for item in self.all() if item["state"] == "kept"]

    def only(self):
        (deletion,) = self.kept()
        return deletion

    def of_repository(self):
        """The last deletion of a repository with this name."""
        return next(item["id"] for item in self.all("")
                    if (item["kind"], item["repository"]) == ("repository", self.repo))

    def undo(self, deletion, **body):
        """Returns the outcome for each version."""
        items = []
        while True:
            page = self.client.must("POST", f"/deletions/{deletion}/undo", body)
            items += page["items"]
            if not page["hasMore"]:
                return items
            body["marker"] = page["marker"]

    def purge(self, deletion=None):
        """Without an ID, it purges all deleted files of the repository."""
        total = collections.Counter()
        while True:
            step = (self.client.must("POST", f"/deletions/{deletion}/purge") if deletion
                    else self.client.must("POST", f"/repositories/{self.repo}/purge", {}))
            total.update(files=step["files"], freed_bytes=step["freed_bytes"])
            if not step["more"]:
                return total

    def sizes(self):
        page = self.client.must("GET", f"/dashboard/repositories?after={self.repo[:-1]}")
        while not (rows := [row for row in page["items"] if row["name"] == self.repo]):
            page = self.client.must("GET", f"/dashboard/repositories?after={page['items'][-1]['name']}")
        return {key: rows[0][key] for key in ("size", "artifact_count", "deleted_size")}
