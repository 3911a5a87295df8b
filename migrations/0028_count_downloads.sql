-- How often a file was downloaded, for the pages of packages.
ALTER TABLE download ADD COLUMN count INTEGER NOT NULL DEFAULT 0;
UPDATE download SET count = 0; -- else changesets have NULL as the old value (test_record.c)

-- The client that first used a token for certain repositories, so that its owner sees that the setup works.
ALTER TABLE token ADD COLUMN client TEXT;
