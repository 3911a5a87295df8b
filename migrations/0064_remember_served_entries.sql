-- What upstream's index said about a file that a proxy stored under a cooldown. With it, the file can stay
-- listed after upstream has replaced it by a version that is still in cooldown.
CREATE TABLE served_entry (
    repo_id INTEGER NOT NULL,
    path TEXT NOT NULL,                     -- of the stored file
    scope TEXT NOT NULL,                    -- the index of its package, or the folder of a catalog
    entry TEXT NOT NULL,                    -- in a form that only the format reads
    PRIMARY KEY (repo_id, path)
);
CREATE INDEX served_entry_by_scope ON served_entry (repo_id, scope);
