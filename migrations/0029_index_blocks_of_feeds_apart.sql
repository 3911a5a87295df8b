-- Feeds bring hundreds of thousands of blocks. Lists and searches of the others must not read them.
DROP INDEX block_by_date;
CREATE INDEX block_by_date ON block (created_ms) WHERE substr(created_by, 1, 5) IS NOT 'feed:';
DROP INDEX block_by_until;
CREATE INDEX block_by_until ON block (until_ms) WHERE substr(created_by, 1, 5) IS NOT 'feed:';
DROP INDEX block_by_package;
CREATE INDEX block_by_package ON block (package, versions) WHERE substr(created_by, 1, 5) IS NOT 'feed:';
DROP INDEX block_by_version;
CREATE INDEX block_by_version ON block (versions) WHERE substr(created_by, 1, 5) IS NOT 'feed:';
CREATE INDEX block_of_feed ON block (package) WHERE substr(created_by, 1, 5) = 'feed:';
