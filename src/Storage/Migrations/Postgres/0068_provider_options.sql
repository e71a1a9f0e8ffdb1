-- The three lists are separated by spaces.
ALTER TABLE login_provider ADD COLUMN other_issuers text;
ALTER TABLE login_provider ADD COLUMN other_audiences text;
ALTER TABLE login_provider ADD COLUMN allowed_clients text;
ALTER TABLE login_provider ADD COLUMN access_subject_claim text;
ALTER TABLE login_provider ADD COLUMN always_introspects bigint NOT NULL DEFAULT 0;
ALTER TABLE login_provider ADD COLUMN trusts_unverified bigint NOT NULL DEFAULT 0;

-- Such a token also has a prefix of its own, which 0.7.0 refuses.
ALTER TABLE api_token ADD COLUMN is_for_scim bigint NOT NULL DEFAULT 0;
