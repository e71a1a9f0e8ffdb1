-- The OpenID Connect provider of a tenant. Tenant 0 is the host, whose provider logs in its administrators.
CREATE TABLE login_provider (
    tenant INTEGER PRIMARY KEY,
    issuer TEXT NOT NULL,
    client_id TEXT NOT NULL,
    client_secret BLOB,
    audience TEXT,
    mail_client_id TEXT,
    mail_scope TEXT,
    address_claim TEXT,
    subject_claim TEXT NOT NULL,
    is_required INTEGER NOT NULL DEFAULT 0
) STRICT;

-- The person at the provider, as "ISSUER CLAIM=VALUE". The first login sets it, and a session repeats it.
ALTER TABLE account ADD COLUMN provider_subject TEXT;
ALTER TABLE administrator ADD COLUMN provider_subject TEXT;
ALTER TABLE web_session ADD COLUMN provider_subject TEXT;
CREATE INDEX account_provider_subject ON account (provider_subject) WHERE provider_subject IS NOT NULL;

-- The attributes that a SCIM client expects to read back.
ALTER TABLE account ADD COLUMN external_id TEXT;
ALTER TABLE account ADD COLUMN given_name TEXT;
ALTER TABLE account ADD COLUMN family_name TEXT;
ALTER TABLE user_group ADD COLUMN external_id TEXT;
CREATE INDEX account_external_id ON account (tenant, external_id) WHERE external_id IS NOT NULL;
