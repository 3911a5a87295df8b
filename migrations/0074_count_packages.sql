-- The size and date of each package, under the name that lists show (pantera/meta/artifacts/package_usage.h).
CREATE TABLE package_usage (
    repo_id INTEGER NOT NULL,
    name TEXT NOT NULL,
    files INTEGER NOT NULL,                 -- rows of artifact; 0 never stays
    bytes INTEGER NOT NULL,
    updated_ms INTEGER NOT NULL,            -- created_ms of its newest visible file, or 0
    PRIMARY KEY (repo_id, name)
) WITHOUT ROWID;
CREATE INDEX package_usage_by_size ON package_usage (repo_id, bytes, name);
CREATE INDEX package_usage_by_date ON package_usage (repo_id, updated_ms, name);

-- What each file adds to which package. `package` is NULL for the server's own documents, and for the files
-- of a repository that is gone for good. A tag adds no bytes, because it is another name of a manifest.
CREATE VIEW package_file AS
    SELECT repo_id, path,
        CASE
            WHEN type GLOB 'docker*' AND path GLOB '[^.]*/_*' THEN substr(path, 1, instr(path, '/_') - 1)
            WHEN type IS NULL OR doc IS NULL THEN NULL
            WHEN type GLOB 'file*' AND version = '' THEN path
            ELSE name
        END AS package,
        iif(type GLOB 'docker*' AND instr(path, '/_tags/'), 0, size) AS bytes,
        iif(doc IS NULL, 0, created_ms) AS created_ms
    FROM (SELECT a.repo_id, a.path, a.name, a.version, a.doc, a.size, a.created_ms,
            ifnull(r.type, d.type) AS type
        FROM artifact a
        LEFT JOIN repository r ON r.id = a.repo_id
        LEFT JOIN deleted_repository k ON k.repo_id = a.repo_id
        LEFT JOIN deletion d ON d.id = k.deletion_id);

-- Insert a row of package_file with `files` 1 after writing the file, with -1 before deleting it, and with 0
-- after changing its date. Only the leader runs the trigger.
CREATE VIEW package_usage_change (repo_id, path, name, bytes, created_ms, files) AS
    SELECT 0, '', '', 0, 0, 0 WHERE false;

CREATE TRIGGER package_usage_changed INSTEAD OF INSERT ON package_usage_change WHEN new.name NOT NULL BEGIN
    INSERT INTO package_usage VALUES (new.repo_id, new.name, new.files, new.files * new.bytes, new.created_ms)
        ON CONFLICT DO UPDATE SET files = files + excluded.files, bytes = bytes + excluded.bytes,
            updated_ms = CASE
                WHEN new.files > 0 THEN max(updated_ms, new.created_ms)
                WHEN files = 1 THEN new.created_ms
                ELSE ifnull((SELECT created_ms FROM artifact a
                    WHERE a.repo_id = new.repo_id AND a.name = new.name AND doc IS NOT NULL
                        AND (new.files = 0 OR path <> new.path)
                    ORDER BY created_ms DESC LIMIT 1), 0)
            END;
    DELETE FROM package_usage
        WHERE new.files < 0 AND repo_id = new.repo_id AND name = new.name AND files <= 0;
END;

INSERT INTO rewrite (name, subject, statement) VALUES ('sizes of packages', 'artifact',
    'INSERT INTO package_usage_change SELECT *, 1 FROM package_file');

-- A JSON array with the rules that were saved since this migration. Only these use the original dates of
-- imported files.
ALTER TABLE retention ADD COLUMN dated_rules TEXT;
