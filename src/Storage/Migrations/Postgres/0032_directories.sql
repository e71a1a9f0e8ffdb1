-- A tenant's LDAP directory. "settings" and "report" are JSON, and "bind_password" is encrypted with the master key.
-- "next_sync" is null if no sync is scheduled. The node that runs a sync holds "claim" until "claimed_until".
CREATE TABLE tenant_directory (
    tenant bigint PRIMARY KEY,
    settings text NOT NULL,
    bind_password bytea,
    next_sync bigint,
    claim bigint NOT NULL DEFAULT 0,
    claimed_until bigint NOT NULL DEFAULT 0,
    last_success bigint,
    report text,
    problem text
);

-- The permanent id of the user's directory entry, such as its objectGUID. It is null for a local user.
ALTER TABLE account ADD COLUMN directory_key text;

-- 1 if a sync suspended the user. A sync resumes only these users.
ALTER TABLE account ADD COLUMN directory_suspended integer NOT NULL DEFAULT 0;

-- 1 if a sync created the alias. A sync changes and removes only these aliases.
ALTER TABLE alias ADD COLUMN from_directory integer NOT NULL DEFAULT 0;
