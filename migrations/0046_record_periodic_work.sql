-- The state of each row of the periodic work, as the leader has last reported it. A time of 0 means never.
CREATE TABLE periodic_work (
    name TEXT PRIMARY KEY,
    succeeded_ms INTEGER NOT NULL,
    failed_ms INTEGER NOT NULL,
    failures INTEGER NOT NULL,
    backoff_ms INTEGER NOT NULL,
    hangs INTEGER NOT NULL,
    error TEXT NOT NULL
) WITHOUT ROWID;
