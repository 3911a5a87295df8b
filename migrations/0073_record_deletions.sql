-- What one request or retention run has deleted in one repository (pantera/meta/artifacts/deletion.h).
CREATE TABLE deletion (
    id INTEGER NOT NULL PRIMARY KEY,
    repo_id INTEGER NOT NULL,
    repository TEXT NOT NULL,               -- its name and type at that time
    type TEXT NOT NULL,
    is_of_repository INTEGER NOT NULL DEFAULT 0,
    request_id TEXT NOT NULL,
    actor TEXT NOT NULL,
    reason TEXT NOT NULL,
    deleted_ms INTEGER NOT NULL,
    state TEXT NOT NULL DEFAULT 'kept',     -- or undone, expired, purged
    subject_id INTEGER,                     -- the first file that users can see
    files INTEGER NOT NULL DEFAULT 0,       -- these three leave out the copies of indexes
    bytes INTEGER NOT NULL DEFAULT 0,
    kept_files INTEGER NOT NULL DEFAULT 0,
    checked_id INTEGER,                     -- a purge has read other deletions' manifests down to this one
    sweep_ms INTEGER,                       -- when the sweep has work here; NULL while the state is 'kept'
    swept_id INTEGER NOT NULL DEFAULT 0     -- the files up to this one are gone
);
CREATE INDEX deletion_by_repository ON deletion (repo_id, id);
CREATE INDEX deletion_still_kept ON deletion (repo_id, id) WHERE state = 'kept';
CREATE INDEX deletion_by_request ON deletion (request_id, repo_id, id);
CREATE INDEX deletion_by_sweep ON deletion (sweep_ms) WHERE sweep_ms IS NOT NULL;

-- A row outlives the file's row in deleted_artifact, so an undo knows if a version is no longer whole.
CREATE TABLE deletion_file (
    deletion_id INTEGER NOT NULL,
    file_id INTEGER NOT NULL,               -- deleted_artifact.id
    unit TEXT NOT NULL,                     -- the same for all files that must come back together
    path TEXT NOT NULL,
    name TEXT,
    version TEXT,
    size INTEGER NOT NULL,
    role INTEGER NOT NULL,                  -- enum deletion_role
    state INTEGER NOT NULL DEFAULT 0,       -- enum deletion_file_state
    PRIMARY KEY (deletion_id, file_id)
) WITHOUT ROWID;
CREATE INDEX deletion_file_by_unit ON deletion_file (deletion_id, unit, file_id);

-- These are NULL in the rows of earlier releases.
ALTER TABLE deleted_artifact ADD COLUMN deletion_id INTEGER;
ALTER TABLE deleted_artifact ADD COLUMN claimed_until_ms INTEGER;   -- by an unfinished push; 0: by none
ALTER TABLE deleted_artifact ADD COLUMN serial INTEGER;             -- from here on as in `artifact`
ALTER TABLE deleted_artifact ADD COLUMN origin TEXT;
ALTER TABLE deleted_artifact ADD COLUMN origin_ms INTEGER;
ALTER TABLE deleted_artifact ADD COLUMN is_attachment INTEGER;
ALTER TABLE deleted_artifact ADD COLUMN yanked INTEGER;

-- The part of store_usage that belongs to deletions.
CREATE TABLE deletion_usage (
    store TEXT NOT NULL,
    repo_id INTEGER NOT NULL,
    files INTEGER NOT NULL,                 -- 0 never stays
    bytes INTEGER NOT NULL,
    PRIMARY KEY (store, repo_id)
) WITHOUT ROWID;
CREATE INDEX deletion_usage_by_repository ON deletion_usage (repo_id);

-- The stores in which a deletion has files, while it is kept.
CREATE TABLE deletion_store (
    deletion_id INTEGER NOT NULL,
    store TEXT NOT NULL,
    repo_id INTEGER NOT NULL,
    files INTEGER NOT NULL,                 -- 0 never stays
    PRIMARY KEY (deletion_id, store)
) WITHOUT ROWID;
CREATE INDEX deletion_store_by_repository ON deletion_store (store, repo_id);

-- Deleted files whose deadlines must be set again (storage/meta/artifacts/deleted_review.c).
CREATE TABLE deleted_review (
    id INTEGER NOT NULL PRIMARY KEY,
    repo_id INTEGER,                        -- its keep_deleted has changed
    owner TEXT,                             -- or this user was erased
    after_id INTEGER NOT NULL,              -- the range of deleted_artifact.id that is left
    last_id INTEGER NOT NULL
);

-- A deleted repository keeps its rows in all other tables, until it moves from here to repo_sweep.
CREATE TABLE deleted_repository (
    repo_id INTEGER NOT NULL PRIMARY KEY,
    deletion_id INTEGER NOT NULL,
    until_ms INTEGER NOT NULL,              -- settled time (pantera/meta/time.h)
    storage TEXT,                           -- these four as in `repository`
    config TEXT NOT NULL,
    created_ms INTEGER NOT NULL,
    created_by TEXT,
    memberships TEXT NOT NULL,              -- [{group_id, position, takes_uploads}]
    webhook_name TEXT NOT NULL,             -- what stands for it in the lists of webhooks
    summaries_cursor INTEGER NOT NULL       -- its files after this one have no summary yet
);
CREATE INDEX deleted_repository_by_end ON deleted_repository (until_ms);
