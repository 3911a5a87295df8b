-- Of a refresh token: the one that was exchanged for it. That one works until this one is used.
ALTER TABLE token ADD COLUMN predecessor TEXT;
CREATE VIEW unused_successor AS
    SELECT user, family, id, predecessor FROM token WHERE predecessor NOT NULL AND revoked_ms IS NULL;
