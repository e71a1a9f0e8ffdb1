-- The three lists are separated by spaces.
ALTER TABLE login_provider ADD COLUMN other_issuers TEXT;
ALTER TABLE login_provider ADD COLUMN other_audiences TEXT;
ALTER TABLE login_provider ADD COLUMN allowed_clients TEXT;
ALTER TABLE login_provider ADD COLUMN access_subject_claim TEXT;
ALTER TABLE login_provider ADD COLUMN always_introspects INTEGER NOT NULL DEFAULT 0;
ALTER TABLE login_provider ADD COLUMN trusts_unverified INTEGER NOT NULL DEFAULT 0;

-- Such a token also has a prefix of its own, which 0.7.0 refuses.
ALTER TABLE api_token ADD COLUMN is_for_scim INTEGER NOT NULL DEFAULT 0;

-- SCIM clients look groups up by this attribute.
CREATE INDEX user_group_external_id ON user_group (tenant, external_id) WHERE external_id IS NOT NULL;
