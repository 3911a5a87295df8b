-- The migration of panterad_next. Its rewrite inserts without a condition, so visiting a row twice fails.
CREATE TABLE visit (repo_id INTEGER NOT NULL, path TEXT NOT NULL, PRIMARY KEY (repo_id, path)) WITHOUT ROWID;
INSERT INTO rewrite (name, subject, statement) VALUES ('visits of artifacts', 'artifact',
    'INSERT INTO visit SELECT repo_id, path FROM artifact');
