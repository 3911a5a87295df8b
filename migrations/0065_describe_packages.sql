-- What lists and searches know about a package (pantera/meta/search/summary.h). The leader fills these tables
-- in the background, also for the packages that were stored before this migration.
ALTER TABLE artifact ADD COLUMN yanked INTEGER;     -- NULL: nobody has yanked or restored the file's release

CREATE TABLE package_summary (
    doc INTEGER NOT NULL PRIMARY KEY,       -- this and the next four: of the file that describes it
    repo_id INTEGER NOT NULL,
    name TEXT NOT NULL,
    version TEXT NOT NULL,
    path TEXT NOT NULL,
    description TEXT NOT NULL,
    keywords TEXT NOT NULL,                 -- separated by spaces
    due_ms INTEGER                          -- when to read the package again; NULL: the row is current
);
CREATE INDEX package_summary_by_name ON package_summary (repo_id, name);
CREATE INDEX package_summary_by_path ON package_summary (repo_id, path);
CREATE INDEX package_summary_due ON package_summary (due_ms) WHERE due_ms IS NOT NULL;

-- Each node's full-text index of the summaries. It has the columns of local_search_a, and `about`.
CREATE VIRTUAL TABLE local_summary_search USING fts5 (name, version, path, starts_name, starts_version, repo,
    about, content = '', columnsize = 0, tokenize = 'trigram');

CREATE VIEW local_summary_text AS SELECT doc, name, version, path,
    char(65532, 65532) || replace(replace(replace(replace(replace(name, '/', char(65532, 65532)),
        '-', char(65532, 65532)), '.', char(65532, 65532)), '_', char(65532, 65532)), ' ',
        char(65532, 65532)) AS starts_name,
    char(65532, 65532) || replace(replace(replace(replace(replace(version, '/', char(65532, 65532)),
        '-', char(65532, 65532)), '.', char(65532, 65532)), '_', char(65532, 65532)), ' ',
        char(65532, 65532)) AS starts_version,
    char(19968 + (repo_id >> 24 & 4095), 19968 + (repo_id >> 12 & 4095), 19968 + (repo_id & 4095)) AS repo,
    ' ' || rtrim(description, '.') || ' ' || keywords || ' ' AS about
    FROM package_summary WHERE description <> '' OR keywords <> '';

CREATE TRIGGER local_summary_after_insert AFTER INSERT ON package_summary BEGIN
    INSERT INTO local_summary_search (rowid, name, version, path, starts_name, starts_version, repo, about)
        SELECT * FROM local_summary_text WHERE doc = new.doc;
END;

CREATE TRIGGER local_summary_before_delete BEFORE DELETE ON package_summary BEGIN
    INSERT INTO local_summary_search
        (local_summary_search, rowid, name, version, path, starts_name, starts_version, repo, about)
        SELECT 'delete', * FROM local_summary_text WHERE doc = old.doc;
END;

CREATE TRIGGER local_summary_before_update BEFORE UPDATE ON package_summary BEGIN
    INSERT INTO local_summary_search
        (local_summary_search, rowid, name, version, path, starts_name, starts_version, repo, about)
        SELECT 'delete', * FROM local_summary_text WHERE doc = old.doc;
END;

CREATE TRIGGER local_summary_after_update AFTER UPDATE ON package_summary BEGIN
    INSERT INTO local_summary_search (rowid, name, version, path, starts_name, starts_version, repo, about)
        SELECT * FROM local_summary_text WHERE doc = new.doc;
END;
