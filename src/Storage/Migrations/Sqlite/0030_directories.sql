-- A tenant's LDAP directory. "settings" and "report" are JSON, and "bind_password" is encrypted with the master key.
-- "next_sync" is null if no sync is scheduled. The node that runs a sync holds "claim" until "claimed_until".
CREATE TABLE tenant_directory (
    tenant INTEGER PRIMARY KEY,
    settings TEXT NOT NULL,
    bind_password BLOB,
    next_sync INTEGER,
    claim INTEGER NOT NULL DEFAULT 0,
    claimed_until INTEGER NOT NULL DEFAULT 0,
    last_success INTEGER,
    report TEXT,
    problem TEXT
);

-- The permanent id of the user's directory entry, such as its objectGUID. It is null for a local user.
ALTER TABLE account ADD COLUMN directory_key TEXT;

-- 1 if a sync suspended the user. A sync resumes only these users.
ALTER TABLE account ADD COLUMN directory_suspended INTEGER NOT NULL DEFAULT 0;

-- 1 if a sync created the alias. A sync changes and removes only these aliases.
ALTER TABLE alias ADD COLUMN from_directory INTEGER NOT NULL DEFAULT 0;
