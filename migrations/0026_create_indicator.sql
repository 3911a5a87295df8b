-- Threat indicators: packages, files and upstreams that people or scanners have reported.
CREATE TABLE indicator (
    id INTEGER NOT NULL PRIMARY KEY,
    kind TEXT NOT NULL,                     -- these four as in `block`
    key TEXT NOT NULL,
    package TEXT NOT NULL,
    versions TEXT NOT NULL,
    value TEXT NOT NULL,                    -- as the first reporter wrote it
    category TEXT NOT NULL,                 -- "malware", "typosquat", ...
    verdict TEXT NOT NULL,                  -- of an administrator: "malicious", "benign"; "": none
    status TEXT NOT NULL,                   -- "reported", "blocked" or "cleared"
    reporters INTEGER NOT NULL,
    risk INTEGER NOT NULL,                  -- the average of its reports, rounded down
    first_ms INTEGER NOT NULL,
    last_ms INTEGER NOT NULL
);
CREATE UNIQUE INDEX indicator_by_subject ON indicator (kind, key, versions);
CREATE INDEX indicator_by_date ON indicator (last_ms);
CREATE INDEX indicator_by_status ON indicator (status, last_ms);

-- One row for each reporter, so that repeating a report adds no weight.
CREATE TABLE threat_report (
    indicator INTEGER NOT NULL,
    reporter TEXT NOT NULL,
    risk INTEGER NOT NULL,                  -- 0 to 100
    details TEXT NOT NULL,
    created_ms INTEGER NOT NULL,
    PRIMARY KEY (indicator, reporter)
) WITHOUT ROWID;
CREATE INDEX threat_report_by_reporter ON threat_report (reporter, created_ms);
CREATE INDEX threat_report_by_date ON threat_report (created_ms);

-- Indicators and feeds find the blocks that they have made.
CREATE INDEX block_by_creator ON block (created_by);
