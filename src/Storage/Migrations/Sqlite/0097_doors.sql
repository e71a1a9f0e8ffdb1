-- The servers of an old system, to which logins are passed on. "id" is derived from "settings".
-- The capabilities are lines, as the servers have announced them, and NULL for a protocol without a server.
CREATE TABLE door (
    id INTEGER NOT NULL PRIMARY KEY,
    settings TEXT NOT NULL,
    imap_capabilities TEXT,
    pop3_capabilities TEXT,
    sieve_capabilities TEXT
) STRICT;

CREATE TABLE domain_door (
    domain INTEGER NOT NULL PRIMARY KEY,
    door INTEGER NOT NULL
) STRICT;

CREATE INDEX domain_door_door ON domain_door (door, domain);

-- How the last password that the old server accepted compares with the one here (DoorPassword).
-- It holds while the account's credential_version equals "door_version".
ALTER TABLE user_move ADD COLUMN door_password INTEGER NOT NULL DEFAULT 0;
ALTER TABLE user_move ADD COLUMN door_version INTEGER NOT NULL DEFAULT 0;
