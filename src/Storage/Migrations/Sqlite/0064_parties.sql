-- The tenant's own limits. The older columns are the host's.
ALTER TABLE account ADD COLUMN own_storage_octets INTEGER;
ALTER TABLE account ADD COLUMN own_retention_days INTEGER;

-- The host's switches. The older columns are the tenant's.
ALTER TABLE account ADD COLUMN host_switches_off INTEGER NOT NULL DEFAULT 0;
ALTER TABLE account ADD COLUMN host_switches_on INTEGER NOT NULL DEFAULT 0;
ALTER TABLE tenant ADD COLUMN host_switches_off INTEGER NOT NULL DEFAULT 0;

-- The parties of a suspension that the older columns cannot express; see SuspensionStore.
ALTER TABLE account ADD COLUMN suspended_by INTEGER NOT NULL DEFAULT 0;

-- Recognizes the imported hash that a login has replaced; see ReplacedHashStore.
ALTER TABLE account ADD COLUMN replaced_hash TEXT;

-- The tenant's own limits for a domain.
ALTER TABLE domain ADD COLUMN own_storage_octets INTEGER;
ALTER TABLE domain ADD COLUMN own_retention_days INTEGER;
ALTER TABLE removed_domain ADD COLUMN own_storage_octets INTEGER;
ALTER TABLE removed_domain ADD COLUMN own_retention_days INTEGER;

-- These find the retention times of both parties.
CREATE INDEX account_any_retention ON account (id) WHERE retention_days > 0 OR own_retention_days > 0;
CREATE INDEX account_own_retention ON account (own_retention_days)
    WHERE own_retention_days > 0 AND removed IS NULL;
CREATE INDEX domain_own_retention ON domain (own_retention_days) WHERE own_retention_days > 0;

-- Version 0.7.0 and a move between clusters resume a user without clearing all parties.
CREATE TRIGGER clear_suspension AFTER UPDATE OF suspended ON account
WHEN NOT NEW.suspended AND NEW.suspended_by + NEW.suspended_by_host <> 0
BEGIN
    UPDATE account SET suspended_by = 0, suspended_by_host = 0 WHERE id = NEW.id;
END;

-- The switch 256 decides whether the tenant's address book lists a user.
CREATE TRIGGER book_of_host_account AFTER UPDATE OF host_switches_off, host_switches_on ON account
WHEN (NEW.host_switches_off & 256, NEW.host_switches_on & 256)
    <> (OLD.host_switches_off & 256, OLD.host_switches_on & 256)
BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, NEW.id FROM tenant_book_change WHERE tenant = NEW.tenant ORDER BY version DESC LIMIT 1;
END;
CREATE TRIGGER book_of_host_tenant AFTER UPDATE OF host_switches_off ON tenant
WHEN (NEW.host_switches_off & 256) <> (OLD.host_switches_off & 256)
BEGIN
    DELETE FROM tenant_book_change WHERE tenant = NEW.id;
    INSERT INTO tenant_book_change (tenant, version, entry) SELECT NEW.id, 1, 0 WHERE NEW.address_book <> 0;
END;
