-- Changes of many rows, which migrations order here and the job `rewrite` carries out in small steps
-- (migrations/README.md). A row leaves the table with its last step.
CREATE TABLE rewrite (
    id INTEGER PRIMARY KEY,                 -- rewrites run in this order
    name TEXT NOT NULL UNIQUE,
    subject TEXT NOT NULL,                  -- the table whose rows are visited
    statement TEXT NOT NULL,                -- without its WHERE
    condition TEXT NOT NULL DEFAULT 'true',
    after TEXT,                             -- the key of the last visited row; NULL: none yet
    visited INTEGER NOT NULL DEFAULT 0
);

-- Records of feeds that have no blocks any more, so that an older copy does not bring them back.
CREATE TABLE withdrawn_record (
    id TEXT PRIMARY KEY,
    modified_ms INTEGER NOT NULL
) WITHOUT ROWID;
