-- The source package of each binary that a repository has stored (pantera/meta/artifacts/source_package.h).
CREATE TABLE source_package (
    repo_id INTEGER NOT NULL,
    key TEXT NOT NULL,                      -- of the binary
    version TEXT NOT NULL,
    family TEXT NOT NULL,
    source TEXT NOT NULL,                   -- a key too
    source_version TEXT NOT NULL,
    PRIMARY KEY (repo_id, key, version, family, source, source_version)
) WITHOUT ROWID;
CREATE INDEX source_package_by_source ON source_package (family, source);
