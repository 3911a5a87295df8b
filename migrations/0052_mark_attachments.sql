-- 1: the file is a signature or another attachment of an image. NULL: it is none, or nothing has read it yet.
ALTER TABLE artifact ADD COLUMN is_attachment INTEGER;
CREATE VIEW attachment AS SELECT repo_id, path FROM artifact WHERE is_attachment;

-- The leader marks the stored attachments when it reads them again.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('attachments of images', 'content_file',
    'UPDATE content_file SET due_ms = -id', 'kind = ''other'' AND due_ms IS NULL AND instr(path, ''/_'')');
