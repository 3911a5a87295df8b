-- The ids that a record names under `related` and `upstream`.
CREATE TABLE advisory_relation (
    id TEXT NOT NULL,
    other TEXT NOT NULL,                    -- in capital letters
    PRIMARY KEY (id, other)
) WITHOUT ROWID;
CREATE INDEX advisory_relation_by_other ON advisory_relation (other);

-- The records that show what their source is meant for (storage/meta/advisories/coverage.c).
CREATE TABLE advisory_coverage (
    revision INTEGER PRIMARY KEY,
    source TEXT NOT NULL,
    family TEXT NOT NULL
);
CREATE INDEX advisory_coverage_by_source ON advisory_coverage (source, family);

INSERT INTO rewrite (name, subject, statement, condition) VALUES
    ('coverage of advisories', 'advisory',
     'INSERT OR IGNORE INTO advisory_coverage SELECT revision, source,
          (SELECT family FROM advisory_package p WHERE p.id = advisory.id) FROM advisory',
     'NOT malware AND (SELECT count(DISTINCT substr(value ->> ''$.package.ecosystem'', 1, 5))
          FROM json_each(iif(json_valid(record), record, NULL), ''$.affected'')) = 1'),
    ('relations of advisories', 'advisory',
     'INSERT OR IGNORE INTO advisory_relation SELECT advisory.id, upper(j.value)
          FROM advisory, json_each(''["$.related", "$.upstream"]'') m,
          json_each(iif(json_valid(record), record, NULL), m.value) j', 'true');
