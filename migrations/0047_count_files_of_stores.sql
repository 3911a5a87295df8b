-- The files that each repository has in each store (storage/meta/repositories/store_usage.c).
CREATE TABLE store_usage (
    store TEXT NOT NULL,
    repo_id INTEGER NOT NULL,
    files INTEGER NOT NULL,                 -- rows of artifact and deleted_artifact; 0 never stays
    bytes INTEGER NOT NULL,
    PRIMARY KEY (store, repo_id)
) WITHOUT ROWID;

-- Inserting into this view changes the counts. It exists because a rewrite cannot be an upsert.
-- Only the leader runs the trigger; followers get the rows of store_usage.
CREATE VIEW store_usage_change (repo_id, blob_id, files) AS SELECT 0, 0, 0 WHERE false;

CREATE TRIGGER store_usage_changed INSTEAD OF INSERT ON store_usage_change BEGIN
    INSERT INTO store_usage SELECT store, new.repo_id, new.files, new.files * size
        FROM blob WHERE id = new.blob_id
        ON CONFLICT DO UPDATE SET files = files + excluded.files, bytes = bytes + excluded.bytes;
    DELETE FROM store_usage WHERE new.files < 0 AND files <= 0 AND repo_id = new.repo_id
        AND store = (SELECT store FROM blob WHERE id = new.blob_id);
END;

INSERT INTO rewrite (name, subject, statement) VALUES
    ('count of files', 'artifact', 'INSERT INTO store_usage_change SELECT repo_id, blob_id, 1 FROM artifact'),
    ('count of deleted files', 'deleted_artifact',
        'INSERT INTO store_usage_change SELECT repo_id, blob_id, 1 FROM deleted_artifact');
