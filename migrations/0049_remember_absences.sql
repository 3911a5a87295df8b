-- Paths that a proxy's upstream does not have (pantera/meta/artifacts/absence.h).
CREATE TABLE absence (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    remotes INTEGER NOT NULL,
    status INTEGER NOT NULL,
    checked_ms INTEGER NOT NULL,
    purge_serial INTEGER NOT NULL,          -- of upstream_purge, when the row was written
    is_overflow INTEGER NOT NULL,
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;
CREATE INDEX absence_by_age ON absence (repo_id, is_overflow, checked_ms);

CREATE TABLE absence_summary (
    repo_id INTEGER NOT NULL PRIMARY KEY,
    regular INTEGER NOT NULL DEFAULT 0,     -- rows of absence
    overflow INTEGER NOT NULL DEFAULT 0,
    remotes_with_404 INTEGER                -- the last remotes that have answered 404
);
