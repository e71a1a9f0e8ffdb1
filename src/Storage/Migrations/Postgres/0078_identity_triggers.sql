-- The ids of groups are random already, so only a copy needs this.
ALTER TABLE user_group ADD COLUMN permanent_id bigint;

-- A 0.7.0 node hands out the row's own id and knows no other, so random ids begin when the last such node is down.
CREATE FUNCTION draw_permanent_id() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NOT EXISTS (SELECT 1 FROM node WHERE wire_version < 5 AND state <> 3) THEN
        NEW.permanent_id := ('x' || encode(sha256(uuid_send(gen_random_uuid())), 'hex'))::bit(62)::bigint
            | (1::bigint << 62);
    END IF;
    RETURN NEW;
END $$;

CREATE TRIGGER draw_permanent_id BEFORE INSERT ON account
FOR EACH ROW WHEN (NEW.permanent_id IS NULL) EXECUTE FUNCTION draw_permanent_id();

CREATE TRIGGER draw_permanent_id BEFORE INSERT ON tenant
FOR EACH ROW WHEN (NEW.permanent_id IS NULL) EXECUTE FUNCTION draw_permanent_id();

-- An administrator is tied to the user before the address or the subject that they share can change. When the user
-- leaves, the administrator's sessions and invitations end. A trigger also covers the writes of 0.7.0 nodes.
CREATE FUNCTION follow_person() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    UPDATE administrator SET person = coalesce(OLD.permanent_id, OLD.id)
    WHERE tenant = OLD.tenant AND person IS NULL AND OLD.is_shared = 0 AND (provider_subject = OLD.provider_subject
        OR (folded = (SELECT OLD.folded || '@' || d.folded FROM domain d WHERE d.id = OLD.domain)
            AND (provider_subject IS NULL OR (OLD.provider_subject IS NULL AND NOT EXISTS (SELECT 1 FROM account p
                WHERE p.provider_subject = administrator.provider_subject AND p.tenant + 0 = OLD.tenant)))));

    IF EXISTS (SELECT 1 FROM administrator
        WHERE tenant = OLD.tenant AND person = coalesce(OLD.permanent_id, OLD.id)) THEN
        DELETE FROM web_session WHERE (NEW.suspended OR NEW.contained <> 0 OR NEW.tenant < 0) AND login IN
            (SELECT -id FROM administrator WHERE tenant = OLD.tenant AND person = coalesce(OLD.permanent_id, OLD.id));

        DELETE FROM invitation WHERE (NEW.suspended OR NEW.contained <> 0 OR NEW.tenant < 0) AND owner IN
            (SELECT i.owner FROM administrator a CROSS JOIN invitation i
            WHERE a.tenant = OLD.tenant AND a.person = coalesce(OLD.permanent_id, OLD.id)
                AND i.tenant = a.tenant AND (i.owner = -a.id OR i.maker = a.name));

        -- A user whose domain moves to another tenant has not left.
        UPDATE administrator SET person = NULL
        WHERE NEW.tenant <> OLD.tenant AND NOT (NEW.suspended OR NEW.contained <> 0 OR NEW.tenant < 0)
            AND NEW.is_shared = 0 AND tenant = OLD.tenant AND person = coalesce(OLD.permanent_id, OLD.id);
    END IF;

    INSERT INTO former_user
    SELECT OLD.tenant, coalesce(OLD.permanent_id, OLD.id), OLD.folded || '@' || NEW.removed_from, s.subject,
        OLD.external_id, OLD.directory_key, OLD.void_before,
        CASE WHEN NEW.removed < 0 THEN (extract(epoch FROM now()) * 1000)::bigint ELSE NEW.removed END,
        (OLD.suspended_by & 8) / 8
    FROM (SELECT coalesce(OLD.provider_subject, min(provider_subject)) AS subject FROM administrator
        WHERE tenant = OLD.tenant AND person = coalesce(OLD.permanent_id, OLD.id)) s
    WHERE NEW.removed_from IS NOT NULL AND coalesce(s.subject, OLD.external_id) IS NOT NULL
    ON CONFLICT DO NOTHING;
    RETURN NULL;
END $$;

CREATE TRIGGER follow_person AFTER UPDATE ON account FOR EACH ROW
WHEN (OLD.tenant > 0 AND OLD.folded <> 'postmaster' AND (NEW.suspended > OLD.suspended OR NEW.contained > OLD.contained
    OR NEW.tenant <> OLD.tenant OR NEW.domain <> OLD.domain OR NEW.folded <> OLD.folded
    OR (OLD.provider_subject IS NOT NULL AND NEW.provider_subject IS NULL)))
EXECUTE FUNCTION follow_person();

CREATE FUNCTION forget_restored_user() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM former_user WHERE tenant = NEW.tenant AND person = coalesce(NEW.permanent_id, NEW.id);
    RETURN NULL;
END $$;

CREATE TRIGGER forget_restored_user AFTER UPDATE OF tenant ON account
FOR EACH ROW WHEN (OLD.tenant < 0 AND NEW.tenant > 0) EXECUTE FUNCTION forget_restored_user();
