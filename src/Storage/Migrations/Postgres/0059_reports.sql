-- A DMARC or TLS report about a hosted domain, or a message to its report address that could not be read. "id" is a
-- hash of what identifies the report. "kind" is a ReportKind, and "signer" the domain that is proved to have sent it.
CREATE TABLE received_report (
    domain bigint NOT NULL,
    id bigint NOT NULL,
    kind bigint NOT NULL,
    received bigint NOT NULL,
    begins bigint NOT NULL,
    reporter text NOT NULL,
    signer text NOT NULL,
    row_count bigint NOT NULL,
    problem text NOT NULL,
    PRIMARY KEY (domain, id)
);

CREATE INDEX received_report_of_domain ON received_report (domain, received);
CREATE INDEX received_report_by_age ON received_report (received);

-- The messages or sessions of one report that have the same source and result.
CREATE TABLE report_row (
    domain bigint NOT NULL,
    report bigint NOT NULL,
    number bigint NOT NULL,
    source text NOT NULL,
    name text NOT NULL,
    result text NOT NULL,
    total bigint NOT NULL,
    PRIMARY KEY (domain, report, number)
);

-- A user's message that a recipient's provider has reported as junk.
CREATE TABLE complaint (
    account bigint NOT NULL,
    body bigint NOT NULL,
    received bigint NOT NULL,
    signer text NOT NULL,
    PRIMARY KEY (account, body)
);

CREATE INDEX complaint_by_age ON complaint (received);

-- A user whose mail is held for complaints. After a release, only the complaints since "changed" count.
CREATE TABLE complaint_hold (
    account bigint PRIMARY KEY,
    is_held bigint NOT NULL,
    changed bigint NOT NULL
);

-- Counts for the reports that this host sends. "day" counts from 1970, and "id" is a hash of the four other keys.
CREATE TABLE report_count (
    id bigint PRIMARY KEY,
    day bigint NOT NULL,
    kind bigint NOT NULL,
    domain text NOT NULL,
    facts text NOT NULL,
    total bigint NOT NULL
);

CREATE INDEX report_count_of_report ON report_count (day, kind, domain, id);

-- Addresses that have not accepted a report of this host.
CREATE TABLE report_refusal (
    address text PRIMARY KEY,
    refused bigint NOT NULL
);
