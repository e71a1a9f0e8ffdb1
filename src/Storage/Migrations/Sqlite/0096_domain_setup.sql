-- "in_setup" is 1 until a new domain receives mail. The domains of earlier versions count as set up.
-- "setup_facts" has the bits of SetupFacts.
ALTER TABLE domain ADD COLUMN in_setup INTEGER NOT NULL DEFAULT 0;
ALTER TABLE domain ADD COLUMN setup_facts INTEGER NOT NULL DEFAULT 0;

CREATE INDEX domain_in_setup ON domain (tenant, id) WHERE in_setup = 1;
