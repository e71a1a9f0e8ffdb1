-- 1 if the tenant has forbidden recovery addresses, and 2 if the host has.
ALTER TABLE tenant ADD COLUMN forbids_recovery integer NOT NULL DEFAULT 0;

-- The owner is the id of an account, or the negated id of an administrator. The holder is the permanent id of the user
-- who had the address when it was confirmed, or 0 for an address at another server.
CREATE TABLE recovery_address (
    owner bigint PRIMARY KEY,
    address text NOT NULL,
    holder bigint NOT NULL
);

-- Like an invitation, a link is valid only while its owner has this tenant and this version of the credentials.
CREATE TABLE account_link (
    hash bytea NOT NULL PRIMARY KEY,
    kind bigint NOT NULL,
    owner bigint NOT NULL,
    tenant bigint NOT NULL,
    version bigint NOT NULL,
    expires bigint NOT NULL,
    address text,
    holder bigint
);

CREATE INDEX account_link_owner ON account_link (owner, expires);
CREATE INDEX account_link_tenant ON account_link (tenant);
CREATE INDEX account_link_expires ON account_link (expires);
