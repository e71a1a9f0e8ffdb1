-- 1 if the tenant has forbidden recovery addresses, and 2 if the host has.
ALTER TABLE tenant ADD COLUMN forbids_recovery INTEGER NOT NULL DEFAULT 0;

-- The owner is the id of an account, or the negated id of an administrator. The holder is the permanent id of the user
-- who had the address when it was confirmed, or 0 for an address at another server.
CREATE TABLE recovery_address (
    owner INTEGER PRIMARY KEY,
    address TEXT NOT NULL,
    holder INTEGER NOT NULL
) STRICT;

-- Like an invitation, a link is valid only while its owner has this tenant and this version of the credentials.
CREATE TABLE account_link (
    hash BLOB NOT NULL PRIMARY KEY,
    kind INTEGER NOT NULL,
    owner INTEGER NOT NULL,
    tenant INTEGER NOT NULL,
    version INTEGER NOT NULL,
    expires INTEGER NOT NULL,
    address TEXT,
    holder INTEGER
) STRICT;

CREATE INDEX account_link_owner ON account_link (owner, expires);
CREATE INDEX account_link_tenant ON account_link (tenant);
CREATE INDEX account_link_expires ON account_link (expires);
