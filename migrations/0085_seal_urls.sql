-- Earlier releases listened on all addresses by default. A registry that is in use keeps that default,
-- because its clients may be on other machines (src/listen_host.c).
INSERT INTO counter (name, value) SELECT 'listens_on_all_addresses', 1
    WHERE EXISTS (SELECT 1 FROM signing_key);

-- Seals the URLs that earlier releases stored in plain text (storage/meta/sealed_url.h).
INSERT INTO rewrite (name, subject, statement, condition) VALUES
    ('URLs of repositories', 'repository', 'UPDATE repository SET config = config_seal(config)', 'true'),
    ('URLs of presets', 'setting', 'UPDATE setting SET value = config_seal(value)', 'name = ''presets'''),
    -- After the status, these messages quote the receiver, which often repeats the URL.
    ('URLs of webhooks', 'webhook',
     'UPDATE webhook SET url = url_seal(url),
          problem = iif(problem GLOB ''the receiver returned *'', substr(problem, 1, 25), problem)', 'true'),
    ('responses to webhooks', 'webhook_delivery',
     'UPDATE webhook_delivery SET message = substr(message, 1, 25)',
     'message GLOB ''the receiver returned *'''),
    ('errors of periodic work', 'periodic_work',
     'UPDATE periodic_work SET error = substr(error, 1, instr(error, ''the receiver returned '') + 24)',
     'instr(error, ''the receiver returned '')'),
    ('origins of cached files', 'upstream',
     'UPDATE upstream SET remote = url_seal(remote), url = url_seal(url), asked = url_seal(asked)',
     'remote GLOB ''*://*/?*'''),
    ('index entries of cached files', 'served_entry', 'UPDATE served_entry SET entry = url_seal(entry)',
     'instr(entry, ''://'') AND EXISTS (SELECT 1 FROM upstream u WHERE u.repo_id = served_entry.repo_id
          AND u.path = served_entry.path AND u.remote GLOB ''*://*/?*'')'),
    ('URLs of advisory feeds', 'setting', 'UPDATE setting SET value = config_seal(value)',
     'name = ''advisories'''),
    ('reports of advisory jobs', 'job',
     'UPDATE job SET progress = ''{}'', message = iif(message IS NULL, NULL, ''a source has failed'')',
     'kind = ''advisories'' AND EXISTS (SELECT 1 FROM advisory_source WHERE name <> url_tokens_hide(name))'),
    -- A source's name is its URL, which now has an alias for any token (pantera/base/url_token.h).
    ('new names of advisory sources', 'advisory_source',
     'INSERT OR REPLACE INTO advisory_source SELECT url_tokens_hide(name), records, newest_ms, updated_ms,
          tried_ms, problem, position FROM advisory_source', 'name <> url_tokens_hide(name)'),
    ('old names of advisory sources', 'advisory_source', 'DELETE FROM advisory_source',
     'name <> url_tokens_hide(name)'),
    ('sources of the coverage', 'advisory_coverage',
     'UPDATE advisory_coverage SET source = url_tokens_hide(source)', 'source <> url_tokens_hide(source)'),
    ('sources of advisories', 'advisory', 'UPDATE advisory SET source = url_tokens_hide(source)',
     'source <> url_tokens_hide(source)');
