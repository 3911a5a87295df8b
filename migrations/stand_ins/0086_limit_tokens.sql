-- Until the migration, only the access log shows who sends tokens that are no longer valid.
CREATE TEMP TRIGGER rejected_token_insert BEFORE INSERT ON rejected_token BEGIN SELECT RAISE(IGNORE); END;
-- Until the migration, deleting a provider only revokes the tokens that are already suspended.
CREATE TEMP TRIGGER kept_sign_in_deadline_insert BEFORE INSERT ON kept_sign_in_deadline
BEGIN SELECT RAISE(IGNORE); END;
