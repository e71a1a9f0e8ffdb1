-- A user's full name, and the same in lower case for searching and sorting.
ALTER TABLE account ADD COLUMN display_name text;
ALTER TABLE account ADD COLUMN folded_name text COLLATE "C";
ALTER TABLE account ADD COLUMN must_change_password integer NOT NULL DEFAULT 0;

-- A reply that is turned off has 0 in "ends", so that older nodes do not send it either. Its end is in "paused_ends".
ALTER TABLE auto_reply ADD COLUMN paused_ends bigint;
ALTER TABLE auto_reply ADD COLUMN time_zone text;

-- Unlike the rows of recent_login, these do not expire.
CREATE TABLE last_login (
    account bigint PRIMARY KEY,
    at bigint NOT NULL
);

INSERT INTO last_login SELECT account, max(at) FROM recent_login
WHERE account IN (SELECT id FROM account) GROUP BY account;

-- The owner is the id of an account, or the negated id of an administrator. An invitation is valid only while its owner
-- has this tenant and this version of the credentials.
CREATE TABLE invitation (
    owner bigint PRIMARY KEY,
    hash bytea NOT NULL UNIQUE,
    tenant bigint NOT NULL,
    version bigint NOT NULL,
    expires bigint NOT NULL
);

CREATE INDEX invitation_tenant ON invitation (tenant);
