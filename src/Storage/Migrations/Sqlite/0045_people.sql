-- A user's full name, and the same in lower case for searching and sorting.
ALTER TABLE account ADD COLUMN display_name TEXT;
ALTER TABLE account ADD COLUMN folded_name TEXT;
ALTER TABLE account ADD COLUMN must_change_password INTEGER NOT NULL DEFAULT 0;

-- A reply that is turned off has 0 in "ends", so that older nodes do not send it either. Its end is in "paused_ends".
ALTER TABLE auto_reply ADD COLUMN paused_ends INTEGER;
ALTER TABLE auto_reply ADD COLUMN time_zone TEXT;

-- Unlike the rows of recent_login, these do not expire.
CREATE TABLE last_login (
    account INTEGER PRIMARY KEY,
    at INTEGER NOT NULL
);

INSERT INTO last_login SELECT account, max(at) FROM recent_login
WHERE account IN (SELECT id FROM account) GROUP BY account;

-- The owner is the id of an account, or the negated id of an administrator. An invitation is valid only while its owner
-- has this tenant and this version of the credentials.
CREATE TABLE invitation (
    owner INTEGER PRIMARY KEY,
    hash BLOB NOT NULL UNIQUE,
    tenant INTEGER NOT NULL,
    version INTEGER NOT NULL,
    expires INTEGER NOT NULL
);

CREATE INDEX invitation_tenant ON invitation (tenant);
