-- The tenant's own limits for a domain.
ALTER TABLE domain ADD COLUMN own_storage_octets bigint;
ALTER TABLE domain ADD COLUMN own_retention_days integer;
ALTER TABLE removed_domain ADD COLUMN own_storage_octets bigint;
ALTER TABLE removed_domain ADD COLUMN own_retention_days integer;
