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

-- What a webhook's requests look like: 'standard', 'slack' or 'teams'.
ALTER TABLE webhook ADD COLUMN format TEXT NOT NULL DEFAULT 'standard';

-- Records of feeds that have no blocks any more, so that an older copy does not bring them back.
CREATE TABLE withdrawn_record (
    id TEXT PRIMARY KEY,
    modified_ms INTEGER NOT NULL
) WITHOUT ROWID;

-- Objects of the configuration that come from a file (pantera/meta/config_object.h).
CREATE TABLE object_mark (
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    created_ms INTEGER NOT NULL,            -- of the object; a later one with its name is not marked
    source TEXT NOT NULL,
    made INTEGER NOT NULL,                  -- 0 if the object existed before its first mark
    PRIMARY KEY (kind, name)
) WITHOUT ROWID;

-- Folders without files (pantera/meta/artifacts/made_folder.h).
CREATE TABLE made_folder (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    made_ms INTEGER NOT NULL,
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;
CREATE INDEX made_folder_age ON made_folder (made_ms);

-- What the provider last said about an identity, as JSON (pantera/meta/accounts/link_state.h).
ALTER TABLE user_link ADD COLUMN state TEXT;

-- Has a row while the comparison of users with a directory keeps failing.
CREATE TABLE comparison_failure (
    provider INTEGER PRIMARY KEY,
    since_ms INTEGER NOT NULL,
    message TEXT NOT NULL
);

-- Of a file whose present bytes an import wrote (pantera/registry/origin.h); otherwise NULL.
ALTER TABLE artifact ADD COLUMN origin TEXT;
ALTER TABLE artifact ADD COLUMN origin_ms INTEGER;
ALTER TABLE import_session ADD COLUMN had_origin INTEGER;
