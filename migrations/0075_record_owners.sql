-- The proxy from which a group has served a file or a tag. Only groups with several proxies have rows.
CREATE TABLE file_owner (
    group_id INTEGER NOT NULL,
    path TEXT NOT NULL,
    member_id INTEGER NOT NULL,
    package TEXT NOT NULL, -- as package_key spells it
    version TEXT NOT NULL, -- as version_key spells it; '' for a file without one
    -- Of the member's last copy. They are NULL until it has stored one.
    sha256 BLOB, sha1 BLOB, md5 BLOB, sha512 BLOB,
    PRIMARY KEY (group_id, path)
) WITHOUT ROWID;
CREATE INDEX file_owner_by_version ON file_owner (group_id, package, version, member_id);
CREATE INDEX file_owner_by_member ON file_owner (member_id, path);

-- When a client first got this manifest; 0 if none has. NULL for other files, and for older copies.
ALTER TABLE upstream ADD COLUMN served_ms INTEGER;
