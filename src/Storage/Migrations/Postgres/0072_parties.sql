-- The tenant's own limits. The older columns are the host's.
ALTER TABLE account ADD COLUMN own_storage_octets bigint;
ALTER TABLE account ADD COLUMN own_retention_days integer;

-- The host's switches. The older columns are the tenant's.
ALTER TABLE account ADD COLUMN host_switches_off integer NOT NULL DEFAULT 0;
ALTER TABLE account ADD COLUMN host_switches_on integer NOT NULL DEFAULT 0;
ALTER TABLE tenant ADD COLUMN host_switches_off integer NOT NULL DEFAULT 0;

-- The parties of a suspension that the older columns cannot express; see SuspensionStore.
ALTER TABLE account ADD COLUMN suspended_by integer NOT NULL DEFAULT 0;

-- Recognizes the imported hash that a login has replaced; see ReplacedHashStore.
ALTER TABLE account ADD COLUMN replaced_hash text;

-- Version 0.7.0 and a move between clusters resume a user without clearing all parties.
CREATE FUNCTION clear_suspension() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.suspended_by := 0;
    NEW.suspended_by_host := 0;
    RETURN NEW;
END $$;
CREATE TRIGGER clear_suspension BEFORE UPDATE OF suspended ON account FOR EACH ROW
    WHEN (NOT NEW.suspended AND NEW.suspended_by + NEW.suspended_by_host <> 0) EXECUTE FUNCTION clear_suspension();

-- The switch 256 decides whether the tenant's address book lists a user.
CREATE TRIGGER book_of_host_account AFTER UPDATE OF host_switches_off, host_switches_on ON account FOR EACH ROW
    WHEN ((NEW.host_switches_off & 256, NEW.host_switches_on & 256)
    <> (OLD.host_switches_off & 256, OLD.host_switches_on & 256)) EXECUTE FUNCTION log_tenant_book();
CREATE TRIGGER book_of_host_tenant AFTER UPDATE OF host_switches_off ON tenant FOR EACH ROW
    WHEN ((NEW.host_switches_off & 256) <> (OLD.host_switches_off & 256)) EXECUTE FUNCTION restart_tenant_book();
