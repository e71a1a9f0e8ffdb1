-- A console session can open webmail. The ticket and the session's password are stored as SHA-256 hashes.
ALTER TABLE web_session ADD COLUMN webmail_ticket bytea;
ALTER TABLE web_session ADD COLUMN webmail_ticket_expires bigint;
ALTER TABLE web_session ADD COLUMN webmail_password bytea;

-- NULL for an account that an earlier version has added.
ALTER TABLE account ADD COLUMN added_at bigint;
