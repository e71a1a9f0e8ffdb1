-- Greylisting (RFC 6647). "id" is a hash of a network, sender and recipient, or of a client that has retried.
CREATE TABLE greylist (
    id INTEGER PRIMARY KEY,
    first_seen INTEGER NOT NULL,
    expires INTEGER NOT NULL
);

CREATE INDEX greylist_expires ON greylist (expires);

-- Allowed and blocked senders. A pattern is an address, a domain or "*.domain", in lower case and with A-labels.
CREATE TABLE tenant_sender (
    tenant INTEGER NOT NULL,
    pattern TEXT NOT NULL,
    allows INTEGER NOT NULL,
    added INTEGER NOT NULL,
    PRIMARY KEY (tenant, pattern)
) WITHOUT ROWID;

CREATE TABLE user_sender (
    mailbox INTEGER NOT NULL,
    pattern TEXT NOT NULL,
    allows INTEGER NOT NULL,
    added INTEGER NOT NULL,
    PRIMARY KEY (mailbox, pattern)
) WITHOUT ROWID;

-- The tenants whose junk is quarantined, and for how many milliseconds.
CREATE TABLE tenant_quarantine (
    tenant INTEGER PRIMARY KEY,
    keep_for INTEGER NOT NULL
);

-- Describes the spool row with the same id, which has mark 32. "mailbox" is 0 for a remote recipient.
-- "words" is the text that a search reads, in lower case.
CREATE TABLE quarantine (
    id INTEGER PRIMARY KEY,
    domain INTEGER NOT NULL,
    mailbox INTEGER NOT NULL,
    received INTEGER NOT NULL,
    expires INTEGER NOT NULL,
    author TEXT NOT NULL,
    subject TEXT NOT NULL,
    reason TEXT NOT NULL,
    words TEXT NOT NULL
);

CREATE INDEX quarantine_domain ON quarantine (domain, received);

CREATE INDEX quarantine_mailbox ON quarantine (mailbox);

CREATE INDEX quarantine_received ON quarantine (received, id);

CREATE INDEX quarantine_expires ON quarantine (expires);
