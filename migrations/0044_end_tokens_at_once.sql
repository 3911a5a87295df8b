-- Ends any number of tokens with one row (storage/meta/accounts/token_end.c).

-- The counter 'token_end' when the token was made. NULL: a release before 0.5.0 made it.
ALTER TABLE token ADD COLUMN generation INTEGER;

CREATE TABLE token_end (
    user TEXT NOT NULL,
    family TEXT NOT NULL,                   -- of a trust rule; '': all tokens of the user
    generation INTEGER NOT NULL,            -- tokens of a lower generation are revoked
    ended_ms INTEGER NOT NULL,
    deleted_below INTEGER NOT NULL,         -- tokens of a lower generation belong to a deleted user
    is_pending INTEGER NOT NULL,            -- token.sweep has rows to change
    PRIMARY KEY (user, family)
) WITHOUT ROWID;
CREATE INDEX token_end_pending ON token_end (user) WHERE is_pending;

-- The tokens as they are after their ends.
CREATE VIEW current_token AS
    SELECT user, id, type, label, family, created_ms, expires_ms, secret, scope, origin,
        coalesce(revoked_ms,
            (SELECT ended_ms FROM token_end e WHERE e.user = t.user AND e.family = t.family
                AND e.generation > ifnull(t.generation, 0)),
            (SELECT ended_ms FROM token_end e WHERE e.user = t.user AND e.family = ''
                AND e.generation > ifnull(t.generation, 0))) AS revoked_ms
    FROM token t
    WHERE NOT EXISTS (SELECT 1 FROM token_end e WHERE e.user = t.user AND e.family = ''
        AND e.deleted_below > ifnull(t.generation, 0));

-- Two indexes of `token`. They are tables that each node keeps by triggers, because a migration must not read
-- the existing rows. The rewrite at the end enters those rows, except the expired tokens of jobs.
CREATE TABLE local_unrevoked_token (
    kind TEXT NOT NULL,                     -- 'api', 'refresh', or the family of a trust rule
    user TEXT NOT NULL,
    valid_until_ms INTEGER NOT NULL,        -- 1 << 62: permanent
    id TEXT NOT NULL,
    generation INTEGER NOT NULL,
    PRIMARY KEY (kind, user, valid_until_ms, id)
) WITHOUT ROWID;

CREATE TABLE local_revoked_permanent_token (
    revoked_ms INTEGER NOT NULL,
    user TEXT NOT NULL,
    id TEXT NOT NULL,
    PRIMARY KEY (revoked_ms, user, id)
) WITHOUT ROWID;

CREATE TRIGGER token_inserted AFTER INSERT ON token BEGIN
    INSERT OR REPLACE INTO local_unrevoked_token
        SELECT iif(new.family GLOB 'trust/*', new.family, new.type), new.user,
            ifnull(new.expires_ms, 1 << 62), new.id, ifnull(new.generation, 0)
        WHERE new.revoked_ms IS NULL;
    INSERT OR REPLACE INTO local_revoked_permanent_token SELECT new.revoked_ms, new.user, new.id
        WHERE new.revoked_ms NOT NULL AND new.expires_ms IS NULL;
END;

CREATE TRIGGER token_deleted AFTER DELETE ON token BEGIN
    DELETE FROM local_unrevoked_token WHERE kind = iif(old.family GLOB 'trust/*', old.family, old.type)
        AND user = old.user AND valid_until_ms = ifnull(old.expires_ms, 1 << 62) AND id = old.id;
    DELETE FROM local_revoked_permanent_token WHERE revoked_ms = old.revoked_ms
        AND user = old.user AND id = old.id;
END;

CREATE TRIGGER token_updated AFTER UPDATE OF expires_ms, revoked_ms, generation ON token
WHEN new.generation NOT NULL BEGIN
    DELETE FROM local_unrevoked_token WHERE kind = iif(old.family GLOB 'trust/*', old.family, old.type)
        AND user = old.user AND valid_until_ms = ifnull(old.expires_ms, 1 << 62) AND id = old.id;
    DELETE FROM local_revoked_permanent_token WHERE revoked_ms = old.revoked_ms
        AND user = old.user AND id = old.id;
    INSERT INTO local_unrevoked_token
        SELECT iif(new.family GLOB 'trust/*', new.family, new.type), new.user,
            ifnull(new.expires_ms, 1 << 62), new.id, new.generation
        WHERE new.revoked_ms IS NULL;
    INSERT INTO local_revoked_permanent_token SELECT new.revoked_ms, new.user, new.id
        WHERE new.revoked_ms NOT NULL AND new.expires_ms IS NULL;
END;

-- The tokens that are neither revoked nor ended. The second half is empty once the rewrite has finished.
CREATE VIEW unrevoked_token AS
    SELECT kind, user, valid_until_ms, id FROM local_unrevoked_token t
    WHERE NOT EXISTS (SELECT 1 FROM token_end e WHERE e.user = t.user AND e.family = t.kind
            AND e.generation > t.generation)
        AND NOT EXISTS (SELECT 1 FROM token_end e WHERE e.user = t.user AND e.family = ''
            AND e.generation > t.generation)
    UNION ALL
    SELECT iif(t.family GLOB 'trust/*', t.family, t.type), t.user, ifnull(t.expires_ms, 1 << 62), t.id
    FROM rewrite r CROSS JOIN token t
    WHERE r.name = 'index of tokens' AND t.generation IS NULL AND t.revoked_ms IS NULL
        AND NOT EXISTS (SELECT 1 FROM token_end e WHERE e.user = t.user AND e.family IN ('', t.family));

INSERT INTO rewrite (name, subject, statement, condition) VALUES ('index of tokens', 'token',
    'UPDATE token SET generation = 0',
    'generation IS NULL AND (origin IS NULL OR expires_ms > unixepoch() * 1000)');
