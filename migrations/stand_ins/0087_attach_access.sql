-- Until the migration, grants stay with a name as in 0.8.0, and a package's files tell its owner.
CREATE TEMP TRIGGER former_name_insert BEFORE INSERT ON former_name BEGIN SELECT RAISE(IGNORE); END;
CREATE TEMP TRIGGER package_owner_insert BEFORE INSERT ON package_owner BEGIN SELECT RAISE(IGNORE); END;
