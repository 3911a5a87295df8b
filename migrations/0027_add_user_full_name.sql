-- People who register themselves give a name, and sign in with their email address.
ALTER TABLE user ADD COLUMN full_name TEXT;
CREATE INDEX user_by_email ON user (email COLLATE NOCASE);
