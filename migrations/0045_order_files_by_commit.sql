-- A date can be wrong, so retention also orders files by commit. `doc` has that order for new files. A file
-- that is replaced gets another number of the same counter here.
ALTER TABLE artifact ADD COLUMN replaced_serial INTEGER;

-- The settled time at which the rules were changed. It ends their waiting time if the wall clock was ahead.
ALTER TABLE retention ADD COLUMN changed_settled_ms INTEGER;

-- The same rules delete more manifests and layers from now on, so they wait as changed rules do.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('retention of images', 'repository',
    'INSERT OR IGNORE INTO counter (name, value) SELECT ''retention_upgraded_ms'',
         ifnull((SELECT value FROM counter WHERE name = ''settled_ms''), 0) FROM repository',
    'type = ''docker''');
