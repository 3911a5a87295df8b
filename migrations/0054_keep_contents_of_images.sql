-- What an SBOM or a scan says about itself (pantera/meta/contents/holder.h).
ALTER TABLE content_file ADD COLUMN families TEXT;      -- of its packages, between blanks
ALTER TABLE content_file ADD COLUMN dropped INTEGER;    -- components without a package URL
ALTER TABLE content_file ADD COLUMN tool TEXT;
ALTER TABLE content_file ADD COLUMN scanned_ms INTEGER;
ALTER TABLE content_link ADD COLUMN platform TEXT;      -- such as 'linux/arm64'

-- Leads from a scan to the images with its digest.
CREATE TABLE content_image (
    file_id INTEGER PRIMARY KEY,
    digest TEXT NOT NULL
);
CREATE INDEX content_image_by_digest ON content_image (digest);

-- Paths whose contents stay without a file, and when the sweep checks whether they are still needed.
CREATE TABLE content_kept (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    check_ms INTEGER NOT NULL,
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;
CREATE INDEX content_kept_by_time ON content_kept (check_ms);

-- Files that have been read, but not yet compared with the advisories (pantera/meta/advisories/match.h).
CREATE TABLE content_unmatched (
    id INTEGER PRIMARY KEY,
    file_id INTEGER NOT NULL
);

-- The names with capital letters that advisories use, because some tools write SBOMs in lower case.
-- Names with a group are also here without it, because some tools guess the group.
CREATE TABLE advisory_spelling (
    family TEXT NOT NULL,
    lower_key TEXT NOT NULL,
    key TEXT NOT NULL,
    PRIMARY KEY (family, lower_key, key)
) WITHOUT ROWID;

INSERT INTO rewrite (name, subject, statement, condition) VALUES
    ('spellings of advisories', 'advisory_package',
     'INSERT OR IGNORE INTO advisory_spelling SELECT family, lower(key), key FROM advisory_package',
     'key <> lower(key)'),
    ('artifacts of advisories', 'advisory_package',
     'INSERT OR IGNORE INTO advisory_spelling SELECT family, lower(substr(key, instr(package, '':''))), key
      FROM advisory_package',
     'instr(package, '':'')'),
    ('contents of images', 'content_file', 'UPDATE content_file SET due_ms = -id',
     'kind <> ''package'' AND due_ms IS NULL AND path NOT NULL AND families IS NULL'),
    ('contents of cached images', 'upstream',
     'INSERT OR IGNORE INTO content_kept SELECT repo_id, path, 0 FROM upstream',
     '(instr(path, ''/_manifests/'') OR instr(path, ''/_tags/''))');
