-- How long a proxy's copy is fresh, by upstream's caching headers. NULL: upstream did not say.
ALTER TABLE upstream ADD COLUMN lifetime_ms INTEGER;

-- The proxies up to this id keep the first copy of a file, unless they are configured otherwise. That is
-- not written into their configurations, because the next `config apply` would remove it again.
INSERT INTO counter (name, value)
    VALUES ('last_repository_of_0_5', ifnull((SELECT value FROM counter WHERE name = 'repository'), 0));
