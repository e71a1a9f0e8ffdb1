-- Sieve scripts (RFC 5228). A user's script has tenant 0, a tenant's has mailbox 0, and the host's has both 0.
-- The content is last, so that a listing does not read it.
CREATE TABLE sieve_script (
    mailbox bigint NOT NULL,
    tenant bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    is_active bigint NOT NULL,
    modified bigint NOT NULL,
    content bytea NOT NULL,
    PRIMARY KEY (mailbox, tenant, name)
);

CREATE INDEX sieve_script_active ON sieve_script (mailbox, tenant) WHERE is_active = 1;

-- The keys that the "duplicate" test (RFC 7352) has seen.
CREATE TABLE sieve_mark (
    mailbox bigint NOT NULL,
    hash text COLLATE "C" NOT NULL,
    expires bigint NOT NULL,
    PRIMARY KEY (mailbox, hash)
);

CREATE INDEX sieve_mark_expires ON sieve_mark (mailbox, expires);
