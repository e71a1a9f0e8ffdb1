-- The private key of the client certificate in "settings", encrypted with the master key.
ALTER TABLE tenant_directory ADD COLUMN client_key BLOB;

-- 1 if the user's entry is a shared mailbox or a room with a disabled account. It receives mail, but has no login.
ALTER TABLE account ADD COLUMN directory_no_login INTEGER NOT NULL DEFAULT 0;

-- 1 if a sync created the alias for a group.
ALTER TABLE alias ADD COLUMN from_group INTEGER NOT NULL DEFAULT 0;
