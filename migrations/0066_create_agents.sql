-- The agents that report what runs in clusters and on hosts (pantera/meta/fleet/agent.h).
CREATE TABLE agent (
    id INTEGER NOT NULL PRIMARY KEY,
    uuid TEXT UNIQUE,                       -- NULL: it is deleted, and its workloads wait for the sweep
    hostname TEXT UNIQUE,                   -- NULL: the same
    account TEXT NOT NULL,                  -- '': the account is deleted
    os TEXT NOT NULL,
    version TEXT NOT NULL,
    ip TEXT,
    org_id TEXT,
    tags TEXT NOT NULL,                     -- a JSON array
    registered_ms INTEGER NOT NULL,
    heartbeat_ms INTEGER NOT NULL DEFAULT 0,
    stale_ms INTEGER NOT NULL DEFAULT 0,    -- when it becomes stale without another heartbeat
    offline_ms INTEGER NOT NULL DEFAULT 0,
    announced_online INTEGER NOT NULL DEFAULT 0,
    load TEXT NOT NULL DEFAULT '{}',        -- JSON: the uptime, cpu and memory of the last heartbeat
    error TEXT,                             -- why the agent cannot read its cluster
    origin TEXT,                            -- identifies the cluster or machine that it reads
    reports_inventory INTEGER NOT NULL DEFAULT 0,
    inventory_hash TEXT,                    -- NULL: there is no inventory, or one is being written
    inventory_ms INTEGER NOT NULL DEFAULT 0,
    confirmed_ms INTEGER NOT NULL DEFAULT 0,
    outdated_ms INTEGER NOT NULL DEFAULT 0, -- when the inventory is outdated without another confirmation
    revision INTEGER NOT NULL DEFAULT 0,    -- rises with each step that changes its workloads
    workload_count INTEGER NOT NULL DEFAULT 0,
    former_use_count INTEGER NOT NULL DEFAULT 0,
    event_count INTEGER NOT NULL DEFAULT 0
);
CREATE INDEX agent_by_account ON agent (account);
CREATE INDEX agent_by_deadline ON agent (outdated_ms) WHERE reports_inventory;

-- Many workloads have the same image, so it is stored and parsed once (pantera/meta/fleet/workload.h).
CREATE TABLE workload_image (
    id INTEGER NOT NULL PRIMARY KEY,
    reference TEXT NOT NULL,                -- as the agent has reported it
    digest TEXT NOT NULL,                   -- of the container's image; '': not known
    path TEXT NOT NULL,                     -- this and the next three: parts of the reference, or ''
    leaf TEXT NOT NULL,                     -- the last segment of the path
    tag TEXT NOT NULL,
    pinned_digest TEXT NOT NULL,
    was_hosted INTEGER NOT NULL DEFAULT 0,  -- a hosted repository has had it while it was in use
    UNIQUE (reference, digest)
);
CREATE INDEX workload_image_by_name ON workload_image (leaf, tag);
CREATE INDEX workload_image_by_digest ON workload_image (digest);
CREATE INDEX workload_image_by_pin ON workload_image (pinned_digest);

CREATE TABLE workload (
    image_id INTEGER NOT NULL,
    agent_id INTEGER NOT NULL,
    namespace TEXT NOT NULL,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    running INTEGER NOT NULL,
    PRIMARY KEY (image_id, agent_id, namespace, kind, name)
) WITHOUT ROWID;
CREATE INDEX workload_by_agent ON workload (agent_id, namespace, kind, name);

-- The images that have left an agent's inventory, but that a rollback may need (pantera/meta/fleet/need.h).
CREATE TABLE former_use (
    image_id INTEGER NOT NULL,
    agent_id INTEGER NOT NULL,
    workload TEXT NOT NULL,                 -- the last one that had the image, such as 'CronJob shop/report'
    kept_until_ms INTEGER NOT NULL,
    PRIMARY KEY (image_id, agent_id)
) WITHOUT ROWID;
CREATE INDEX former_use_by_agent ON former_use (agent_id, kept_until_ms);
CREATE INDEX former_use_by_end ON former_use (kept_until_ms);

-- The dangerous images in use for which an event has been raised (pantera/meta/fleet/threat.h).
CREATE TABLE workload_threat (
    agent_id INTEGER NOT NULL,
    reference TEXT NOT NULL,
    type TEXT NOT NULL,
    reason TEXT NOT NULL,
    since_ms INTEGER NOT NULL,
    PRIMARY KEY (agent_id, reference, type)
) WITHOUT ROWID;

-- What agents have reported, and what the server has found in their inventories (pantera/meta/fleet/event.h).
CREATE TABLE agent_event (
    id INTEGER NOT NULL PRIMARY KEY,
    agent_uuid TEXT NOT NULL,               -- events outlive their agent
    position INTEGER NOT NULL,              -- among the events of this agent
    hostname TEXT NOT NULL,
    is_from_server INTEGER NOT NULL,
    type TEXT NOT NULL,
    severity TEXT NOT NULL,
    details TEXT NOT NULL,                  -- JSON
    source_ip TEXT,
    rule_id TEXT,
    confidence TEXT,                        -- a JSON number
    time_ms INTEGER NOT NULL,
    received_ms INTEGER NOT NULL
);
CREATE INDEX agent_event_by_agent ON agent_event (agent_uuid, position);
CREATE INDEX agent_event_by_time ON agent_event (time_ms);

-- The active policy is the only row. The audit log has the earlier ones.
CREATE TABLE agent_policy (
    version INTEGER NOT NULL PRIMARY KEY,
    uuid TEXT NOT NULL,
    name TEXT NOT NULL,
    rules TEXT NOT NULL,                    -- JSON
    agent_count INTEGER NOT NULL,           -- when it was created
    created_ms INTEGER NOT NULL
);

-- Runtimes can name an image by its configuration, and eviction must know the layers of a cached image.
CREATE TABLE content_blob (
    file_id INTEGER NOT NULL,               -- of a manifest
    digest TEXT NOT NULL,
    is_config INTEGER NOT NULL,             -- 0: a layer, which only proxies list
    PRIMARY KEY (file_id, digest)
) WITHOUT ROWID;
CREATE INDEX content_blob_by_digest ON content_blob (digest, is_config);
INSERT INTO rewrite (name, subject, statement, condition) VALUES ('blobs of manifests', 'content_file',
    'UPDATE content_file SET due_ms = -id',
    'kind = ''image'' AND due_ms IS NULL AND id NOT IN (SELECT file_id FROM content_blob)');

-- A sign-in provider can map a group to a role that does not exist. Such users must not gain anything.
INSERT OR IGNORE INTO role (name, permissions, enabled, created_ms, updated_ms)
SELECT 'agent', '{"api_agent_permissions":["report"]}',
    NOT EXISTS (SELECT 1 FROM auth_provider p, json_tree(p.config) j WHERE j.atom = 'agent'), 0, 0;
