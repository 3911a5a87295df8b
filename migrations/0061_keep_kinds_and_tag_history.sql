-- The leader reads all manifests again, to tell images from charts, build caches and other artifacts.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('kinds of manifests', 'content_file',
    'UPDATE content_file SET due_ms = -id',
    'kind IN (''image'', ''other'') AND due_ms IS NULL AND instr(path, ''/_manifests/'')');
ALTER TABLE artifact ADD COLUMN manifest_kind TEXT;     -- pantera/meta/artifacts/manifest.h

-- Each time that a tag was set, moved or deleted (pantera/meta/artifacts/tag_history.h).
CREATE TABLE tag_change (
    id INTEGER NOT NULL PRIMARY KEY,
    repo_id INTEGER NOT NULL,
    package TEXT NOT NULL,
    tag TEXT NOT NULL,
    time_ms INTEGER NOT NULL,
    actor TEXT NOT NULL,
    action TEXT NOT NULL,
    old_digest TEXT,                        -- NULL: the tag is new
    new_digest TEXT,                        -- NULL: the tag was deleted
    source_repo_id INTEGER,                 -- of a promotion
    expires_ms INTEGER NOT NULL
);
CREATE INDEX tag_change_by_package ON tag_change (repo_id, package, id);
CREATE INDEX tag_change_by_tag ON tag_change (repo_id, package, tag, id);
CREATE INDEX tag_change_by_expiry ON tag_change (expires_ms);

-- A JSON array with the patterns that were added to the rules since this migration. Only these match tags.
ALTER TABLE retention ADD COLUMN tag_patterns TEXT;
