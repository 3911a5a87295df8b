-- When a file was used last, so that a full cache can evict the others first. NULL: only `day` is known.
ALTER TABLE download ADD COLUMN used_ms INTEGER;

-- The URL that was asked for, if it redirected to `url`. The target of a redirect often expires.
ALTER TABLE upstream ADD COLUMN asked TEXT;

-- Upstream did not confirm that it still has the file, so the copy is not evicted before this time.
ALTER TABLE upstream ADD COLUMN kept_until_ms INTEGER;
CREATE INDEX upstream_kept ON upstream (repo_id, kept_until_ms) WHERE kept_until_ms IS NOT NULL;
