-- Finds the order of a domain that gets mail before its proof.
CREATE INDEX CONCURRENTLY domain_claim_name ON domain_claim (ascii_name);

CREATE INDEX CONCURRENTLY domain_address_marks ON domain (id) WHERE address_marks > 0;

CREATE INDEX CONCURRENTLY domain_setting_gateway ON domain_setting (domain) WHERE name = 'gateway_networks';

-- These find the addresses at other servers by their domain.
CREATE INDEX CONCURRENTLY recovery_address_domain ON recovery_address
    (lower(substr(address, length(rtrim(address, replace(address, '@', ''))) + 1))) WHERE holder = 0;

CREATE INDEX CONCURRENTLY tenant_archive_domain ON tenant_archive
    (lower(substr(address, length(rtrim(address, replace(address, '@', ''))) + 1))) WHERE is_remote = 1;
