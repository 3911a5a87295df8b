-- Properties of files: a key has one row for each of its values. The rows of a deleted file stay while
-- deleted_artifact keeps the file, so readers join with artifact.
CREATE TABLE property (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    key TEXT NOT NULL,
    value TEXT NOT NULL,
    PRIMARY KEY (repo_id, path, key, value)
) WITHOUT ROWID;
CREATE INDEX property_by_key ON property (key, value);
