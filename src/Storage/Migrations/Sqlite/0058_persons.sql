-- The user who has set this up in another user's mailbox; see Acting.Stored. It is 0 for the owner, for an
-- administrator, and in the rows that version 0.7.0 inserts.
ALTER TABLE share ADD COLUMN set_by INTEGER NOT NULL DEFAULT 0;
ALTER TABLE auto_reply ADD COLUMN set_by INTEGER NOT NULL DEFAULT 0;
ALTER TABLE sieve_script ADD COLUMN set_by INTEGER NOT NULL DEFAULT 0;

-- Like set_by, for the user who has activated or renamed the script since it was saved.
ALTER TABLE sieve_script ADD COLUMN activated_by INTEGER NOT NULL DEFAULT 0;

-- What the imports of exports have added to a tenant, as hashes; see ImportLedger.
CREATE TABLE import_ledger (
    tenant INTEGER NOT NULL,
    owner INTEGER NOT NULL,
    item INTEGER NOT NULL,
    created INTEGER NOT NULL,
    PRIMARY KEY (tenant, owner, item)
) STRICT, WITHOUT ROWID;

-- The switch 256 decides whether the tenant's address book lists a user.
CREATE TRIGGER book_of_hidden_account AFTER UPDATE OF switches_off, switches_on ON account
WHEN (NEW.switches_off & 256, NEW.switches_on & 256) <> (OLD.switches_off & 256, OLD.switches_on & 256)
BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, NEW.id FROM tenant_book_change WHERE tenant = NEW.tenant ORDER BY version DESC LIMIT 1;
END;
CREATE TRIGGER book_of_hidden_tenant AFTER UPDATE OF switches_off ON tenant
WHEN (NEW.switches_off & 256) <> (OLD.switches_off & 256)
BEGIN
    DELETE FROM tenant_book_change WHERE tenant = NEW.id;
    INSERT INTO tenant_book_change (tenant, version, entry) SELECT NEW.id, 1, 0 WHERE NEW.address_book <> 0;
END;
