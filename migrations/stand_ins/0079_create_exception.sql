-- Until the migration, exceptions stay in the three tables that 0.8.0 reads and writes.
DROP TABLE temp.exception;
-- SQLite uses the tables' indexes only if each column has the same type and collation in all three parts.
CREATE TEMP VIEW exception (repo_id, subject, version, kind, id, reason, until_ms, created_ms, created_by) AS
    SELECT repo_id, key, version, 'version', CAST(0 AS INTEGER), reason, CAST(ifnull(until_ms, 0) AS INTEGER),
           decided_ms, decided_by
    FROM cooldown_decision
    UNION ALL
    SELECT repo_id, package, version, 'package', id, reason, until_ms, created_ms, created_by
    FROM cooldown_exemption
    UNION ALL
    SELECT repo_id, advisory COLLATE BINARY, CAST('*' AS TEXT), 'advisory', id, reason, until_ms, created_ms,
           created_by
    FROM waiver;

CREATE TEMP TRIGGER exception_insert INSTEAD OF INSERT ON exception BEGIN
    INSERT INTO cooldown_decision (repo_id, key, version, decision, reason, until_ms, decided_ms, decided_by)
        SELECT new.repo_id, new.subject, new.version, 'allow', new.reason, nullif(new.until_ms, 0),
               new.created_ms, new.created_by
        WHERE new.kind = 'version';
    INSERT INTO cooldown_exemption (id, repo_id, package, version, reason, until_ms, created_ms, created_by)
        SELECT new.id, new.repo_id, new.subject, new.version, new.reason, new.until_ms, new.created_ms,
               new.created_by
        WHERE new.kind = 'package';
    INSERT INTO waiver (id, repo_id, advisory, reason, until_ms, created_ms, created_by)
        SELECT new.id, new.repo_id, new.subject, new.reason, new.until_ms, new.created_ms, new.created_by
        WHERE new.kind = 'advisory';
END;

CREATE TEMP TRIGGER exception_delete INSTEAD OF DELETE ON exception BEGIN
    DELETE FROM cooldown_decision
        WHERE old.kind = 'version' AND repo_id = old.repo_id AND key = old.subject AND version = old.version;
    DELETE FROM cooldown_exemption WHERE old.kind = 'package' AND id = old.id;
    DELETE FROM waiver WHERE old.kind = 'advisory' AND id = old.id;
END;

CREATE TEMP TRIGGER exception_update INSTEAD OF UPDATE ON exception BEGIN
    DELETE FROM exception WHERE (kind, repo_id, subject, version, id) =
        (old.kind, old.repo_id, old.subject, old.version, old.id);
    INSERT INTO exception VALUES (new.repo_id, new.subject, new.version, new.kind, new.id, new.reason,
                                  new.until_ms, new.created_ms, new.created_by);
END;
