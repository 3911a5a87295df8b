# SPDX-License-Identifier: Apache-2.0
"""The lint finds new rows that additions.def lacks, and migrations that an upgrade could not handle."""

import shutil

import pytest

from linters import additions
from linters.tree import ROOT

MIGRATION = "migrations/0001_create_core.sql"
SETTINGS = "include/pantera/meta/repositories/settings.def"
# table: a file, the text before which the row goes, the row, and the arguments of its ADDED
NEW_ROWS = {
    "operation": ("storage/meta/ops.def", "OP(user_put", 'OP(novel, "novel", 0)', '"novel", NULL, NULL'),
    "item": ("storage/meta/artifacts/artifact_put.c", 'strcmp(what, "put")', 'strcmp(what, "novel") ||',
             '"artifact.commit", "items.do", "novel"'),
    "job": ("src/jobs/jobs.def", "JOB(backup", "JOB(novel)", '"job.start", "kind", "novel"'),
    "setting": ("api/settings.def", "SETTING(jwt", "SETTING(jwt, novel, BOOL, 0, 0, true)",
                '"setting.*", "novel", NULL'),
    "stored setting": ("include/pantera/meta/upgrade.h", "#define UPGRADE_SETTING",
                       '#define NOVEL_SETTING "novel"', '"setting.*", "name", "novel"'),
    "permission": ("include/pantera/auth/permissions.def", "PERM(ADMIN", 'PERM(N, "novel", "read",',
                   '"role.put", "permissions.novel", NULL'),
    "format": ("src/formats/rpm/rpm.c", "const struct format rpm_format",
               "const struct format novel_format = { 0 };", '"repo.*", "repo.type", "novel*"'),
    "repository key": (SETTINGS, "SETTING(order", 'SETTING(novel, "novel.ttl", TEXT, IN_ALL)',
                       '"repo.*", "repo.novel.ttl", NULL'),
    "remote key": ("src/upstream/remotes.c", '{ "url"', '{ "novel", FIELD_TEXT },',
                   '"repo.*", "remotes.novel", NULL'),
    "retention key": ("storage/meta/artifacts/retention.c", '{ "match"', '{ "novel", FIELD_TEXT },',
                      '"repo.*", "retention.novel", NULL'),
    "storage key": ("storage/blob/fs.c", '{ "path"', '{ "novel", FIELD_TEXT },',
                    '"alias.put", "config.novel", NULL'),
    "credentials": ("storage/blob/credentials.c", '{ "basic"', '{ "novel", "s3", SOURCE_NOVEL, keys },',
                    '"alias.put", "credentials.type", "novel"'),
    "provider key": ("src/auth/oidc/providers.c", '{ "realm"', '{ "novel", FIELD_ANY, ALL },',
                     '"provider.*", "config.novel", NULL'),
    "provider type": ("src/auth/oidc/providers.c", '{ "okta"', '{ "novel", NOVEL },',
                      '"provider.create", "type", "novel"'),
}
# A small part of today's tree plays the previous release.
PATHS = {path for path, *_ in NEW_ROWS.values()} | {additions.RELEASES, additions.ADDITIONS, MIGRATION}
RELEASED = {path: (ROOT / path).read_text() for path in PATHS}


def inserted(path, place, text):
    assert place in RELEASED[path]
    return {path: RELEASED[path].replace(place, f"{text}\n{place}", 1)}


def findings(changes):
    return "\n".join(finding.text for finding in additions.check(RELEASED | changes, RELEASED))


@pytest.mark.parametrize("table", sorted(table.name for table in additions.TABLES))
def test_a_new_row_must_be_listed_as_an_addition(table):
    path, place, row, added = NEW_ROWS[table]
    change = inserted(path, place, row)
    assert f"lacks the {table}" in findings(change)
    assert f"lacks the {table}" in findings(
        change | {additions.ADDITIONS: f"ADDED({added.replace('novel', 'other')})"})
    assert findings(change | {additions.ADDITIONS: f"ADDED({added})"}) == ""


@pytest.mark.parametrize(("change", "expected"), [
    (inserted(SETTINGS, "SETTING(order", 'KEY("quota", BYTES, IN_GROUP)'), "'quota IN_GROUP'"),
    ({"src/jobs/jobs.def": ""}, "finds no job"),
    (inserted(MIGRATION, "CREATE", "-- a remark"), "a released migration must stay"),
    ({"migrations/9999_novel.sql": "ALTER TABLE user ADD COLUMN age INTEGER;"}, "add a table instead"),
])
def test_other_changes_that_an_upgrade_cannot_handle_fail(change, expected):
    assert expected in findings(change)


def test_without_the_history_the_lint_says_so(tmp_path, capsys):
    for path in [*PATHS, "CHANGELOG.md"]:
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / path, tmp_path / path)
    assert additions.check_tree(tmp_path) == []
    assert "not checked" in capsys.readouterr().out
