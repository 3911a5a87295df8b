-- 1: the version fixes a vulnerability, and an event has said so. Otherwise NULL.
ALTER TABLE cooldown_block ADD COLUMN is_fix INTEGER;
