-- What the headers of an import said about a path (pantera/meta/artifacts/import_label.h). The label of a
-- deleted file stays while deleted_artifact keeps the file, so readers join with artifact.
CREATE TABLE import_label (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    doc INTEGER,                            -- counted with artifact.doc; NULL: it adds no word to search
    name TEXT NOT NULL,
    version TEXT NOT NULL,
    owner TEXT,
    created_ms INTEGER NOT NULL,
    released_ms INTEGER,
    metadata_only INTEGER NOT NULL,         -- 1: no file has arrived at the path
    size INTEGER NOT NULL,                  -- 0 can mean unknown
    sha256 BLOB, sha1 BLOB, md5 BLOB,
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;
CREATE INDEX import_label_by_doc ON import_label (doc) WHERE doc IS NOT NULL;
CREATE INDEX import_label_without_file ON import_label (repo_id, path) WHERE metadata_only;

-- Each node's full-text index of the labels. It has the columns of local_search_a,
-- so one expression searches both.
CREATE VIRTUAL TABLE local_label_search USING fts5 (name, version, path, starts_name, starts_version, repo,
    content = '', columnsize = 0, tokenize = 'trigram');

CREATE VIEW local_label_text AS SELECT doc, name, version, path,
    char(65532, 65532) || replace(replace(replace(replace(replace(name, '/', char(65532, 65532)),
        '-', char(65532, 65532)), '.', char(65532, 65532)), '_', char(65532, 65532)), ' ',
        char(65532, 65532)) AS starts_name,
    char(65532, 65532) || replace(replace(replace(replace(replace(version, '/', char(65532, 65532)),
        '-', char(65532, 65532)), '.', char(65532, 65532)), '_', char(65532, 65532)), ' ',
        char(65532, 65532)) AS starts_version,
    char(19968 + (repo_id >> 24 & 4095), 19968 + (repo_id >> 12 & 4095), 19968 + (repo_id & 4095)) AS repo
    FROM import_label;

CREATE TRIGGER local_label_after_insert AFTER INSERT ON import_label BEGIN
    INSERT INTO local_label_search (rowid, name, version, path, starts_name, starts_version, repo)
        SELECT * FROM local_label_text WHERE doc = new.doc;
END;

CREATE TRIGGER local_label_before_delete BEFORE DELETE ON import_label BEGIN
    INSERT INTO local_label_search
        (local_label_search, rowid, name, version, path, starts_name, starts_version, repo)
        SELECT 'delete', * FROM local_label_text WHERE doc = old.doc;
END;

-- A follower gets a replaced label as an update. New words always come with a new `doc`.
CREATE TRIGGER local_label_before_update BEFORE UPDATE OF doc ON import_label BEGIN
    INSERT INTO local_label_search
        (local_label_search, rowid, name, version, path, starts_name, starts_version, repo)
        SELECT 'delete', * FROM local_label_text WHERE doc = old.doc;
END;

CREATE TRIGGER local_label_after_update AFTER UPDATE OF doc ON import_label BEGIN
    INSERT INTO local_label_search (rowid, name, version, path, starts_name, starts_version, repo)
        SELECT * FROM local_label_text WHERE doc = new.doc;
END;
