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

-- What a webhook's requests look like: 'slack', 'teams', or 'standard', which NULL means too.
ALTER TABLE webhook ADD COLUMN format TEXT;

-- OSV records (pantera/meta/advisories/advisory.h). Withdrawn ones stay, to keep older copies out.
CREATE TABLE advisory (
    revision INTEGER PRIMARY KEY,           -- each new copy of a record gets the next number
    id TEXT NOT NULL COLLATE NOCASE,
    modified_ms INTEGER NOT NULL,
    published_ms INTEGER NOT NULL,
    withdrawn INTEGER NOT NULL,
    malware INTEGER NOT NULL,
    informational INTEGER NOT NULL,
    severity INTEGER NOT NULL,
    score INTEGER NOT NULL,                 -- CVSS in tenths, or -1
    vector TEXT NOT NULL,
    summary TEXT NOT NULL,
    link TEXT NOT NULL,
    source TEXT NOT NULL,
    record TEXT NOT NULL                    -- JSON, with shortened prose
);
CREATE INDEX advisory_by_id ON advisory (id);

CREATE TABLE advisory_alias (
    revision INTEGER NOT NULL,
    part INTEGER NOT NULL,
    id TEXT NOT NULL COLLATE NOCASE,
    alias TEXT NOT NULL COLLATE NOCASE,
    PRIMARY KEY (revision, part)
) WITHOUT ROWID;
CREATE INDEX advisory_alias_by_id ON advisory_alias (id, alias);
CREATE INDEX advisory_alias_by_alias ON advisory_alias (alias, id);

CREATE TABLE advisory_package (
    family TEXT NOT NULL,
    key TEXT NOT NULL,
    revision INTEGER NOT NULL,
    part INTEGER NOT NULL,
    id TEXT NOT NULL COLLATE NOCASE,
    package TEXT NOT NULL,
    registry TEXT NOT NULL,
    versions TEXT NOT NULL,                 -- a plain range
    fixes TEXT NOT NULL,
    severity INTEGER NOT NULL,              -- these three: if the record rates this package apart
    score INTEGER NOT NULL,
    vector TEXT NOT NULL,
    touched INTEGER NOT NULL DEFAULT 0,     -- changes with the record's aliases, so that caches notice
    PRIMARY KEY (family, key, revision, part)
) WITHOUT ROWID;
CREATE INDEX advisory_package_by_id ON advisory_package (id);

-- What new records and blocks have matched (pantera/meta/advisories/match.h). Earlier blocks are not new.
CREATE TABLE advisory_match (
    id INTEGER PRIMARY KEY,
    found_ms INTEGER NOT NULL,
    advisory TEXT COLLATE NOCASE,           -- NULL: a block is the cause
    block INTEGER NOT NULL,                 -- or 0
    repo_id INTEGER NOT NULL,
    name TEXT NOT NULL,
    data TEXT NOT NULL
);
CREATE INDEX advisory_match_by_name ON advisory_match (repo_id, name);

