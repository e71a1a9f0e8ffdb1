-- The servers of an old system, to which logins are passed on. "id" is derived from "settings".
-- The capabilities are lines, as the servers have announced them, and NULL for a protocol without a server.
CREATE TABLE door (
    id bigint NOT NULL PRIMARY KEY,
    settings text NOT NULL,
    imap_capabilities text,
    pop3_capabilities text,
    sieve_capabilities text
);

CREATE TABLE domain_door (
    domain bigint NOT NULL PRIMARY KEY,
    door bigint NOT NULL
);

CREATE INDEX domain_door_door ON domain_door (door, domain);

-- How the last password that the old server accepted compares with the one here (DoorPassword).
-- It holds while the account's credential_version equals "door_version".
ALTER TABLE user_move ADD COLUMN door_password bigint NOT NULL DEFAULT 0;
ALTER TABLE user_move ADD COLUMN door_version bigint NOT NULL DEFAULT 0;
