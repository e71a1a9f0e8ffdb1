-- A DMARC or TLS report about a hosted domain, or a message to its report address that could not be read. "id" is a
-- hash of what identifies the report. "kind" is a ReportKind, and "signer" the domain that is proved to have sent it.
CREATE TABLE received_report (
    domain INTEGER NOT NULL,
    id INTEGER NOT NULL,
    kind INTEGER NOT NULL,
    received INTEGER NOT NULL,
    begins INTEGER NOT NULL,
    reporter TEXT NOT NULL,
    signer TEXT NOT NULL,
    row_count INTEGER NOT NULL,
    problem TEXT NOT NULL,
    PRIMARY KEY (domain, id)
) STRICT;

CREATE INDEX received_report_of_domain ON received_report (domain, received);
CREATE INDEX received_report_by_age ON received_report (received);

-- The messages or sessions of one report that have the same source and result.
CREATE TABLE report_row (
    domain INTEGER NOT NULL,
    report INTEGER NOT NULL,
    number INTEGER NOT NULL,
    source TEXT NOT NULL,
    name TEXT NOT NULL,
    result TEXT NOT NULL,
    total INTEGER NOT NULL,
    PRIMARY KEY (domain, report, number)
) STRICT;

-- A user's message that a recipient's provider has reported as junk.
CREATE TABLE complaint (
    account INTEGER NOT NULL,
    body INTEGER NOT NULL,
    received INTEGER NOT NULL,
    signer TEXT NOT NULL,
    PRIMARY KEY (account, body)
) STRICT;

CREATE INDEX complaint_by_age ON complaint (received);

-- A user whose mail is held for complaints. After a release, only the complaints since "changed" count.
CREATE TABLE complaint_hold (
    account INTEGER PRIMARY KEY,
    is_held INTEGER NOT NULL,
    changed INTEGER NOT NULL
) STRICT;

-- Counts for the reports that this host sends. "day" counts from 1970, and "id" is a hash of the four other keys.
CREATE TABLE report_count (
    id INTEGER PRIMARY KEY,
    day INTEGER NOT NULL,
    kind INTEGER NOT NULL,
    domain TEXT NOT NULL,
    facts TEXT NOT NULL,
    total INTEGER NOT NULL
) STRICT;

CREATE INDEX report_count_of_report ON report_count (day, kind, domain, id);

-- Addresses that have not accepted a report of this host.
CREATE TABLE report_refusal (
    address TEXT PRIMARY KEY,
    refused INTEGER NOT NULL
) STRICT;
