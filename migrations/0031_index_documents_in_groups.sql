-- A full-text index writes a segment of its own for each statement, which was a fifth of an upload's SQL.
-- So new artifacts are now added in groups (storage/meta/search_build.c), and a search reads the few that
-- wait directly (ADR 0015). The triggers only maintain documents that an index already has.

-- The active index has the documents up to the number `indexed`.
ALTER TABLE local_search_state ADD COLUMN indexed INTEGER NOT NULL DEFAULT 0;
UPDATE local_search_state SET indexed = (SELECT coalesce(max(doc), 0) FROM artifact);

-- Each index has the documents up to this number.
CREATE VIEW local_search_reach AS SELECT
    iif(active = 0, indexed, iif(phase = 'build', cursor, 0)) AS a,
    iif(active = 1, indexed, iif(phase = 'build', cursor, 0)) AS b
    FROM local_search_state;

DROP TRIGGER local_search_a_insert;
DROP TRIGGER local_search_a_delete;
DROP TRIGGER local_search_a_before;
DROP TRIGGER local_search_a_after;
DROP TRIGGER local_search_b_insert;
DROP TRIGGER local_search_b_delete;
DROP TRIGGER local_search_b_before;
DROP TRIGGER local_search_b_after;

-- `doc` changes on a follower if one batch deletes a file and stores it again. The old triggers missed that.
-- Each index has its own three triggers, because a trigger cannot choose its table while it runs.
CREATE TRIGGER local_search_a_delete BEFORE DELETE ON artifact
WHEN old.doc <= (SELECT a FROM local_search_reach) BEGIN
    INSERT INTO local_search_a (local_search_a, rowid, name, version, path, starts_name, starts_version, repo)
        SELECT 'delete', * FROM local_search_text WHERE doc = old.doc;
END;
CREATE TRIGGER local_search_a_before BEFORE UPDATE OF doc, name, version ON artifact
WHEN (old.doc, old.name, old.version) IS NOT (new.doc, new.name, new.version) AND
     old.doc <= (SELECT a FROM local_search_reach) BEGIN
    INSERT INTO local_search_a (local_search_a, rowid, name, version, path, starts_name, starts_version, repo)
        SELECT 'delete', * FROM local_search_text WHERE doc = old.doc;
END;
CREATE TRIGGER local_search_a_after AFTER UPDATE OF doc, name, version ON artifact
WHEN (old.doc, old.name, old.version) IS NOT (new.doc, new.name, new.version) AND
     new.doc <= (SELECT a FROM local_search_reach) BEGIN
    INSERT INTO local_search_a (rowid, name, version, path, starts_name, starts_version, repo)
        SELECT * FROM local_search_text WHERE doc = new.doc;
END;
CREATE TRIGGER local_search_b_delete BEFORE DELETE ON artifact
WHEN old.doc <= (SELECT b FROM local_search_reach) BEGIN
    INSERT INTO local_search_b (local_search_b, rowid, name, version, path, starts_name, starts_version, repo)
        SELECT 'delete', * FROM local_search_text WHERE doc = old.doc;
END;
CREATE TRIGGER local_search_b_before BEFORE UPDATE OF doc, name, version ON artifact
WHEN (old.doc, old.name, old.version) IS NOT (new.doc, new.name, new.version) AND
     old.doc <= (SELECT b FROM local_search_reach) BEGIN
    INSERT INTO local_search_b (local_search_b, rowid, name, version, path, starts_name, starts_version, repo)
        SELECT 'delete', * FROM local_search_text WHERE doc = old.doc;
END;
CREATE TRIGGER local_search_b_after AFTER UPDATE OF doc, name, version ON artifact
WHEN (old.doc, old.name, old.version) IS NOT (new.doc, new.name, new.version) AND
     new.doc <= (SELECT b FROM local_search_reach) BEGIN
    INSERT INTO local_search_b (rowid, name, version, path, starts_name, starts_version, repo)
        SELECT * FROM local_search_text WHERE doc = new.doc;
END;
