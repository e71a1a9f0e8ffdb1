-- Further names under which users log in, such as "web12p3". They are stored in lower case.
CREATE TABLE login_name (
    name text COLLATE "C" NOT NULL PRIMARY KEY,
    account bigint NOT NULL
);

CREATE INDEX login_name_account ON login_name (account, name);

-- A removed user keeps a name for a restore, but only until another user gets it.
CREATE FUNCTION release_login_name() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    DELETE FROM login_name n WHERE n.name = NEW.name
        AND NOT EXISTS (SELECT 1 FROM account a WHERE a.id = n.account AND a.removed IS NULL);
    RETURN NEW;
END $$;

CREATE TRIGGER release_login_name BEFORE INSERT ON login_name FOR EACH ROW EXECUTE FUNCTION release_login_name();

-- The domain of all other names without "@". The table has at most one row.
CREATE TABLE default_login_domain (
    id integer NOT NULL PRIMARY KEY,
    domain bigint NOT NULL
);
