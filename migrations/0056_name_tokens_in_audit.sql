-- The token with which the change of an audit entry was made. This is a table of its own, because an index on
-- a new column of `audit` would have to read every existing row.
CREATE TABLE audit_token (
    seq INTEGER NOT NULL PRIMARY KEY,
    token_id TEXT NOT NULL
);
CREATE INDEX audit_token_by_id ON audit_token (token_id, seq);

-- The keys of the storage `default`, oldest first (pantera/meta/repositories/storage_key.h).
CREATE TABLE storage_key (
    id INTEGER NOT NULL PRIMARY KEY,
    digest TEXT NOT NULL,                   -- sealed, so that nobody can test guesses of a secret against it
    is_from_settings INTEGER NOT NULL       -- some node has had it in meta.storage
);

-- The requests of the busiest callers in the last hour (pantera/meta/accounts/caller_load.h).
CREATE TABLE caller_minute (
    minute INTEGER NOT NULL,
    caller TEXT NOT NULL,
    requests INTEGER NOT NULL,
    rejected INTEGER NOT NULL,
    bytes INTEGER NOT NULL,
    PRIMARY KEY (minute, caller)
) WITHOUT ROWID;
