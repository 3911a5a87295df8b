-- Entries that follow the stored object of a long document (pantera/meta/artifacts/document_tail.h).
CREATE TABLE document_tail (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    position INTEGER NOT NULL,              -- 0: describes the stored object, and is not part of the tail
    revision BLOB NOT NULL,                 -- identifies the document up to this entry
    room_bytes INTEGER NOT NULL,            -- these two: how much more may be appended
    room_entries INTEGER NOT NULL,
    key TEXT NOT NULL,
    entry TEXT NOT NULL,
    base_keys TEXT,                         -- at position 0: short hashes of the keys in the stored object
    PRIMARY KEY (repo_id, path, position)
);
CREATE INDEX document_tail_by_key ON document_tail (repo_id, path, key);

-- Of a document that is kept for a restore: the entries of its tail, or NULL.
ALTER TABLE deleted_artifact ADD COLUMN tail TEXT;
