-- Until the migration, a purge removes its files but leaves no record.
CREATE TEMP TRIGGER purged_file_insert BEFORE INSERT ON purged_file BEGIN SELECT RAISE(IGNORE); END;
CREATE TEMP TRIGGER purged_repository_insert BEFORE INSERT ON purged_repository
BEGIN SELECT RAISE(IGNORE); END;
CREATE TEMP TRIGGER erasure_insert BEFORE INSERT ON erasure BEGIN SELECT RAISE(IGNORE); END;
CREATE TEMP TRIGGER former_file_insert BEFORE INSERT ON former_file BEGIN SELECT RAISE(IGNORE); END;
