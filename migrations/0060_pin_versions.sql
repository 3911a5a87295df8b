-- The digests of released files that were deleted or promoted (storage/meta/artifacts/pin.h).
CREATE TABLE pin (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    package TEXT NOT NULL,                  -- the normal form of the name
    version TEXT NOT NULL,                  -- as the file's row spelled it, or ''
    version_pattern TEXT NOT NULL,          -- the same for all spellings of the version
    sha256 BLOB NOT NULL,
    is_promoted INTEGER NOT NULL,           -- the file was copied to a repository that keeps its bytes
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;
CREATE INDEX pin_by_version ON pin (repo_id, package, version_pattern, version);

-- Earlier releases let people delete a version and publish it again. Those who may rely on that keep it.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('reuse of versions', 'repository',
    'INSERT OR IGNORE INTO setting (name, value, updated_ms)
         SELECT ''publishing'', ''{"reuse_versions":true}'', updated_ms FROM repository',
    'config ->> ''$.repo.write_policy'' = ''once'' OR config ->> ''$.repo.keep_deleted'' IS NOT NULL');
