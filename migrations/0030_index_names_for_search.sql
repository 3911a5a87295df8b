-- Search reads artifacts in the order of their names, to sort many matches and to find the names that begin
-- with a word (storage/meta/search_run.c). With the primary key, the index has all that a query can ask for.
CREATE INDEX artifact_by_folded_name ON artifact (name COLLATE NOCASE, doc, version) WHERE doc IS NOT NULL;
