-- Many artifacts share a name, so a full-text index of the distinct names is much smaller than the index of
-- all artifacts. A search with `name:` asks the small index first (ADR 0016).

-- This table has each name once. storage/meta/search_build.c adds the names of new artifacts when it adds
-- their documents to the full-text index, and the triggers on `artifact` follow later changes.
CREATE TABLE local_search_name (
    id INTEGER NOT NULL PRIMARY KEY,
    name TEXT NOT NULL COLLATE NOCASE UNIQUE
);
CREATE VIRTUAL TABLE local_search_name_text USING fts5 (name,
    content = 'local_search_name', content_rowid = 'id', columnsize = 0, tokenize = 'trigram');

CREATE TRIGGER local_search_name_insert AFTER INSERT ON local_search_name BEGIN
    INSERT INTO local_search_name_text (rowid, name) VALUES (new.id, new.name);
END;
CREATE TRIGGER local_search_name_delete AFTER DELETE ON local_search_name BEGIN
    INSERT INTO local_search_name_text (local_search_name_text, rowid, name)
        VALUES ('delete', old.id, old.name);
END;

CREATE TRIGGER local_search_name_of_deleted AFTER DELETE ON artifact WHEN old.doc IS NOT NULL BEGIN
    DELETE FROM local_search_name WHERE name = old.name AND
        NOT EXISTS (SELECT 1 FROM artifact WHERE name = old.name COLLATE NOCASE AND doc IS NOT NULL);
END;
CREATE TRIGGER local_search_name_of_changed AFTER UPDATE OF doc, name ON artifact
WHEN (old.doc, old.name) IS NOT (new.doc, new.name) BEGIN
    DELETE FROM local_search_name WHERE name = old.name AND
        NOT EXISTS (SELECT 1 FROM artifact WHERE name = old.name COLLATE NOCASE AND doc IS NOT NULL);
    INSERT INTO local_search_name (name) SELECT new.name WHERE new.doc IS NOT NULL ON CONFLICT DO NOTHING;
END;

INSERT INTO local_search_name (name)
    SELECT DISTINCT name COLLATE NOCASE FROM artifact INDEXED BY artifact_by_folded_name
    WHERE doc IS NOT NULL;
