-- "in_setup" is 1 until a new domain receives mail. The domains of earlier versions count as set up.
-- "setup_facts" has the bits of SetupFacts.
ALTER TABLE domain ADD COLUMN in_setup bigint NOT NULL DEFAULT 0;
ALTER TABLE domain ADD COLUMN setup_facts bigint NOT NULL DEFAULT 0;
