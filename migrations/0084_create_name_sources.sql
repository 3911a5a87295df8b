-- Where each group gets its private names from (pantera/meta/repositories/name_source.h).

CREATE TABLE name_source (                  -- the group has served the name from this proxy
    group_id INTEGER NOT NULL,
    name TEXT NOT NULL,                     -- as package_key spells it, or a scope such as '@corp/*'
    member_id INTEGER NOT NULL,             -- 0 for a scope that a public proxy has supplied
    was_private INTEGER NOT NULL,           -- Only the upgrade records the names of public proxies.
    PRIMARY KEY (group_id, name, member_id)
) WITHOUT ROWID;
CREATE INDEX name_source_by_member ON name_source (member_id);

CREATE TABLE shared_name (                  -- it has several rows above, and nobody has chosen among them
    group_id INTEGER NOT NULL,
    name TEXT NOT NULL,
    PRIMARY KEY (group_id, name)
) WITHOUT ROWID;

CREATE TABLE former_member (                -- a private member that has left the group, or was deleted
    group_id INTEGER NOT NULL,
    member_id INTEGER NOT NULL,
    name TEXT NOT NULL,
    is_proxy INTEGER NOT NULL,
    newest_peer_id INTEGER NOT NULL,        -- the highest id among the members that it was listed with
    PRIMARY KEY (group_id, member_id)
) WITHOUT ROWID;
CREATE INDEX former_member_by_member ON former_member (member_id);

CREATE TABLE adoption (                     -- stored files that the group still has to make records for
    group_id INTEGER NOT NULL,
    position INTEGER NOT NULL,              -- the order of the work
    member_id INTEGER NOT NULL,             -- 0: all members, which are not listed yet
    is_private INTEGER NOT NULL DEFAULT 0,
    is_upgrade INTEGER NOT NULL,            -- names are recorded too, and not only the owners of files
    after_path TEXT NOT NULL DEFAULT '',
    PRIMARY KEY (group_id, position)
) WITHOUT ROWID;
INSERT INTO adoption (group_id, position, member_id, is_upgrade)
    SELECT id, 0, 0, true FROM repository WHERE type LIKE '%-group';
