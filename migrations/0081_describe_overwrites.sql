-- What an overwritten file had besides its row in deleted_artifact (storage/meta/artifacts/overwrite.c).
CREATE TABLE overwritten_file (
    file_id INTEGER NOT NULL PRIMARY KEY,   -- deleted_artifact.id
    written_ms INTEGER NOT NULL,            -- when the path got this content
    is_by_undo INTEGER NOT NULL,            -- an undo has replaced it with earlier content
    properties TEXT NOT NULL                -- [[key, value], ...]
);
