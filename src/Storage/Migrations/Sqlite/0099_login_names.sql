-- Further names under which users log in, such as "web12p3". They are stored in lower case.
CREATE TABLE login_name (
    name TEXT NOT NULL PRIMARY KEY,
    account INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

CREATE INDEX login_name_account ON login_name (account, name);

-- A removed user keeps a name for a restore, but only until another user gets it.
CREATE TRIGGER release_login_name BEFORE INSERT ON login_name
BEGIN
    DELETE FROM login_name WHERE name = NEW.name
        AND NOT EXISTS (SELECT 1 FROM account a WHERE a.id = login_name.account AND a.removed IS NULL);
END;

-- The domain of all other names without "@". The table has at most one row.
CREATE TABLE default_login_domain (
    id INTEGER NOT NULL PRIMARY KEY,
    domain INTEGER NOT NULL
) STRICT;
