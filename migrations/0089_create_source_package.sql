-- The source package of each binary that a repository has stored (pantera/meta/artifacts/source_package.h).
CREATE TABLE source_package (
    repo_id INTEGER NOT NULL,
    key TEXT NOT NULL,                      -- of the binary
    version TEXT NOT NULL,
    family TEXT NOT NULL,
    source TEXT NOT NULL,                   -- a key too
    source_version TEXT NOT NULL,
    PRIMARY KEY (repo_id, key, version, family, source, source_version)
) WITHOUT ROWID;
CREATE INDEX source_package_by_source ON source_package (family, source);

-- The leader reads the source package of each stored binary (pantera/meta/contents/queue.h).
INSERT INTO rewrite (name, subject, statement, condition) VALUES
    ('source packages of analyzed files', 'content_file', 'UPDATE content_file SET due_ms = -id',
     'due_ms IS NULL AND (path GLOB ''*deb'' OR path GLOB ''*.rpm'' OR path GLOB ''*.apk'')'),
    -- These are the files that its cursor has skipped. Their ids are negative, so they need no counter.
    ('source packages of other files', 'artifact',
     'INSERT OR IGNORE INTO content_file (id, repo_id, path, kind, due_ms)
      SELECT -doc, repo_id, path, ''package'', -1 FROM artifact',
     '(path GLOB ''*deb'' OR path GLOB ''*.rpm'' OR path GLOB ''*.apk'')
      AND doc <= (SELECT value FROM counter WHERE name = ''contents_cursor'')
      AND ifnull((SELECT type FROM repository WHERE id = artifact.repo_id),
                 (SELECT d.type FROM deleted_repository k JOIN deletion d ON d.id = k.deletion_id
                  WHERE k.repo_id = artifact.repo_id))
          IN (''deb'', ''deb-proxy'', ''rpm-proxy'', ''apk-proxy'')');
