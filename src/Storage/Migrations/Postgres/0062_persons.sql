-- The user who has set this up in another user's mailbox; see Acting.Stored. It is 0 for the owner, for an
-- administrator, and in the rows that version 0.7.0 inserts.
ALTER TABLE share ADD COLUMN set_by bigint NOT NULL DEFAULT 0;
ALTER TABLE auto_reply ADD COLUMN set_by bigint NOT NULL DEFAULT 0;
ALTER TABLE sieve_script ADD COLUMN set_by bigint NOT NULL DEFAULT 0;

-- Like set_by, for the user who has activated or renamed the script since it was saved.
ALTER TABLE sieve_script ADD COLUMN activated_by bigint NOT NULL DEFAULT 0;
