-- Greylisting (RFC 6647). "id" is a hash of a network, sender and recipient, or of a client that has retried.
CREATE TABLE greylist (
    id bigint PRIMARY KEY,
    first_seen bigint NOT NULL,
    expires bigint NOT NULL
);

CREATE INDEX greylist_expires ON greylist (expires);

-- Allowed and blocked senders. A pattern is an address, a domain or "*.domain", in lower case and with A-labels.
CREATE TABLE tenant_sender (
    tenant bigint NOT NULL,
    pattern text COLLATE "C" NOT NULL,
    allows bigint NOT NULL,
    added bigint NOT NULL,
    PRIMARY KEY (tenant, pattern)
);

CREATE TABLE user_sender (
    mailbox bigint NOT NULL,
    pattern text COLLATE "C" NOT NULL,
    allows bigint NOT NULL,
    added bigint NOT NULL,
    PRIMARY KEY (mailbox, pattern)
);

-- The tenants whose junk is quarantined, and for how many milliseconds.
CREATE TABLE tenant_quarantine (
    tenant bigint PRIMARY KEY,
    keep_for bigint NOT NULL
);

-- Describes the spool row with the same id, which has mark 32. "mailbox" is 0 for a remote recipient.
-- "words" is the text that a search reads, in lower case.
CREATE TABLE quarantine (
    id bigint PRIMARY KEY,
    domain bigint NOT NULL,
    mailbox bigint NOT NULL,
    received bigint NOT NULL,
    expires bigint NOT NULL,
    author text NOT NULL,
    subject text NOT NULL,
    reason text NOT NULL,
    words text NOT NULL
);

CREATE INDEX quarantine_domain ON quarantine (domain, received);

CREATE INDEX quarantine_mailbox ON quarantine (mailbox);

CREATE INDEX quarantine_received ON quarantine (received, id);

CREATE INDEX quarantine_expires ON quarantine (expires);
