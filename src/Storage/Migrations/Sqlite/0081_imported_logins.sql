-- The parts of a login that "import users" has set and may change again; see ImportedLogin.
ALTER TABLE account ADD COLUMN imported_login INTEGER NOT NULL DEFAULT 0;

-- Any other change takes a part over. Sealing, and a login that replaces a hash, keep the credential version.
CREATE TRIGGER take_over_password AFTER UPDATE OF stored_key, foreign_hash ON account
WHEN (NEW.imported_login & 2) <> 0 AND NEW.credential_version <> OLD.credential_version BEGIN
    UPDATE account SET imported_login = imported_login & ~2 WHERE id = NEW.id;
END;

CREATE TRIGGER take_over_suspension AFTER UPDATE OF suspended ON account
WHEN (NEW.imported_login & 24) <> 0 AND (NOT NEW.suspended OR NEW.suspended_by_host < OLD.suspended_by_host) BEGIN
    UPDATE account SET imported_login = imported_login & ~24 WHERE id = NEW.id;
END;
