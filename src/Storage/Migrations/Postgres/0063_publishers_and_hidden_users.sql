-- Like share.set_by.
ALTER TABLE published_calendar ADD COLUMN set_by bigint NOT NULL DEFAULT 0;

-- The switch 256 decides whether the tenant's address book lists a user.
CREATE TRIGGER book_of_hidden_account AFTER UPDATE OF switches_off, switches_on ON account FOR EACH ROW
    WHEN ((NEW.switches_off & 256, NEW.switches_on & 256) <> (OLD.switches_off & 256, OLD.switches_on & 256))
    EXECUTE FUNCTION log_tenant_book();
CREATE TRIGGER book_of_hidden_tenant AFTER UPDATE OF switches_off ON tenant
    FOR EACH ROW WHEN ((NEW.switches_off & 256) <> (OLD.switches_off & 256)) EXECUTE FUNCTION restart_tenant_book();
