-- Until the migration, overwritten content is kept without its properties, and none of it is thinned out.
CREATE TEMP TRIGGER overwritten_file_insert BEFORE INSERT ON overwritten_file BEGIN SELECT RAISE(IGNORE); END;
