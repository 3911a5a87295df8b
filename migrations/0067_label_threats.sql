-- The labels by which threats are grouped and counted (pantera/meta/policy/threat_label.h).
ALTER TABLE threat_report ADD COLUMN labels TEXT;  -- JSON: {campaign?, category?, country?, mitreIds?}
ALTER TABLE indicator ADD COLUMN campaign TEXT;    -- as an administrator has named it
ALTER TABLE block ADD COLUMN campaign TEXT;

CREATE VIEW campaign_block AS
SELECT campaign, kind, key, package, versions, created_ms FROM block WHERE campaign IS NOT NULL;
