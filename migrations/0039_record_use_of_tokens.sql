-- For lists of tokens. The signed token itself decides what it allows; `scope` is only a copy for people.
ALTER TABLE token ADD COLUMN scope TEXT;      -- '': not limited; NULL: an earlier release made the token
ALTER TABLE token ADD COLUMN used_ms INTEGER; -- the last use, at most ten minutes too early
