-- The user handle of a passkey, and the salt of a recovery code. NULL stands for the owner.
ALTER TABLE second_factor ADD COLUMN handle bigint;

-- The tenant's administrator who has made this, directly or through tokens, and so knows its secret.
ALTER TABLE api_token ADD COLUMN maker text;
ALTER TABLE invitation ADD COLUMN maker text;
