-- Where the moving names of a cached document, such as tags, pointed before upstream changed it. JSON, as
-- src/registry/index/target_history.h describes it.
ALTER TABLE upstream ADD COLUMN former_targets TEXT;
