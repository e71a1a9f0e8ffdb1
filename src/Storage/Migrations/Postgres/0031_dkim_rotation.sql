-- A domain's choices for DKIM and MTA-STS. A setting without a row has its default.
-- "due" is when a node next has to act on the setting, or NULL if never.
CREATE TABLE domain_setting (
    domain bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    value text NOT NULL,
    due bigint,
    PRIMARY KEY (domain, name)
);

CREATE INDEX domain_setting_due ON domain_setting (due) WHERE due IS NOT NULL;

-- When the key's record was found in DNS. For keys of earlier versions, "made" stands in for it.
ALTER TABLE signing_key ADD COLUMN activated bigint;
