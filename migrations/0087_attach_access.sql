-- Access belongs to a repository or an account, and not to its name.

CREATE TABLE former_name (                  -- a repository was renamed or deleted (accounts/token_limit.h)
    seq INTEGER PRIMARY KEY,
    name TEXT NOT NULL,
    repo_id INTEGER NOT NULL                -- or the later repository that has revived its grants
);
CREATE INDEX former_name_by_name ON former_name (name);
CREATE INDEX former_name_by_repository ON former_name (repo_id);

CREATE TABLE dormant_grant (                -- access to a deleted repository (accounts/repo_grants.h)
    repo_id INTEGER NOT NULL,
    kind TEXT NOT NULL,
    holder TEXT NOT NULL,
    grants TEXT NOT NULL,                   -- JSON
    PRIMARY KEY (repo_id, kind, holder)
) WITHOUT ROWID;
CREATE INDEX dormant_grant_by_holder ON dormant_grant (kind, holder);

CREATE TABLE package_owner (                -- artifacts/package_owner.h
    repo_id INTEGER NOT NULL,
    package TEXT NOT NULL,
    owner TEXT NOT NULL,                    -- An account's ID is its name together with its time of creation.
    owner_created_ms INTEGER NOT NULL,      -- -1: there was no such account
    namesake_created_ms INTEGER NOT NULL,   -- the same for the account USER of the package USER/NAME
    PRIMARY KEY (repo_id, package)
) WITHOUT ROWID;

-- Earlier releases stored only the names of owners, which mean the accounts that exist now.
INSERT INTO counter (name, value)
    SELECT 'named_owners_until_ms', value FROM counter WHERE name = 'settled_ms';
