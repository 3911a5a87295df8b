-- The leader reads all manifests again, to tell images from charts, build caches and other artifacts.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('kinds of manifests', 'content_file',
    'UPDATE content_file SET due_ms = -id',
    'kind IN (''image'', ''other'') AND due_ms IS NULL AND instr(path, ''/_manifests/'')');
