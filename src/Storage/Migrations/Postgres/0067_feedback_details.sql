-- "hosted_name" is the ASCII name that the domain had when the report arrived; 0.7.0 leaves it empty. "subdomain" is
-- the name that the report is about, if that lies below. "is_lost" marks the note of a DMARC report that was dropped.
ALTER TABLE received_report ADD COLUMN hosted_name text NOT NULL DEFAULT '';
ALTER TABLE received_report ADD COLUMN subdomain text NOT NULL DEFAULT '';
ALTER TABLE received_report ADD COLUMN is_lost bigint NOT NULL DEFAULT 0;

-- A hash that tells the complaints about one message apart, or 0.
ALTER TABLE complaint ADD COLUMN complainant bigint NOT NULL DEFAULT 0;

-- The complaints about a message after its first. 0.7.0 relies on the key of "complaint".
CREATE TABLE further_complaint (
    account bigint NOT NULL,
    body bigint NOT NULL,
    complainant bigint NOT NULL,
    received bigint NOT NULL,
    signer text NOT NULL,
    PRIMARY KEY (account, body, complainant)
);

CREATE INDEX further_complaint_by_age ON further_complaint (received);

-- How often in a row the server was unreachable or has asked for a pause.
ALTER TABLE webhook ADD COLUMN pauses bigint NOT NULL DEFAULT 0;
