-- An rpm package in a repository with folders is compared by its name alone (package_key). Rows that were
-- stored as FOLDER/NAME move to that key. The inner rtrim leaves the folder, with its slash.
UPDATE block SET key = substr(key, length(rtrim(key, replace(key, '/', ''))) + 1)
WHERE kind = 'rpm' AND key LIKE '%/%' AND key NOT LIKE '%/';
UPDATE OR IGNORE cooldown_block SET key = substr(key, length(rtrim(key, replace(key, '/', ''))) + 1)
WHERE key LIKE '%/%' AND key NOT LIKE '%/'
    AND repo_id IN (SELECT id FROM repository WHERE type IN ('rpm', 'rpm-proxy'));
UPDATE OR IGNORE cooldown_decision SET key = substr(key, length(rtrim(key, replace(key, '/', ''))) + 1)
WHERE key LIKE '%/%' AND key NOT LIKE '%/'
    AND repo_id IN (SELECT id FROM repository WHERE type IN ('rpm', 'rpm-proxy'));
-- A name that begins with a slash is a folder, and stays.
UPDATE OR IGNORE retired_name SET name = substr(name, length(rtrim(name, replace(name, '/', ''))) + 1)
WHERE name LIKE '%/%' AND name NOT LIKE '/%' AND repo_id IN (SELECT id FROM repository WHERE type = 'rpm');
