# SPDX-License-Identifier: Apache-2.0
"""Whatever no command named and no current rule selects stays downloadable, and each preview equals its run.
Each step that deletes or overwrites is one deletion, which can be undone. Whatever rejects the newest
version, `keep_versions` leaves one that can be downloaded.

Seeded histories in a staging and a release repository are compared with lifecycle_model.py after each step.
A failed test prints its history."""
import contextlib
import dataclasses
import functools
import json
import random
from urllib.parse import quote

import pytest

from backups import run_retention
from command_line import Cli
from deletions import Deletions
from drivers import FORMATS
from fake_clock import Clock, skip_days
from lifecycle_model import Moment, Name, Overwrite, Repository, Version
from lifecycle_rejections import rejections_for
from lifecycle_site import OVERWRITABLE, site_for
from retention_site import KINDS, STARTED_MS
from upgrades import run_release

STEPS = 120
LIMITS = ({"older_than": "7d"}, {"unused_for": "7d"}, {"keep_versions": 2}, {"keep_versions": 10},
          {"older_than": "7d", "keep_versions": 1})


class History:
    overwritable = OVERWRITABLE
    promotion = "promote"

    def __init__(self, site, clock, seed):
        self.site, self.clock, self.random = site, clock, random.Random(f"{site.kind} {seed}")
        self.now = Moment(0, 0)
        self.catalog = site.catalog()
        if site.has_images:  # With few tags, each of them moves often.
            self.catalog = self.random.sample(self.catalog, self.random.randint(1, 3))
        self.repos = [Repository("staging"), Repository("releases")]
        site.create("staging", keep_deleted="365d", write_policy="allow")
        site.create("releases", keep_deleted="365d")  # It rejects versions that clients would confuse.
        url = f"http://127.0.0.1:{site.node.api_port}"
        self.cli = Cli(site.folder / "home", url, site.node.program).login()
        self.last_command = self.last_deletion = None
        self.faults = []  # The history continues after a wrong run, so that one fault hides no other.
        self.run_retention()

    def play(self):
        weights = {self.publish: 12, self.pull: 1, self.promote: 3, self.delete: 3, self.restore: 2,
                   self.repeat: 3, self.edit_rules: 5, self.retain: 2, self.wait: 2, self.restart: 0.3,
                   self.undo: 3, self.purge: 0.7, self.migrate: 1.5, self.attach: 1, self.reject: 1.5}
        if self.site.kind.name in self.overwritable:
            weights |= {self.overwrite: 6, self.undo_overwrite: 3}
        for step in self.random.choices(list(weights), list(weights.values()), k=STEPS):
            self.now = self.now._replace(step=self.now.step + 1)
            earlier = [repo.contents() for repo in self.repos]
            step(self.random.choices(self.repos, (4, 1))[0])
            for repo, contents in zip(self.repos, earlier, strict=True):
                assert self.site.listed(repo.name) == repo.names(), f"{repo.name} after {step.__name__}"
                self.note_deletion(repo, {name: contents[name] for name in contents.keys() - repo.names()})
                self.note_overwrites(repo, contents)
        for repo in self.repos:
            for name in sorted(repo.names()):
                self.download(repo, name)
        return self.faults

    def fault(self, text):
        print("FAULT:", text)
        self.faults.append(text)

    def run(self, *words):
        """Returns None if the command has succeeded, and otherwise its error."""
        process = self.cli.start(*words)
        out, err = process.communicate(timeout=60)
        print(*words, "->", process.returncode, out.strip(), err.strip())
        return err if process.returncode else None

    def pick(self, repo):
        """Usually something that the repository has."""
        stored = sorted(repo.names())
        return self.random.choice(stored if stored and self.random.random() < 0.8 else self.catalog)

    def publish(self, repo):
        name = self.random.choice(self.catalog)
        if self.site.has_images:
            self.push(repo, name)
        elif name not in repo.versions and (digest := self.site.publish(repo.name, name)):
            print("publish", repo.name, *name)
            repo.put(name, Version(digest, self.now, self.now), is_image=False)
            self.last_deletion = None

    def overwrite(self, repo):
        """Prefers a few names, so that each is overwritten often."""
        if not repo.versions:
            return
        name = self.random.choice(sorted(repo.versions)[:3])
        if digest := self.site.overwrite(repo.name, name, f"step {self.now.step}"):
            print("overwrite", repo.name, *name)
            repo.replace(name, Version(digest, self.now, self.now), self.now)
            self.last_deletion = None

    def push(self, repo, tag):
        """A new build with the tags of a usual pipeline, or another tag for an existing image."""
        existing = sorted(image.version for image in repo.images if image.package == tag.package)
        if existing and self.random.random() < 0.2:
            digest, references = self.random.choice(existing), [tag.version]
        else:
            digest = self.site.build(self.random.choice((1, 1, 2)))
            commit = f"sha-{self.now.step}"
            references = self.random.choices(([commit, tag.version], [tag.version], [commit], [digest]),
                                             (6, 1, 1, 1))[0]
        print("push", repo.name, tag.package, digest, *references)
        for name in (Name(tag.package, reference) for reference in references):
            self.site.push(repo.name, name, digest)
            repo.put(name, Version(digest, self.now, self.now), is_image=True)
        self.last_deletion = None

    def migrate(self, repo):
        """Old versions arrive in text order, with or without their dates."""
        package = self.random.choice(self.catalog).package
        names = [name for name in self.catalog if name.package == package and name not in repo.versions]
        if self.site.has_images:
            names = [Name(package, f"{self.now.step}.{minor}") for minor in (9, 10, 11)]
        has_dates, earlier = self.random.random() < 0.5, self.misranked(repo)
        for name in sorted(names)[:3]:
            date = Moment(-self.random.randint(1, 400), 0)
            created_ms = STARTED_MS + date.day * 86_400_000 if has_dates else None
            if digest := self.site.migrate(repo.name, name, created_ms):
                print("migrate", repo.name, *name, date.day, created_ms)
                repo.put(name, Version(digest, date, date), self.site.has_images)
        self.last_deletion = None
        self.check_ranks(repo, "a migration", earlier)

    def attach(self, repo):
        earlier = self.misranked(repo)
        for name in sorted(repo.versions, key=lambda each: repo.get(each).published)[:2]:
            print("attach", repo.name, *name)
            self.site.attach(repo.name, name)
        self.check_ranks(repo, "a late file", earlier)

    def misranked(self, repo):
        """The saved rules rarely count versions at the right moment, so this previews some that do."""
        return {(count, name) for count in (1, 2, 3)
                for name in self.preview(repo, {"keep_versions": count}) & repo.versions.keys()
                if not repo.selects({"keep_versions": count}, name, self.now.day)}

    def check_ranks(self, repo, cause, earlier):
        for count, name in self.misranked(repo):
            when = "even before" if (count, name) in earlier else f"after {cause}"
            self.fault(f"{when}, keep_versions {count} would delete {name}")

    def reject(self, repo):
        """Rejects all that a rule keeps of a package, in each way."""
        rule = {"keep_versions": 1}
        if not (going := self.preview(repo, rule) & repo.versions.keys()):
            return
        package = self.random.choice(sorted(going)).package
        names = {name for name in repo.versions if name.package == package}
        for rejection in rejections_for(self.site.kind):
            with contextlib.ExitStack() as stack:
                for name in sorted(names - going):
                    print("reject", rejection.__name__, repo.name, *name)
                    stack.enter_context(rejection(self.site, repo, name))
                usable = {name for name in names if self.site.fetch(repo.name, name).status == 200}
                if usable and usable <= self.preview(repo, rule):
                    self.fault(f"after a rejection {rejection.__name__}, {rule} would delete all of {usable}")
        self.restart(repo)  # Otherwise these downloads could be recorded between a preview and its run.

    def download(self, repo, name):
        assert self.site.download(repo.name, name) == repo.get(name).content, (repo.name, name)

    def pull(self, repo):
        for name in self.random.sample(sorted(repo.names()), min(3, len(repo.names()))):
            print("pull", repo.name, *name)
            self.download(repo, name)
            repo.get(name).pulled_day = self.now.day
        self.restart(repo)  # A node records its downloads in batches, and when it stops.

    def promote(self, repo):
        name = self.pick(repo)
        verb = self.random.choice(("copy", self.promotion))
        self.last_command = functools.partial(self.promote_named, verb, repo, name)
        self.last_command()

    def promote_named(self, verb, source, name):
        (target,) = (repo for repo in self.repos if repo is not source)
        words = [*self.site.command(verb, source.name, name), target.name]
        preview, error = self.run(*words, "--dry-run"), self.run(*words)
        if preview != error:
            self.fault("the dry run had another result")
        version = source.get(name)
        if error or not version:
            assert not version or "(409)" in error or "cannot be moved by digest" in error
            return
        earlier = target.get(name) or version
        published = min(version.published, earlier.published)
        target.put(name, Version(version.content, published, self.now), self.site.has_images)
        if verb == self.promotion and name in source.versions:
            source.remove(name)
        self.last_deletion = None

    def delete(self, repo):
        self.last_command = functools.partial(self.delete_named, repo, self.pick(repo))
        self.last_command()

    def delete_named(self, repo, name):
        error = self.run(*self.site.command("delete", repo.name, name))
        if removed := repo.remove(name):
            assert not error
            self.last_deletion = (repo, name, removed)

    def repeat(self, _):
        if self.last_command:
            self.last_command()

    def restore(self, _):
        if not self.last_deletion:
            return
        repo, name, removed = self.last_deletion
        assert self.run("repo", "restore", repo.name, self.site.restorable(name)) is None
        for each, version in removed.items():
            repo.put(each, dataclasses.replace(version, touched=self.now, pulled_day=None),
                     self.site.has_images)
        repo.forget_copies(removed)
        self.last_deletion = None

    def note_deletion(self, repo, removed):
        if not removed:
            return
        newest = Deletions(self.site.client, repo.name).kept()[0]
        assert newest not in repo.deletions and newest not in repo.purged
        repo.deletions[newest] = removed

    def note_overwrites(self, repo, earlier):
        """Whichever step has changed a version's content, the earlier content must be kept."""
        if self.site.kind.name not in self.overwritable:
            return
        kept = {item["id"] for item in Deletions(self.site.client, repo.name).all()
                if (item["reason"], item["state"]) == ("overwrite", "kept")}
        for name in earlier.keys() & repo.names():
            if earlier[name].content != repo.get(name).content:
                assert kept >= repo.lasting_overwrites(name)
                (new,) = kept - repo.overwrites.keys()
                repo.overwrites = {each: its for each, its in repo.overwrites.items() if each in kept}
                repo.overwrites[new] = Overwrite(name, earlier[name])
        assert kept == repo.overwrites.keys()

    def undo_overwrite(self, repo):
        if not repo.overwrites:
            return
        deletion = self.random.choice(sorted(repo.overwrites))
        name, earlier = repo.overwrites.pop(deletion)
        assert self.run("deletion", "undo", str(deletion)) is None
        repo.replace(name, earlier, self.now)
        self.download(repo, name)
        self.last_deletion = None

    def undo(self, repo):
        if not (undoable := sorted(each for each, kept in repo.deletions.items() if kept)):
            return
        deletion, deletions = self.random.choice(undoable), Deletions(self.site.client, repo.name)
        preview, outcomes = deletions.undo(deletion, dry_run=True), deletions.undo(deletion)
        print("undo", deletion, outcomes)
        if [item["skipped"] for item in preview] != [item["skipped"] for item in outcomes]:
            self.fault(f"the dry run said {preview}")
        listed, kept = self.site.listed(repo.name), repo.deletions[deletion]
        skipped = {name for name in kept if name not in listed or repo.get(name) and
                   repo.get(name).content != kept[name].content}
        if unexpected := [name for name in skipped
                          if not repo.may_stay_deleted(deletion, name, self.site.has_images)]:
            self.fault(f"the undo left out {unexpected}")
        if skipped and not any(item["skipped"] for item in outcomes):
            self.fault(f"the undo did not report {skipped}")
        for name in sorted(kept.keys() - skipped, key=lambda each: each.version != kept[each].content):
            version = kept.pop(name)
            if name not in repo.names():
                repo.put(name, dataclasses.replace(version, touched=self.now, pulled_day=None),
                         self.site.has_images)
            elif not self.site.has_images:  # It was published again, and can get an earlier file back.
                repo.get(name).published = min(repo.get(name).published, version.published)
        self.last_deletion = None

    def purge(self, repo):
        if not (kept := sorted(each for each, names in repo.deletions.items() if names)):
            return
        deletion = self.random.choice(kept)
        assert self.run("deletion", "purge", str(deletion)) is None
        assert "purged" in self.run("deletion", "undo", str(deletion))
        del repo.deletions[deletion]
        repo.purged.add(deletion)
        self.last_deletion = None

    def scope(self):
        package, version = self.random.choice(self.catalog)
        if self.site.has_images:
            tag = self.random.choice(("sha-*", "sha-*", "dev-*", version, version))
            scopes = [{"match": text, "match_on": "tags"} for text in (tag, f"*:{tag}", f"{package}:{tag}")]
            scopes += [{"except": [tag]}, {"packages": [package], "versions": [tag]}]
            return self.random.choice(scopes)
        scopes = [{}, {"packages": [package]}, {"except": [package]}, {"except": [package[:-1] + "*"]}]
        if version:
            scopes += [{"versions": [version]}, {"versions": [version[:-1] + "*"]}, {"except": [version]},
                       {"except": [f"{package}@{version}"]}]
        return self.random.choice(scopes)

    def edit_rules(self, repo):
        """Rules accumulate, so that they overlap, until someone removes one or all of them."""
        added = [self.scope() | self.random.choice(LIMITS) | {"include_imported": True} for _ in range(2)]
        rules = self.random.choice((repo.rules + added[:1], repo.rules + added, repo.rules + added,
                                    repo.rules[1:], [], []))
        saved = self.site.client.api("PATCH", f"/repositories/{repo.name}", {"repo": {"retention": rules}})
        print("rules", repo.name, rules, "->", saved.status)
        assert saved.status in (200, 400), saved
        if saved.status == 200:
            repo.rules = rules
        if self.random.random() < 0.7:
            self.retain(repo)

    def run_retention(self):
        run_retention(self.site.client, [self.site.node])

    def accept_expiry(self, repo):
        """Returns what retention has deleted."""
        deleted = repo.names() - self.site.listed(repo.name)
        print("retention deleted from", repo.name, sorted(map(" ".join, deleted)))
        if unasked := [name for name in deleted if not repo.may_expire(name, self.now.day, deleted)]:
            self.fault(f"no rule of {repo.rules} selects {unasked}")
        for name in deleted:
            repo.remove(name)
        return deleted

    def preview(self, repo, *draft):
        query = f"&rules={quote(json.dumps(draft))}" if draft else ""
        page = self.site.client.must("GET", f"/repositories/{repo.name}/retention?limit=1000{query}")
        assert not page["hasMore"]
        return {name for row in page["items"] for name in self.site.previewed(row)}

    def retain(self, _):
        previews = [self.preview(repo) for repo in self.repos]
        self.run_retention()
        for repo, preview in zip(self.repos, previews, strict=True):
            if difference := self.accept_expiry(repo) ^ preview:
                self.fault(f"the preview and the run differ in {difference}")

    def restart(self, _):
        self.site.node.stop()
        self.site.node.start()
        self.site.connect()

    def wait(self, _):
        self.now = self.now._replace(day=self.now.day + self.random.choice((2, 10)))
        print("day", self.now.day)
        skip_days(self.site.node, self.clock, self.now.day)
        self.site.connect()
        self.cli.login()


