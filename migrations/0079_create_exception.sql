-- The exceptions to the policy (pantera/meta/policy/exception.h).
CREATE TABLE exception (
    repo_id INTEGER NOT NULL,               -- 0: in all repositories
    subject TEXT NOT NULL,                  -- a package's key, a pattern, or an advisory's id
    version TEXT NOT NULL,                  -- '*' for an advisory
    kind TEXT NOT NULL,                     -- version, package or advisory
    id INTEGER NOT NULL,                    -- counts within the kind; 0 for a version
    reason TEXT,
    until_ms INTEGER NOT NULL,              -- 0: no end
    created_ms INTEGER NOT NULL,
    created_by TEXT,
    PRIMARY KEY (kind, repo_id, subject, version, id)
) WITHOUT ROWID;
CREATE INDEX exception_by_advisory ON exception (subject COLLATE NOCASE, repo_id) WHERE kind = 'advisory';

-- The rows move at once instead of by a rewrite, so that every exception applies without a break. People make
-- them by hand, so their number does not grow with the registry's files.
INSERT INTO exception
    SELECT repo_id, key, version, 'version', 0, reason, ifnull(until_ms, 0), decided_ms, decided_by
    FROM cooldown_decision;
INSERT INTO exception
    SELECT repo_id, package, version, 'package', id, reason, until_ms, created_ms, created_by
    FROM cooldown_exemption;
INSERT INTO exception
    SELECT repo_id, advisory, '*', 'advisory', id, reason, until_ms, created_ms, created_by FROM waiver;
DROP TABLE cooldown_decision;
DROP TABLE cooldown_exemption;
DROP TABLE waiver;
