-- "password_state" is a SealState. The next four columns hold the progress of a change, and "password_key" is the id of
-- the data key, by which a restore tells whether it can open the passwords.
ALTER TABLE data_key ADD COLUMN password_state INTEGER NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_step INTEGER NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_position INTEGER NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_done INTEGER NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_total INTEGER NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_key TEXT;

-- A stamp is derived from the password. While it is sealed, "stamp" is 0.
ALTER TABLE web_session ADD COLUMN sealed_stamp BLOB;
