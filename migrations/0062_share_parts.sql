-- How many files of a hosted docker repository have the same bytes (storage/meta/repositories/store_usage.c).
CREATE TABLE repository_blob (
    repo_id INTEGER NOT NULL,
    blob_id INTEGER NOT NULL,
    files INTEGER NOT NULL,                 -- rows of artifact; 0 never stays
    PRIMARY KEY (repo_id, blob_id)
) WITHOUT ROWID;

-- Inserting 1 or -1 into this view changes the count. Every file adds its size to repository_stats, so the
-- trigger takes it out again for all files but the first. Only the leader runs the trigger.
CREATE VIEW repository_blob_change (repo_id, blob_id, files) AS SELECT 0, 0, 0 WHERE false;

CREATE TRIGGER repository_blob_changed INSTEAD OF INSERT ON repository_blob_change BEGIN
    UPDATE repository_stats SET bytes = bytes - new.files * (SELECT size FROM blob WHERE id = new.blob_id)
        WHERE repo_id = new.repo_id AND EXISTS (SELECT 1 FROM repository_blob
            WHERE repo_id = new.repo_id AND blob_id = new.blob_id AND files + new.files > 0);
    UPDATE repository_blob SET files = files + new.files
        WHERE repo_id = new.repo_id AND blob_id = new.blob_id;
    INSERT INTO repository_blob SELECT id, new.blob_id, 1 FROM repository
        WHERE new.files > 0 AND id = new.repo_id AND type = 'docker' ON CONFLICT DO NOTHING;
    DELETE FROM repository_blob WHERE repo_id = new.repo_id AND blob_id = new.blob_id AND files <= 0;
END;

INSERT INTO rewrite (name, subject, statement) VALUES ('count of shared layers', 'artifact',
    'INSERT INTO repository_blob_change SELECT repo_id, blob_id, 1 FROM artifact');

-- The layers and manifests that unfinished pushes rely on (storage/meta/artifacts/part_claim.h).
CREATE TABLE part_claim (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    pushes INTEGER NOT NULL,                -- 0 never stays
    claimed_ms INTEGER NOT NULL,            -- of the latest claim
    is_visible INTEGER NOT NULL,            -- 1: a manifest, which needs other parts
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;
CREATE INDEX part_claim_by_age ON part_claim (claimed_ms);
CREATE INDEX part_claim_visible ON part_claim (repo_id, path, claimed_ms) WHERE is_visible;

-- The parts that were deleted with their image lately (storage/meta/artifacts/collected_part.c).
CREATE TABLE collected_part (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    collected_ms INTEGER NOT NULL,
    PRIMARY KEY (repo_id, path)
) WITHOUT ROWID;
CREATE INDEX collected_part_by_age ON collected_part (collected_ms);

-- Earlier releases deleted no blob without a rule, so their users may fetch blobs that no manifest names.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('orphaned layers', 'repository',
    'INSERT OR IGNORE INTO setting (name, value, updated_ms)
         SELECT ''retention'', ''{"delete_orphaned_layers":false}'', updated_ms FROM repository',
    'type = ''docker''');

-- Earlier releases also left a deletion unfinished once its rule was removed (retention_marks_since).
INSERT INTO counter (name, value) SELECT 'marks_since_ms', value FROM counter WHERE name = 'settled_ms';
