-- Sieve scripts (RFC 5228). A user's script has tenant 0, a tenant's has mailbox 0, and the host's has both 0.
-- The content is last, so that a listing does not read it.
CREATE TABLE sieve_script (
    mailbox INTEGER NOT NULL,
    tenant INTEGER NOT NULL,
    name TEXT NOT NULL,
    is_active INTEGER NOT NULL,
    modified INTEGER NOT NULL,
    content BLOB NOT NULL,
    PRIMARY KEY (mailbox, tenant, name)
);

CREATE INDEX sieve_script_active ON sieve_script (mailbox, tenant) WHERE is_active = 1;

-- The keys that the "duplicate" test (RFC 7352) has seen.
CREATE TABLE sieve_mark (
    mailbox INTEGER NOT NULL,
    hash TEXT NOT NULL,
    expires INTEGER NOT NULL,
    PRIMARY KEY (mailbox, hash)
) WITHOUT ROWID;

CREATE INDEX sieve_mark_expires ON sieve_mark (mailbox, expires);
