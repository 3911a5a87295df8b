-- What the cluster knows about its markers in each storage (pantera/meta/repositories/storage_claim.h).
CREATE TABLE storage_claim (
    store TEXT NOT NULL,
    subject INTEGER NOT NULL,
    alias_created_ms INTEGER NOT NULL,      -- a storage that is created again does not inherit the row
    state INTEGER NOT NULL,
    epoch INTEGER NOT NULL,
    takeover INTEGER NOT NULL,
    marker TEXT NOT NULL,
    previous TEXT NOT NULL,
    rival TEXT NOT NULL,
    PRIMARY KEY (store, subject)
) WITHOUT ROWID;
