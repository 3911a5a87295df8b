-- How each repository was used in each hour, summed over all nodes (meta/repositories/usage.h).
CREATE TABLE repository_hour (
    repo_id INTEGER NOT NULL,
    hour INTEGER NOT NULL,                  -- since 1970
    requests INTEGER NOT NULL,
    bytes_out INTEGER NOT NULL,
    hits INTEGER NOT NULL,                  -- of a proxy: answers from its cache
    misses INTEGER NOT NULL,
    blocked INTEGER NOT NULL,               -- downloads that the policy refused
    upstream_good_ms INTEGER NOT NULL,      -- when an upstream last answered; 0: not in this hour
    upstream_bad_ms INTEGER NOT NULL,       -- when an upstream last failed
    PRIMARY KEY (repo_id, hour)
) WITHOUT ROWID;

-- The volume of each node's data folder, as the node last reported it.
CREATE TABLE node_disk (
    node INTEGER NOT NULL PRIMARY KEY,
    free_bytes INTEGER NOT NULL,
    size_bytes INTEGER NOT NULL
);
