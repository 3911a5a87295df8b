-- Releases whose upload has begun and has not ended (pantera/meta/artifacts/completion.h). A release without
-- a row is complete, so nothing that is already stored needs one.
CREATE TABLE incomplete_release (
    repo_id INTEGER NOT NULL,
    prefix TEXT NOT NULL,                   -- the paths of its files begin with this
    version TEXT NOT NULL,
    parts INTEGER NOT NULL,                 -- one bit for each `enum release_part` that has arrived
    changed_ms INTEGER NOT NULL,
    PRIMARY KEY (repo_id, prefix)
) WITHOUT ROWID;
