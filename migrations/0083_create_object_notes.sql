-- What the nodes have found out about stored objects. A key's rows are deleted when it becomes garbage.

CREATE TABLE object_checksums (             -- of its blocks (pantera/base/checksums.h)
    key TEXT NOT NULL PRIMARY KEY,
    checksums BLOB NOT NULL
) WITHOUT ROWID;

CREATE TABLE bad_object (
    key TEXT NOT NULL PRIMARY KEY,
    problem TEXT NOT NULL,                  -- 'missing' or 'damaged'
    found_ms INTEGER NOT NULL
) WITHOUT ROWID;
CREATE INDEX bad_object_by_time ON bad_object (found_ms);

CREATE TABLE store_scrub (                  -- how far the scrub has got; a time of 0 means never
    store TEXT NOT NULL PRIMARY KEY,
    listed_ms INTEGER NOT NULL,             -- names and sizes were last compared
    verified_ms INTEGER NOT NULL,           -- the last finished round of reading all content began
    round_ms INTEGER NOT NULL,              -- the present round began
    position TEXT NOT NULL,                 -- the last key that this round has read, or ''
    owed_bytes INTEGER NOT NULL             -- a large object has overdrawn the budget by so much
) WITHOUT ROWID;
