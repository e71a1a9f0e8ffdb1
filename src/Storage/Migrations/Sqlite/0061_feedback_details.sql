-- "hosted_name" is the ASCII name that the domain had when the report arrived; 0.7.0 leaves it empty. "subdomain" is
-- the name that the report is about, if that lies below. "is_lost" marks the note of a DMARC report that was dropped.
ALTER TABLE received_report ADD COLUMN hosted_name TEXT NOT NULL DEFAULT '';
ALTER TABLE received_report ADD COLUMN subdomain TEXT NOT NULL DEFAULT '';
ALTER TABLE received_report ADD COLUMN is_lost INTEGER NOT NULL DEFAULT 0;

-- A hash that tells the complaints about one message apart, or 0.
ALTER TABLE complaint ADD COLUMN complainant INTEGER NOT NULL DEFAULT 0;

-- The complaints about a message after its first. 0.7.0 relies on the key of "complaint".
CREATE TABLE further_complaint (
    account INTEGER NOT NULL,
    body INTEGER NOT NULL,
    complainant INTEGER NOT NULL,
    received INTEGER NOT NULL,
    signer TEXT NOT NULL,
    PRIMARY KEY (account, body, complainant)
) WITHOUT ROWID;

CREATE INDEX further_complaint_by_age ON further_complaint (received);

-- How often in a row the server was unreachable or has asked for a pause.
ALTER TABLE webhook ADD COLUMN pauses INTEGER NOT NULL DEFAULT 0;