CREATE TABLE advisory_source (
    name TEXT PRIMARY KEY,
    records INTEGER NOT NULL DEFAULT 0,
    newest_ms INTEGER NOT NULL DEFAULT 0,
    updated_ms INTEGER NOT NULL DEFAULT 0,
    tried_ms INTEGER NOT NULL DEFAULT 0,
    problem TEXT NOT NULL DEFAULT '',
    position TEXT NOT NULL DEFAULT ''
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

-- Why a version was released, and until when (pantera/meta/policy/released.h).
ALTER TABLE cooldown_decision ADD COLUMN reason TEXT;
ALTER TABLE cooldown_decision ADD COLUMN until_ms INTEGER; -- NULL: no end

-- Advisories that refuse nothing (pantera/meta/policy/advisory_rule.h).
CREATE TABLE waiver (
    id INTEGER PRIMARY KEY,
    advisory TEXT NOT NULL COLLATE NOCASE,  -- any of its ids
    repo_id INTEGER NOT NULL,               -- 0: in every proxy
    reason TEXT NOT NULL,
    until_ms INTEGER NOT NULL,              -- 0: no end
    created_ms INTEGER NOT NULL,
    created_by TEXT
);
CREATE INDEX waiver_by_advisory ON waiver (advisory, repo_id);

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

-- What packages and images consist of (pantera/meta/artifacts/contents.h).
CREATE TABLE content_file (
    id INTEGER PRIMARY KEY,                 -- new bytes at a path get a new id
    repo_id INTEGER NOT NULL,
    path TEXT,                              -- NULL: the file is gone, and its items wait for the sweep
    kind TEXT NOT NULL DEFAULT 'unread',
    problem TEXT,                           -- why the file could not be read
    due_ms INTEGER,                         -- when to read the file; NULL: it is read
    UNIQUE (path, repo_id)
);
CREATE INDEX content_file_due ON content_file (due_ms) WHERE due_ms IS NOT NULL;
CREATE INDEX content_file_unread ON content_file (id) WHERE kind = 'unread';

-- Many images have the same packages, so the names are stored once.
CREATE TABLE content_package (
    id INTEGER PRIMARY KEY,
    family TEXT NOT NULL,
    key TEXT NOT NULL COLLATE NOCASE,       -- some tools write package URLs in lower case
    versions TEXT NOT NULL,
    exact INTEGER NOT NULL,                 -- 1: `versions` is one version; 0: a plain range
    UNIQUE (family, key, versions, exact)
);
CREATE TABLE content_item (
    file_id INTEGER NOT NULL,
    package_id INTEGER NOT NULL,
    PRIMARY KEY (file_id, package_id)
) WITHOUT ROWID;
CREATE INDEX content_item_by_package ON content_item (package_id);

-- The file `file_id` says that the contents of the path `part` are also those of the path `whole`.
CREATE TABLE content_link (
    file_id INTEGER NOT NULL,
    position INTEGER NOT NULL,
    repo_id INTEGER NOT NULL,
    whole TEXT NOT NULL,
    part TEXT NOT NULL,
    is_platform INTEGER NOT NULL,           -- 1: a member of an index; 0: an attachment or its document
    PRIMARY KEY (file_id, position)
) WITHOUT ROWID;
CREATE INDEX content_link_by_whole ON content_link (repo_id, whole);
CREATE INDEX content_link_by_part ON content_link (repo_id, part);

-- The record of downloads (pantera/meta/artifacts/download_record.h).
CREATE TABLE downloader (
    id INTEGER PRIMARY KEY,                 -- never used again
    user TEXT NOT NULL,                     -- in these three, '' stands for none
    token TEXT NOT NULL,
    address TEXT NOT NULL,
    label TEXT,                             -- these two are copied from the token, which may end earlier
    origin TEXT,
    last_ms INTEGER NOT NULL
);
CREATE UNIQUE INDEX downloader_by_user ON downloader (user, token, address);
CREATE INDEX downloader_by_age ON downloader (last_ms);

CREATE TABLE downloaded_version (
    id INTEGER PRIMARY KEY,
    family TEXT NOT NULL,
    key TEXT NOT NULL,
    version TEXT NOT NULL,
    repo_id INTEGER NOT NULL,
    proxied INTEGER NOT NULL,
    name TEXT NOT NULL,
    path TEXT NOT NULL,
    first_ms INTEGER NOT NULL
);
CREATE UNIQUE INDEX downloaded_version_by_key ON downloaded_version (family, key, version, repo_id);

CREATE TABLE download_record (
    version_id INTEGER NOT NULL,
    downloader_id INTEGER NOT NULL,         -- without such a row: an erased user
    first_ms INTEGER NOT NULL,
    last_ms INTEGER NOT NULL,
    count INTEGER NOT NULL,
    PRIMARY KEY (version_id, downloader_id)
) WITHOUT ROWID;
CREATE INDEX download_record_by_age ON download_record (last_ms);

CREATE TABLE download_erasure (             -- deleted users with more downloaders than one step removes
    user TEXT PRIMARY KEY,
    last_id INTEGER NOT NULL
) WITHOUT ROWID;

CREATE TABLE download_reporter (
    node INTEGER PRIMARY KEY,
    incarnation TEXT NOT NULL,
    sequence INTEGER NOT NULL,
    complete_ms INTEGER NOT NULL,           -- the node has reported every downloader up to then
    stopped INTEGER NOT NULL
);

CREATE TABLE download_gap (
    id INTEGER PRIMARY KEY,
    node INTEGER NOT NULL,
    from_ms INTEGER NOT NULL,
    until_ms INTEGER NOT NULL,
    reason TEXT NOT NULL
);
