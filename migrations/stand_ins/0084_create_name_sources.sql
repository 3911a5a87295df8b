-- Until the migration, no group has records of its names, and members leave groups as in 0.8.0.
DROP TABLE temp.adoption;
CREATE TEMP VIEW adoption (group_id, position, member_id, is_private, is_upgrade, after_path) AS
    SELECT id, 0, 0, false, true, '' FROM repository WHERE type LIKE '%-group';

CREATE TEMP TRIGGER former_member_insert BEFORE INSERT ON former_member BEGIN SELECT RAISE(IGNORE); END;
