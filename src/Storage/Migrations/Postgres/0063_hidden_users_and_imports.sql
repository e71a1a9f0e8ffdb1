-- What the imports of exports have added to a tenant, as hashes; see ImportLedger.
CREATE TABLE import_ledger (
    tenant bigint NOT NULL,
    owner bigint NOT NULL,
    item bigint NOT NULL,
    created bigint NOT NULL,
    PRIMARY KEY (tenant, owner, item)
);

-- The switch 256 decides whether the tenant's address book lists a user.
CREATE TRIGGER book_of_hidden_account AFTER UPDATE OF switches_off, switches_on ON account FOR EACH ROW
    WHEN ((NEW.switches_off & 256, NEW.switches_on & 256) <> (OLD.switches_off & 256, OLD.switches_on & 256))
    EXECUTE FUNCTION log_tenant_book();
CREATE TRIGGER book_of_hidden_tenant AFTER UPDATE OF switches_off ON tenant
    FOR EACH ROW WHEN ((NEW.switches_off & 256) <> (OLD.switches_off & 256)) EXECUTE FUNCTION restart_tenant_book();
