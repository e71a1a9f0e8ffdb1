-- A permanent id is what other systems know a row by. NULL stands for the row's own id, which 0.7.0 handed out.
ALTER TABLE tenant ADD COLUMN permanent_id bigint;
ALTER TABLE account ADD COLUMN permanent_id bigint;

-- Tokens and sessions from before this time are refused.
ALTER TABLE account ADD COLUMN void_before bigint;

-- The SCIM provider has deleted the person, and may give the name to another one.
ALTER TABLE account ADD COLUMN name_released bigint NOT NULL DEFAULT 0;

-- When SCIM last ended a deactivation; see IdentityRules.Probation.
ALTER TABLE account ADD COLUMN reactivated bigint;

-- "person" is the permanent id of the user who is this administrator; see IdentitySql.
ALTER TABLE administrator ADD COLUMN permanent_id bigint;
ALTER TABLE administrator ADD COLUMN person bigint;

-- The identity of a removed user whom a provider knew. It outlives the mailbox; see FormerUserStore.
CREATE TABLE former_user (
    tenant bigint NOT NULL,
    person bigint NOT NULL,
    address text NOT NULL,
    provider_subject text,
    external_id text,
    directory_key text,
    void_before bigint,
    removed bigint NOT NULL,
    was_deactivated bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (tenant, person)
);

CREATE INDEX former_user_subject ON former_user (provider_subject, tenant);
CREATE INDEX former_user_external_id ON former_user (external_id, tenant);
CREATE INDEX former_user_removed ON former_user (removed);
