# SPDX-License-Identifier: Apache-2.0
"""The rules of .config/lint-exempt, in a small git repository: it only shrinks, and follows moved files."""

import subprocess

import pytest

from linters.exempt import LIST, ExemptList


class Repository:
    """Its base commit has a.c, b.c and unlisted.c. The next commit lists a.c and b.c as exempt."""

    def __init__(self, root):
        self.root = root
        self.git("init")
        for name in ("a.c", "b.c", "unlisted.c"):
            self.create(name)
        self.base = self.commit()
        self.list("a.c", "b.c")
        self.commit()

    def git(self, *words):
        settings = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        return subprocess.run(["git", *settings, *words], cwd=self.root, check=True, capture_output=True,
                              text=True).stdout.strip()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message=change")
        return self.git("rev-parse", "HEAD")

    def create(self, name):
        (self.root / name).write_text("".join(f"/* line {n} of {name} */\n" for n in range(20)))

    def list(self, *entries):
        (self.root / LIST).parent.mkdir(exist_ok=True)
        (self.root / LIST).write_text("".join(f"{line}\n" for line in ("# A comment.", *entries)))

    def exempt(self):
        return ExemptList(self.root, self.base)

    def faults(self):
        return "\n".join(f"{finding.line}: {finding.text}" for finding in self.exempt().check())


@pytest.fixture
def repo(tmp_path):
    (tmp_path / "repo").mkdir()
    return Repository(tmp_path / "repo")


def test_the_list_may_shrink(repo):
    assert repo.faults() == ""
    repo.list("b.c")
    assert repo.faults() == ""


def test_a_file_that_is_newer_than_the_base_is_refused(repo):
    repo.create("new.c")
    repo.list("a.c", "b.c", "new.c")
    assert "4: new.c did not exist at" in repo.faults()


def test_an_old_file_cannot_be_added_later(repo):
    repo.list("a.c", "b.c", "unlisted.c")
    assert "4: unlisted.c was not in the list at" in repo.faults()


def test_a_removed_entry_cannot_come_back(repo):
    repo.list("b.c")
    removal = repo.commit()
    repo.list("a.c", "b.c")
    fault = f"2: a.c was not in the list at {removal[:7]}, and the list may only shrink"
    assert repo.faults() == fault
    repo.commit()
    assert repo.faults() == fault


def test_an_entry_cannot_outlive_its_file(repo):
    (repo.root / "a.c").unlink()
    assert repo.faults() == "2: a.c is gone; run scripts/lint --update-exempt"
    assert repo.exempt().update() == ["removed: a.c"]
    assert (repo.root / LIST).read_text() == "# A comment.\nb.c\n"


def test_a_copy_is_not_exempt(repo):
    (repo.root / "copy.c").write_text((repo.root / "a.c").read_text())
    repo.list("a.c", "a.c -> copy.c", "b.c")
    assert repo.faults() == "3: a.c is listed twice"


def test_an_entry_cannot_pass_to_an_unrelated_file(repo):
    (repo.root / "a.c").unlink()
    repo.create("new.c")
    repo.list("a.c -> new.c", "b.c")
    assert repo.faults() == "2: new.c has little in common with a.c; remove the entry"


@pytest.mark.parametrize("steps", [[], [["add", "--all"]], [["add", "--all"], ["commit", "--message=move"]]],
                         ids=["unstaged", "staged", "committed"])
def test_the_list_follows_a_file_that_moves_and_changes(repo, steps):
    (repo.root / "new folder").mkdir()
    moved = (repo.root / "a.c").rename(repo.root / "new folder/c.c")
    moved.write_text(moved.read_text() + "/* one more line */\n")
    for step in steps:
        repo.git(*step)
    staged = repo.git("diff", "--cached")
    assert repo.exempt().update() == ["moved: a.c -> new folder/c.c"]
    assert repo.exempt().paths() == {"new folder/c.c", "b.c"}
    assert repo.faults() == ""
    assert repo.git("diff", "--cached") == staged


def test_an_entry_keeps_its_origin_over_several_moves(repo):
    moves = [("a.c", "c.c", "a.c -> c.c"), ("c.c", "d.c", "a.c -> d.c"), ("d.c", "a.c", "a.c")]
    for before, after, entry in moves:
        repo.git("mv", before, after)
        repo.exempt().update()
        repo.commit()
        assert (repo.root / LIST).read_text() == f"# A comment.\n{entry}\nb.c\n"
        assert repo.faults() == ""


def test_a_shallow_clone_is_checked_against_its_last_commit(repo, tmp_path):
    repo.git("clone", "--depth=1", repo.root.as_uri(), str(tmp_path / "shallow"))
    repo.root = tmp_path / "shallow"
    assert not repo.exempt().has_base()
    assert repo.faults() == ""
    repo.list("a.c", "b.c", "unlisted.c")
    assert "4: unlisted.c was not in the list at" in repo.faults()
