-- Release 0.1.0 named the files that a proxy of generic files had cached after their folders. They get the
-- names of artifact_name_of: "tool/1.0/tool-1.0.bin" is version 1.0 of "tool"; other files have their own.
-- rtrim(x, replace(x, '/', '')) is x up to its last slash.
WITH cached AS (
    SELECT repo_id, path, name, substr(path, length(name) + 2) AS file,
        rtrim(name, replace(name, '/', '')) AS above
    FROM artifact
    WHERE doc IS NOT NULL AND repo_id IN (SELECT id FROM repository WHERE type = 'file-proxy')
        AND rtrim(path, replace(path, '/', '')) = name || '/'
), split AS (
    SELECT repo_id, path, file, substr(name, length(above) + 1) AS folder, rtrim(above, '/') AS above
    FROM cached
), named AS (
    SELECT repo_id, path, file, folder,
        substr(above, length(rtrim(above, replace(above, '/', ''))) + 1) AS package
    FROM split
), judged AS (
    SELECT *, package <> '' AND instr(file, package || '-' || folder) = 1 AS versioned FROM named
)
UPDATE artifact SET name = iif(versioned, package, file), version = iif(versioned, folder, '')
FROM judged WHERE artifact.repo_id = judged.repo_id AND artifact.path = judged.path;

-- Migration 0014 added the role `developer`, which reads and writes everything. A provider may still name an
-- older, deleted role of that name, and would grant the new one. If no user has the role and nobody has
-- changed it, an administrator must decide that.
UPDATE role SET enabled = 0
WHERE name = 'developer' AND created_ms = 0 AND updated_ms = 0
    AND NOT EXISTS (SELECT 1 FROM user_role WHERE role = 'developer')
    AND EXISTS (SELECT 1 FROM auth_provider p, json_tree(p.config) j WHERE j.atom = 'developer');
