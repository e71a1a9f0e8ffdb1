-- The OpenID Connect provider of a tenant. Tenant 0 is the host, whose provider logs in its administrators.
CREATE TABLE login_provider (
    tenant bigint PRIMARY KEY,
    issuer text NOT NULL,
    client_id text NOT NULL,
    client_secret bytea,
    audience text,
    mail_client_id text,
    mail_scope text,
    address_claim text,
    subject_claim text NOT NULL,
    is_required bigint NOT NULL DEFAULT 0
);

-- The person at the provider, as "ISSUER CLAIM=VALUE". The first login sets it, and a session repeats it.
ALTER TABLE account ADD COLUMN provider_subject text;
ALTER TABLE administrator ADD COLUMN provider_subject text;
ALTER TABLE web_session ADD COLUMN provider_subject text;
CREATE INDEX account_provider_subject ON account (provider_subject) WHERE provider_subject IS NOT NULL;

-- The attributes that a SCIM client expects to read back.
ALTER TABLE account ADD COLUMN external_id text;
ALTER TABLE account ADD COLUMN given_name text;
ALTER TABLE account ADD COLUMN family_name text;
ALTER TABLE user_group ADD COLUMN external_id text;
CREATE INDEX account_external_id ON account (tenant, external_id) WHERE external_id IS NOT NULL;
