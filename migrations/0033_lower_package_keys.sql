-- Names of conda, deb, docker, hexpm, php and terraform packages are compared in lower case (package_key).
-- Rows that were stored under another spelling move to that key. Where both spellings have a row, the row in
-- lower case already has the effect, and the other one stays unused.
UPDATE block SET key = lower(key)
WHERE kind IN ('conda', 'deb', 'docker', 'hexpm', 'php', 'terraform') AND key <> lower(key);
UPDATE OR IGNORE indicator SET key = lower(key)
WHERE kind IN ('conda', 'deb', 'docker', 'hexpm', 'php', 'terraform') AND key <> lower(key);
UPDATE OR IGNORE cooldown_block SET key = lower(key) WHERE key <> lower(key) AND repo_id IN
    (SELECT id FROM repository WHERE replace(replace(type, '-proxy', ''), '-group', '')
        IN ('conda', 'deb', 'docker', 'hexpm', 'php', 'terraform'));
UPDATE OR IGNORE cooldown_decision SET key = lower(key) WHERE key <> lower(key) AND repo_id IN
    (SELECT id FROM repository WHERE replace(replace(type, '-proxy', ''), '-group', '')
        IN ('conda', 'deb', 'docker', 'hexpm', 'php', 'terraform'));
UPDATE OR IGNORE cooldown_seen SET key = lower(key) WHERE key <> lower(key) AND repo_id IN
    (SELECT id FROM repository WHERE replace(replace(type, '-proxy', ''), '-group', '')
        IN ('conda', 'deb', 'docker', 'hexpm', 'php', 'terraform'));
-- A name that begins with a slash is a folder, whose case counts.
UPDATE OR IGNORE retired_name SET name = lower(name)
WHERE name <> lower(name) AND name NOT LIKE '/%' AND repo_id IN
    (SELECT id FROM repository WHERE type IN ('conda', 'deb', 'docker', 'hexpm', 'php', 'terraform'));
