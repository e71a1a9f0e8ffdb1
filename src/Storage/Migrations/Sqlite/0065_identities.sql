-- A permanent id is what other systems know a row by. NULL stands for the row's own id, which 0.7.0 handed out.
ALTER TABLE tenant ADD COLUMN permanent_id INTEGER;
ALTER TABLE account ADD COLUMN permanent_id INTEGER;

-- Tokens and sessions from before this time are refused.
ALTER TABLE account ADD COLUMN void_before INTEGER;

-- The SCIM provider has deleted the person, and may give the name to another one.
ALTER TABLE account ADD COLUMN name_released INTEGER NOT NULL DEFAULT 0;

-- When SCIM last ended a deactivation; see IdentityRules.Probation.
ALTER TABLE account ADD COLUMN reactivated INTEGER;

-- "person" is the permanent id of the user who is this administrator; see IdentitySql.
ALTER TABLE administrator ADD COLUMN permanent_id INTEGER;
ALTER TABLE administrator ADD COLUMN person INTEGER;

-- The identity of a removed user whom a provider knew. It outlives the mailbox; see FormerUserStore.
CREATE TABLE former_user (
    tenant INTEGER NOT NULL,
    person INTEGER NOT NULL,
    address TEXT NOT NULL,
    provider_subject TEXT,
    external_id TEXT,
    directory_key TEXT,
    void_before INTEGER,
    removed INTEGER NOT NULL,
    was_deactivated INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (tenant, person)
) STRICT;

CREATE INDEX former_user_subject ON former_user (provider_subject, tenant);
CREATE INDEX former_user_external_id ON former_user (external_id, tenant);
CREATE INDEX former_user_removed ON former_user (removed);

-- The user handle of a passkey, and the salt of a recovery code. NULL stands for the owner.
ALTER TABLE second_factor ADD COLUMN handle INTEGER;

-- The tenant's administrator who has made this, directly or through tokens, and so knows its secret.
ALTER TABLE api_token ADD COLUMN maker TEXT;
ALTER TABLE invitation ADD COLUMN maker TEXT;

-- The ids of groups are random already, so only a copy needs this.
ALTER TABLE user_group ADD COLUMN permanent_id INTEGER;

CREATE INDEX account_permanent_id ON account (coalesce(permanent_id, id), tenant);
CREATE INDEX tenant_permanent_id ON tenant (coalesce(permanent_id, id));

CREATE TRIGGER draw_id_of_account AFTER INSERT ON account WHEN NEW.permanent_id IS NULL BEGIN
    UPDATE account SET permanent_id = (random() & ((1 << 62) - 1)) | (1 << 62) WHERE id = NEW.id;
END;

CREATE TRIGGER draw_id_of_tenant AFTER INSERT ON tenant WHEN NEW.permanent_id IS NULL BEGIN
    UPDATE tenant SET permanent_id = (random() & ((1 << 62) - 1)) | (1 << 62) WHERE id = NEW.id;
END;

-- An administrator is tied to the user before the address or the subject that they share can change. When the user
-- leaves, the administrator's sessions and invitations end.
CREATE TRIGGER follow_person AFTER UPDATE OF suspended, contained, tenant, domain, folded, provider_subject ON account
WHEN OLD.tenant > 0 AND OLD.folded <> 'postmaster' AND (NEW.suspended > OLD.suspended OR NEW.contained > OLD.contained
    OR NEW.tenant <> OLD.tenant OR NEW.domain <> OLD.domain OR NEW.folded <> OLD.folded
    OR (OLD.provider_subject IS NOT NULL AND NEW.provider_subject IS NULL))
BEGIN
    UPDATE administrator SET person = coalesce(OLD.permanent_id, OLD.id)
    WHERE tenant = OLD.tenant AND person IS NULL AND OLD.is_shared = 0 AND (provider_subject = OLD.provider_subject
        OR (folded = (SELECT OLD.folded || '@' || d.folded FROM domain d WHERE d.id = OLD.domain)
            AND (provider_subject IS NULL OR (OLD.provider_subject IS NULL AND NOT EXISTS (SELECT 1 FROM account p
                WHERE p.provider_subject = administrator.provider_subject AND p.tenant + 0 = OLD.tenant)))));

    DELETE FROM web_session WHERE (NEW.suspended OR NEW.contained <> 0 OR NEW.tenant < 0) AND login IN
        (SELECT -id FROM administrator WHERE tenant = OLD.tenant AND person = coalesce(OLD.permanent_id, OLD.id));

    DELETE FROM invitation WHERE (NEW.suspended OR NEW.contained <> 0 OR NEW.tenant < 0) AND owner IN
        (SELECT i.owner FROM administrator a CROSS JOIN invitation i
        WHERE a.tenant = OLD.tenant AND a.person = coalesce(OLD.permanent_id, OLD.id)
            AND i.tenant = a.tenant AND (i.owner = -a.id OR i.maker = a.name));

    -- A user whose domain moves to another tenant has not left.
    UPDATE administrator SET person = NULL
    WHERE NEW.tenant <> OLD.tenant AND NOT (NEW.suspended OR NEW.contained <> 0 OR NEW.tenant < 0) AND NEW.is_shared = 0
        AND tenant = OLD.tenant AND person = coalesce(OLD.permanent_id, OLD.id);

    INSERT INTO former_user
    SELECT OLD.tenant, coalesce(OLD.permanent_id, OLD.id), OLD.folded || '@' || NEW.removed_from, s.subject,
        OLD.external_id, OLD.directory_key, OLD.void_before,
        CASE WHEN NEW.removed < 0 THEN unixepoch() * 1000 ELSE NEW.removed END,
        (OLD.suspended_by & 8) / 8
    FROM (SELECT coalesce(OLD.provider_subject, min(provider_subject)) AS subject FROM administrator
        WHERE tenant = OLD.tenant AND person = coalesce(OLD.permanent_id, OLD.id)) s
    WHERE NEW.removed_from IS NOT NULL AND coalesce(s.subject, OLD.external_id) IS NOT NULL
    ON CONFLICT DO NOTHING;
END;

CREATE TRIGGER forget_restored_user AFTER UPDATE OF tenant ON account WHEN OLD.tenant < 0 AND NEW.tenant > 0 BEGIN
    DELETE FROM former_user WHERE tenant = NEW.tenant AND person = coalesce(NEW.permanent_id, NEW.id);
END;
