-- The stores that have recently had no room for a write (pantera/meta/repositories/shortage.h).
CREATE TABLE store_shortage (
    store TEXT NOT NULL PRIMARY KEY,
    reported_ms INTEGER NOT NULL,           -- differs for each report
    until_ms INTEGER NOT NULL,
    is_full INTEGER NOT NULL,
    lacking_bytes INTEGER NOT NULL,
    after_deletion_id INTEGER NOT NULL,     -- the deletions between the first and the last rejected write
    last_deletion_id INTEGER NOT NULL,
    released_bytes INTEGER NOT NULL DEFAULT 0,
    released_ms INTEGER NOT NULL DEFAULT 0,
    repo_id INTEGER NOT NULL DEFAULT 0      -- of the last rejected upload
) WITHOUT ROWID;
