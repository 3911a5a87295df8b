-- The meaning of some repository settings used to depend on when they were saved:
--
--   retention.dated_rules    Only these rules delete imported files, and match `packages` against paths.
--   retention.tag_patterns   Only these `match` patterns are for the tags of images.
--   last_repository_of_0_5   Proxies up to this id have other defaults. The counter exists until the last
--                            rewrite below, so it also shows that the work is not finished.
--
-- The rewrites put each meaning into a key. Until they have finished, repository_config_in_effect reads the
-- result from these views.

-- Deleting a repository used to delete its row in `retention`. Its rules then get no key that is in doubt.
CREATE VIEW unspelled_repository AS
    SELECT r.*, r.id <= c.value AS is_of_0_5, t.dated_rules, t.tag_patterns,
           r.is_deleted AND t.repo_id IS NULL AS is_forgotten
    FROM (SELECT id, type, config, false AS is_deleted FROM repository
          UNION ALL
          SELECT k.repo_id, d.type, k.config, true
          FROM deleted_repository k CROSS JOIN deletion d ON d.id = k.deletion_id) r
    CROSS JOIN counter c ON c.name = 'last_repository_of_0_5'
    LEFT JOIN retention t ON t.repo_id = r.id;

-- One row for each rule. `except` never counted when rules were compared.
CREATE VIEW unspelled_rule AS
    SELECT r.id AS repo_id, r.type, j.key AS position, j.value AS rule,
        NOT ifnull(j.value ->> 'protect', false) AND EXISTS (
            SELECT 1 FROM json_each(r.dated_rules) d WHERE NOT EXISTS (
                SELECT 1 FROM (SELECT key FROM json_each(d.value) UNION SELECT key FROM json_each(j.value)) k
                WHERE k.key <> 'except' AND d.value -> k.key IS NOT j.value -> k.key)) AS is_dated,
        CASE
            -- These patterns have only ever matched paths. The colons of [[:digit:]] do not count.
            WHEN r.type <> 'docker' OR ifnull(j.value ->> 'match', '*') = '*' THEN NULL
            WHEN instr(j.value ->> 'match', '_tags') OR instr(j.value ->> 'match', '_manifests')
                OR instr(j.value ->> 'match', '_blobs') THEN NULL
            WHEN instr(j.value ->> 'match', '/')
                AND NOT instr(replace(replace(j.value ->> 'match', '[:', ''), ':]', ''), ':') THEN NULL
            WHEN NOT r.is_of_0_5 THEN 'tags'
            WHEN j.value ->> 'match' IN (SELECT value FROM json_each(r.tag_patterns)) THEN 'tags'
            ELSE iif(r.is_forgotten, 'unknown', 'paths')
        END AS match_on
    FROM unspelled_repository r, json_each(r.config, '$.repo.retention') j
    WHERE j.type = 'object' AND json_type(r.config, '$.repo.retention') = 'array';

-- The inner json_patch drops the keys that are NULL, and a key that is stored already is never replaced.
CREATE VIEW spelled_rule AS
    SELECT repo_id, position, json_patch(rule, json_patch('{}', json_object(
        'include_imported', json(iif(is_dated AND rule -> 'include_imported' IS NULL, 'true', NULL)),
        'package_paths', json(iif(is_dated AND type IN ('file', 'file-proxy')
            AND rule -> 'packages' IS NOT NULL AND rule -> 'package_paths' IS NULL, 'true', NULL)),
        'match_on', iif(rule -> 'match_on' IS NULL, nullif(match_on, 'unknown'), NULL)))) AS rule
    FROM unspelled_rule;

CREATE VIEW spelled_repository AS
    SELECT id, json_patch(config, json_patch('{}', json_object('repo', json_object(
        'revalidation', iif(is_of_0_5 AND type IN ('deb-proxy', 'file-proxy', 'rpm-proxy')
                            AND config -> '$.repo.revalidation' IS NULL, 'never', NULL),
        'site_urls', iif(is_of_0_5 AND type = 'file-proxy' AND config -> '$.repo.site_urls' IS NULL,
                         'ignore', NULL),
        'retention', json(nullif((SELECT json_group_array(json(rule)) FROM (
            SELECT rule FROM spelled_rule WHERE repo_id = r.id ORDER BY position)), '[]')))))) AS config
    FROM unspelled_repository r;

-- The first runs after an upgrade from 0.4.0 or earlier delete more layers, so they wait as changed rules do.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('first retention of images', 'retention',
    'UPDATE retention SET rules = '''', done_ms = unixepoch() * 1000,
         changed_settled_ms = (SELECT value FROM counter WHERE name = ''settled_ms'')',
    'repo_id IN (SELECT id FROM repository WHERE type = ''docker'')
         AND (SELECT value FROM counter WHERE name = ''retention_upgraded_ms'') + 86400000
             > (SELECT value FROM counter WHERE name = ''settled_ms'')');

INSERT INTO rewrite (name, subject, statement) VALUES
    ('rules of repositories', 'repository',
     'UPDATE repository SET config = (SELECT config FROM spelled_repository s WHERE s.id = repository.id)'),
    ('rules of deleted repositories', 'deleted_repository',
     'UPDATE deleted_repository SET config = (SELECT config FROM spelled_repository WHERE id = repo_id)');

-- A cluster that has never had a repository is finished at once.
DELETE FROM counter WHERE name = 'last_repository_of_0_5'
    AND NOT EXISTS (SELECT 1 FROM counter WHERE name = 'repository');
INSERT INTO rewrite (name, subject, statement, condition)
    SELECT 'end of hidden defaults', 'counter', 'DELETE FROM counter', 'name = ''last_repository_of_0_5'''
    FROM counter WHERE name = 'last_repository_of_0_5';
