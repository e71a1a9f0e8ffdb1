-- The parts of a login that "import users" has set and may change again; see ImportedLogin.
ALTER TABLE account ADD COLUMN imported_login integer NOT NULL DEFAULT 0;

-- Any other change takes a part over. Sealing, and a login that replaces a hash, keep the credential version.
CREATE FUNCTION take_over_login() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.imported_login := NEW.imported_login & ~CAST(TG_ARGV[0] AS integer);
    RETURN NEW;
END $$;
CREATE TRIGGER take_over_password BEFORE UPDATE OF stored_key, foreign_hash ON account FOR EACH ROW
    WHEN ((NEW.imported_login & 2) <> 0 AND NEW.credential_version <> OLD.credential_version)
    EXECUTE FUNCTION take_over_login(2);
CREATE TRIGGER take_over_suspension BEFORE UPDATE OF suspended ON account FOR EACH ROW
    WHEN ((NEW.imported_login & 24) <> 0 AND (NOT NEW.suspended OR NEW.suspended_by_host < OLD.suspended_by_host))
    EXECUTE FUNCTION take_over_login(24);
