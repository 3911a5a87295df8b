-- Until the migration, only the access log shows who sends tokens that are no longer valid.
CREATE TEMP TRIGGER rejected_token_insert BEFORE INSERT ON rejected_token BEGIN SELECT RAISE(IGNORE); END;
