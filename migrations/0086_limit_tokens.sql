-- Who still sends API tokens that are no longer valid (pantera/meta/accounts/rejected_token.h).
CREATE TABLE rejected_token (
    id TEXT NOT NULL,
    address TEXT NOT NULL,
    user TEXT NOT NULL,
    state TEXT NOT NULL,                    -- 'expired', 'revoked' or 'suspended'
    client TEXT NOT NULL,                   -- the last User-Agent
    count INTEGER NOT NULL,
    first_ms INTEGER NOT NULL,
    last_ms INTEGER NOT NULL,
    PRIMARY KEY (id, address)
) WITHOUT ROWID;
CREATE INDEX rejected_token_by_time ON rejected_token (last_ms);

-- The default of `reauthenticate-after` counts from this time at the earliest, and does not apply until the
-- row exists. Nodes have different clocks, so the leader writes the time.
CREATE TABLE reauthentication_start (
    id INTEGER NOT NULL PRIMARY KEY CHECK (id = 1),
    time_ms INTEGER NOT NULL,
    limited_providers TEXT NOT NULL DEFAULT '[]'    -- JSON: the types that already had a period at that time
);
INSERT INTO reauthentication_start (id, time_ms)
    SELECT 1, 0 WHERE NOT EXISTS (SELECT 1 FROM auth_provider WHERE type <> 'local');
INSERT INTO rewrite (name, subject, statement)
    SELECT 'start of regular sign-ins', 'auth_provider',
           'INSERT OR IGNORE INTO reauthentication_start SELECT 1, unixepoch() * 1000,
                (SELECT json_group_array(type) FROM auth_provider
                 WHERE config ->> ''$."reauthenticate-after"'' <> ''never'')
            FROM auth_provider'
    WHERE NOT EXISTS (SELECT 1 FROM reauthentication_start);

-- The deadline that a user had when their provider was deleted. Their next sign-in removes the row.
CREATE TABLE kept_sign_in_deadline (
    user TEXT NOT NULL PRIMARY KEY,
    due_ms INTEGER NOT NULL,
    notice_ms INTEGER NOT NULL
) WITHOUT ROWID;

-- The tokens that package clients have made so far are known by their labels. Only pakx gives users a secret.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('tokens of package clients', 'token',
    'UPDATE token SET scope = ''packages''',
    'type = ''api'' AND ifnull(scope, '''') = '''' AND user NOT GLOB '':*''
         AND (secret NOT NULL OR label IN (''npm login'', ''npm token'', ''gem signin''))');

-- `gem signin` suggests the label HOST-USER-YYYYMMDDhhmmss. A script may choose such a label too, but gem
-- always sends a password, so a token stays as it is if the audit log shows that a session created it.
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('tokens of gem signin', 'token',
    'UPDATE token SET scope = ''packages''',
    'type = ''api'' AND ifnull(scope, '''') = '''' AND user NOT GLOB '':*''
         AND label GLOB ''?*-*-20[0-9][0-9][01][0-9][0-3][0-9][0-2][0-9][0-5][0-9][0-6][0-9]''
         AND NOT EXISTS (SELECT 1 FROM audit JOIN audit_token USING (seq)
                         WHERE resource = token.user || ''/'' || token.id AND +action = ''token.add'')');
