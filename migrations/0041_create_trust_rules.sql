-- Which jobs of other platforms may act as a service account (pantera/meta/accounts/trust.h).
CREATE TABLE trust_rule (
    name TEXT NOT NULL PRIMARY KEY,
    version INTEGER NOT NULL,               -- no two states of any rules have the same
    account TEXT NOT NULL,
    config TEXT NOT NULL,
    created_ms INTEGER NOT NULL
) WITHOUT ROWID;

-- Of a token that a job has got: JSON with its rule, repository, commit and workflow.
ALTER TABLE token ADD COLUMN origin TEXT;
