-- A console session can open webmail. The ticket and the session's password are stored as SHA-256 hashes.
ALTER TABLE web_session ADD COLUMN webmail_ticket BLOB;
ALTER TABLE web_session ADD COLUMN webmail_ticket_expires INTEGER;
ALTER TABLE web_session ADD COLUMN webmail_password BLOB;

-- NULL for an account that an earlier version has added.
ALTER TABLE account ADD COLUMN added_at INTEGER;
