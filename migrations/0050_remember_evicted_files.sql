-- What the policy needs of a proxy's file after its eviction. Its row of `upstream` keeps the release date.
CREATE TABLE evicted_file (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    name TEXT NOT NULL,
    version TEXT NOT NULL,
    sha256 BLOB NOT NULL,
    sha1 BLOB, md5 BLOB, sha512 BLOB,
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;
CREATE INDEX evicted_file_by_name ON evicted_file (repo_id, name);

-- The first reported failure after upstream_good_ms.
ALTER TABLE repository_hour ADD COLUMN upstream_first_bad_ms INTEGER;
