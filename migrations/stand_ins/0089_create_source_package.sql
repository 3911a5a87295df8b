-- Until the migration, binaries are stored without their source package.
CREATE TEMP TRIGGER source_package_insert BEFORE INSERT ON source_package BEGIN SELECT RAISE(IGNORE); END;
