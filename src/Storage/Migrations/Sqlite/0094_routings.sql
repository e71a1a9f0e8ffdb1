-- The routing that new domains get. There is no row while it is auto.
CREATE TABLE default_routing (
    id INTEGER NOT NULL PRIMARY KEY,
    routing TEXT NOT NULL
) STRICT;

-- Above 0 while the recovery addresses and archives in the domain must be checked.
ALTER TABLE domain ADD COLUMN address_marks INTEGER NOT NULL DEFAULT 0;

-- When the owner was told that the address no longer works, because its domain has moved here.
ALTER TABLE recovery_address ADD COLUMN told INTEGER NOT NULL DEFAULT 0;
ALTER TABLE tenant_archive ADD COLUMN told INTEGER NOT NULL DEFAULT 0;

-- Finds the order of a domain that gets mail before its proof.
CREATE INDEX domain_claim_name ON domain_claim (ascii_name);

CREATE INDEX domain_address_marks ON domain (id) WHERE address_marks > 0;

CREATE INDEX domain_setting_gateway ON domain_setting (domain) WHERE name = 'gateway_networks';

-- These find the addresses at other servers by their domain.
CREATE INDEX recovery_address_domain ON recovery_address
    (lower(substr(address, length(rtrim(address, replace(address, '@', ''))) + 1))) WHERE holder = 0;

CREATE INDEX tenant_archive_domain ON tenant_archive
    (lower(substr(address, length(rtrim(address, replace(address, '@', ''))) + 1))) WHERE is_remote = 1;
