-- A full-text index writes a segment for each statement, so a trigger for each deleted file was most of the
-- cost of a deletion. The triggers now only note the text that the indexes have, and
-- storage/meta/search/search_build.c changes the indexes once, before the transaction commits (ADR 0015).
CREATE TABLE local_search_stale (
    doc INTEGER PRIMARY KEY,                -- the columns of local_search_text, before the first change
    name TEXT,
    version TEXT,
    path TEXT,
    starts_name TEXT,
    starts_version TEXT,
    repo TEXT
);

DROP TRIGGER local_search_a_delete;
DROP TRIGGER local_search_a_before;
DROP TRIGGER local_search_a_after;
DROP TRIGGER local_search_b_delete;
DROP TRIGGER local_search_b_before;
DROP TRIGGER local_search_b_after;
DROP TRIGGER local_search_name_of_deleted;
DROP TRIGGER local_search_name_of_changed;

CREATE TRIGGER local_search_stale_delete BEFORE DELETE ON artifact WHEN old.doc IS NOT NULL BEGIN
    INSERT INTO local_search_stale SELECT * FROM local_search_text WHERE doc = old.doc ON CONFLICT DO NOTHING;
END;
CREATE TRIGGER local_search_stale_update BEFORE UPDATE OF doc, name, version ON artifact
WHEN (old.doc, old.name, old.version) IS NOT (new.doc, new.name, new.version) BEGIN
    INSERT INTO local_search_stale SELECT * FROM local_search_text WHERE doc = old.doc ON CONFLICT DO NOTHING;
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
