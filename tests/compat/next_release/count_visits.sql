-- The migration of panterad_next. Its rewrite has no condition, so a second visit of a row would show.
ALTER TABLE artifact ADD COLUMN visits INTEGER;
INSERT INTO rewrite (name, subject, statement) VALUES ('visits of artifacts', 'artifact',
    'UPDATE artifact SET visits = coalesce(visits, 0) + 1');
