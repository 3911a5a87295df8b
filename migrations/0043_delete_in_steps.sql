-- A full-text index writes a segment for each statement, so a trigger for each deleted file was most of the
-- cost of a deletion. The triggers now only note the text that the indexes have, and
-- storage/meta/search/search_build.c changes the indexes once, before the transaction commits (ADR 0015).
CREATE TABLE local_search_stale (
    doc INTEGER PRIMARY KEY,                -- the columns of `artifact`, before the first change
    repo_id INTEGER,
    path TEXT,
    name TEXT,
    version TEXT
);

-- The same as local_search_text, for these rows.
CREATE VIEW local_search_stale_text AS SELECT doc, name, version, path,
    char(65532, 65532) || replace(replace(replace(replace(replace(name, '/', char(65532, 65532)),
        '-', char(65532, 65532)), '.', char(65532, 65532)), '_', char(65532, 65532)), ' ',
        char(65532, 65532)) AS starts_name,
    char(65532, 65532) || replace(replace(replace(replace(replace(version, '/', char(65532, 65532)),
        '-', char(65532, 65532)), '.', char(65532, 65532)), '_', char(65532, 65532)), ' ',
        char(65532, 65532)) AS starts_version,
    char(19968 + (repo_id >> 24 & 4095), 19968 + (repo_id >> 12 & 4095), 19968 + (repo_id & 4095)) AS repo
    FROM local_search_stale;

DROP TRIGGER local_search_a_delete;
DROP TRIGGER local_search_a_before;
DROP TRIGGER local_search_a_after;
DROP TRIGGER local_search_b_delete;
DROP TRIGGER local_search_b_before;
DROP TRIGGER local_search_b_after;
DROP TRIGGER local_search_name_of_deleted;
DROP TRIGGER local_search_name_of_changed;
DROP TRIGGER local_search_count_delete;

-- These triggers call no function and can violate no constraint. Otherwise SQLite would copy each page that
-- a statement changes, to be able to take the statement back.
CREATE TRIGGER local_search_stale_delete AFTER DELETE ON artifact WHEN old.doc IS NOT NULL BEGIN
    INSERT OR IGNORE INTO local_search_stale VALUES (old.doc, old.repo_id, old.path, old.name, old.version);
END;
CREATE TRIGGER local_search_stale_update AFTER UPDATE OF doc, name, version ON artifact
WHEN old.doc IS NOT NULL AND (old.doc, old.name, old.version) IS NOT (new.doc, new.name, new.version) BEGIN
    INSERT OR IGNORE INTO local_search_stale VALUES (old.doc, old.repo_id, old.path, old.name, old.version);
END;
CREATE TRIGGER local_search_count_delete AFTER DELETE ON artifact BEGIN
    UPDATE OR IGNORE local_search_state SET documents = documents - 1;
END;

-- Deleted files whose properties did not fit into the write that deleted them. deleted.sweep removes those.
CREATE TABLE property_orphan (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;

-- Repositories whose packages did not all fit into the write that queued them ("queue_all").
CREATE TABLE index_queue_cursor (
    repo_id INTEGER NOT NULL PRIMARY KEY,
    prefix TEXT NOT NULL,                   -- each package has a file at prefix || package || suffix
    suffix TEXT NOT NULL,
    after TEXT NOT NULL                     -- the path of the last package that was queued
);
