-- Receivers of events (pantera/meta/audit/webhook.h). `events` and `repositories` are JSON arrays; an empty
-- one means all. `position` is the last row of the audit log that was sent or has a row in webhook_delivery.
CREATE TABLE webhook (
    id INTEGER PRIMARY KEY,
    name TEXT NOT NULL UNIQUE,
    url TEXT NOT NULL,
    events TEXT NOT NULL,
    repositories TEXT NOT NULL,
    enabled INTEGER NOT NULL,
    secret TEXT NOT NULL,
    old_secret TEXT NOT NULL DEFAULT '',
    old_secret_until_ms INTEGER NOT NULL DEFAULT 0,
    position INTEGER NOT NULL,
    failures INTEGER NOT NULL DEFAULT 0,
    resume_ms INTEGER NOT NULL DEFAULT 0,
    problem TEXT NOT NULL DEFAULT '',
    created_ms INTEGER NOT NULL
);

-- The last attempt for each event: all that wait for another attempt, and the newest of the others.
CREATE TABLE webhook_delivery (
    webhook_id INTEGER NOT NULL,
    event INTEGER NOT NULL,
    type TEXT NOT NULL,
    state TEXT NOT NULL,
    attempts INTEGER NOT NULL,
    refusals INTEGER NOT NULL,
    status INTEGER NOT NULL,
    message TEXT NOT NULL,
    last_ms INTEGER NOT NULL,
    next_ms INTEGER NOT NULL,
    PRIMARY KEY (webhook_id, event)
) WITHOUT ROWID;
