-- What users have purged (pantera/meta/artifacts/purge.h). These rows outlive their repository.
CREATE TABLE purged_file (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    sha256 BLOB NOT NULL,
    name TEXT,
    version TEXT,
    is_part INTEGER NOT NULL,               -- a hidden file, such as a layer
    purged_ms INTEGER NOT NULL,
    PRIMARY KEY (repo_id, path, sha256)
) WITHOUT ROWID;
CREATE INDEX purged_file_by_digest ON purged_file (sha256);

-- The repositories of those files. A later repository with the same name obeys their records too.
CREATE TABLE purged_repository (
    repo_id INTEGER NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,                     -- the last one, once the repository has been deleted
    type TEXT NOT NULL,
    is_whole INTEGER NOT NULL DEFAULT 0     -- the repository itself was purged
);
CREATE INDEX purged_repository_by_name ON purged_repository (name);

-- Purged files that an index may still list or describe: after a restore, or if 0.8.0 deleted them.
CREATE TABLE purged_listing (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;

-- Content that has left a path, in whatever way (pantera/meta/artifacts/content_history.h). These rows
-- outlive their repository too.
CREATE TABLE former_file (
    id INTEGER NOT NULL PRIMARY KEY,
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    sha256 BLOB NOT NULL,
    name TEXT,
    version TEXT,
    from_ms INTEGER NOT NULL,               -- The content came between these two times.
    written_ms INTEGER NOT NULL,
    until_ms INTEGER NOT NULL
);
CREATE INDEX former_file_by_digest ON former_file (sha256);
CREATE INDEX former_file_by_path ON former_file (repo_id, path);

-- Tells every node when to erase the traces of purged rows (pantera/meta/erasure.h). At most one row.
CREATE TABLE erasure (
    id INTEGER NOT NULL PRIMARY KEY CHECK (id = 1),
    wanted_ms INTEGER,                      -- the first purge since the last order; NULL: there is none
    generation INTEGER NOT NULL DEFAULT 0   -- counts the orders
);

-- When a registry that was in use got this schema (meta_upgraded_ms). Nodes have different clocks, so the
-- leader writes the time. Until then, everything counts as older.
INSERT INTO counter (name, value) SELECT 'upgraded_ms', 1 << 53 WHERE EXISTS (SELECT 1 FROM signing_key);
INSERT INTO rewrite (name, subject, statement, condition)
    SELECT 'time of the upgrade', 'counter', 'UPDATE counter SET value = unixepoch(''now'') * 1000 + 999',
           'name = ''upgraded_ms'''
    WHERE EXISTS (SELECT 1 FROM signing_key);