def cases():
    """Images have far more states than packages, so they get more seeds."""
    for kind in FORMATS:
        usual, in_total = (6, 30) if kind.name == "docker" else (1, 3)
        for seed in range(in_total):
            yield pytest.param(kind, seed, marks=[pytest.mark.long] if seed >= usual else [])


@pytest.mark.parametrize(("kind", "seed"), list(cases()), ids=str)
def test_only_what_was_named_or_selected_is_deleted(make_node, tmp_path, kind, seed):
    clock = Clock(tmp_path)
    assert not History(site_for(kind, make_node(env=clock.env), tmp_path), clock, seed).play()


class HistoryWithoutUndo(History):
    """For 0.7.0, which has no records of deletions."""
    overwritable = ()
    promotion = "move"

    def note_deletion(self, repo, removed):
        self.last_deletion = None


@pytest.mark.long
@pytest.mark.parametrize(("kind", "causes"), [
    ("docker", ["a migration", "by_name_and_digest", "by_findings"]), ("maven", ["a late file"]),
    ("npm", ["by_advisory"])])
def test_the_model_finds_the_faults_of_0_7(make_node, tmp_path, kind, causes):
    clock = Clock(tmp_path)
    node = make_node(env=clock.env, start=False)
    run_release(node, "0.7.0")
    history = HistoryWithoutUndo(site_for(KINDS[kind], node.start(), tmp_path), clock, 0)
    faults = "\n".join(history.play())
    assert [cause for cause in causes if cause in faults] == causes
