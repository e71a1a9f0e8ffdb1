-- The routing that new domains get. There is no row while it is auto.
CREATE TABLE default_routing (
    id bigint NOT NULL PRIMARY KEY,
    routing text NOT NULL
);

-- Above 0 while the recovery addresses and archives in the domain must be checked.
ALTER TABLE domain ADD COLUMN address_marks bigint NOT NULL DEFAULT 0;

-- When the owner was told that the address no longer works, because its domain has moved here.
ALTER TABLE recovery_address ADD COLUMN told bigint NOT NULL DEFAULT 0;
ALTER TABLE tenant_archive ADD COLUMN told bigint NOT NULL DEFAULT 0;
