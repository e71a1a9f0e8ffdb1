-- While "retention_days" equals "kept_days", it holds a tenant's time that a shorter default has left in force, and
-- "host_days" holds the host's own value. Version 0.8.0 reads only "retention_days", so it keeps the mail too.
ALTER TABLE domain ADD COLUMN kept_days bigint;
ALTER TABLE domain ADD COLUMN host_days bigint;
ALTER TABLE account ADD COLUMN kept_days bigint;
ALTER TABLE account ADD COLUMN host_days bigint;
