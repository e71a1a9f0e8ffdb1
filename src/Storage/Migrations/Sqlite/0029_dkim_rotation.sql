-- A domain's choices for DKIM and MTA-STS. A setting without a row has its default.
-- "due" is when a node next has to act on the setting, or NULL if never.
CREATE TABLE domain_setting (
    domain INTEGER NOT NULL,
    name TEXT NOT NULL,
    value TEXT NOT NULL,
    due INTEGER,
    PRIMARY KEY (domain, name)
) WITHOUT ROWID;

CREATE INDEX domain_setting_due ON domain_setting (due) WHERE due IS NOT NULL;

-- When the key's record was found in DNS. For keys of earlier versions, "made" stands in for it.
ALTER TABLE signing_key ADD COLUMN activated INTEGER;
